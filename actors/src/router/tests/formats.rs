//! Tests that every kind of endpoint sees the cluster's active format, and that none runs on data of a format
//! before 8.

use super::cluster::Cluster;
use probe::{AskRequest, LocalRequest, ReadRequest, WriteRequest};
use std::sync::Arc;
use wire::error::reasons;
use wire::{Error, Format, Outcome};

const NEXT: Format = Format(Format::V8.0 + 1);

/// A service whose endpoints report whether the next format is active.
mod probe {
    use sdk::prelude::*;

    endpoints! { probe:
        Command Write(WriteRequest) -> Seen, key entity;
        Query   Read(ReadRequest)   -> Seen, key entity;
        Local   Local(LocalRequest) -> Seen;
        Handler Ask(AskRequest)     -> Seen;
    }

    api_types! {
        /// Runs a command.
        pub struct WriteRequest {
            /// the entity
            pub entity: String,
        }
        /// Runs a query.
        pub struct ReadRequest {
            /// the entity
            pub entity: String,
        }
        /// Runs a stateless endpoint.
        pub struct LocalRequest {}
        /// Runs a handler.
        pub struct AskRequest {}
        /// What the endpoint saw.
        pub struct Seen {
            /// whether the next format is active
            pub is_next: bool,
        }
    }

    pub fn service() -> Service {
        Service::new("probe", "For tests")
            .command(|tx, _: WriteRequest| Ok(Seen { is_next: tx.is_active(super::NEXT) }))
            .query(|view, _: ReadRequest| Ok(Seen { is_next: view.is_active(super::NEXT) }))
            .local(|node, _: LocalRequest| Ok(Seen { is_next: node.is_active(super::NEXT) }))
            .handler(|cx, _: AskRequest| async move { Ok(Seen { is_next: cx.is_active(super::NEXT) }) })
    }
}

async fn start() -> Cluster {
    Cluster::of(|_, _| true, |_| probe::service()).await
}

/// Activates `format`, and calls each kind of endpoint through the node that leads and through one that forwards.
async fn call_each_kind(cluster: &Cluster, format: Format) -> Vec<Result<probe::Seen, Error>> {
    cluster.meta.send_modify(|meta| Arc::make_mut(meta).active = format);
    let mut results = vec![];
    for node in [1, 2] {
        results.push(cluster.at(node, WriteRequest { entity: "e".into() }).await);
        results.push(cluster.at(node, ReadRequest { entity: "e".into() }).await);
        results.push(cluster.at(node, LocalRequest {}).await);
        results.push(cluster.at(node, AskRequest {}).await);
    }
    results
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_kind_of_endpoint_sees_a_new_format_without_a_restart() {
    let cluster = start().await;
    for format in [Format::V8, NEXT] {
        for seen in call_each_kind(&cluster, format).await {
            assert_eq!(seen.unwrap().is_next, format == NEXT, "{format}");
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_kind_of_endpoint_runs_before_format_8() {
    for result in call_each_kind(&start().await, Format::V7).await {
        let error = result.unwrap_err();
        assert!(error.is(&reasons::UPGRADE_PENDING) && error.outcome == Outcome::NotRun, "{error}");
    }
}
