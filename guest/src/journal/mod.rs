//! The journal of an invocation that has a request id (P39).
//!
//! **A retry sees what the earlier attempt saw, up to its last write. From there it runs as usual.** Its writes therefore
//! have the same bodies and request ids, and their entities return the stored replies.
//!
//! | module | contents |
//! |---|---|
//! | [`entry`] | what a journal holds |
//! | [`pass`] | the rules for one run of the code, without I/O |
//! | [`target`], [`records`] | what calls address, and what a retry knows of the records that it has replayed |
//! | [`rows`] | the stored form, and the internal endpoints that read and append |
//! | [`large`] | the replies that are stored beside the entries |
//!
//! [`Effects`](crate::effects::Effects) connects a pass to the rows, and [`run`](crate::run) decides whether an attempt
//! needs another pass.

pub mod entry;
pub mod large;
pub mod mutants;
pub mod pass;
pub mod records;
pub mod rows;
mod table;
pub mod target;
