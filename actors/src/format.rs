//! The cluster's active format, which decides whether services may write rows and messages of a newer format.

use cluster::meta::Meta;
use std::sync::Arc;
use tokio::sync::watch;
use wire::Format;

/// Reads the active format from this node's copy of the cluster's metadata.
///
/// The value only increases, and nodes see an increase at slightly different times. A leader may therefore lag behind
/// the node that admitted a call, so a leader never rejects a call because of its format.
#[derive(Clone)]
pub(crate) struct ActiveFormat(watch::Receiver<Arc<Meta>>);

impl ActiveFormat {
    pub(crate) fn new(meta: watch::Receiver<Arc<Meta>>) -> ActiveFormat {
        ActiveFormat(meta)
    }

    pub(crate) fn get(&self) -> Format {
        self.0.borrow().active
    }

    /// Whether the stored data has been migrated to the active format.
    pub(crate) fn is_migrated(&self) -> bool {
        self.0.borrow().is_migrated()
    }

    /// Returns the number of nodes in the same copy of the metadata.
    pub(crate) fn node_count(&self) -> usize {
        self.0.borrow().nodes.len()
    }
}
