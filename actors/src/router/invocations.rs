//! The calls that run users' functions and apps. The node owns them, so they go on when their callers leave.

use crate::call::Call;
use sdk::Endpoint;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use wire::Kind;
use wire::endpoint::property::Property;

/// Returns whether the endpoint runs or deploys users' code. Such a call ends by itself, at its deadline.
///
/// Pass the service's own copy of the endpoint. Only that has the table's properties if it is declared outside the table.
pub fn is_invocation(endpoint: &Endpoint) -> bool {
    let runs_code = match endpoint.kind {
        Kind::Stream => endpoint.name == "~Visit" || endpoint.has(Property::RunsPackage),
        _ => !endpoint.reads,
    };
    runs_code && (endpoint.has(Property::ServesVisitors) || endpoint.has(Property::RunsPackage))
}

/// How many invocations each account has running on this node. It is one of the node's resources.
#[derive(Default)]
pub struct Invocations(watch::Sender<BTreeMap<Arc<str>, usize>>);

/// Counts an invocation until it is dropped.
pub(super) struct Running(Arc<Invocations>, Arc<str>);

impl Invocations {
    pub(super) fn begin(self: Arc<Self>, call: &Call) -> Running {
        self.0.send_modify(|counts| *counts.entry(call.account.clone()).or_default() += 1);
        Running(self, call.account.clone())
    }

    /// Waits for the invocations before the node stops, and logs those that have not ended after `time`.
    pub async fn finish(&self, time: Duration) {
        let _ = tokio::time::timeout(time, self.0.subscribe().wait_for(BTreeMap::is_empty)).await;
        for (account, calls) in self.0.borrow().iter() {
            tracing::warn!(account = &**account, calls, "stopping functions and apps that have not finished");
        }
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        self.0.0.send_modify(|counts| {
            if let Some(count @ 2..) = counts.remove(&self.1) {
                counts.insert(self.1.clone(), count - 1);
            }
        });
    }
}
