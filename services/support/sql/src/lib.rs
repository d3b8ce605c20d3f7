//! The interface between `db.Sql` and the engine that answers it. The crate `sql` implements it, and only the binary
//! links that crate, so neither services nor simulations compile SQLite.

pub mod file;

use futures::future::BoxFuture;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use wire::{Bytes, Error, Json, JsonObject, Reason};

/// The text is not one valid `SELECT` statement, its parameters do not match, or a value cannot be kept exactly.
pub const BAD_SQL: Reason = Reason::bad_request("bad_sql");
/// The query did not finish before the call's deadline.
pub const SQL_TIME_LIMIT: Reason = Reason::bad_request("sql_time_limit");
/// The query needs more memory than it may use.
pub const SQL_MEMORY_LIMIT: Reason = Reason::bad_request("sql_memory_limit");
/// The result has too many bytes or values.
pub const RESULT_TOO_LARGE: Reason = Reason::too_large("result_too_large");
/// The engine's process could not start, or ended during the query.
pub const SQL_FAILED: Reason = Reason::internal("sql_failed");

/// A node's engine, as a resource for services.
#[derive(Clone)]
pub struct SqlEngine(pub Arc<dyn Engine>);

impl std::fmt::Debug for SqlEngine {
    fn fmt(&self, formatter: &mut std::fmt::Formatter) -> std::fmt::Result {
        formatter.write_str("SqlEngine")
    }
}

/// Runs SQL queries on copies of tables.
pub trait Engine: Send + Sync {
    /// Gives the engine the memory budget of its node, before the first query.
    fn set_memory_budget(&self, _bytes: u64) {}
    /// Waits for a turn, and starts a session that fails once `time` has passed.
    fn start(&self, account: Arc<str>, time: Duration) -> BoxFuture<'_, Result<Box<dyn Session>, Error>>;
}

/// The run of one query. Call its methods in this order. Dropping it stops the query.
pub trait Session: Send {
    /// Says which values are not compared as their [`FieldType`] suggests. This call is optional.
    fn set_comparisons(&mut self, _comparisons: Comparisons) {}
    /// Returns the most memory that the query may use, if the engine enforces a limit.
    #[doc(hidden)]
    fn memory_limit(&self) -> Option<u64> {
        None
    }
    /// Gives the query less memory. This call is optional.
    #[doc(hidden)]
    fn lower_memory_limit(&mut self, _bytes: u64) {}
    /// Checks the query, and returns the tables that it reads.
    fn prepare(&mut self, query: Query) -> BoxFuture<'_, Result<Vec<Needed>, Error>>;
    /// Adds to the copy of one of those tables.
    fn load(&mut self, batch: Batch) -> BoxFuture<'_, Result<(), Error>>;
    /// Runs the query on the copies.
    fn finish(&mut self) -> BoxFuture<'_, Result<Answer, Error>>;
}

/// A statement, and the tables that it may read.
#[derive(Serialize, Deserialize)]
pub struct Query {
    pub sql: String,
    pub params: JsonObject,
    pub tables: Vec<Table>,
}

/// A table, with its declared top-level fields other than `id`.
#[derive(Serialize, Deserialize)]
pub struct Table {
    pub name: String,
    pub fields: Vec<(String, FieldType)>,
}

/// The type that a schema gives to a field.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub enum FieldType {
    Any,
    Text,
    Integer,
    Number,
    Boolean,
}

/// The values of a query's tables that are stored as text, but are not compared by their bytes.
#[derive(Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Comparisons {
    /// The kinds of such fields, including `id`, by the names of the table and the field.
    pub columns: BTreeMap<(String, String), ColumnKind>,
}

/// What the text of a field stands for.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum ColumnKind {
    /// An instant, in any spelling.
    Time,
    /// A date, which is compared as its midnight in UTC.
    Date,
    /// An id or a reference that is an integer.
    IntegerId,
    /// A text in which the case of ASCII letters does not count.
    NoCase,
    /// A text in which trailing spaces do not count.
    RightTrimmed,
}

/// The records of one table on which a query's result depends. The copy may have others too.
#[derive(Serialize, Deserialize)]
pub struct Needed {
    pub table: String,
    /// Each needed record meets all of these.
    pub conditions: Vec<Condition>,
}

/// A condition that holds if one of its equalities does.
pub type Condition = Vec<Equality>;

/// A top-level field, or the id, has one of these values.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub struct Equality {
    pub field: String,
    pub values: Vec<Json>,
    pub converted: Converted,
}

/// The other values that an [`Equality`] admits, because SQLite may convert them to one of its own.
#[derive(Clone, Copy, PartialEq, Serialize, Deserialize)]
pub enum Converted {
    Nothing,
    AnyText,
    /// The values that do not have the field's type. No write stores one, but a change of the type can leave some.
    Misfits,
}

/// Some records of one table. Both lists are made with [`pack`].
#[derive(Serialize, Deserialize)]
pub struct Batch {
    pub table: String,
    /// Whether the table's earlier batches must be discarded.
    pub starts_over: bool,
    /// Records that were in the `records` of no earlier batch.
    pub records: Bytes,
    /// Records that have changed during the copy. The last change of an id replaces its entry in `records`, even in
    /// those of a later batch. The JSON of a deleted record is empty.
    pub changes: Bytes,
}

/// The result of a query.
#[derive(Default, Serialize, Deserialize)]
pub struct Answer {
    pub columns: Vec<String>,
    pub rows: Vec<Vec<Json>>,
}

/// Appends a record to a list that can be passed on without decoding it. Nodes exchange such lists, so the layout must
/// not change: each text follows its length, which has four bytes in little-endian order.
#[inline]
pub fn pack(list: &mut Bytes, id: &str, json: &str) {
    for text in [id, json] {
        list.0.extend_from_slice(&(text.len() as u32).to_le_bytes());
        list.0.extend_from_slice(text.as_bytes());
    }
}

/// Returns the id and the JSON of each record in a list that [`pack`] made.
pub fn unpack(list: &Bytes) -> Result<Vec<(&str, &str)>, Error> {
    fn text<'a>(rest: &mut &'a [u8]) -> Option<&'a str> {
        let length = u32::from_le_bytes(rest.split_off(..4)?.try_into().ok()?);
        std::str::from_utf8(rest.split_off(..length as usize)?).ok()
    }
    let (mut rest, mut records) = (&list.0[..], vec![]);
    while !rest.is_empty() {
        let record = text(&mut rest).zip(text(&mut rest));
        records.push(record.ok_or_else(|| SQL_FAILED.because("a list of records is damaged"))?);
    }
    Ok(records)
}
