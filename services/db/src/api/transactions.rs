//! The request that writes to several tables of a database in one commit.

use super::*;

/// Something that the transaction read has changed. Read again, and send a new transaction.
pub const CONFLICT: Reason = Reason::conflict("conflict");
/// The record does not fit its table's schema. The detail names one field, and `failed_at.fields` lists them all.
pub const INVALID_RECORD: Reason = Reason::bad_request("invalid_record");
/// The caller may not set or change the field that the detail names.
pub const PROTECTED_FIELD: Reason = Reason::forbidden("protected_field");
/// A field refers to a record that does not exist, or the write concerns a record that is being deleted.
pub const MISSING_REFERENCE: Reason = Reason::conflict("missing_reference");
/// A record cannot be deleted, because another one has a `restrict` reference to it.
pub const STILL_REFERENCED: Reason = Reason::conflict("still_referenced");
/// The transaction would change over 500 records, write over 1 MiB, or read over 2,000 rows or 4 MiB.
pub const TRANSACTION_TOO_LARGE: Reason = Reason::too_large("transaction_too_large");

pub(super) const STEPS: Bound = Bound::items(0, WRITES_MAX);
const VERSIONS: Bound = Bound::items(0, 1000).each(&VERSION);

api_types! {
    /// Write to several tables of a database in one commit, provided that what was read has not changed.
    ///
    /// The checks run first, and then the writes in order. Either all writes are made or none is, and transactions
    /// are serializable. Unique indexes and references are checked after the last write.
    pub struct TransactRequest {
        /// The name of the database.
        #[schemars(transform = DATABASE.on())]
        pub database: String,
        /// The writes. Each sees the ones before it, and several may be to the same record.
        #[schemars(transform = STEPS.on())]
        pub writes: Vec<Write>,
        /// The reads that must still give the same result. Otherwise the call fails with `conflict`.
        #[schemars(transform = STEPS.on())]
        pub checks: Vec<Check>,
        /// Whether a migration makes this call, so that it passes the hold of an earlier one. It is ignored for end users.
        pub migration: bool,
        /// Whether the reply has the stored records.
        pub returning: bool,
        /// Whether this is an import, whose records keep their own `created_at` and `updated_at`. It is ignored for
        /// end users.
        pub keep_stamps: bool,
        /// The id of the user on whose behalf a server writes, which the change's event names. Commons sets it in an
        /// endpoint that a signed-in user has called. It grants nothing, and is ignored for end users.
        #[schemars(transform = USER.on())]
        pub on_behalf_of: String,
    }

    /// A read that must still give the same result when the transaction commits. Give a record's `id` and `version`, a
    /// query and its `count`, or the query of a page and its `versions`.
    pub struct Check {
        /// The name of the table, with or without the database's name as a prefix.
        #[schemars(transform = NAMED.on())]
        pub table: String,
        /// The id of the record that was read.
        #[schemars(transform = ID.on())]
        pub id: String,
        /// The version of that record, or 0 if none was found.
        #[schemars(transform = VERSION.on())]
        pub version: i64,
        /// This has the same meaning as in `Read`.
        #[schemars(transform = QUERY.on())]
        pub query: String,
        /// This has the same meaning as in `Read`.
        #[schemars(transform = PARAMS.on())]
        pub params: JsonObject,
        /// This has the same meaning as in `Read`.
        #[serde(rename = "orderBy")]
        #[schemars(transform = ANY_FIELD.on())]
        pub order_by: String,
        /// This has the same meaning as in `Read`.
        #[schemars(transform = ORDER.on())]
        pub order: String,
        /// This has the same meaning as in `Read`.
        #[schemars(transform = COUNT.on())]
        pub limit: i32,
        /// This has the same meaning as in `Read`.
        #[schemars(transform = COUNT.on())]
        pub offset: i32,
        /// This has the same meaning as in `Read`.
        #[schemars(transform = CURSOR.on())]
        pub cursor: String,
        /// The `versions` of the page that was read.
        #[schemars(transform = VERSIONS.on())]
        pub versions: Vec<i64>,
        /// Whether another page followed. It is not checked if it is absent.
        pub more: Option<bool>,
        /// The result of `Count`, if that was the read.
        #[schemars(transform = COUNT.on())]
        pub count: Option<i32>,
    }

    /// All writes have been made.
    pub struct TransactResponse {
        /// The id of each write's record.
        pub ids: Vec<String>,
        /// The version of each write. It is 0 where there was nothing to delete.
        pub versions: Vec<i64>,
        /// With `returning`, each write's record as it is stored now or, for a deletion, as it was. It is null if there
        /// is none.
        #[serde(skip_serializing_if = "Option::is_none")]
        pub records: Option<Vec<Option<JsonObject>>>,
    }
}
