//! The requests that bring records from another system.

use super::*;

const IMPORTED: Bound = Bound::items(0, WRITES_MAX);
const WORKBOOK: Bound = Bound::bytes(0, 4 << 20);

/// The file is not an `.xlsx` workbook, is too large, or lacks the sheet.
pub const BAD_WORKBOOK: Reason = Reason::bad_request("bad_workbook");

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
        /// Whether a write is skipped if its record has been written since its creation.
        pub skip_changed: bool,
    }

    /// Each write has been made or skipped.
    pub struct ImportResponse {
        /// For each write, `written` or the reason why it was skipped: `exists`, `changed` or `deleted`.
        pub statuses: Vec<String>,
        /// The version of each write, or 0 if it was skipped.
        pub versions: Vec<i64>,
    }

    /// Read the rows of an Excel workbook, for example to import them. Nothing is stored.
    pub struct ReadWorkbookRequest {
        /// The `.xlsx` file. It may unpack to 32 MiB, and the sheet's cells may have 4 MiB.
        #[schemars(transform = WORKBOOK.on())]
        pub content: wire::Bytes,
        /// The name of the sheet. Leave it empty if only one visible sheet has values.
        #[schemars(transform = Bound::bytes(0, 256).on())]
        pub sheet: String,
    }

    /// The content of a sheet.
    pub struct ReadWorkbookResponse {
        /// The rows that are not empty.
        pub rows: Vec<WorkbookRow>,
    }

    /// A row of a sheet.
    pub struct WorkbookRow {
        /// The number of the row, from 1.
        pub number: u32,
        /// Each cell is null, a text, a number, a boolean, or an object with the `problem` that keeps it from being
        /// read. Dates and times are texts such as `2024-01-31 09:15:00`.
        pub cells: Vec<wire::Json>,
    }
}
