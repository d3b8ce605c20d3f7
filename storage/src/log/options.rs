//! The options for opening a log: its owner, and the size and number of its segments.

use super::page::PAGE;
use wire::ids::{ClusterId, NodeId};

/// How to open a log.
#[derive(Clone, Debug)]
pub struct Options {
    pub(super) cluster: ClusterId,
    pub(super) node: NodeId,
    pub(super) create: Option<u64>,
    pub(super) segment_pages: u32,
    pub(super) segments_max: u64,
    pub(super) spares_max: usize,
}

impl Options {
    /// Returns the options for a node's existing log. Opening fails if there is no log.
    pub fn new(cluster: ClusterId, node: NodeId) -> Options {
        Options { cluster, node, create: None, segment_pages: 4096, segments_max: 8, spares_max: 4 }
    }

    /// Creates the log if the directory has none. Use this only for a node that never had a log, because a new log has
    /// no record of the node's votes. `log_id` must be random and never reused.
    pub fn create(self, log_id: u64) -> Options {
        Options { create: Some(log_id), ..self }
    }

    /// Sets the segment size of a new log. The default is 16 MiB, and an existing log keeps its own size. A batch must
    /// fit into one segment: see [`super::Log::batch_bytes_max`].
    pub fn segment_bytes(self, bytes: u32) -> Options {
        let pages = (bytes / PAGE as u32).clamp(4, u32::from(u16::MAX));
        Options { segment_pages: pages, ..self }
    }

    /// Sets the number of segments above which the log is compacted. If most bytes are no longer needed, compaction
    /// moves the live entries out of the oldest segment and frees it.
    pub fn segments_max(self, segments: u64) -> Options {
        Options { segments_max: segments.max(2), ..self }
    }

    /// Sets how many files of freed segments are kept for reuse. Any more are deleted.
    pub fn spares_max(self, spares: usize) -> Options {
        Options { spares_max: spares, ..self }
    }
}
