//! Tells `db` that the push which holds a table is alive, while it runs other migrations, builds indexes or deploys.

use crate::project::api::{Api, Backend};
use serde_json::Value;
use std::time::Duration;
use tokio::task::JoinHandle;

/// `db` reports a conversion as interrupted after 30 seconds without a step.
const EVERY: Duration = Duration::from_secs(5);

/// The heartbeat ends when this is dropped.
pub struct Heartbeat(JoinHandle<()>);

impl Heartbeat {
    /// Keeps storing an empty batch for the conversion at `address`. That never begins or reopens it.
    pub fn start(api: &Api, address: Value) -> Option<Heartbeat> {
        let (Backend::Cluster(client), service) = api.route("db") else { return None };
        let client = client.with_deadline(EVERY);
        Some(Heartbeat(api.runtime.spawn(async move {
            loop {
                // tidy: sleep because a heartbeat is periodic.
                tokio::time::sleep(EVERY).await;
                // The push's own calls report any lasting failure.
                let _ = client.call_json(&service, "Convert", &address).await;
            }
        })))
    }
}

impl Drop for Heartbeat {
    fn drop(&mut self) {
        self.0.abort();
    }
}
