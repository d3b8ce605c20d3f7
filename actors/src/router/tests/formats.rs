//! Tests that every kind of endpoint sees the cluster's active format, and that `_.Outcome` covers extensions, which
//! are later versions of a released endpoint.

use super::cluster::Cluster;
use crate::system::outcome::OutcomeRequest;
use probe::{AskRequest, LocalRequest, ReadRequest, WriteRequest, WriteV2Request};
use std::sync::Arc;
use wire::Format;
use wire::error::reasons;

/// A service whose endpoints report whether format 4 is active.
mod probe {
    use sdk::Format;
    use sdk::prelude::*;

    endpoints! { probe:
        Command Write(WriteRequest) -> Seen, key entity;
        extends(WriteRequest) Command WriteV2(WriteV2Request) -> Seen, key entity;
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
        /// Runs the second version of the command.
        pub struct WriteV2Request {
            /// the entity
            pub entity: String,
            /// a field that the first version lacks
            pub note: String,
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
            /// whether format 4 is active
            pub v4: bool,
        }
    }

    pub fn service() -> Service {
        Service::new("probe", "For tests")
            .command(|tx, _: WriteRequest| Ok(Seen { v4: tx.is_active(Format::V4) }))
            .command(|tx, _: WriteV2Request| Ok(Seen { v4: tx.is_active(Format::V4) }))
            .query(|view, _: ReadRequest| Ok(Seen { v4: view.is_active(Format::V4) }))
            .local(|node, _: LocalRequest| Ok(Seen { v4: node.is_active(Format::V4) }))
            .handler(|cx, _: AskRequest| async move { Ok(Seen { v4: cx.is_active(Format::V4) }) })
    }
}

async fn start() -> Cluster {
    Cluster::of(|_, _| true, |_| probe::service()).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_kind_of_endpoint_sees_a_new_format_without_a_restart() {
    let cluster = start().await;
    for (format, expected) in [(Format::V3, false), (Format::V4, true)] {
        cluster.meta.send_modify(|meta| Arc::make_mut(meta).active = format);
        // The first node leads, and the second forwards its command there.
        for node in [1, 2] {
            let seen = [
                cluster.at(node, WriteRequest { entity: "e".into() }).await,
                cluster.at(node, ReadRequest { entity: "e".into() }).await,
                cluster.at(node, LocalRequest {}).await,
                cluster.at(node, AskRequest {}).await,
            ];
            assert_eq!(seen.map(|seen| seen.unwrap().v4), [expected; 4], "{format} through node {node}");
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn p6_a_later_version_of_an_endpoint_is_reported_under_its_public_name_and_can_be_fenced() {
    let cluster = start().await;
    let write = |entity: &str| WriteV2Request { entity: entity.into(), note: "new".into() };
    cluster.once_at(2, write("e"), "k").await.unwrap();
    let outcome = cluster.at(3, OutcomeRequest { id: "k".into(), fence: true, ..Default::default() }).await.unwrap();
    let endpoints: Vec<_> = outcome.calls.iter().map(|call| call.endpoint.as_str()).collect();
    assert_eq!((outcome.state.as_str(), endpoints), ("done", vec!["Write"]));
    assert!(cluster.once_at(2, write("f"), "k").await.unwrap_err().is(&reasons::ID_GIVEN_UP));
}
