//! The requests and responses that write and read records.

use super::*;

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

/// Store a new record. The table is created on first use.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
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
}

/// The record is stored.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct CreateResponse {
    /// The id of the record.
    pub id: String,
    /// The version of the record.
    pub version: i64,
}

/// Change some fields of a record and keep the others.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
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
}

/// The record is changed.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct UpdateResponse {
    /// The new version of the record.
    pub version: i64,
}

/// Delete a record. It is not an error if the record does not exist.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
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
}

/// The record is deleted.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct DeleteResponse {}

/// Write several records of a table atomically.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct BatchRequest {
    /// The name of the table. The default is `default`.
    #[schemars(transform = TABLE.on())]
    pub table: String,
    /// The writes, in order. Each must be to a different record.
    #[schemars(transform = WRITES.on())]
    pub writes: Vec<Write>,
}

/// One write of a batch.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Write {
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
}

/// All writes have been made.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct BatchResponse {
    /// The id of each write's record.
    pub ids: Vec<String>,
    /// The version of each write. It is 0 where there was nothing to delete.
    pub versions: Vec<i64>,
}

/// Read one record by its id, or a page of those that match a query.
///
/// A query compares fields with `==`, `!=`, `<`, `<=`, `>`, `>=`, `in [1, 2]`, `contains`, `startswith` and
/// `exists(field)`, joined by `not`, `and`, `or` and parentheses. As in SQL, a comparison with a field that is missing,
/// null or of another type does not match, and neither does its negation. `field == null` matches a null or missing
/// field. A path through an array matches if any item does, and `any(lines, sku == 'jam' and n > 2)` if one item meets
/// the whole condition. A name that is not a plain word goes in backticks or double quotes, as in `"first name"`.
/// `instant(field)` compares RFC 3339 strings as points in time.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ReadRequest {
    /// The name of the table. The default is `default`.
    #[schemars(transform = TABLE.on())]
    pub table: String,
    /// The id of the one record to read. If it is given, `query` is ignored.
    #[schemars(transform = ID.on())]
    pub id: String,
    /// The condition, such as `age >= 18 and address.city == 'London'`. An empty query matches every record.
    #[schemars(transform = QUERY.on())]
    pub query: String,
    /// The number of records to skip. Together with `limit` it can be at most 100,000.
    #[schemars(transform = COUNT.on())]
    pub offset: i32,
    /// The page size, at most 1,000. The default is 25. A page also ends at 4 MiB.
    #[schemars(transform = COUNT.on())]
    pub limit: i32,
    /// The field to sort by, or `instant(field)` for RFC 3339 times. The default is the order of creation. Types sort
    /// as null, strings (by their first 512 bytes), numbers, booleans, arrays, objects, missing. Ties are sorted by id.
    #[serde(rename = "orderBy")]
    #[schemars(transform = ANY_FIELD.on())]
    pub order_by: String,
    /// The sort direction: `asc` (the default) or `desc`.
    #[schemars(transform = ORDER.on())]
    pub order: String,
    /// The cursor of the previous page, to continue after it.
    #[schemars(transform = CURSOR.on())]
    pub cursor: String,
    /// The fields to return besides the id. The default is all fields.
    #[schemars(transform = FIELDS.on())]
    pub fields: Vec<String>,
}

wire::extended_types! {
    /// A page of records.
    #[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
    pub struct ReadResponse {
        /// The records. Each has its id in `id`, or in `_id` if its data has a different `id`.
        pub records: Vec<JsonObject>,
        /// The version of each record.
        pub versions: Vec<i64>,
        /// The cursor for the next page. It is empty on the last page.
        pub cursor: String,
    }

    /// A page of records.
    pub struct ReadV3Response {
        ..,
        /// What in the request does not fit the schema, and which expansions lack records.
        pub warnings: Vec<String>,
    }
}

wire::extended_types! {
    /// Count the records of a table, or those that match a query.
    #[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
    #[serde(default)]
    pub struct CountRequest {
        /// The name of the table. The default is `default`.
        #[schemars(transform = TABLE.on())]
        pub table: String,
        /// The condition, written as in `Read`. An empty query matches every record.
        #[schemars(transform = QUERY.on())]
        pub query: String,
    }

    /// Count the records of a table, or those that match a query.
    pub struct CountV2Request {
        ..,
        /// The values of the `$name` parameters in `query`. Pass user input here, because it is never parsed as a
        /// query.
        #[schemars(transform = PARAMS.on())]
        pub params: JsonObject,
    }

    /// Count the records of a table, or those that match a query.
    pub struct CountV3Request {
        ..,
        /// The values of the `$name` parameters in `query`. Pass user input here, because it is never parsed as a
        /// query.
        #[schemars(transform = PARAMS.on())]
        pub params: JsonObject,
    }
}

