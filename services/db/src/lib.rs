//! Tables of JSON records, with a query language and indexes.
//!
//! The `directory` maps a name to its table. A table consists of parts, each of which is an entity. The first part, the
//! `head`, decides every write (`commit`) and holds the first million records; later records go to 16 more parts
//! (`part`). A query is planned (`plan`) and run (`step`) in each part, and the results are merged (`merge`).
//!
//! A read sees every write that was acknowledged before it began. Up to 10,000 rows or 4 MiB of one part are read from
//! one snapshot; a record's bytes count once for each `contains` and each path through an array in the query. A longer
//! read, or one with an `offset`, may see some of the writes made while it runs. It may then miss a record, or count it
//! twice, if those writes move the record within the index that the read follows.
//!
//! End users reach a table through its `rules`, which filter their reads and decide their writes (`checked`). A live
//! query (`watch`) tests each change (`feed`) against the record that it replaced (`history`). Full-text `search`
//! scores the `text` of the records that the `postings` lead to.
//!
//! Not supported: indexes of several fields or of the items of an array, a unique index on a table that has several
//! parts, and rules that look at other records.

// `endpoints!` recurses once for each word of its table, and this table is long.
#![recursion_limit = "1024"]

mod api;
#[cfg(feature = "implementation")]
mod arrays;
#[cfg(feature = "implementation")]
mod calls;
#[cfg(feature = "implementation")]
mod checked;
#[cfg(feature = "implementation")]
mod commit;
#[cfg(feature = "implementation")]
mod directory;
#[cfg(feature = "implementation")]
mod document;
#[cfg(feature = "implementation")]
mod examples;
#[cfg(feature = "implementation")]
mod feed;
#[cfg(feature = "implementation")]
mod field;
#[cfg(feature = "implementation")]
mod head;
#[cfg(feature = "implementation")]
mod history;
#[cfg(feature = "implementation")]
mod index;
#[cfg(feature = "implementation")]
mod merge;
#[cfg(feature = "implementation")]
mod part;
#[cfg(feature = "implementation")]
mod plan;
#[cfg(feature = "implementation")]
mod postings;
#[cfg(feature = "implementation")]
mod query;
#[cfg(feature = "implementation")]
mod reads;
#[cfg(feature = "implementation")]
mod rules;
#[cfg(feature = "implementation")]
mod search;
#[cfg(feature = "implementation")]
mod service;
#[cfg(feature = "implementation")]
mod step;
#[cfg(all(test, feature = "implementation"))]
mod tests;
#[cfg(feature = "implementation")]
mod text;
#[cfg(feature = "implementation")]
mod watch;
#[cfg(feature = "implementation")]
mod writes;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
