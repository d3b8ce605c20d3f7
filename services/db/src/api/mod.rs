//! The public interface of `db`: its endpoints, limits, error reasons, and request and response types.

mod conversions;
mod databases;
mod files;
mod get;
mod history;
mod imports;
pub(super) mod inner;
mod live;
mod pages;
mod queries;
#[doc(hidden)]
pub mod record_files;
mod rules;
mod search;
mod sql;
mod tables;
mod totals;
mod transactions;
mod writes;

pub use conversions::*;
pub use databases::*;
pub use files::*;
pub use get::*;
pub use history::*;
pub use imports::*;
pub use live::*;
pub use pages::*;
pub use queries::*;
pub use rules::*;
pub use search::*;
pub use service_support_common::versions::OTHER_VERSION;
pub use service_support_query::BAD_QUERY;
pub use service_support_query::{BAD_CURSOR, BAD_ORDER};
pub use sql::*;
pub use tables::*;
pub use totals::*;
pub use transactions::*;
pub use writes::*;

use inner::*;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use wire::error::reasons::BAD_FIELD;
use wire::limits::Bound;
use wire::{JsonObject, Reason, api_types, endpoints};

endpoints! { db [BuiltIn, InPackages, HasTables, RepeatsReplies, IntegerIds, Targets(TARGETS)]:
    [Grantable, NeedsReadWith(&["returning"])] Handler Create(CreateRequest) -> CreateResponse;
    [Grantable] reads Handler Read(ReadRequest) -> ReadResponse;
    [Grantable, NeedsReadWith(&["increment", "add", "remove", "where", "on", "returning"]), Overwrites]
    Handler Update(UpdateRequest) -> UpdateResponse;
    [Grantable, NeedsReadWith(&["where", "returning"])] frees Handler Delete(DeleteRequest) -> DeleteResponse;
    [Grantable] frees Handler Truncate(TruncateRequest) -> TruncateResponse;
    [Grantable] reads Handler Count(CountRequest) -> CountResponse;
    [Grantable, ChangesDefinitions, AuditedRestoreStep, Overwrites]
    Command RenameTable(RenameTableRequest) -> RenameTableResponse, key(directory, "the caller's tables");
    [Grantable, RestoreStep]
    Query ListTables(ListTablesRequest) -> ListTablesResponse, key(directory, "the caller's tables");
    [Grantable, ChangesDefinitions, AuditedRestoreStep]
    frees settles Command DropTable(DropTableRequest) -> DropTableResponse, key(of_dropped, "the caller's tables");
    [Grantable, Destroys, NeedsReadWith(READ_BY_BATCH)] Handler Batch(BatchRequest) -> BatchResponse;
    [Grantable] reads Handler Aggregate(AggregateRequest) -> AggregateResponse;
    [Grantable] reads Handler Explain(ExplainRequest) -> ExplainResponse;
    [Grantable, ChangesDefinitions] Handler CreateIndex(CreateIndexRequest) -> CreateIndexResponse;
    [Grantable, ChangesDefinitions] frees Handler DropIndex(DropIndexRequest) -> DropIndexResponse;
    [Grantable, ChangesDefinitions, Overwrites] Handler ConfigureTable(ConfigureTableRequest) -> ConfigureTableResponse;
    [Grantable] reads Handler DescribeTable(DescribeTableRequest) -> DescribeTableResponse;
    [Grantable] reads Stream Watch(WatchRequest) -> Change;

    [ChangesDefinitions, Overwrites] frees Handler SetRules(SetRulesRequest) -> SetRulesResponse;
    [Grantable] reads Handler ReadRules(ReadRulesRequest) -> Rules;
    [Grantable, ChangesDefinitions, Overwrites]
    Handler ConfigureSearch(ConfigureSearchRequest) -> ConfigureSearchResponse;
    [Grantable, SpendsMoneyWith("near")] reads Handler Search(SearchRequest) -> SearchResponse;

    [Grantable] reads Stream WatchPage(WatchPageRequest) -> ReadResponse;
    internal Query Expanded(ExpandedRequest) -> Expanded, key(of_table, "table");

    [Grantable, AlsoAllowedBy("Read"), NeverEmpty("query")] reads Handler Get(GetRequest) -> GetResponse;

    [RestoreStep] internal Command Open(OpenRequest) -> Found, key(directory, "the caller's tables");
    internal frees Command Pin(PinRequest) -> Found, key(directory, "the caller's tables");
    [RestoreStep] internal Query Find(FindRequest) -> Found, key(directory, "the caller's tables");

    [RestoreStep] internal Command Advance(AdvanceRequest) -> Done, key table;
    [RestoreStep] internal Command RebuildIndexes(RebuildIndexesRequest) -> Rebuilt, key(of_table, "part");
    [AuditedRestoreStep] internal settles Command Swap(SwapRequest) -> Done, key(directory, "the caller's tables");

    internal frees Command Label(LabelRequest) -> Done, key table;
    internal Command Relist(RelistRequest) -> Done, key(directory, "the caller's tables");
    internal Command Rejoin(RejoinRequest) -> Done, key table;

    internal settles Command Commit(CommitRequest) -> Committed, key table;
    internal frees settles Command DeleteRecord(DeleteRecordRequest) -> Done, key table;
    internal frees settles Command Clear(ClearRequest) -> Done, key(of_table, "table");
    internal settles Command AddIndex(AddIndexRequest) -> CreateIndexResponse, key(of_table, "table");
    internal frees settles Command EndIndex(EndIndexRequest) -> Done, key(of_table, "table");
    internal Command Limit(LimitRequest) -> Done, key(of_table, "table");

    internal Command Store(StoreRequest) -> Done, key part;
    internal frees Command Remove(RemoveRequest) -> Done, key part;
    internal frees Command End(EndRequest) -> Done, key part;
    internal Command Build(BuildRequest) -> Done, key(of_table, "part");
    internal Query Look(LookRequest) -> Looked, key(of_table, "part");

    internal Query Await(AwaitRequest) -> Found, key(directory, "the caller's tables");
    internal Query Inspect(InspectRequest) -> Inspected, key(of_table, "table");
    internal Query Feed(FeedRequest) -> Feed, key(of_table, "table");
    internal Command Retain(RetainRequest) -> Done, key(of_table, "table");
    internal Query BoundStep(BoundStepRequest) -> Stepped, key(of_table, "the step's part");
    internal Query Effects(EffectsRequest) -> Effects, key part;
    internal frees Command Keep(KeepRequest) -> Done, key part;
    internal Command IndexWords(IndexWordsRequest) -> Done, key(of_table, "part");

    internal settles Command SetSearch(SetSearchRequest) -> Done, key table;

    // The endpoints for databases, which hold several tables.
    [ChangesDefinitions, Destroys, Overwrites]
    settles Command SetSchema(SetSchemaRequest) -> SetSchemaResponse, key(of_database, "database");
    [Grantable, Destroys, Subject("database"), NeedsReadWith(&["writes.where", "writes.on", "returning"])]
    Command Transact(TransactRequest) -> TransactResponse, key(of_database, "database");
    [Grantable, RestoreStep]
    Query DescribeDatabase(DescribeDatabaseRequest) -> DescribeDatabaseResponse, key(of_database, "database");
    [Grantable, RestoreStep]
    Gather ListDatabases(ListDatabasesRequest) -> ListDatabasesResponse, page(databases: String, 100..1000);
    [Grantable] Query ExportDatabase(ExportDatabaseRequest) -> ExportDatabaseResponse, key(of_database, "database");
    [Grantable] Query ValidateRecords(ValidateRecordsRequest)
        -> ValidateRecordsResponse, key(of_table, "the table's database");
    [Grantable] Query TryRule(TryRuleRequest) -> TryRuleResponse, key(of_table, "the table's database");
    [Grantable]
    frees Command DeleteWhere(DeleteWhereRequest) -> DeleteWhereResponse, key(of_table, "the table's database");
    [Grantable, ChangesDefinitions]
    frees Command DropDatabase(DropDatabaseRequest) -> DropDatabaseResponse, key(of_database, "database");

    internal body(2 << 20) Command Apply(ApplyRequest) -> TransactResponse, key(of_database, "database");
    internal frees body(2 << 20) Command ApplyErasure(ApplyErasureRequest)
        -> TransactResponse, key(of_database, "database");
    internal Command EditTable(EditTableRequest) -> SetSchemaResponse, key(of_table, "table");
    internal Query Access(AccessRequest) -> Access, key(of_table, "table");
    internal Query Lookup(LookupRequest) -> LookupResponse, key(of_database, "database");
    internal Command CheckRecords(CheckRecordsRequest) -> Done, key(of_table, "table");
    internal frees Command DeleteMore(DeleteMoreRequest) -> Done, key(of_database, "database");
    [RestoreStep]
    internal Query LocateDatabase(LocateDatabaseRequest) -> DatabaseLocation, key(of_database, "database");
    [AuditedRestoreStep] internal Command BeginDatabaseRestore(BeginDatabaseRestoreRequest)
        -> DatabaseLocation, key(of_database, "database");
    [RestoreStep] internal Command FinishDatabaseRestore(FinishDatabaseRestoreRequest)
        -> DatabaseLocation, key(of_database, "database");

    internal Query BeginRead(BeginReadRequest) -> sdk::shortcut::Attempt, key(of_table, "table");
    internal reads body(2 << 20) Handler FinishRead(FinishReadRequest) -> ReadResponse;
    internal Query GetById(GetByIdRequest) -> sdk::shortcut::Attempt, key(of_table, "table");
    internal Query RuleUsesAddress(RuleUsesAddressRequest) -> AddressUse, key(of_table, "table");
    internal Query AwaitCascade(AwaitCascadeRequest) -> CascadeOutcome, key(of_database, "database");
    internal Command NoteFiles(NoteFilesRequest) -> Done, key(of_database, "database");
    internal Query Interests(InterestsRequest) -> Interests, key(of_table, "table");
    internal Query Fingerprints(FingerprintsRequest) -> Fingerprints, key(of_table, "table");

    [RestoreStep] internal reads Handler ListOrphans(ListOrphansRequest) -> Orphans;
    [Grantable, ChangesDefinitions]
    Command RecordMigration(RecordMigrationRequest) -> RecordMigrationResponse, key(of_database, "database");
    [Grantable, Destroys, Overwrites]
    Command Import(ImportRequest) -> ImportResponse, key(of_database, "database");
    internal Query ReadTerms(ReadTermsRequest) -> Terms, key(of_database, "database");
    internal Query FindNearest(FindNearestRequest) -> Nearest, key(of_table, "the step's table");
    internal Command UpdateVectors(UpdateVectorsRequest) -> Done, key(of_table, "table");
    internal Handler EmbedTexts(EmbedTextsRequest) -> Done;
    internal Query ReadTexts(ReadTextsRequest) -> Texts, key(of_table, "table");
    internal body(2 << 20) Command StoreVectors(StoreVectorsRequest) -> Done, key(of_table, "table");

    [Grantable, ChangesDefinitions, Destroys]
    body(2 << 20) Command Convert(ConvertRequest) -> ConvertResponse, key(of_table, "the table's database");
    [Grantable, ChecksMigration]
    Query ReadConversion(ReadConversionRequest) -> ReadConversionResponse, key(of_table, "the table's database");
    internal Query TryRecords(TryRecordsRequest) -> TriedRecords, key(of_table, "table");

    [Grantable, StoresIn("space")] body(11 << 20) Handler StoreFile(StoreFileRequest) -> StoreFileResponse;
    [Grantable, RevealsCredentials, StoresIn("space")]
    sensitive Handler BeginUpload(BeginUploadRequest) -> BeginUploadResponse;
    [Grantable] Handler FinishUpload(FinishUploadRequest) -> StoreFileResponse;
    [Grantable, AlsoAllowedBy("Read")] reads Handler ReadFile(ReadFileRequest) -> ReadFileResponse;
    internal Command ReserveFile(ReserveFileRequest) -> FileLocation, key(of_table, "the table");
    internal Query LocateFile(LocateFileRequest) -> FileLocation, key(of_table, "table");
    internal Command ConfirmFile(ConfirmFileRequest) -> StoreFileResponse, key(of_table, "table");
    internal frees Command CollectFiles(CollectFilesRequest) -> Done, key(of_database, "database");

    [Grantable] Query History(HistoryRequest) -> HistoryResponse, key(of_table, "the table's database");
    [Grantable] Command Undelete(UndeleteRequest) -> UndeleteResponse, key(of_table, "the table's database");
    [Grantable] frees Handler Erase(EraseRequest) -> EraseResponse;
    internal Query ReadHistory(ReadHistoryRequest) -> HistoryResponse, key(of_table, "the table");
    internal Command ApplyUndelete(ApplyUndeleteRequest) -> UndeleteResponse, key(of_table, "the table");
    internal frees Command TrimHistory(TrimHistoryRequest) -> Done, key(of_table, "table");
    internal frees Command BeginErasure(BeginErasureRequest) -> BegunErasure, key(of_table, "the table");
    internal frees Command PurgeHistory(PurgeHistoryRequest) -> Done, key(of_database, "database");
    internal Query AwaitErasures(AwaitErasuresRequest) -> ErasureProgress, key(of_database, "database");
    internal frees settles Command ConfirmErasures(ConfirmErasuresRequest) -> Done, key(of_database, "database");
    [RestoreStep] internal Query ListErasures(ListErasuresRequest) -> Erasures, key(of_database, "database");
    internal Query ReadCascades(ReadCascadesRequest) -> Cascades, key(of_table, "table");
    [RestoreStep] internal Gather ListUnfinishedDatabases(ListUnfinishedDatabasesRequest)
        -> UnfinishedDatabases, page(databases: String, 100..1000);
    [RestoreStep] internal Query ListCounters(ListCountersRequest) -> Counters, key(of_database, "database");
    [RestoreStep] internal Command CarryOver(CarryOverRequest) -> Done, key(of_database, "database");

    [Grantable, Subject("database")] reads Handler Sql(SqlRequest) -> SqlResponse;
    internal body(8 << 20) Query CopyRecords(CopyRecordsRequest) -> CopiedRecords, key(of_table, "part");

    [Grantable] reads body(6 << 20) Handler ReadWorkbook(ReadWorkbookRequest) -> ReadWorkbookResponse;

    [Grantable] reads Stream ExportRecord(ExportRecordRequest) -> ExportedRecord;
}

