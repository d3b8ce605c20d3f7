//! Keeps stored records in line with their schema and with each other. Transactions, conversions and deletions share it.
//!
//! | Module | Job |
//! |---|---|
//! | [`fields`], [`typed_write`] | Compute the fields of a written record, and apply their types. |
//! | [`references`], [`same`] | Follow references, and keep them within a tenant. |
//! | [`numbers`], [`failed_indexes`] | Number new records, and guard a unique index that could not be built. |
//! | [`history_rows`] | Stores the history of records. |
//! | [`marks`], [`deletion_rows`], [`tombstones`] | Store running deletions, and guard the ids of deleted records. |
//! | [`user_tables`] | Guards the tables whose ids are users. |
//! | [`misfits`] | Checks stored records in the background. |

pub mod deletion_rows;
pub mod failed_indexes;
pub mod fields;
pub mod history_rows;
pub mod marks;
pub mod misfits;
pub mod numbers;
pub mod references;
pub mod same;
pub mod tombstones;
pub mod typed_write;
pub mod user_tables;
