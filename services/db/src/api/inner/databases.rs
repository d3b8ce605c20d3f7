//! The internal requests of databases, and the functions that route a request to the entity that holds its table.

use super::*;

/// A first step with a larger result is repeated, because a request counts towards its account's bytes in flight.
pub const FIRST_STEP_BYTES_MAX: usize = 256 << 10;
const STEP_RESULT: Bound = Bound::bytes(0, FIRST_STEP_BYTES_MAX);

api_types! {
    /// Runs a transaction for a handler.
    pub struct ApplyRequest {
        /// The transaction. Its writes' selections, `returning` and `keep_stamps` are in the fields below instead.
        pub transaction: TransactRequest,
        /// The end user who sent it. It is absent for an ordinary token.
        pub user: Option<Reader>,
        /// The selection of each write, or none.
        #[schemars(transform = STEPS.on())]
        pub selections: Vec<Selection>,
        /// Whether the reply has the records.
        pub returning: bool,
        /// Whether the records may bring their own times of creation and update.
        pub keep_stamps: bool,
    }

    /// The parts of a [`Write`] that find and test its record.
    pub struct Selection {
        /// The write's `where`.
        #[schemars(transform = QUERY.on())]
        pub condition: String,
        /// The values of the condition's parameters.
        #[schemars(transform = PARAMS.on())]
        pub params: JsonObject,
        /// The fields of the unique index by which an upsert finds its record.
        #[schemars(transform = KEYS.on())]
        pub on: Vec<String>,
    }

    /// Works like `Apply` for deletions only, and also runs when the disk is full.
    ///
    /// If a single deletion goes on in steps, the reply has the ids of the record and of its cascade, and no version.
    pub struct ApplyErasureRequest {
        /// The deletions.
        pub apply: ApplyRequest,
    }

    /// Replaces parts of a table's definition in the schema of its database.
    pub struct EditTableRequest {
        /// The id of the table.
        #[schemars(transform = KEY.on())]
        pub table: String,
        /// The new entries, by their keys in the definition.
        #[schemars(transform = SCHEMA.on())]
        pub parts: JsonObject,
    }

    /// Asks whether a table's read rule, or a lookup in it, uses `$user.email`.
    pub struct RuleUsesAddressRequest {
        /// The id of the table.
        #[schemars(transform = KEY.on())]
        pub table: String,
        /// Whether the watcher's query may follow references, so that the rules of other tables apply too.
        pub has_paths: bool,
    }

    /// Whether a read rule depends on the user's address.
    pub struct AddressUse {
        /// Whether the rule or one of its lookups uses `$user.email`.
        pub is_used: bool,
    }

    /// Answers a `Read` of a database's table, or takes its first step if it needs several.
    pub struct BeginReadRequest {
        /// The read, with the id of its table. It has no `offset` and no `expand`.
        pub read: ReadRequest,
        /// The end user who reads. It is absent for an ordinary token.
        pub reader: Option<Reader>,
    }

    /// Answers a `Get` of a database's table that has only an id.
    pub struct GetByIdRequest {
        /// The id of the table.
        #[schemars(transform = KEY.on())]
        pub table: String,
        /// The id of the record.
        #[schemars(transform = ID.on())]
        pub id: String,
        /// The end user who reads. It is absent for an ordinary token.
        pub reader: Option<Reader>,
    }

    /// Takes the further steps of a read.
    pub struct FinishReadRequest {
        /// The request that began the read.
        pub begun: BeginReadRequest,
        /// The encoded result of its first step. It is empty if it was too large.
        #[schemars(transform = STEP_RESULT.on())]
        pub first_step: Bytes,
    }

    /// Reads the current [`Access`] of a caller who watches a table of a database.
    pub struct AccessRequest {
        /// The id of the table.
        #[schemars(transform = KEY.on())]
        pub table: String,
        /// The end user who watches. It is absent for an ordinary token.
        pub reader: Option<Reader>,
        /// The watcher's query.
        #[schemars(transform = QUERY.on())]
        pub query: String,
        /// The values of the query's parameters.
        #[schemars(transform = PARAMS.on())]
        pub params: JsonObject,
        /// Whether the digest also covers the form of the records, after a [`FORM_MARK`].
        pub with_form: bool,
    }

    /// A table's version, and a digest with which a watcher detects that its access to the table has changed.
    pub struct Access {
        /// The version of the table's last change.
        pub version: i64,
        /// A digest that identifies the table. For an end user it also covers the read rule and the values of the
        /// rule's lookups. What follows a dot covers the backfilled and dropped fields in the query and the rule.
        pub digest: String,
        /// A digest that changes with the related records and the time that the query and the rule depend on. It is
        /// empty if they depend on neither.
        pub related: String,
        /// The warnings for the query.
        pub warnings: Vec<String>,
    }

    /// Checks the next batch of a table's records against its schema.
    pub struct CheckRecordsRequest {
        /// The id of the table.
        #[schemars(transform = KEY.on())]
        pub table: String,
    }

    /// Asks whether the large cascade of a `Delete` has ended.
    pub struct AwaitCascadeRequest {
        /// The name of the database.
        #[schemars(transform = DATABASE.on())]
        pub database: String,
        /// The id of the cascade.
        #[schemars(transform = KEY.on())]
        pub id: String,
    }

    /// How a large cascade has ended.
    pub struct CascadeOutcome {
        /// Whether it has ended.
        pub done: bool,
        /// The version at which it deleted the requested record, or 0.
        pub version: i64,
        /// The reason why it was refused, or empty.
        pub reason: String,
        /// The message of that refusal.
        pub detail: String,
    }

    /// Runs the next step of a `DeleteWhere` or of a large cascade.
    pub struct DeleteMoreRequest {
        /// The name of the database.
        #[schemars(transform = DATABASE.on())]
        pub database: String,
        /// The id of the deletion.
        #[schemars(transform = KEY.on())]
        pub id: String,
    }
}

