//! Counters of what the log has done since it was opened.

/// The log's counters. `batches / syncs` and `entries / syncs` show how well group commit works.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counters {
    /// The number of fsyncs, including those for housekeeping.
    pub syncs: u64,
    /// The number of write groups that appends wrote. A write group is a run of pages that takes one write and one
    /// fsync.
    pub units: u64,
    /// [`super::LogBatch`]es made durable.
    pub batches: u64,
    pub entries: u64,
    /// The bytes written to segments, including page headers and padding, but excluding preallocation.
    pub bytes: u64,
    /// The bytes of zeros written to preallocate segments.
    pub zeroed: u64,
    pub segments_begun: u64,
    /// The number of segments that reused the file of a freed segment.
    pub segments_recycled: u64,
    pub segments_removed: u64,
    /// The number of live entries that were rewritten so that an old segment could be freed.
    pub entries_moved: u64,
}
