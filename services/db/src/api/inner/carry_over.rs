//! The internal requests with which a restore gives a database the counters and erasures of its later state.

use super::*;

/// The most counters, and the most erasures, in one request or reply.
pub const CARRIED_MAX: usize = 1000;

const CARRIED: Bound = Bound::items(0, CARRIED_MAX);
const DIGEST: Bound = Bound::bytes(0, 32);
const COUNT: Bound = Bound::range(0, i64::MAX);

api_types! {
    /// Lists the databases whose restore has not finished.
    pub struct ListUnfinishedDatabasesRequest {
        /// The most databases to return.
        pub limit: i64,
        /// The cursor of the previous page, to continue after it.
        pub cursor: String,
    }

    /// A page of databases whose restore has not finished.
    pub struct UnfinishedDatabases {
        /// Their names.
        pub databases: Vec<String>,
        /// The cursor for the next page. It is empty on the last page.
        pub cursor: String,
    }

    /// Lists the counters of a database's numbers.
    pub struct ListCountersRequest {
        /// The name of the database.
        #[schemars(transform = DATABASE.on())]
        pub database: String,
        /// The cursor of the previous page, to continue after it.
        #[schemars(transform = CURSOR.on())]
        pub cursor: String,
    }

    /// A page of counters. If a sequence occurs twice, its higher value counts.
    pub struct Counters {
        /// The counters.
        pub counters: Vec<Counter>,
        /// The cursor for the next page. It is empty on the last page.
        pub cursor: String,
    }

    /// The counter of one sequence of numbers.
    pub struct Counter {
        /// The name of the table, without that of the database.
        #[schemars(transform = KEY.on())]
        pub table: String,
        /// The digest of the sequence.
        #[schemars(transform = DIGEST.on())]
        pub sequence: Bytes,
        /// The highest value that has been given.
        #[schemars(transform = COUNT.on())]
        pub value: i64,
    }

    /// Raises the counters of a restored database, and records the erasures that it lacks.
    ///
    /// It erases nothing.
    pub struct CarryOverRequest {
        /// The name of the database.
        #[schemars(transform = DATABASE.on())]
        pub database: String,
        /// The counters of its later state.
        #[schemars(transform = CARRIED.on())]
        pub counters: Vec<Counter>,
        /// The erasures of its later state.
        #[schemars(transform = CARRIED.on())]
        pub erasures: Vec<Erasure>,
    }
}
