//! The requests that read the history of records, undo deletions, and export and erase records.

use super::*;

/// The table does not declare `history`, and never has.
pub const NO_HISTORY: Reason = Reason::bad_request("no_history");

const HISTORY_LIMIT: Bound = Bound::up_to(1000);

api_types! {
    /// Read the history of a record, or of a whole table, beginning with the latest change.
    ///
    /// The table must declare `history`. An end user gets the changes of the records that its `read` rule admits.
    pub struct HistoryRequest {
        /// The name of the table, such as `field/jobs`.
        #[schemars(transform = NAMED.on())]
        pub table: String,
        /// The id of the record, which may have been deleted. Leave it out for the changes of all records.
        #[schemars(transform = ID.on())]
        pub id: String,
        /// Only the changes of this kind are returned: `create`, `update`, `delete` or `undelete`. Without an `id`,
        /// `delete` leaves out the deletions that have been undone.
        #[schemars(transform = ORDER.on())]
        pub op: String,
        /// The most changes to return. The default is 100.
        #[schemars(transform = HISTORY_LIMIT.on())]
        pub limit: i32,
        /// The cursor of the previous page, to continue after it.
        #[schemars(transform = CURSOR.on())]
        pub cursor: String,
    }

    /// A page of a history. It can be short or empty although more pages follow.
    pub struct HistoryResponse {
        /// The changes.
        pub changes: Vec<RecordChange>,
        /// The cursor for the next page. It is empty on the last page.
        pub cursor: String,
    }

    /// One change of a record. Its fields have their current names.
    pub struct RecordChange {
        /// The id of the record.
        pub id: String,
        /// The version of the change.
        pub version: i64,
        /// The time of the commit.
        pub at: wire::Rfc3339,
        /// The id of the end user who made the change or on whose behalf it was made, or empty.
        pub user: String,
        /// `user` for an end user's own call, `server` for deployed code or an ordinary token, or `migration`.
        pub via: String,
        /// `create`, `update`, `delete` or `undelete`.
        pub op: String,
        /// The earlier values of the changed fields or, for a deletion, the whole record.
        pub old: JsonObject,
        /// The new values of the changed fields or, for a creation, the whole record.
        pub new: JsonObject,
    }

    /// Bring back a deleted record, with the records and references that its deletion removed.
    ///
    /// Everything comes back in one transaction, or nothing does. An end user must pass the table's rules for reading
    /// the history and for creating the record.
    pub struct UndeleteRequest {
        /// The name of the table, such as `field/jobs`.
        #[schemars(transform = NAMED.on())]
        pub table: String,
        /// The id of the deleted record.
        #[schemars(transform = GIVEN_ID.on())]
        pub id: String,
        /// The id of the user on whose behalf a server writes, which the history names. Commons sets it in an endpoint
        /// that a signed-in user has called. It grants nothing, and is ignored for end users.
        #[schemars(transform = USER.on())]
        pub on_behalf_of: String,
    }

    /// The record is back.
    pub struct UndeleteResponse {
        /// The new version of the record.
        pub version: i64,
        /// The number of records that have come back, including this one.
        pub records: i32,
    }

    /// Stream a record and all records that its deletion would delete, each with links to its files.
    ///
    /// The items are not a consistent snapshot. Earlier versions and deleted records are left out: `History` has those.
    pub struct ExportRecordRequest {
        /// The name of the table, such as `field/customers`.
        #[schemars(transform = NAMED.on())]
        pub table: String,
        /// The id of the record.
        #[schemars(transform = GIVEN_ID.on())]
        pub id: String,
    }

    /// One record of an export.
    pub struct ExportedRecord {
        /// The name of the table, without that of the database.
        pub table: String,
        /// The record.
        pub record: JsonObject,
    }

    /// Delete a record and its cascade for good, together with their history and their files.
    ///
    /// This also reaches the records that have been deleted earlier and are still in a history, and removes the records
    /// from the events of the tables' topics. The record itself may have been deleted already.
    pub struct EraseRequest {
        /// The name of the table, such as `field/customers`.
        #[schemars(transform = NAMED.on())]
        pub table: String,
        /// The id of the record.
        #[schemars(transform = GIVEN_ID.on())]
        pub id: String,
        /// The id of the user on whose behalf a server erases, which the events name. Commons sets it in an endpoint
        /// that a signed-in user has called.
        #[schemars(transform = USER.on())]
        pub on_behalf_of: String,
    }

    /// Everything is erased.
    pub struct EraseResponse {}
}