/// The fields that would widen a call if they counted as left out when they are null or empty.
const TARGETS: &[(&str, Reason)] =
    &[("id", BAD_ID), ("if_version", BAD_FIELD), ("where", BAD_QUERY), ("table", BAD_TABLE)];
/// The fields of a batch whose effect or reply reveals stored values.
const READ_BY_BATCH: &[&str] =
    &["writes.increment", "writes.add", "writes.remove", "writes.where", "writes.on", "returning"];

/// The key of the one entity per account that holds the names of its tables.
fn directory<R>(_: &R) -> String {
    "tables".into()
}

/// The maximum size of a record, as JSON without white space.
pub const RECORD_BYTES_MAX: usize = 256 << 10;
/// The maximum length of a record's id.
pub const ID_BYTES_MAX: usize = 256;
/// The maximum number of writes in a batch.
pub const WRITES_MAX: usize = 100;
/// The maximum number of indexes on a table.
pub const INDEXES_MAX: usize = 8;
/// The maximum number of records in a table.
pub const ROWS_MAX: i64 = 10_000_000;
/// The maximum number of rows that one query reads.
pub const SCAN_ROWS_MAX: i64 = 1_000_000;
/// The maximum length of the text of a search.
pub const TEXT_BYTES_MAX: usize = 256;

