//! The internal requests of `db`. Clients cannot call them.
//!
//! The directory maps an account's table names to ids. A table is stored in one or more entities, called its parts. The
//! first part, the head, decides every write and forwards it to the part that stores the record.
//!
//! Commands are stored in messages, timers and idempotency records, so their names and bytes do not change.

mod carry_over;
mod databases;
mod files;
mod history;
mod losses;
mod pages;
mod queries;
mod restore;
mod sql;
mod survey;
mod terms;
mod vectors;
mod watchers;

pub use carry_over::*;
pub use databases::*;
pub use files::*;
pub use history::*;
pub use losses::*;
pub use pages::*;
pub use queries::*;
pub use restore::*;
pub use sql::*;
pub use survey::*;
pub use terms::*;
pub use vectors::*;
pub use watchers::*;

use super::*;
use wire::Bytes;

const KEY: Bound = Bound::bytes(0, 64);
const SOME: Bound = Bound::items(0, WRITES_MAX);
const IDS: Bound = SOME.each(&ID);
/// The limit on the fields of a patch. It is generous, because a part must not refuse a write that its head has
/// accepted.
const DECIDED: Bound = Bound::bytes(0, 2 * RECORD_BYTES_MAX);

/// The command has been carried out.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Done {}

/// Looks up a table by name, and creates it if it does not exist.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct OpenRequest {
    /// The name of the table. The default is `default`.
    #[schemars(transform = TABLE.on())]
    pub table: String,
}

/// Looks up a table for a write. It is a command, so that a retried handler gets the same answer.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct PinRequest {
    /// The name of the table. The default is `default`.
    #[schemars(transform = TABLE.on())]
    pub table: String,
}

/// Looks up a table for a read.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct FindRequest {
    /// The name of the table. The default is `default`.
    #[schemars(transform = TABLE.on())]
    pub table: String,
}

/// The table that was looked up.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Found {
    /// The id of the table, which is also the entity key of its first part (the head).
    pub table: String,
}

/// Checks writes against the stored records and applies them.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CommitRequest {
    /// The id of the table.
    #[schemars(transform = KEY.on())]
    pub table: String,
    /// The validated writes. A write without an id gets a new one.
    #[schemars(transform = WRITES.on())]
    pub writes: Vec<CommitEntry>,
}

/// The parts of a [`Write`] that a standalone table applies, in the encoding of [`CommitRequest`].
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CommitEntry {
    /// The kind of write.
    pub op: Op,
    /// The id of the record.
    #[schemars(transform = ID.on())]
    pub id: String,
    /// The new record or the fields to change, as the text of a JSON object.
    #[schemars(transform = RECORD.on())]
    pub record: String,
    /// The top-level fields to remove, unless `record` sets them.
    #[schemars(transform = FIELDS.on())]
    pub unset: Vec<String>,
    /// If this is not 0, the write happens only if the record has this version.
    #[schemars(transform = VERSION.on())]
    pub if_version: i64,
}

/// All writes have been made.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Committed {
    /// The id of each write's record.
    pub ids: Vec<String>,
    /// The version of each write. It is 0 where there was nothing to delete.
    pub versions: Vec<i64>,
}

/// Delete a record.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteRecordRequest {
    /// The id of the table.
    #[schemars(transform = KEY.on())]
    pub table: String,
    /// The id of the record.
    #[schemars(transform = ID.on())]
    pub id: String,
    /// If this is not 0, the write happens only if the record has this version.
    #[schemars(transform = VERSION.on())]
    pub if_version: i64,
}

/// Delete all records.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ClearRequest {
    /// The id of the table.
    #[schemars(transform = KEY.on())]
    pub table: String,
}

/// Starts to build an index.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct AddIndexRequest {
    /// The id of the table.
    #[schemars(transform = KEY.on())]
    pub table: String,
    /// The field, in canonical form.
    #[schemars(transform = FIELD.on())]
    pub field: String,
    /// Whether the index refuses two records with the same value.
    pub unique: bool,
}

/// Delete an index.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct EndIndexRequest {
    /// The id of the table.
    #[schemars(transform = KEY.on())]
    pub table: String,
    /// The indexed field.
    #[schemars(transform = FIELD.on())]
    pub field: String,
}

/// Sets the limits of a table.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct LimitRequest {
    /// The id of the table.
    #[schemars(transform = KEY.on())]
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

/// Makes one part of a table store writes that the table's first part (the head) has accepted.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct StoreRequest {
    /// The key of the part.
    #[schemars(transform = KEY.on())]
    pub part: String,
    /// The sequence number of this message from the head to the part.
    #[schemars(transform = VERSION.on())]
    pub mark: i64,
    /// The indexes that the part must have.
    #[schemars(transform = SOME.on())]
    pub indexes: Vec<Indexed>,
    /// The changes, each to a different record.
    #[schemars(transform = SOME.on())]
    pub patches: Vec<Patch>,
}

