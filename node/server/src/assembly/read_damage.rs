//! Stops the node when a read finds damaged rows, so that its next start replaces them from the other nodes (P17).

use cluster::meta::{Meta, replication};
use cluster::runtime::Fatal;
use cluster::runtime::threads::OnFatal;
use std::cell::Cell;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use storage::state::Engine;
use tokio::sync::watch;
use wire::ids::NodeId;

/// The remedy for a node that has the only copy of its data.
pub(crate) const RESTORE: &str = "restore a backup with `commons restore`, or put back a copy of the whole data directory. \
                                  Either loses the writes made since";

/// The delay before the node stops, so that other nodes can answer the calls that found the damage.
const STOP_DELAY: Duration = Duration::from_millis(500);

thread_local! {
    /// Whether a read on this thread may find damage without stopping the node. The engine reports damage on the thread
    /// that made the read.
    static IS_TOLERATED: Cell<bool> = const { Cell::new(false) };
}

/// Runs `read`. If it finds damaged rows, it gets an error and the node keeps running.
pub fn without_stopping<T>(read: impl FnOnce() -> T) -> T {
    IS_TOLERATED.set(true);
    let result = read();
    IS_TOLERATED.set(false);
    result
}

/// Stops the node when a read finds damage, if other nodes hold the same data. A node with the only copy keeps running
/// and answers with the error, because its other rows are intact.
pub fn watch(engine: &dyn Engine, me: NodeId, meta: watch::Receiver<Arc<Meta>>, on_fatal: OnFatal) {
    let (met, is_logged) = (AtomicBool::new(false), AtomicBool::new(false));
    engine.on_damage(Box::new(move |error| {
        if !replication::has_copies(&meta.borrow(), me) {
            if !is_logged.swap(true, Ordering::Relaxed) {
                tracing::error!(%error, "this node has the only copy of the damaged rows; to get them back, {RESTORE}");
            }
            return;
        }
        if IS_TOLERATED.get() || met.swap(true, Ordering::Relaxed) {
            return;
        }
        tracing::error!(
            %error,
            "a read found damaged data, so this node is stopping; at its next start it copies the data from other nodes"
        );
        let (on_fatal, fatal) = (on_fatal.clone(), Fatal::State(error.clone()));
        let end = move || {
            // tidy: sleep because this node is still forwarding the calls that found the damage to other nodes
            std::thread::sleep(STOP_DELAY);
            on_fatal(fatal);
        };
        if let Err(error) = std::thread::Builder::new().name("damage".into()).spawn(end) {
            tracing::error!(%error, "cannot stop the node");
        }
    }));
}
