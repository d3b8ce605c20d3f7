//! The extensions that edition 2027 adds to all writes: conditions, operators, upserts by a unique index, and the stored
//! records in the reply.

use super::*;

/// The record does not match the write's `where`.
pub const CONDITION_FAILED: Reason = Reason::conflict("condition_failed");

api_types! {
    /// Store a new record. The table is created on first use.
    pub struct CreateV2Request {
        /// The name of the table. The default is `default`.
        #[schemars(transform = TABLE.on())]
        pub table: String,
        /// The record: any JSON object with at least one field, nested up to 32 levels deep.
        #[schemars(transform = RECORD.on())]
        pub record: JsonObject,
        /// The id. The default is the record's field `id`, or else a new UUID, which is written into that field.
        #[schemars(transform = ID.on())]
        pub id: String,
        /// Whether the reply has the stored record. It needs edition 2027.
        pub returning: bool,
    }

    /// The record is stored.
    pub struct CreateV2Response {
        /// The id of the record.
        pub id: String,
        /// The version of the record.
        pub version: i64,
        /// The stored record, if the request had `returning`.
        pub record: Option<JsonObject>,
    }

    /// Change some fields of a record and keep the others.
    ///
    /// The fields after `if_version` need a database of edition 2027, and are ignored elsewhere.
    pub struct UpdateV2Request {
        /// The name of the table. The default is `default`.
        #[schemars(transform = TABLE.on())]
        pub table: String,
        /// The id of the record. The default is the field `id` of `record`.
        #[schemars(transform = ID.on())]
        pub id: String,
        /// The top-level fields to set. Each replaces the stored field completely.
        #[schemars(transform = RECORD.on())]
        pub record: JsonObject,
        /// The top-level fields to remove, unless `record` sets them.
        #[schemars(transform = FIELDS.on())]
        pub unset: Vec<String>,
        /// Whether to create the record, and the table, if it does not exist.
        pub upsert: bool,
        /// If this is not 0, the write happens only if the record has this version.
        #[schemars(transform = VERSION.on())]
        pub if_version: i64,
        /// The numbers to add to top-level fields. A missing or null field counts as 0.
        #[schemars(transform = RECORD.on())]
        pub increment: JsonObject,
        /// For each top-level list field, the values to append. Values that the list already has are skipped.
        #[schemars(transform = RECORD.on())]
        pub add: JsonObject,
        /// For each top-level list field, the values to remove. They are removed before `add` is applied.
        #[schemars(transform = RECORD.on())]
        pub remove: JsonObject,
        /// A query that the stored record must match. Otherwise the call fails with `condition_failed`.
        #[schemars(transform = QUERY.on())]
        pub r#where: String,
        /// The values of the `$name` parameters in `where`.
        #[schemars(transform = PARAMS.on())]
        pub params: JsonObject,
        /// The fields of a unique index by which an upsert finds its record. An id is then used only for a new record.
        #[schemars(transform = KEYS.on())]
        pub on: Vec<String>,
        /// Whether the reply has the stored record.
        pub returning: bool,
    }

    /// The record is changed.
    pub struct UpdateV2Response {
        /// The new version of the record.
        pub version: i64,
        /// The id of the record, if the request had `on`.
        pub id: Option<String>,
        /// The stored record, if the request had `returning`.
        pub record: Option<JsonObject>,
    }

    /// Delete a record. It is not an error if the record does not exist.
    ///
    /// The fields after `if_version` need a database of edition 2027, and are ignored elsewhere.
    pub struct DeleteV2Request {
        /// The name of the table. The default is `default`.
        #[schemars(transform = TABLE.on())]
        pub table: String,
        /// The id of the record.
        #[schemars(transform = GIVEN_ID.on())]
        pub id: String,
        /// If this is not 0, the write happens only if the record has this version.
        #[schemars(transform = VERSION.on())]
        pub if_version: i64,
        /// A query that the stored record must match. Otherwise the call fails with `condition_failed`.
        #[schemars(transform = QUERY.on())]
        pub r#where: String,
        /// The values of the `$name` parameters in `where`.
        #[schemars(transform = PARAMS.on())]
        pub params: JsonObject,
        /// Whether the reply has the deleted record.
        pub returning: bool,
    }

    /// The record is deleted.
    pub struct DeleteV2Response {
        /// The deleted record, if there was one and the request had `returning`.
        pub record: Option<JsonObject>,
    }

    /// Write several records of a table atomically.
    pub struct BatchV2Request {
        /// The name of the table. The default is `default`.
        #[schemars(transform = TABLE.on())]
        pub table: String,
        /// The writes, in order. Each must be to a different record.
        #[schemars(transform = WRITES.on())]
        pub writes: Vec<WriteV2>,
        /// Whether the reply has the stored records. It needs edition 2027.
        pub returning: bool,
        /// Whether this is an import, whose records keep their own `created_at` and `updated_at` under edition 2027. It
        /// is ignored for end users.
        pub keep_stamps: bool,
    }

    /// One write of a batch. The fields after `if_version` need a database of edition 2027.
    pub struct WriteV2 {
        /// The kind of write.
        pub op: Op,
        /// The id. The default is the field `id` of `record`, or else, for `create`, a new UUID.
        #[schemars(transform = ID.on())]
        pub id: String,
        /// The new record, or the fields to change.
        #[schemars(transform = RECORD.on())]
        pub record: JsonObject,
        /// The top-level fields to remove, unless `record` sets them.
        #[schemars(transform = FIELDS.on())]
        pub unset: Vec<String>,
        /// If this is not 0, the write happens only if the record has this version.
        #[schemars(transform = VERSION.on())]
        pub if_version: i64,
        /// The numbers to add to top-level fields. A missing or null field counts as 0.
        #[schemars(transform = RECORD.on())]
        pub increment: JsonObject,
        /// For each top-level list field, the values to append. Values that the list already has are skipped.
        #[schemars(transform = RECORD.on())]
        pub add: JsonObject,
        /// For each top-level list field, the values to remove. They are removed before `add` is applied.
        #[schemars(transform = RECORD.on())]
        pub remove: JsonObject,
        /// A query that the stored record must match. Otherwise the call fails with `condition_failed`.
        #[schemars(transform = QUERY.on())]
        pub r#where: String,
        /// The values of the `$name` parameters in `where`.
        #[schemars(transform = PARAMS.on())]
        pub params: JsonObject,
        /// The fields of a unique index by which an upsert finds its record. An id is then used only for a new record.
        #[schemars(transform = KEYS.on())]
        pub on: Vec<String>,
    }

    /// All writes have been made.
    pub struct BatchV2Response {
        /// The id of each write's record.
        pub ids: Vec<String>,
        /// The version of each write. It is 0 where there was nothing to delete.
        pub versions: Vec<i64>,
        /// With `returning`, each write's record as it is stored now or, for a deletion, as it was. It is null if there
        /// is none.
        pub records: Option<Vec<Option<JsonObject>>>,
    }

    /// Write to several tables of a database in one commit, provided that what was read has not changed.
    ///
    /// The checks run first, and then the writes in order. Either all writes are made or none is, and transactions
    /// are serializable. Unique indexes and references are checked after the last write.
    pub struct TransactV2Request {
        /// The name of the database.
        #[schemars(transform = DATABASE.on())]
        pub database: String,
        /// The writes. Each sees the ones before it, and several may be to the same record.
        #[schemars(transform = STEPS.on())]
        pub writes: Vec<TableWriteV2>,
        /// The reads that must still give the same result. Otherwise the call fails with `conflict`.
        #[schemars(transform = STEPS.on())]
        pub checks: Vec<Check>,
        /// Whether a migration makes this call, so that it passes the hold of an earlier one. It is ignored for end users.
        pub migration: bool,
        /// Whether the reply has the stored records. It needs edition 2027.
        pub returning: bool,
        /// Whether this is an import, whose records keep their own `created_at` and `updated_at` under edition 2027. It
        /// is ignored for end users.
        pub keep_stamps: bool,
    }

    /// One write of a transaction. `where`, `params` and `on` need edition 2027.
    pub struct TableWriteV2 {
        /// The kind of write.
        pub op: Op,
        /// The name of the table, with or without the database's name as a prefix.
        #[schemars(transform = NAMED.on())]
        pub table: String,
        /// The id. The default is the field `id` of `record`, or else, for `create`, a new UUID.
        #[schemars(transform = ID.on())]
        pub id: String,
        /// The new record, or the fields to change.
        #[schemars(transform = RECORD.on())]
        pub record: JsonObject,
        /// The top-level fields to remove, unless `record` sets them.
        #[schemars(transform = FIELDS.on())]
        pub unset: Vec<String>,
        /// If this is not 0, the write happens only if the record has this version.
        #[schemars(transform = VERSION.on())]
        pub if_version: i64,
        /// The numbers to add to top-level fields. A missing or null field counts as 0.
        #[schemars(transform = RECORD.on())]
        pub increment: JsonObject,
        /// For each top-level list field, the values to append. Values that the list already has are skipped.
        #[schemars(transform = RECORD.on())]
        pub add: JsonObject,
        /// For each top-level list field, the values to remove. They are removed before `add` is applied.
        #[schemars(transform = RECORD.on())]
        pub remove: JsonObject,
        /// A query that the stored record must match. Otherwise the call fails with `condition_failed`.
        #[schemars(transform = QUERY.on())]
        pub r#where: String,
        /// The values of the `$name` parameters in `where`.
        #[schemars(transform = PARAMS.on())]
        pub params: JsonObject,
        /// The fields of a unique index by which an upsert finds its record. An id is then used only for a new record.
        #[schemars(transform = KEYS.on())]
        pub on: Vec<String>,
    }

    /// All writes have been made.
    pub struct TransactV2Response {
        /// The id of each write's record.
        pub ids: Vec<String>,
        /// The version of each write. It is 0 where there was nothing to delete.
        pub versions: Vec<i64>,
        /// With `returning`, each write's record as it is stored now or, for a deletion, as it was. It is null if there
        /// is none.
        pub records: Option<Vec<Option<JsonObject>>>,
    }
}
