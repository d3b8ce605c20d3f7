//! Live queries: the stream of changes, and the queries that supply it.

pub mod feed;
mod held;
mod index;
pub mod interests;
mod log;
pub mod subscription;
pub mod watch;