/// A table's name is 1 to 64 letters, digits, `_` and `-`, with a slash after the name of its database if it has one.
/// The reason is also given if a request needs a table of a database, and names a standalone table.
pub const BAD_TABLE: Reason = Reason::bad_request("bad_table");
/// The record is empty, nested deeper than 32, or would be larger than 256 KiB.
pub const BAD_RECORD: Reason = Reason::bad_request("bad_record");
/// The id is missing, is not a string, is too long, or occurs twice in one batch.
pub const BAD_ID: Reason = Reason::bad_request("bad_id");
/// A field must be names joined by dots. A name that is not a plain word goes in backticks.
pub const BAD_PATH: Reason = Reason::bad_request("bad_path");
/// A rule is not a valid query, or does not fit the database's schema.
pub const BAD_RULE: Reason = Reason::bad_request("bad_rule");
/// The table has no search index or, for a search with `near`, no vectors.
pub const NO_SEARCH: Reason = Reason::bad_request("no_search");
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
/// A unique index cannot be added to a table that has been split into several parts.
pub const SPREAD: Reason = Reason::conflict("spread");
/// The index that a long query was reading has been dropped. Send the query again.
pub const INDEX_DROPPED: Reason = Reason::conflict("index_dropped");
/// The records that a watcher may read have changed while its query ran. The stream handles this itself.
pub const RULES_CHANGED: Reason = Reason::conflict("rules_changed");
/// The changes after this version are no longer kept. Read the table, and watch from its current version.
pub const CHANGES_GONE: Reason = Reason::conflict("changes_gone");
/// The records that a batch writes would be more than 1 MiB together.
pub const BATCH_TOO_LARGE: Reason = Reason::too_large("batch_too_large");
/// The account has reached its limit of tables, or the table its limit of records or indexes.
pub const FULL: Reason = Reason::too_many("full");