wire::extended_types! {
    /// The result of a count.
    #[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
    pub struct CountResponse {
        /// The number of records.
        pub count: i32,
    }

    /// The result of a count. If the query does not fit the database's schema, it also has `warnings`, as in `Read`.
    pub struct CountV3Response {
        ..,
        /// The names and types in the request that do not fit the database's schema.
        // The field is not in the schema, because every reply would then include it, and programs compare the whole
        // reply with M3O's `{"count":2}`.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        #[schemars(skip)]
        pub warnings: Vec<String>,
    }
}

wire::extended_types! {
    /// Compute the sum, average, minimum and maximum of the numbers in a field.
    #[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
    #[serde(default)]
    pub struct AggregateRequest {
        /// The name of the table. The default is `default`.
        #[schemars(transform = TABLE.on())]
        pub table: String,
        /// The condition, written as in `Read`. An empty query matches every record.
        #[schemars(transform = QUERY.on())]
        pub query: String,
        /// The field to summarise. Values that are not numbers are left out.
        #[schemars(transform = FIELD.on())]
        pub field: String,
    }

    /// Compute the sum, average, minimum and maximum of the numbers in a field.
    pub struct AggregateV2Request {
        ..,
        /// The values of the `$name` parameters in `query`. Pass user input here, because it is never parsed as a
        /// query.
        #[schemars(transform = PARAMS.on())]
        pub params: JsonObject,
    }
}

wire::extended_types! {
    /// The totals, computed with doubles. They are all 0 if no number was found.
    #[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
    pub struct AggregateResponse {
        /// How many numbers were found.
        pub count: i32,
        /// The sum of the numbers.
        pub sum: f64,
        /// The average of the numbers.
        pub avg: f64,
        /// The smallest number.
        pub min: f64,
        /// The largest number.
        pub max: f64,
    }

    /// The totals, computed with doubles. They are all 0 if no number was found.
    pub struct AggregateV3Response {
        ..,
        /// The groups, sorted by their keys. The list is empty without `group_by`.
        pub groups: Vec<Group>,
        /// The first of the values that are text, up to 256 bytes of it. It is null if there are none.
        pub min_text: Option<String>,
        /// The last of the values that are text, likewise.
        pub max_text: Option<String>,
        /// The names and types in the request that do not fit the database's schema.
        pub warnings: Vec<String>,
    }
}

wire::extended_types! {
    /// Run a query and report how its first page was found.
    #[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
    #[serde(default)]
    pub struct ExplainRequest {
        /// The name of the table. The default is `default`.
        #[schemars(transform = TABLE.on())]
        pub table: String,
        /// The condition, written as in `Read`. An empty query matches every record.
        #[schemars(transform = QUERY.on())]
        pub query: String,
        /// This has the same meaning as in `Read`.
        #[schemars(transform = COUNT.on())]
        pub limit: i32,
        /// This has the same meaning as in `Read`.
        #[serde(rename = "orderBy")]
        #[schemars(transform = ANY_FIELD.on())]
        pub order_by: String,
        /// This has the same meaning as in `Read`.
        #[schemars(transform = ORDER.on())]
        pub order: String,
    }

    /// Run a query and report how its first page was found.
    pub struct ExplainV2Request {
        ..,
        /// The values of the `$name` parameters in `query`. Pass user input here, because it is never parsed as a
        /// query.
        #[schemars(transform = PARAMS.on())]
        pub params: JsonObject,
    }
}

/// The plan, and what it cost.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ExplainResponse {
    /// The field whose index was read. It is empty if the table was scanned.
    pub index: String,
    /// Whether every match had to be found and sorted. Otherwise reading stopped when the page was full.
    pub sorts: bool,
    /// The number of rows read.
    pub examined: i32,
    /// The number of records on the page.
    pub returned: i32,
    /// The number of parts of the table that were queried.
    pub parts: i32,
}
