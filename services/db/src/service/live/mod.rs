//! Live queries: the stream of changes, the queries that supply it, and the history of replaced records.

pub mod feed;
pub mod history;
pub mod watch;
