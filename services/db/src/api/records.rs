//! Writing and reading records.

use super::*;

/// What a write does.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Op {
    /// makes a record that is not there
    #[default]
    Create,
    /// changes a record that is there
    Update,
    /// makes or changes it
    Upsert,
    /// deletes it, if it is there
    Delete,
}

/// Store a new record; the table is made on first use.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CreateRequest {
    /// the table's name; empty = `default`
    #[schemars(transform = TABLE.on())]
    pub table: String,
    /// any JSON object with at least one field, nested up to 32 deep
    #[schemars(transform = RECORD.on())]
    pub record: JsonObject,
    /// empty = the record's field `id`, else a new UUID, which is written into that field
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// The record is stored.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct CreateResponse {
    /// its id
    pub id: String,
    /// its version
    pub version: i64,
}

/// Change fields of a record; the others stay.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct UpdateRequest {
    /// the table's name; empty = `default`
    #[schemars(transform = TABLE.on())]
    pub table: String,
    /// empty = the record's field `id`
    #[schemars(transform = ID.on())]
    pub id: String,
    /// top-level fields, each of which replaces the stored one whole
    #[schemars(transform = RECORD.on())]
    pub record: JsonObject,
    /// top-level fields to remove, unless `record` has them
    #[schemars(transform = FIELDS.on())]
    pub unset: Vec<String>,
    /// make the record, and the table, if it is not there
    pub upsert: bool,
    /// only if the record has this version; 0 = whichever it has
    #[schemars(transform = VERSION.on())]
    pub if_version: i64,
}

/// The record is changed.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct UpdateResponse {
    /// its new version
    pub version: i64,
}

/// Delete a record; one that is not there is no error.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteRequest {
    /// the table's name; empty = `default`
    #[schemars(transform = TABLE.on())]
    pub table: String,
    /// the record's id
    #[schemars(transform = GIVEN_ID.on())]
    pub id: String,
    /// only if the record has this version; 0 = whichever it has
    #[schemars(transform = VERSION.on())]
    pub if_version: i64,
}

/// The record is gone.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct DeleteResponse {}

/// Write several records of a table: all of them, or none.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct BatchRequest {
    /// the table's name; empty = `default`
    #[schemars(transform = TABLE.on())]
    pub table: String,
    /// in order, each to another record
    #[schemars(transform = WRITES.on())]
    pub writes: Vec<Write>,
}

/// One write of a batch.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Write {
    /// what to do
    pub op: Op,
    /// empty = the record's field `id`; else, for `create`, a new UUID
    #[schemars(transform = ID.on())]
    pub id: String,
    /// the record, or the fields that change
    #[schemars(transform = RECORD.on())]
    pub record: JsonObject,
    /// top-level fields to remove, unless `record` has them
    #[schemars(transform = FIELDS.on())]
    pub unset: Vec<String>,
    /// only if the record has this version; 0 = whichever it has
    #[schemars(transform = VERSION.on())]
    pub if_version: i64,
}

/// All is written.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct BatchResponse {
    /// the id of each write's record
    pub ids: Vec<String>,
    /// the version of each write; 0 where there was nothing to delete
    pub versions: Vec<i64>,
}

/// Read one record by its id, or a page of those that match a query.
///
/// A query compares fields with `==`, `!=`, `<`, `<=`, `>`, `>=`, `in [1, 2]`, `contains`, `startswith` and `exists(field)`,
/// joined by `not`, `and`, `or` and parentheses. As in SQL, a comparison with a field that is missing, null or of another
/// type matches neither way round.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ReadRequest {
    /// the table's name; empty = `default`
    #[schemars(transform = TABLE.on())]
    pub table: String,
    /// this record only; `query` is ignored then
    #[schemars(transform = ID.on())]
    pub id: String,
    /// such as `age >= 18 and address.city == 'London'`; empty = all
    #[schemars(transform = QUERY.on())]
    pub query: String,
    /// records to leave out; with `limit` at most 100,000
    #[schemars(transform = COUNT.on())]
    pub offset: i32,
    /// at most 1,000; 0 = 25. A page also ends at 4 MiB
    #[schemars(transform = COUNT.on())]
    pub limit: i32,
    /// sort by this field, then by id: null, strings (by 512 bytes), numbers, booleans, arrays, objects, none; empty = as created
    #[serde(rename = "orderBy")]
    #[schemars(transform = ANY_FIELD.on())]
    pub order_by: String,
    /// `asc` (the default) or `desc`
    #[schemars(transform = ORDER.on())]
    pub order: String,
    /// go on behind the page that gave this
    #[schemars(transform = CURSOR.on())]
    pub cursor: String,
    /// only these fields and the id; none = all
    #[schemars(transform = FIELDS.on())]
    pub fields: Vec<String>,
}

/// A page of records.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ReadResponse {
    /// each with its id in `id`, or in `_id` if it has another `id` of its own
    pub records: Vec<JsonObject>,
    /// the version of each
    pub versions: Vec<i64>,
    /// leads to the next page; empty at the end
    pub cursor: String,
}

/// Count the records of a table, or those that match a query.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CountRequest {
    /// the table's name; empty = `default`
    #[schemars(transform = TABLE.on())]
    pub table: String,
    /// which records, as in `Read`; empty = all
    #[schemars(transform = QUERY.on())]
    pub query: String,
}

/// How many there are.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct CountResponse {
    /// the number of records
    pub count: i32,
}

/// Sum, average, least and greatest of the numbers in a field.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct AggregateRequest {
    /// the table's name; empty = `default`
    #[schemars(transform = TABLE.on())]
    pub table: String,
    /// which records, as in `Read`; empty = all
    #[schemars(transform = QUERY.on())]
    pub query: String,
    /// records without a number in this field are left out
    #[schemars(transform = FIELD.on())]
    pub field: String,
}

/// Worked out in doubles; all 0 if there is no number.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct AggregateResponse {
    /// how many numbers there are
    pub count: i32,
    /// their sum
    pub sum: f64,
    /// their average
    pub avg: f64,
    /// the least
    pub min: f64,
    /// the greatest
    pub max: f64,
}

/// Run a query and tell how its first page was found.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ExplainRequest {
    /// the table's name; empty = `default`
    #[schemars(transform = TABLE.on())]
    pub table: String,
    /// which records, as in `Read`; empty = all
    #[schemars(transform = QUERY.on())]
    pub query: String,
    /// as in `Read`
    #[schemars(transform = COUNT.on())]
    pub limit: i32,
    /// as in `Read`
    #[serde(rename = "orderBy")]
    #[schemars(transform = ANY_FIELD.on())]
    pub order_by: String,
    /// as in `Read`
    #[schemars(transform = ORDER.on())]
    pub order: String,
}

/// The plan, and what it cost.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ExplainResponse {
    /// the field whose index was read; empty = the table itself
    pub index: String,
    /// every match had to be found and sorted; otherwise reading stopped with the page
    pub sorts: bool,
    /// rows looked at
    pub examined: i32,
    /// records on the page
    pub returned: i32,
    /// parts of the table that were asked
    pub parts: i32,
}
