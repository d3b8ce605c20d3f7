//! The requests and responses that write the records of one table.

use super::*;

/// The record does not match the write's `where`.
pub const CONDITION_FAILED: Reason = Reason::conflict("condition_failed");

/// What a write does.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Op {
    /// Creates a record that does not exist yet.
    #[default]
    Create,
    /// Changes an existing record.
    Update,
    /// Creates the record or changes it.
    Upsert,
    /// Deletes the record if it exists.
    Delete,
}

api_types! {
    /// Store a new record. With an ordinary token, a standalone table is created on first use.
    pub struct CreateRequest {
        /// The name of the table. The default is `default`.
        #[schemars(transform = TABLE.on())]
        pub table: String,
        /// The record: any JSON object with at least one field, nested up to 32 levels deep.
        #[schemars(transform = RECORD.on())]
        pub record: JsonObject,
        /// The id. The default is the record's field `id`, or else a new UUID, which is written into that field.
        #[schemars(transform = ID.on())]
        pub id: String,
        /// Whether the reply has the stored record. It needs a table of a database.
        pub returning: bool,
        /// The id of the user on whose behalf a server writes, which the change's event names. Commons sets it in an
        /// endpoint that a signed-in user has called. It grants nothing, and is ignored for end users.
        #[schemars(transform = USER.on())]
        pub on_behalf_of: String,
    }

    /// The record is stored.
    pub struct CreateResponse {
        /// The id of the record.
        pub id: String,
        /// The version of the record.
        pub version: i64,
        /// The stored record, if the request had `returning`.
        #[serde(skip_serializing_if = "Option::is_none")]
        pub record: Option<JsonObject>,
    }

    /// Change some fields of a record and keep the others.
    ///
    /// The fields after `if_version` need a table of a database.
    pub struct UpdateRequest {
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
        /// The id of the user on whose behalf a server writes, which the change's event names. Commons sets it in an
        /// endpoint that a signed-in user has called. It grants nothing, and is ignored for end users.
        #[schemars(transform = USER.on())]
        pub on_behalf_of: String,
    }

    /// The record is changed.
    pub struct UpdateResponse {
        /// The new version of the record.
        pub version: i64,
        /// The id of the record, if the request had `on`.
        #[serde(skip_serializing_if = "Option::is_none")]
        pub id: Option<String>,
        /// The stored record, if the request had `returning`.
        #[serde(skip_serializing_if = "Option::is_none")]
        pub record: Option<JsonObject>,
    }

    /// Delete a record. It is not an error if the record does not exist.
    ///
    /// The fields after `if_version` need a table of a database.
    pub struct DeleteRequest {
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
        /// The id of the user on whose behalf a server writes, which the change's event names. Commons sets it in an
        /// endpoint that a signed-in user has called. It grants nothing, and is ignored for end users.
        #[schemars(transform = USER.on())]
        pub on_behalf_of: String,
    }

    /// The record is deleted.
    pub struct DeleteResponse {
        /// The deleted record, if there was one and the request had `returning`.
        #[serde(skip_serializing_if = "Option::is_none")]
        pub record: Option<JsonObject>,
    }

    /// Write several records of a table atomically.
    pub struct BatchRequest {
        /// The name of the table. The default is `default`.
        #[schemars(transform = TABLE.on())]
        pub table: String,
        /// The writes, in order. Each must be to a different record.
        #[schemars(transform = WRITES.on())]
        pub writes: Vec<Write>,
        /// Whether the reply has the stored records. It needs a table of a database.
        pub returning: bool,
        /// Whether this is an import, whose records keep their own `created_at` and `updated_at`. It is ignored for
        /// end users.
        pub keep_stamps: bool,
        /// The id of the user on whose behalf a server writes, which the change's event names. Commons sets it in an
        /// endpoint that a signed-in user has called. It grants nothing, and is ignored for end users.
        #[schemars(transform = USER.on())]
        pub on_behalf_of: String,
    }

    /// One write of a batch, a transaction or an import. The fields after `if_version` need a table of a database.
    pub struct Write {
        /// The kind of write.
        pub op: Op,
        /// The name of the table, with or without the database's name as a prefix. Leave it out in `Batch`.
        #[schemars(transform = TABLE.on())]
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
    pub struct BatchResponse {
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
