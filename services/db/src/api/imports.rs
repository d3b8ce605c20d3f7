//! The request that brings records from another system.

use super::*;

const IMPORTED: Bound = Bound::items(0, WRITES_MAX);

api_types! {
    /// Write records from another system in one commit, so that repeating the import is safe.
    ///
    /// It works like `Transact`, but records keep their own stamped times, and a `create` is skipped if its id is
    /// taken. A table remembers the imported ids until it is truncated or dropped, and a record that has been deleted
    /// since its import is not created again.
    pub struct ImportRequest {
        /// The name of the database.
        #[schemars(transform = DATABASE.on())]
        pub database: String,
        /// The writes. Each needs an `id`, and none can be a `delete` or have `where` or `on`.
        #[schemars(transform = IMPORTED.on())]
        pub writes: Vec<Write>,
        /// Whether the records that have been deleted since an earlier import are created again.
        pub restore_deleted: bool,
    }

    /// Each write has been made or skipped.
    pub struct ImportResponse {
        /// For each write, `written` or the reason why it was skipped: `exists` or `deleted`.
        pub statuses: Vec<String>,
        /// The version of each write, or 0 if it was skipped.
        pub versions: Vec<i64>,
    }
}
