//! What handlers, the directory, heads and parts say to each other. No door knows it.

use super::*;
use wire::Bytes;

const KEY: Bound = Bound::bytes(0, 64);
const SOME: Bound = Bound::items(0, WRITES_MAX);
const IDS: Bound = SOME.each(&ID);
/// With room to spare: a part must not refuse what its head has let through.
const DECIDED: Bound = Bound::bytes(0, 2 * RECORD_BYTES_MAX);

/// It is done.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Done {}

/// The table of a name, made if there is none.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct OpenRequest {
    /// the table's name; empty = `default`
    #[schemars(transform = TABLE.on())]
    pub table: String,
}

/// The table of a name, for a write: as a command, so that a retried handler is told the same.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct PinRequest {
    /// the table's name; empty = `default`
    #[schemars(transform = TABLE.on())]
    pub table: String,
}

/// The table of a name, for a read.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct FindRequest {
    /// the table's name; empty = `default`
    #[schemars(transform = TABLE.on())]
    pub table: String,
}

/// A table.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Found {
    /// its id, the entity of its head
    pub table: String,
}

/// Decide on writes, and make them.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CommitRequest {
    /// the table's id
    #[schemars(transform = KEY.on())]
    pub table: String,
    /// checked; without an id where one is to be drawn
    #[schemars(transform = WRITES.on())]
    pub writes: Vec<Write>,
}

/// Delete a record.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct EraseRequest {
    /// the table's id
    #[schemars(transform = KEY.on())]
    pub table: String,
    /// the record's id
    #[schemars(transform = ID.on())]
    pub id: String,
    /// only if the record has this version; 0 = whichever it has
    #[schemars(transform = VERSION.on())]
    pub if_version: i64,
}

/// Delete all records.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ClearRequest {
    /// the table's id
    #[schemars(transform = KEY.on())]
    pub table: String,
}

/// Begin an index.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct AddIndexRequest {
    /// the table's id
    #[schemars(transform = KEY.on())]
    pub table: String,
    /// a checked field
    #[schemars(transform = FIELD.on())]
    pub field: String,
    /// no two records may have the same value
    pub unique: bool,
}

/// Delete an index.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct EndIndexRequest {
    /// the table's id
    #[schemars(transform = KEY.on())]
    pub table: String,
    /// the indexed field
    #[schemars(transform = FIELD.on())]
    pub field: String,
}

/// Set limits.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct LimitRequest {
    /// the table's id
    #[schemars(transform = KEY.on())]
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

/// What happened behind a version.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ChangesRequest {
    /// the table's id
    #[schemars(transform = KEY.on())]
    pub table: String,
    /// the last one that is known
    #[schemars(transform = VERSION.on())]
    pub after: i64,
}

/// Some changes.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Changes {
    /// oldest first
    pub changes: Vec<Change>,
}

/// Store what the head has decided on.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct StoreRequest {
    /// the part's entity
    #[schemars(transform = KEY.on())]
    pub part: String,
    /// counts the head's messages to this part
    #[schemars(transform = VERSION.on())]
    pub mark: i64,
    /// those that the part is to have
    #[schemars(transform = SOME.on())]
    pub indexes: Vec<Indexed>,
    /// each of another record
    #[schemars(transform = SOME.on())]
    pub patches: Vec<Patch>,
}

/// An index, as parts are told of it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Indexed {
    /// no other index of the table ever has it
    #[schemars(transform = VERSION.on())]
    pub number: i64,
    /// the indexed field
    #[schemars(transform = FIELD.on())]
    pub field: String,
}

/// A change of a record, which is made if it is not there.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Patch {
    /// the record's id
    #[schemars(transform = ID.on())]
    pub id: String,
    /// its new version
    #[schemars(transform = VERSION.on())]
    pub version: i64,
    /// fields to replace
    #[schemars(transform = DECIDED.on())]
    pub set: JsonObject,
    /// fields to remove before that
    #[schemars(transform = FIELDS.on())]
    pub unset: Vec<String>,
}

/// Remove what the head has decided on.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct RemoveRequest {
    /// the part's entity
    #[schemars(transform = KEY.on())]
    pub part: String,
    /// counts the head's messages to this part
    #[schemars(transform = VERSION.on())]
    pub mark: i64,
    /// these records
    #[schemars(transform = IDS.on())]
    pub ids: Vec<String>,
    /// all records
    pub all: bool,
    /// the index of this number; 0 = none
    #[schemars(transform = VERSION.on())]
    pub index: i64,
}

/// The table is dropped.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct EndRequest {
    /// the part's entity
    #[schemars(transform = KEY.on())]
    pub part: String,
}

/// Put some more records into an index that is being built.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct BuildRequest {
    /// the part's entity
    #[schemars(transform = KEY.on())]
    pub part: String,
}

/// What a part knows of itself.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct LookRequest {
    /// the part's entity
    #[schemars(transform = KEY.on())]
    pub part: String,
}

/// A part.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Looked {
    /// of other parts than the head only the indexes mean anything
    pub table: DescribeTableResponse,
    /// the head's other parts
    pub others: Vec<Other>,
}

/// A part beside the head.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Other {
    /// its entity
    pub part: String,
    /// of the last message that was sent to it
    pub mark: i64,
}

/// Go on with a query in one part, for a bounded number of rows.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct StepRequest {
    /// the part's entity
    #[schemars(transform = KEY.on())]
    pub part: String,
    /// the part must have had this message
    #[schemars(transform = VERSION.on())]
    pub mark: i64,
    /// as in `Read`
    #[schemars(transform = ID.on())]
    pub id: String,
    /// as in `Read`
    #[schemars(transform = QUERY.on())]
    pub query: String,
    /// as in `Read`
    #[schemars(transform = ANY_FIELD.on())]
    pub order_by: String,
    /// as in `Read`
    #[schemars(transform = ORDER.on())]
    pub order: String,
    /// as in `Read`
    #[schemars(transform = FIELDS.on())]
    pub fields: Vec<String>,
    /// only records that sort behind this
    #[schemars(transform = CURSOR.on())]
    pub after: Bytes,
    /// so many of the first matches; 0 = none, but totals of all
    #[schemars(transform = COUNT.on())]
    pub want: i32,
    /// leave the records out
    pub keys_only: bool,
    /// totals are of this field's numbers; empty = records are counted
    #[schemars(transform = ANY_FIELD.on())]
    pub total_of: String,
    /// as the step before said; 0 = this is the first
    #[schemars(transform = VERSION.on())]
    pub way: i64,
    /// as the step before said
    #[schemars(transform = CURSOR.on())]
    pub resume: Bytes,
}

/// What a step found.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Stepped {
    /// nothing: a message to this part is still on its way
    pub behind: bool,
    /// in order
    pub hits: Vec<Hit>,
    /// of the matches of this step
    pub totals: AggregateResponse,
    /// of this step alone
    pub plan: ExplainResponse,
    /// names the plan
    pub way: i64,
    /// the last row that was looked at; empty = this part is done
    pub resume: Bytes,
    /// of the head's first step: the parts to ask as well
    pub others: Vec<Other>,
    /// of the head's first step: the table's limit
    pub scan_rows: i64,
}

/// A record that matches.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Hit {
    /// its place in the order that was asked for
    pub key: Bytes,
    /// its id
    pub id: String,
    /// its version
    pub version: i64,
    /// as it is to be shown
    pub json: String,
}