/// A request for one table, part or database.
pub trait Addressed {
    /// Returns the id of the table or part, or the name of the database.
    fn address(&self) -> &str;
}

macro_rules! addressed {
    ($($($field:ident).+: $($request:ident)+;)+) => {$(addressed!(@each ($($field).+) $($request)+);)+};
    (@each $path:tt $($request:ident)+) => {$(addressed!(@one $path $request);)+};
    (@one ($($field:ident).+) $request:ident) => {
        impl Addressed for $request {
            fn address(&self) -> &str {
                &self.$($field).+
            }
        }
    };
}

addressed! {
    table: ClearRequest AddIndexRequest EndIndexRequest LimitRequest InspectRequest FeedRequest;
    table: RetainRequest EditTableRequest AccessRequest CheckRecordsRequest ValidateRecordsRequest DeleteWhereRequest;
    table: TryRuleRequest RuleUsesAddressRequest ConvertRequest ReadConversionRequest TryRecordsRequest;
    table: InterestsRequest FingerprintsRequest GetByIdRequest;
    table: UpdateVectorsRequest ReadTextsRequest StoreVectorsRequest;
    table: LocateFileRequest ConfirmFileRequest HistoryRequest UndeleteRequest TrimHistoryRequest ReadCascadesRequest;
    upload.table: ReserveFileRequest;
    history.table: ReadHistoryRequest;
    undelete.table: ApplyUndeleteRequest;
    erase.table: BeginErasureRequest;
    part: BuildRequest LookRequest IndexWordsRequest RebuildIndexesRequest;
    read.table: BeginReadRequest;
    step.part: BoundStepRequest FindNearestRequest;
    database: SetSchemaRequest DescribeDatabaseRequest DropDatabaseRequest ExportDatabaseRequest TransactRequest;
    database: LookupRequest LocateDatabaseRequest BeginDatabaseRestoreRequest FinishDatabaseRestoreRequest;
    database: DeleteMoreRequest AwaitCascadeRequest NoteFilesRequest RecordMigrationRequest;
    database: ReadTermsRequest ImportRequest;
    database: CollectFilesRequest PurgeHistoryRequest AwaitErasuresRequest ConfirmErasuresRequest ListErasuresRequest;
    database: ListCountersRequest CarryOverRequest;
    transaction.database: ApplyRequest;
    apply.transaction.database: ApplyErasureRequest;
}

/// Begins the part of [`Access::digest`] that changes whenever a field is renamed, backfilled or dropped.
pub const FORM_MARK: &str = ".~";

/// Returns the form in which names are compared, so that `My-Table` and `my_table` are the same.
pub fn normalized(name: &str) -> String {
    name.to_ascii_lowercase().replace('-', "_")
}

/// Returns the key of the entity of the database `name`. The slash sets it apart from the id of every standalone table.
pub fn database_key(name: &str) -> String {
    normalized(name) + "/"
}

pub fn of_database(request: &impl Addressed) -> String {
    database_key(request.address())
}

/// Returns the key of the entity that holds a table: the key of its database, or the table's id if it is standalone.
pub fn of_table(request: &impl Addressed) -> String {
    let id = request.address();
    id.split_once('/').map_or_else(|| id.into(), |(database, _)| database_key(database))
}

pub fn of_dropped(request: &DropTableRequest) -> String {
    request.table.split_once('/').map_or_else(|| directory(request), |(database, _)| database_key(database))
}