/// An index, as a table's first part describes it to the other parts.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Indexed {
    /// The number of the index, which the table never reuses.
    #[schemars(transform = VERSION.on())]
    pub number: i64,
    /// The indexed field.
    #[schemars(transform = FIELD.on())]
    pub field: String,
}

/// A change to a record, which is created if it does not exist.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Patch {
    /// The id of the record.
    #[schemars(transform = ID.on())]
    pub id: String,
    /// The new version of the record.
    #[schemars(transform = VERSION.on())]
    pub version: i64,
    /// The fields to replace.
    #[schemars(transform = DECIDED.on())]
    pub set: JsonObject,
    /// The fields to remove first.
    #[schemars(transform = FIELDS.on())]
    pub unset: Vec<String>,
}

/// Makes one part of a table apply deletions that the table's first part (the head) has accepted.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct RemoveRequest {
    /// The key of the part.
    #[schemars(transform = KEY.on())]
    pub part: String,
    /// The sequence number of this message from the head to the part.
    #[schemars(transform = VERSION.on())]
    pub mark: i64,
    /// The ids of the records to delete.
    #[schemars(transform = IDS.on())]
    pub ids: Vec<String>,
    /// Whether to delete all records.
    pub all: bool,
    /// The number of the index to delete, or 0 for none.
    #[schemars(transform = VERSION.on())]
    pub index: i64,
}

/// Deletes a part of a dropped table.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct EndRequest {
    /// The key of the part.
    #[schemars(transform = KEY.on())]
    pub part: String,
}

/// Runs the next batch of the background work on the indexes in one part of a table.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct BuildRequest {
    /// The key of the part.
    #[schemars(transform = KEY.on())]
    pub part: String,
}

/// Reads the state of one part of a table.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct LookRequest {
    /// The key of the part.
    #[schemars(transform = KEY.on())]
    pub part: String,
}

/// The state of one part of a table.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Looked {
    /// The description of the table. Unless it comes from the table's first part, only the indexes are meaningful.
    pub table: DescribeTableResponse,
    /// The table's other parts. Only its first part lists them.
    pub others: Vec<Other>,
}

/// A part of a table other than the first part (the head).
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Other {
    /// The key of the part.
    pub part: String,
    /// The sequence number of the last message that the head sent to the part.
    pub mark: i64,
}

/// What one step of a query reads, and where it continues.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct StepRequest {
    /// The key of the part.
    #[schemars(transform = KEY.on())]
    pub part: String,
    /// The sequence number of the last message from the table's first part that this part must have applied.
    #[schemars(transform = VERSION.on())]
    pub mark: i64,
    /// This has the same meaning as in `Read`.
    #[schemars(transform = ID.on())]
    pub id: String,
    /// This has the same meaning as in `Read`.
    #[schemars(transform = QUERY.on())]
    pub query: String,
    /// This has the same meaning as in `Read`.
    #[schemars(transform = ANY_FIELD.on())]
    pub order_by: String,
    /// This has the same meaning as in `Read`.
    #[schemars(transform = ORDER.on())]
    pub order: String,
    /// This has the same meaning as in `Read`.
    #[schemars(transform = FIELDS.on())]
    pub fields: Vec<String>,
    /// Only records that sort after this key are returned.
    #[schemars(transform = CURSOR.on())]
    pub after: Bytes,
    /// How many of the first matches to return. 0 returns the totals of all matches instead.
    #[schemars(transform = COUNT.on())]
    pub want: i32,
    /// Whether to leave out the content of the records.
    pub keys_only: bool,
    /// The field whose numbers are totalled. If it is empty, records are counted.
    #[schemars(transform = ANY_FIELD.on())]
    pub total_of: String,
    /// The id of the plan that the previous step used, or 0 in the first step.
    #[schemars(transform = VERSION.on())]
    pub way: i64,
    /// The `resume` of the previous step.
    #[schemars(transform = CURSOR.on())]
    pub resume: Bytes,
}

/// The result of one step of a query in one part of a table.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Stepped {
    /// Whether this part has not yet applied the message that the request's `mark` identifies. If so, the other fields
    /// are empty.
    pub behind: bool,
    /// The matches, in the requested order.
    pub hits: Vec<Hit>,
    /// The totals of this step's matches.
    pub totals: Numbers,
    /// The plan and the cost of this step.
    pub plan: ExplainResponse,
    /// The id of the plan.
    pub way: i64,
    /// The key of the last row that was read. It is empty if the query has nothing more to read in this part.
    pub resume: Bytes,
    /// The table's other parts, which must be queried too. Only the first step in the table's first part sets this.
    pub others: Vec<Other>,
    /// The table's limit of rows per query, if this is the first step in the table's first part.
    pub scan_rows: i64,
    /// What in the request may not do what was intended.
    pub warnings: Vec<String>,
}

/// The totals of some numbers. They are all 0 if there are none.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Numbers {
    /// How many numbers there are.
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

/// A record that matches.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Hit {
    /// The position of the record in the requested order.
    pub key: Bytes,
    /// The id of the record.
    pub id: String,
    /// The version of the record.
    pub version: i64,
    /// The record as the caller will see it.
    pub json: String,
}
