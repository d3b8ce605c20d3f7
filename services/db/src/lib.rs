//! Tables of JSON records, with a query language and indexes.
//!
//! The `directory` gives a name its table. The table's `head` decides on every write (`commit`) and holds the first million
//! records; later ones lie in 16 more entities (`part`). A query is planned (`plan`) and run (`step`) in each part, and merged.
//!
//! A read sees every write that was answered before it began. Up to 10,000 rows or 4 MiB of one part are read as of one moment.
//! (With several `contains` in the query, bytes count once for each.)
//! A longer read, or one with an `offset`, may see some of the writes made while it runs, and miss a record (or count it twice)
//! that they move within the index it follows.
//!
//! Not yet: indexes of several fields, a unique index on a table that has spread, records in `Watch`.

// `endpoints!` recurses once for each word of its table, and this table is long.
#![recursion_limit = "512"]

mod api;
#[cfg(feature = "implementation")]
mod calls;
#[cfg(feature = "implementation")]
mod commit;
#[cfg(feature = "implementation")]
mod directory;
#[cfg(feature = "implementation")]
mod examples;
#[cfg(feature = "implementation")]
mod head;
#[cfg(feature = "implementation")]
mod index;
#[cfg(feature = "implementation")]
mod merge;
#[cfg(feature = "implementation")]
mod part;
#[cfg(feature = "implementation")]
mod plan;
#[cfg(feature = "implementation")]
mod query;
#[cfg(feature = "implementation")]
mod reads;
#[cfg(feature = "implementation")]
mod service;
#[cfg(feature = "implementation")]
mod step;
#[cfg(all(test, feature = "implementation"))]
mod tests;
#[cfg(feature = "implementation")]
mod writes;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
