//! The internal requests of queries, live queries and search.

use super::*;

const TEXT: Bound = Bound::bytes(0, TEXT_BYTES_MAX);
const CHANGES: Bound = Bound::items(0, CHANGES_AT_ONCE);
const OP: Bound = Bound::bytes(0, 16);

/// The most changes that one query of the change log returns.
pub const CHANGES_AT_ONCE: usize = 256;

api_types! {
    /// Runs one step of a query, which reads a bounded number of rows in one part of a table.
    pub struct BoundStepRequest {
        /// The step to take.
        pub step: StepRequest,
        /// The query's parameters, its end user and its other inputs.
        pub bindings: Bindings,
    }

    /// What a query needs besides its text.
    pub struct Bindings {
        /// The values of the query's parameters.
        #[schemars(transform = PARAMS.on())]
        pub params: JsonObject,
        /// The end user who reads. It is absent for an ordinary token.
        pub reader: Option<Reader>,
        /// The words of a search. If there are any, the step's `order_by` names the search index.
        #[schemars(transform = TEXT.on())]
        pub text: String,
        /// This has the same meaning as in `Read`.
        #[schemars(transform = EXPAND.on())]
        pub expand: Vec<String>,
        /// In a database, the digest of the [`Access`] that a watcher expects. It is empty for other readers.
        #[schemars(transform = KEY.on())]
        pub access: String,
        /// This has the same meaning as in `Read`.
        #[schemars(transform = FIELDS.on())]
        pub links: Vec<String>,
    }

    /// An end user who reads or writes a database's table.
    pub struct Reader {
        /// The user's id, or empty if the caller is not signed in.
        #[schemars(transform = USER.on())]
        pub user: String,
        /// This is always empty. It keeps its position because the payload hashes of stored writes include it.
        #[schemars(transform = QUERY.on())]
        pub reserved: String,
        /// The user's email address if they have proved that they own it, or else empty.
        #[schemars(transform = USER.on())]
        pub email: String,
        /// In a transaction, the caller's IP address.
        #[schemars(transform = USER.on())]
        pub ip: String,
    }

    /// Looks up a table for a watcher. The id is empty while the table does not exist.
    pub struct AwaitRequest {
        /// The name of the table. The default is `default`.
        #[schemars(transform = TABLE.on())]
        pub table: String,
    }

    /// Reads the rules and the state of a table.
    pub struct InspectRequest {
        /// The id of the table.
        #[schemars(transform = KEY.on())]
        pub table: String,
    }

    /// The rules and the state of a table.
    pub struct Inspected {
        /// The version of the last change.
        pub version: i64,
        /// The rules for end users.
        pub rules: Rules,
        /// The name of the search index, or empty if there is none.
        pub search: String,
    }

    /// Makes a table keep the records that its writes replace, because it has a watcher.
    pub struct RetainRequest {
        /// The id of the table.
        #[schemars(transform = KEY.on())]
        pub table: String,
    }

    /// Copies records to a part's history, just before the head's next message changes them.
    pub struct KeepRequest {
        /// The key of the part.
        #[schemars(transform = KEY.on())]
        pub part: String,
        /// The changes that will replace the records.
        #[schemars(transform = SOME.on())]
        pub changes: Vec<Logged>,
    }

    /// An entry of the change log.
    pub struct Logged {
        /// The number of the change.
        #[schemars(transform = VERSION.on())]
        pub version: i64,
        /// The kind of change.
        #[schemars(transform = OP.on())]
        pub op: String,
        /// The id of the record.
        #[schemars(transform = ID.on())]
        pub id: String,
    }

    /// What a watcher wants to see.
    pub struct Filter {
        /// This has the same meaning as in `Watch`.
        #[schemars(transform = QUERY.on())]
        pub query: String,
        /// The query's parameters, its end user and its other inputs.
        pub bindings: Bindings,
        /// Whether to return the content of records.
        pub records: bool,
        /// The version that the table had when the stream was opened.
        #[schemars(transform = VERSION.on())]
        pub opened: i64,
    }

    /// Reads the changes after a version, and tests the head's records against a filter.
    pub struct FeedRequest {
        /// The id of the table.
        #[schemars(transform = KEY.on())]
        pub table: String,
        /// The last version that the caller knows.
        #[schemars(transform = VERSION.on())]
        pub after: i64,
        /// What the watcher wants to see.
        pub filter: Filter,
        /// If there are any, only the changes in these ascending ranges are read.
        #[schemars(transform = CHANGES.on())]
        pub within: Vec<VersionRange>,
    }

    /// A batch of a table's changes, with the filter results that the table's first part could compute.
    pub struct Feed {
        /// The changes, oldest first.
        pub changes: Vec<Logged>,
        /// For each change, whether the record matched the filter before and after it. The list is empty if the filter
        /// does not need the content of records.
        pub effects: Vec<Effect>,
        /// The table's other parts. If an entry of `effects` is incomplete, one of them may store the changed record.
        pub others: Vec<Other>,
    }

    /// Tests a part's records against a filter, as they were before and after some changes.
    pub struct EffectsRequest {
        /// The key of the part.
        #[schemars(transform = KEY.on())]
        pub part: String,
        /// The sequence number of the last message from the table's first part that this part must have applied.
        #[schemars(transform = VERSION.on())]
        pub mark: i64,
        /// What the watcher wants to see.
        pub filter: Filter,
        /// The changes, oldest first.
        #[schemars(transform = CHANGES.on())]
        pub changes: Vec<Logged>,
    }

    /// The filter results that one part of a table has computed for a batch of changes.
    pub struct Effects {
        /// One result for each change that was examined, in order. The list is empty if this part has not yet applied
        /// the message that the request's `mark` identifies.
        pub effects: Vec<Effect>,
    }

    /// Whether a changed record matched a watcher's filter before and after the change.
    pub struct Effect {
        /// Whether the record matched before the change, if that is known.
        pub before: Option<bool>,
        /// Whether it matched after the change, if that is known.
        pub after: Option<bool>,
        /// The record as the watcher will see it, if it matches and was asked for.
        pub json: String,
        /// The version of that record.
        pub record_version: i64,
    }

    /// Replaces the search index of a table.
    pub struct SetSearchRequest {
        /// The id of the table.
        #[schemars(transform = KEY.on())]
        pub table: String,
        /// The name of the new index, or empty for none.
        #[schemars(transform = ANY_FIELD.on())]
        pub index: String,
    }

    /// Indexes the words of a batch of the records that have changed.
    pub struct IndexWordsRequest {
        /// The key of the part.
        #[schemars(transform = KEY.on())]
        pub part: String,
    }
}