/// The hints that accompany these errors. Their wording may change.
pub const HINTS: &[(Reason, &str)] = &[
    (NOT_FOUND, "The record or index does not exist in this table. Check `table` and the id or name."),
    (
        ALREADY_EXISTS,
        "The id or name is taken. Change a record with db.Update, or leave the id out to get a new one. To change an \
         index, drop it first with db.DropIndex.",
    ),
];

const TABLE: Bound = Bound::bytes(0, 64).refused(BAD_TABLE, "table name is invalid: over 64 characters");
const NAMED: Bound = Bound::bytes(1, 64).missing(BAD_TABLE, "must provide table names");
const TABLE_ID: Bound = Bound::bytes(0, 64);
const USER: Bound = Bound::bytes(0, 4096);
const ID: Bound = Bound::bytes(0, ID_BYTES_MAX);
const GIVEN_ID: Bound = Bound::bytes(1, ID_BYTES_MAX).missing(BAD_ID, "missing id");
const RECORD: Bound = Bound::bytes(0, RECORD_BYTES_MAX);
const WRITES: Bound = Bound::items(1, WRITES_MAX);
const QUERY: Bound = Bound::bytes(0, 4096);
const PARAMS: Bound = Bound::bytes(0, 128 << 10);
const FIELD: Bound = Bound::bytes(1, 256);
const ANY_FIELD: Bound = Bound::bytes(0, 256);
const FIELDS: Bound = Bound::items(0, 100).each(&FIELD);
const KEYS: Bound = Bound::items(0, 4).each(&FIELD);
const ORDER: Bound = Bound::bytes(0, 64);
/// The handler checks the upper limit, because its error message quotes the number.
const COUNT: Bound = Bound::range(0, i32::MAX as i64);
const CURSOR: Bound = Bound::bytes(0, wire::limits::CURSOR_BYTES_MAX);
const VERSION: Bound = Bound::range(0, i64::MAX);
const ROWS: Bound = Bound::range(0, ROWS_MAX);
const SCAN_ROWS: Bound = Bound::range(0, SCAN_ROWS_MAX);
