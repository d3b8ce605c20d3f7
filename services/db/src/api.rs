//! What the world sees of `db`.

pub(super) mod inner;
mod records;
mod tables;

pub use records::*;
pub use service_support_common::versions::OTHER_VERSION;
pub use service_support_query::BAD_QUERY;
pub use service_support_query::{BAD_CURSOR, BAD_ORDER};
pub use tables::*;

use inner::*;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use wire::limits::Bound;
use wire::{JsonObject, Reason, endpoints};

endpoints! { db:
    Handler Create(CreateRequest)                     -> CreateResponse;
    reads Handler Read(ReadRequest)                   -> ReadResponse;
    Handler Update(UpdateRequest)                     -> UpdateResponse;
    frees Handler Delete(DeleteRequest)               -> DeleteResponse;
    frees Handler Truncate(TruncateRequest)           -> TruncateResponse;
    reads Handler Count(CountRequest)                 -> CountResponse;
    Command RenameTable(RenameTableRequest)           -> RenameTableResponse, key(directory, "the caller's tables");
    Query ListTables(ListTablesRequest)               -> ListTablesResponse, key(directory, "the caller's tables");
    frees settles Command DropTable(DropTableRequest) -> DropTableResponse, key(directory, "the caller's tables");
    Handler Batch(BatchRequest)                       -> BatchResponse;
    reads Handler Aggregate(AggregateRequest)         -> AggregateResponse;
    reads Handler Explain(ExplainRequest)             -> ExplainResponse;
    Handler CreateIndex(CreateIndexRequest)           -> CreateIndexResponse;
    frees Handler DropIndex(DropIndexRequest)         -> DropIndexResponse;
    Handler ConfigureTable(ConfigureTableRequest)     -> ConfigureTableResponse;
    reads Handler DescribeTable(DescribeTableRequest) -> DescribeTableResponse;
    reads Stream Watch(WatchRequest)                  -> Change;

    internal Command Open(OpenRequest)     -> Found, key(directory, "the caller's tables");
    internal frees Command Pin(PinRequest) -> Found, key(directory, "the caller's tables");
    internal Query Find(FindRequest)       -> Found, key(directory, "the caller's tables");

    internal settles Command Commit(CommitRequest)           -> BatchResponse, key table;
    internal frees settles Command Erase(EraseRequest)       -> Done, key table;
    internal frees settles Command Clear(ClearRequest)       -> Done, key table;
    internal settles Command AddIndex(AddIndexRequest)       -> CreateIndexResponse, key table;
    internal frees settles Command EndIndex(EndIndexRequest) -> Done, key table;
    internal Command Limit(LimitRequest)                     -> Done, key table;
    internal Query Changes(ChangesRequest)                   -> Changes, key table;

    internal Command Store(StoreRequest)         -> Done, key part;
    internal frees Command Remove(RemoveRequest) -> Done, key part;
    internal frees Command End(EndRequest)       -> Done, key part;
    internal Command Build(BuildRequest)         -> Done, key part;
    internal Query Look(LookRequest)             -> Looked, key part;
    internal Query Step(StepRequest)             -> Stepped, key part;
}

/// The one entity of an account that knows the names of its tables.
fn directory<R>(_: &R) -> String {
    "tables".into()
}

/// Largest record, as JSON without blanks.
pub const RECORD_BYTES_MAX: usize = 256 << 10;
/// Longest id of a record.
pub const ID_BYTES_MAX: usize = 256;
/// Most writes of a batch.
pub const WRITES_MAX: usize = 100;
/// Most indexes of a table.
pub const INDEXES_MAX: usize = 8;
/// Most records of a table.
pub const ROWS_MAX: i64 = 10_000_000;
/// Most rows that one query looks at.
pub const SCAN_ROWS_MAX: i64 = 1_000_000;

