//! Live queries: the stream of changes, and the queries that supply it.

pub mod feed;
mod held;
pub mod watch;
