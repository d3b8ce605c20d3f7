//! The internal requests of databases, and the functions that route a request to the entity that holds its table.

use super::*;

api_types! {
    /// Runs a transaction for a handler.
    pub struct ApplyRequest {
        /// The transaction.
        pub transaction: TransactRequest,
        /// The end user who sent it. It is absent for an ordinary token.
        pub user: Option<Reader>,
    }

    /// Works like `Apply` for deletions only, and also runs when the disk is full. If a single deletion goes on in steps,
    /// the reply has the ids of the record and of its cascade, and no version.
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
    }

    /// Whether a read rule depends on the user's address.
    pub struct AddressUse {
        /// Whether the rule or one of its lookups uses `$user.email`.
        pub is_used: bool,
    }

    /// Reads the current [`Access`] of a caller who watches a table of a database.
    pub struct AccessRequest {
        /// The id of the table.
        #[schemars(transform = KEY.on())]
        pub table: String,
        /// The end user who watches. It is absent for an ordinary token.
        pub reader: Option<Reader>,
    }

    /// A table's version, and a digest with which a watcher detects that its access to the table has changed.
    pub struct Access {
        /// The version of the table's last change.
        pub version: i64,
        /// A digest that identifies the table. For an end user it also covers the read rule and the values of the
        /// rule's lookups.
        pub digest: String,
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
    table: ClearRequest AddIndexRequest EndIndexRequest LimitRequest ChangesRequest InspectRequest FeedRequest;
    table: RetainRequest EditTableRequest AccessRequest CheckRecordsRequest ValidateRecordsRequest DeleteWhereRequest;
    table: TryRuleRequest RuleUsesAddressRequest;
    part: BuildRequest LookRequest StepRequest IndexWordsRequest;
    step.part: BoundStepRequest;
    database: SetSchemaRequest DescribeDatabaseRequest DropDatabaseRequest ExportDatabaseRequest TransactRequest;
    database: LookupRequest LocateDatabaseRequest BeginDatabaseRestoreRequest FinishDatabaseRestoreRequest;
    database: DeleteMoreRequest AwaitCascadeRequest NoteFilesRequest;
    transaction.database: ApplyRequest;
    apply.transaction.database: ApplyErasureRequest;
}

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