/// A table's name is 1 to 64 letters, digits, `_` and `-`.
pub const BAD_TABLE: Reason = Reason::bad_request("bad_table");
/// The record is empty, nested deeper than 32, or would be larger than 256 KiB.
pub const BAD_RECORD: Reason = Reason::bad_request("bad_record");
/// The id is missing, no string, too long, or twice in one batch.
pub const BAD_ID: Reason = Reason::bad_request("bad_id");
/// A field is names of letters, digits and `_`, joined by dots.
pub const BAD_PATH: Reason = Reason::bad_request("bad_path");
/// `limit` is over 1,000, or `offset` and `limit` together are over 100,000.
pub const BAD_PAGE: Reason = Reason::bad_request("bad_page");
/// The query would look at more rows than the table allows.
pub const NEEDS_INDEX: Reason = Reason::bad_request("needs_index");
/// The sum is more than a double holds.
pub const OVERFLOW: Reason = Reason::bad_request("overflow");
/// There is no such record or index.
pub const NOT_FOUND: Reason = Reason::not_found("not_found");
/// There is no such table.
pub const NO_TABLE: Reason = Reason::not_found("no_table");
/// There is a record, table or index of this name already.
pub const ALREADY_EXISTS: Reason = Reason::conflict("already_exists");
/// Two records would have the same value in a field with a unique index.
pub const NOT_UNIQUE: Reason = Reason::conflict("not_unique");
/// A table that has spread over several parts takes no unique index.
pub const SPREAD: Reason = Reason::conflict("spread");
/// The index that a long query was reading was dropped meanwhile: ask again.
pub const INDEX_DROPPED: Reason = Reason::conflict("index_dropped");
/// The changes behind this version are not kept: read the table, and watch from there.
pub const CHANGES_GONE: Reason = Reason::conflict("changes_gone");
/// The records that a batch writes would be more than 1 MiB together.
pub const BATCH_TOO_LARGE: Reason = Reason::too_large("batch_too_large");
/// The account has all the tables it may have, or the table all its records or indexes.
pub const FULL: Reason = Reason::too_many("full");

const TABLE: Bound = Bound::bytes(0, 64).refused(BAD_TABLE, "table name is invalid: over 64 characters");
const NAMED: Bound = Bound::bytes(1, 64).missing(BAD_TABLE, "must provide table names");
const ID: Bound = Bound::bytes(0, ID_BYTES_MAX);
const GIVEN_ID: Bound = Bound::bytes(1, ID_BYTES_MAX).missing(BAD_ID, "missing id");
const RECORD: Bound = Bound::bytes(0, RECORD_BYTES_MAX);
const WRITES: Bound = Bound::items(1, WRITES_MAX);
const QUERY: Bound = Bound::bytes(0, 4096);
const FIELD: Bound = Bound::bytes(1, 256);
const ANY_FIELD: Bound = Bound::bytes(0, 256);
const FIELDS: Bound = Bound::items(0, 100).each(&FIELD);
const ORDER: Bound = Bound::bytes(0, 64);
/// The upper end is the handler's to refuse: its words name the number.
const COUNT: Bound = Bound::range(0, i32::MAX as i64);
const CURSOR: Bound = Bound::bytes(0, wire::limits::CURSOR_BYTES_MAX);
const VERSION: Bound = Bound::range(0, i64::MAX);
const ROWS: Bound = Bound::range(0, ROWS_MAX);
const SCAN_ROWS: Bound = Bound::range(0, SCAN_ROWS_MAX);

/// Follow the changes of a table, in order, until it is dropped.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct WatchRequest {
    /// the table's name; empty = `default`
    #[schemars(transform = TABLE.on())]
    pub table: String,
    /// begin behind this version, one of the table's last 10,000; 0 = from now on
    #[schemars(transform = VERSION.on())]
    pub after: i64,
}

/// Something that happened to a table.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Change {
    /// counts the table's changes from 1; the record's version from then on
    pub version: i64,
    /// `create`, `update`, `delete` or `truncate`
    pub op: String,
    /// the record's id; empty for `truncate`
    pub id: String,
}
