//! The internal request that copies tables for an SQL query.

use super::*;

const POSITIONS: Bound = Bound::items(0, 100);
const PACKED: Bound = Bound::bytes(0, 4 << 20);

api_types! {
    /// Reads the next records of some tables, and the changes since the previous call, from one snapshot.
    pub struct CopyRecordsRequest {
        /// The key of a database, or of a part of a standalone table.
        #[schemars(transform = KEY.on())]
        pub part: String,
        /// The sequence number of a message from the table's head that the part must have applied.
        #[schemars(transform = VERSION.on())]
        pub mark: i64,
        /// For a table with several parts, the version after which new records are left out. Its changes are not
        /// followed. For other tables it is 0.
        #[schemars(transform = VERSION.on())]
        pub spread_until: i64,
        /// How far each table has been copied.
        #[schemars(transform = POSITIONS.on())]
        pub positions: Vec<CopyPosition>,
    }

    /// How far a table has been copied. The first request sets only `table` and `conditions`.
    pub struct CopyPosition {
        /// The short name of the table.
        #[schemars(transform = KEY.on())]
        pub table: String,
        /// A text that changes when the table is replaced or restored.
        #[schemars(transform = KEY.on())]
        pub origin: String,
        /// The records that were created up to this version have been scanned.
        #[schemars(transform = VERSION.on())]
        pub scanned: i64,
        /// The version at which the copy began, and at which the scan ends.
        #[schemars(transform = VERSION.on())]
        pub until: i64,
        /// The changes up to this version have been copied.
        #[schemars(transform = VERSION.on())]
        pub followed: i64,
        /// The encoded conditions that all needed records meet, or nothing.
        #[schemars(transform = PACKED.on())]
        pub conditions: Bytes,
        /// If an index has listed the needed records, the `created` versions of those that are still to be scanned. Each
        /// has eight bytes in big-endian order.
        #[schemars(transform = PACKED.on())]
        pub listed: Bytes,
    }

    /// One step of a copy.
    pub struct CopiedRecords {
        /// Whether the part has not yet applied the message `mark`. If so, the other fields are empty.
        pub behind: bool,
        /// Whether the copy is complete with this step.
        pub done: bool,
        /// What was read of each table.
        pub tables: Vec<CopiedTable>,
    }

    /// What one step has read of a table.
    pub struct CopiedTable {
        /// The position for the next request.
        pub position: CopyPosition,
        /// Whether the earlier steps of this table must be discarded.
        pub starts_over: bool,
        /// The scanned records, as a packed list.
        pub records: Bytes,
        /// The changed and deleted records, as a packed list.
        pub changes: Bytes,
    }
}

impl Addressed for CopyRecordsRequest {
    fn address(&self) -> &str {
        &self.part
    }
}
