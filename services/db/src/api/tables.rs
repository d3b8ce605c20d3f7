//! Tables and their indexes.

use super::*;

/// Delete all records of a table; the table and its indexes stay.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct TruncateRequest {
    /// the table's name; empty = `default`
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
    /// the name it has
    #[schemars(transform = NAMED.on())]
    pub from: String,
    /// a name that no table has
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
    /// their names, sorted
    pub tables: Vec<String>,
}

/// Delete a table and all its records.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DropTableRequest {
    /// the table's name; empty = `default`
    #[schemars(transform = TABLE.on())]
    pub table: String,
}

/// The table is gone.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct DropTableResponse {}

/// Index a field, so that queries and orders by it need not read the whole table.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CreateIndexRequest {
    /// the table's name; empty = `default`
    #[schemars(transform = TABLE.on())]
    pub table: String,
    /// such as `email` or `address.city`
    #[schemars(transform = FIELD.on())]
    pub field: String,
    /// no two records may have the same value, null aside; such a table does not spread
    pub unique: bool,
}

/// The index is there, or on its way.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct CreateIndexResponse {
    /// false: it is built while the table stays in use, and `DescribeTable` tells how that ends
    pub ready: bool,
}

/// Delete the index of a field.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DropIndexRequest {
    /// the table's name; empty = `default`
    #[schemars(transform = TABLE.on())]
    pub table: String,
    /// the indexed field
    #[schemars(transform = FIELD.on())]
    pub field: String,
}

/// The index is gone.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct DropIndexResponse {}

/// Set the limits of a table; it is made if it is not there.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ConfigureTableRequest {
    /// the table's name; empty = `default`
    #[schemars(transform = TABLE.on())]
    pub table: String,
    /// records beyond so many are spread over the cluster; 0 = as it is, at first 1,000,000
    #[schemars(transform = ROWS.on())]
    pub split_rows: i64,
    /// the most records; 0 = as it is, at first 10,000,000
    #[schemars(transform = ROWS.on())]
    pub max_rows: i64,
    /// the most rows that a query may look at; 0 = as it is, at first 1,000,000
    #[schemars(transform = SCAN_ROWS.on())]
    pub scan_rows: i64,
}

/// The limits hold from now on.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ConfigureTableResponse {}

/// Tell the size, indexes and limits of a table.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DescribeTableRequest {
    /// the table's name; empty = `default`
    #[schemars(transform = TABLE.on())]
    pub table: String,
}

/// A table.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct DescribeTableResponse {
    /// its records
    pub count: i32,
    /// of its last change
    pub version: i64,
    /// how many parts it lies in: 1, and up to 17 once it has spread
    pub parts: i32,
    /// oldest first; `id` needs none
    pub indexes: Vec<IndexState>,
    /// records beyond so many are spread over the cluster
    pub split_rows: i64,
    /// the most records
    pub max_rows: i64,
    /// the most rows that a query may look at
    pub scan_rows: i64,
}

/// An index of a table.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct IndexState {
    /// the indexed field
    pub field: String,
    /// no two records may have the same value
    pub unique: bool,
    /// it is built, and queries use it
    pub ready: bool,
    /// why it could not be built; empty if it was, or still is being
    pub failure: String,
}
