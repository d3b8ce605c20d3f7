//! The internal requests with which `commons restore` replaces a table with its restored copy and checks a database,
//! and with which `commons import` rebuilds indexes.

use super::*;

api_types! {
    /// Raises the version of a restored copy above every version that the table it replaces may have used.
    pub struct AdvanceRequest {
        /// The id of the table.
        #[schemars(transform = TABLE_ID.on())]
        pub table: String,
    }

    /// Writes the index entries and postings of the next batch of records in an imported part.
    pub struct RebuildIndexesRequest {
        /// The key of the part.
        #[schemars(transform = KEY.on())]
        pub part: String,
        /// The `next` of the previous call, or 0 in the first call.
        #[schemars(transform = VERSION.on())]
        pub after: i64,
    }

    /// A batch of records has been indexed.
    pub struct Rebuilt {
        /// The `after` of the next call. It is null once all records of the part are indexed.
        pub next: Option<i64>,
    }

    /// Renames a table, and drops the table that has the new name in the same commit.
    pub struct SwapRequest {
        /// The current name of the table.
        #[schemars(transform = NAMED.on())]
        pub from: String,
        /// The new name.
        #[schemars(transform = NAMED.on())]
        pub to: String,
    }

    /// Lists the records of a table of users whose users are gone.
    pub struct ListOrphansRequest {
        /// The name of the database.
        #[schemars(transform = DATABASE.on())]
        pub database: String,
        /// The normalised name of the table, without that of the database.
        #[schemars(transform = KEY.on())]
        pub table: String,
        /// The time to which the database has been restored.
        pub point: wire::Rfc3339,
        /// The cursor of the previous page.
        #[schemars(transform = CURSOR.on())]
        pub cursor: String,
    }

    /// A page of `ListOrphans`. It can be empty although more pages follow.
    pub struct Orphans {
        /// The ids that no user has.
        pub ids: Vec<String>,
        /// The ids whose users have signed up after the restore point.
        pub reused: Vec<String>,
        /// The cursor for the next page. It is empty on the last page.
        pub cursor: String,
    }
}
