//! The internal requests for the history of records, and for their erasure.

use super::*;

api_types! {
    /// Works like `History` for an end user.
    pub struct ReadHistoryRequest {
        /// The request.
        pub history: HistoryRequest,
        /// The end user.
        pub reader: Reader,
    }

    /// Works like `Undelete` for an end user.
    pub struct ApplyUndeleteRequest {
        /// The request.
        pub undelete: UndeleteRequest,
        /// The end user.
        pub reader: Reader,
    }

    /// Deletes the next entries of a table's history that are older than its `keep`.
    pub struct TrimHistoryRequest {
        /// The id of the table.
        #[schemars(transform = KEY.on())]
        pub table: String,
    }

    /// Begins an erasure.
    pub struct BeginErasureRequest {
        /// The request.
        pub erase: EraseRequest,
    }

    /// An erasure that has begun.
    pub struct BegunErasure {
        /// The id of its cascade. It is empty if the record had been deleted already.
        pub cascade: String,
    }

    /// Deletes the next entries in the histories of erased records.
    pub struct PurgeHistoryRequest {
        /// The name of the database.
        #[schemars(transform = DATABASE.on())]
        pub database: String,
    }

    /// Asks whether the histories and the files of erased records are gone.
    pub struct AwaitErasuresRequest {
        /// The name of the database.
        #[schemars(transform = DATABASE.on())]
        pub database: String,
    }

    /// The progress of a database's erasures.
    pub struct ErasureProgress {
        /// Whether nothing is left to delete.
        pub done: bool,
    }

    /// Returns once the topics of a database's tables have learnt of its erasures.
    pub struct ConfirmErasuresRequest {
        /// The name of the database.
        #[schemars(transform = DATABASE.on())]
        pub database: String,
    }

    /// Lists the calls of `Erase` after a time, which a restore to that time undoes.
    pub struct ListErasuresRequest {
        /// The name of the database.
        #[schemars(transform = DATABASE.on())]
        pub database: String,
        /// The time.
        pub since: wire::Rfc3339,
        /// The cursor of the previous page, to continue after it.
        #[schemars(transform = CURSOR.on())]
        pub cursor: String,
    }

    /// A page of erasures, oldest first.
    pub struct Erasures {
        /// The erasures.
        pub erasures: Vec<Erasure>,
        /// The cursor for the next page. It is empty on the last page.
        pub cursor: String,
    }

    /// A call of `Erase`.
    pub struct Erasure {
        /// The name of the table, without that of the database.
        #[schemars(transform = KEY.on())]
        pub table: String,
        /// The id of the record.
        #[schemars(transform = ID.on())]
        pub id: String,
        /// When it was erased.
        pub at: wire::Rfc3339,
    }

    /// Lists the tables to which the deletions in a table cascade.
    pub struct ReadCascadesRequest {
        /// The name of the table.
        #[schemars(transform = KEY.on())]
        pub table: String,
    }

    /// A table and those to which its deletions cascade, beginning with itself.
    pub struct Cascades {
        /// The tables.
        pub tables: Vec<CascadingTable>,
    }

    /// One table of a cascade.
    pub struct CascadingTable {
        /// The name of the table, without that of the database.
        pub name: String,
        /// Its file fields.
        pub files: Vec<String>,
        /// The table and the canonical field of each `cascade` reference to it.
        pub referrers: Vec<(String, String)>,
    }
}
