//! The requests and responses that manage tables and their indexes.

use super::*;

/// Delete all records of a table, and keep the table and its indexes.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct TruncateRequest {
    /// The name of the table. The default is `default`.
    #[schemars(transform = TABLE.on())]
    pub table: String,
}

/// The table is empty.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct TruncateResponse {}

/// Give a table another name.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct RenameTableRequest {
    /// The current name of the table.
    #[schemars(transform = NAMED.on())]
    pub from: String,
    /// The new name, which no other table may have.
    #[schemars(transform = NAMED.on())]
    pub to: String,
}

/// The table has its new name.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct RenameTableResponse {}

/// List your tables.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ListTablesRequest {}

/// All your tables.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ListTablesResponse {
    /// The names of the tables, sorted.
    pub tables: Vec<String>,
}

/// Delete a table and all its records.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DropTableRequest {
    /// The name of the table. The default is `default`.
    #[schemars(transform = TABLE.on())]
    pub table: String,
}

/// The table is deleted.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct DropTableResponse {}

api_types! {
    /// Index fields, so that filtering and sorting by them need not read the whole table.
    ///
    /// Repeating the call for an index that exists changes nothing.
    pub struct CreateIndexRequest {
        /// The name of the table. The default is `default`.
        #[schemars(transform = TABLE.on())]
        pub table: String,
        /// The field to index, such as `email`, `address.city`, `instant(created)`, `lower(email)` or `items(tags)`.
        #[schemars(transform = ANY_FIELD.on())]
        pub field: String,
        /// Whether to refuse two records with the same values. A record is exempt if an indexed field is null or
        /// missing, or if its path passes through an array. A table with a unique index is never split into several
        /// parts.
        pub unique: bool,
        /// Up to four fields, in place of `field`. Put those that queries compare with `==` first, and those that they
        /// sort by last. A field can end in ` desc`. The index's name is the fields joined by commas.
        #[schemars(transform = KEYS.on())]
        pub fields: Vec<String>,
    }
}

/// The index exists or is being built.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct CreateIndexResponse {
    /// Whether the index is complete. If not, it is built in the background, and `DescribeTable` shows the result.
    pub ready: bool,
}

/// Delete the index of a field.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DropIndexRequest {
    /// The name of the table. The default is `default`.
    #[schemars(transform = TABLE.on())]
    pub table: String,
    /// The indexed field, or the fields joined by commas.
    #[schemars(transform = FIELD.on())]
    pub field: String,
}

/// The index is deleted.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct DropIndexResponse {}

/// Set the limits of a table. The table is created if it does not exist.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ConfigureTableRequest {
    /// The name of the table. The default is `default`.
    #[schemars(transform = TABLE.on())]
    pub table: String,
    /// Records beyond this number are spread over the cluster. 0 keeps the setting, which starts at 1,000,000.
    #[schemars(transform = ROWS.on())]
    pub split_rows: i64,
    /// The maximum number of records. 0 keeps the setting, which starts at 10,000,000.
    #[schemars(transform = ROWS.on())]
    pub max_rows: i64,
    /// The maximum number of rows that a query may read. 0 keeps the setting, which starts at 1,000,000.
    #[schemars(transform = SCAN_ROWS.on())]
    pub scan_rows: i64,
}

/// The limits apply from now on.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ConfigureTableResponse {}

/// Show the size, indexes and limits of a table.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DescribeTableRequest {
    /// The name of the table. The default is `default`.
    #[schemars(transform = TABLE.on())]
    pub table: String,
}

/// The description of a table.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct DescribeTableResponse {
    /// The number of records.
    pub count: i32,
    /// The version of the last change.
    pub version: i64,
    /// The number of parts that store the table: 1, or up to 17 once it has been split.
    pub parts: i32,
    /// The indexes, oldest first. The field `id` needs no index.
    pub indexes: Vec<IndexState>,
    /// Records beyond this number are spread over the cluster.
    pub split_rows: i64,
    /// The maximum number of records.
    pub max_rows: i64,
    /// The maximum number of rows that a query may read.
    pub scan_rows: i64,
}

/// An index of a table.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct IndexState {
    /// The indexed field, or the fields joined by commas.
    pub field: String,
    /// Whether the index refuses two records with the same value.
    pub unique: bool,
    /// Whether the index is complete, so that queries use it.
    pub ready: bool,
    /// Why the build failed. It is empty if the build succeeded or is still running.
    pub failure: String,
}
