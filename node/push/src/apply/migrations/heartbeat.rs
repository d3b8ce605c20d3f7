//! Tells `db` that the push which holds a table is alive, while it runs other migrations, builds indexes or deploys.

use crate::api::calls::{Target, Writer};
use crate::api::db::{self, Convert};
use crate::model::migration::Address;
use std::time::Duration;
use tokio::task::JoinHandle;

/// `db` reports a conversion as interrupted after 30 seconds without a step.
const EVERY: Duration = Duration::from_secs(5);

/// The heartbeat ends when this is dropped.
pub struct Heartbeat(JoinHandle<()>);

impl Heartbeat {
    /// Keeps storing an empty batch for the conversion at `address`. That never begins or reopens it.
    pub fn start(api: &Writer, address: Address) -> Option<Heartbeat> {
        if api.target != Target::Cluster {
            return None;
        }
        let route = api.route_within(EVERY);
        Some(Heartbeat(api.runtime.spawn(async move {
            loop {
                // tidy: sleep because a heartbeat is periodic.
                tokio::time::sleep(EVERY).await;
                // The push's own calls report any lasting failure.
                let _ = route.write(db::CONVERT, Convert::store(address.clone(), vec![])).await;
            }
        })))
    }
}

impl Drop for Heartbeat {
    fn drop(&mut self) {
        self.0.abort();
    }
}
