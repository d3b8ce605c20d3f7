//! The internal requests with which a node finds the watchers that a change concerns.

use super::*;

const LOGS: Bound = Bound::items(0, 4096);

api_types! {
    /// Asks which changes can alter the result of a query.
    pub struct InterestsRequest {
        /// The id of the table.
        #[schemars(transform = KEY.on())]
        pub table: String,
        /// What the watcher wants to see.
        pub filter: Filter,
        /// The order of the result, which may depend on related records.
        #[schemars(transform = ANY_FIELD.on())]
        pub order_by: String,
        /// The id that a live page has beside its query.
        #[schemars(transform = ID.on())]
        pub id: String,
    }

    /// The changes that can alter the result of a query.
    pub struct Interests {
        /// The changes of the records that may match.
        pub own: Interest,
        /// The clauses of the read rule alone.
        pub rule: Vec<Vec<u32>>,
        /// The changes of related records, and of the records behind lookups.
        pub related: Vec<Interest>,
    }

    /// Some of the future changes of one table.
    pub struct Interest {
        /// The table and its current version.
        pub position: LogPosition,
        /// A change is included if its fingerprint has a key of each of these lists.
        pub clauses: Vec<Vec<u32>>,
        /// Whether other interests were computed from these records, so that a change makes them outdated.
        pub is_source: bool,
        /// Whether the table must be asked to keep the records that its writes replace.
        pub needs_history: bool,
    }

    /// A position in the change log of a table.
    pub struct LogPosition {
        /// The id of the table.
        #[schemars(transform = KEY.on())]
        pub table: String,
        /// The version of the last known change.
        #[schemars(transform = VERSION.on())]
        pub version: i64,
        /// A digest of what affects queries but is not in the log, such as the schema.
        #[schemars(transform = KEY.on())]
        pub context: String,
        /// Whether `context` covers the current second.
        pub uses_time: bool,
    }

    /// Reads the fingerprints of the latest changes of a standalone table, or of a database's tables.
    pub struct FingerprintsRequest {
        /// The id of the standalone table, or the key of the database.
        #[schemars(transform = KEY.on())]
        pub table: String,
        /// Where to continue in each log.
        #[schemars(transform = LOGS.on())]
        pub positions: Vec<LogPosition>,
    }

    /// The latest changes of some tables.
    pub struct Fingerprints {
        /// The changes after each position. An entry is absent if the log cannot continue from there.
        pub logs: Vec<Option<Vec<Fingerprint>>>,
    }

    /// The hashes of the values that a record had before and after a change.
    pub struct Fingerprint {
        /// The number of the change.
        pub version: i64,
        /// The hashes, sorted. They are absent if the change may concern any watcher.
        pub keys: Option<Vec<u32>>,
        /// The size of the replaced record.
        pub replaced_bytes: u32,
        /// The id of the record. It is empty if the change concerns the whole table.
        pub id: String,
    }

    /// A range of a table's versions.
    pub struct VersionRange {
        /// The version before the range.
        #[schemars(transform = VERSION.on())]
        pub after: i64,
        /// The last version in the range.
        #[schemars(transform = VERSION.on())]
        pub until: i64,
    }
}
