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
//! A live query (`watch`) tests each change (`feed`) against the record that it replaced (`history`). Full-text
//! `search` scores the `text` of the records that the `postings` lead to.
//!
//! A `database` is one entity that holds several tables, with transactions, schemas, references and rules for end
//! users. The tables described above, which belong to no database, are *standalone*. End users cannot reach them.
//!
//! These modules lie in the folders of `service`. Each folder uses only those listed before it.
//!
//! | Folder | Job |
//! |---|---|
//! | `record` | The stored form, document, fields and words of one record. |
//! | `unparsed` | Requests and replies that keep their records as text. |
//! | `index` | Secondary indexes and the search index. |
//! | `vector` | The vectors of a database's table, and their codes. |
//! | `table` | The two kinds of table, and the entities that store a table. |
//! | `query` | The query language, its planner and its execution. |
//! | `access` | The admission of end users. |
//! | `write` | The validation and the commit of a write. |
//! | `live` | Live queries. |
//! | `database` | Databases. |
//! | `handlers` | The public endpoints that read, write and search. |
//! | `sql` | The copy of tables that the SQL engine queries. |
//!
//! A standalone table cannot have a unique index once it has several parts.

// `endpoints!` recurses once for each word of its table, and this table is long.
#![recursion_limit = "1024"]

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;

/// The JSON Schema validator, which `package` shares. It can change in any release.
#[cfg(feature = "implementation")]
#[doc(hidden)]
pub mod json_schema {
    pub use super::service::database::schema::patterns::PatternBudget;
    pub use super::service::database::schema::validator::*;
    pub use crate::service::database::unknown_keywords;
}

/// What the tests need of the implementation. It can change in any release.
#[cfg(feature = "implementation")]
#[doc(hidden)]
pub mod internals {
    pub use crate::service::*;

    pub mod inner {
        pub use crate::api::inner::*;
    }
}
