//! Tests that a forwarded call keeps its `context`, which is not in its schema, when the nodes' types differ.

use super::cluster::Cluster;
use cluster::meta::Services;
use std::collections::BTreeSet;
use std::sync::Arc;
use wire::error::reasons;
use wire::{Format, Outcome};

macro_rules! release {
    ($name:ident, $($added:ident)?) => {
        mod $name {
            use sdk::prelude::*;

            endpoints! { probe:
                Handler Run(RunRequest) -> RunResponse;
            }

            api_types! {
                /// A request to echo the `context` field that the handler receives.
                pub struct RunRequest {
                    /// Set by the server.
                    #[serde(skip_serializing_if = "String::is_empty")]
                    #[schemars(skip)]
                    pub context: String,
                    $(
                        /// A field that the earlier release lacks.
                        pub $added: bool,
                    )?
                }
                /// The reply, which echoes the request's `context`.
                pub struct RunResponse {
                    /// The context that the handler got.
                    pub seen: String,
                }
            }

            pub fn service() -> Service {
                Service::new("probe", "For tests")
                    .handler(|_, req: RunRequest| async move { Ok(RunResponse { seen: req.context }) })
            }
        }
    };
}

release!(earlier,);
release!(later, added);

/// Starts a cluster in which the first node has the later release's types, and only the third node runs the service.
async fn mixed(format: Format) -> Cluster {
    let cluster = Cluster::of(|_, _| true, |node| if node == 1 { later::service() } else { earlier::service() }).await;
    cluster.meta.send_modify(|meta| {
        let meta = Arc::make_mut(meta);
        meta.active = format;
        for row in meta.nodes.iter_mut().filter(|row| row.node.0 != 3) {
            row.services = Services::Only(BTreeSet::new());
        }
    });
    cluster
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_call_that_is_forwarded_as_json_keeps_its_context() {
    let request = later::RunRequest::default().context("order-17".into());
    assert_eq!(mixed(Format::V5).await.at(1, request).await.unwrap().seen, "order-17");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn before_format_5_a_call_with_a_context_is_refused_instead_of_being_forwarded_as_json() {
    let cluster = mixed(Format::V4).await;
    let error = cluster.refusal_at(1, later::RunRequest::default().context("order-17".into())).await;
    assert!(error.is(&reasons::UPGRADE_PENDING) && error.outcome == Outcome::NotRun, "{error}");
    assert_eq!(cluster.at(1, later::RunRequest::default()).await.unwrap().seen, "");
    let same_types = earlier::RunRequest::default().context("order-18".into());
    assert_eq!(cluster.at(2, same_types).await.unwrap().seen, "order-18");
}
