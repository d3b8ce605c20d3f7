//! Tests calls that are forwarded as JSON because the nodes' types differ. They keep their `context`, which is not in
//! their schema, and lose no field that the caller has set.

use super::cluster::Cluster;
use cluster::meta::Services;
use std::collections::BTreeSet;
use std::sync::Arc;
use wire::Outcome;
use wire::error::reasons;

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
async fn mixed() -> Cluster {
    let cluster = Cluster::of(|_, _| true, |node| if node == 1 { later::service() } else { earlier::service() }).await;
    cluster.meta.send_modify(|meta| {
        let meta = Arc::make_mut(meta);
        for row in meta.nodes.iter_mut().filter(|row| row.node.0 != 3) {
            row.services = Services::Only(BTreeSet::new());
        }
    });
    cluster
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_call_that_is_forwarded_as_json_keeps_its_context() {
    let request = later::RunRequest::default().context("order-17".into());
    assert_eq!(mixed().await.at(1, request).await.unwrap().seen, "order-17");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_refuses_a_forwarded_call_that_sets_a_field_which_it_lacks() {
    let cluster = mixed().await;
    let error = cluster.refusal_at(1, later::RunRequest::default().added(true)).await;
    assert!(error.is(&reasons::UPGRADE_PENDING) && error.outcome == Outcome::NotRun, "{error}");
    assert!(error.detail.contains("`added`"), "{error}");
    assert_eq!(cluster.at(1, later::RunRequest::default()).await.unwrap().seen, "");
}
