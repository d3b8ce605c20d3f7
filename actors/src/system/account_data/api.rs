//! The requests, replies and error reasons of the account data endpoints.

use crate::system::NAME;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use wire::limits::Bound;
use wire::{Bytes, Reason, Rfc3339};

pub use sdk::runtime::portable::Portable;

/// The service that holds the cluster's accounts and permissions. Its rows are never exported or imported, because an
/// import must not grant rights.
pub const ACCOUNT_SERVICE: &str = "account";
/// The most rows in one call of `Import`.
pub const ROWS_MAX: usize = 1000;

/// The account is still writing, or has undelivered messages.
pub const ACCOUNT_BUSY: Reason = Reason::conflict("account_busy");
/// An import would be mixed with existing rows.
pub const NOT_EMPTY: Reason = Reason::conflict("not_empty");

pub(super) const ROWS: Bound = Bound::items(0, ROWS_MAX);
const TABLES: Bound = Bound::items(0, 100).each(&NAME);

/// Count the rows and bytes that an account stores, by service. This reads every row of the account.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct StoredRequest {
    /// which account
    #[schemars(transform = NAME.on())]
    pub account: String,
}

/// The size of the keys and values in one replica, before compression. Rows of shared entities are not counted.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct StoredResponse {
    /// the bytes of all services together
    pub bytes: u64,
    /// the services that hold any rows, ordered by name
    pub services: Vec<ServiceUsage>,
    /// the additional bytes of replies and fences that are stored under request ids, mostly for a day
    pub kept_bytes: u64,
    /// the part of `kept_bytes` that no quota counts: up to 256 MiB of visitors' and end users' request ids
    #[serde(default)]
    pub exempt_bytes: u64,
}

/// What one service holds.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "StoredBy")]
pub struct ServiceUsage {
    /// the service's name
    pub service: String,
    /// the number of rows, including index rows
    pub rows: u64,
    /// the total size of the rows' keys and values
    pub bytes: u64,
}

/// Delete all data of an account: rows, timers, jobs, stored replies and parked messages. Suspend the account first.
/// After an error, call again to delete what is left.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct EraseRequest {
    /// which account
    #[schemars(transform = NAME.on())]
    pub account: String,
}

/// The result of an erase. The account has no data left.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct EraseResponse {
    /// rows that this call deleted
    pub rows: u64,
}

/// Read a page of an account's rows in one service. `commons export` assembles the pages into a complete export.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ExportRequest {
    /// which account
    #[schemars(transform = NAME.on())]
    pub account: String,
    /// which service
    #[schemars(transform = NAME.on())]
    pub service: String,
    /// the cursor of the previous page
    pub cursor: String,
    /// the service's tables whose rows are left out
    #[schemars(transform = TABLES.on())]
    pub without_tables: Vec<String>,
}

/// A page of rows, from one snapshot of one group.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ExportResponse {
    /// the exported rows; may be empty even though more pages follow
    pub rows: Vec<Portable>,
    /// pass it to get the next page; empty = this was the last page
    pub cursor: String,
    /// the secret key that decrypts the encrypted values in the rows
    pub key: Bytes,
    /// when the page was read; rows that had expired by then are not exported
    pub now: Rfc3339,
    /// set on the first page if the account had undelivered messages from or to the service, which are not exported
    pub under_way: bool,
}

/// Write rows of an export. `commons import` calls this in the right order: keys, rows, timers.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ImportRequest {
    /// the account that will own the rows
    #[schemars(transform = NAME.on())]
    pub account: String,
    /// which service
    #[schemars(transform = NAME.on())]
    pub service: String,
    /// the export's encryption key; send it in a call without rows, before the account has any rows in this service
    pub key: Bytes,
    /// the rows, as they were exported
    #[schemars(transform = ROWS.on())]
    pub rows: Vec<Portable>,
    /// only check the rows, and write nothing
    pub dry_run: bool,
}

/// The result of an import. The rows are on the disks of a quorum.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ImportResponse {
    /// shared entities that were skipped because another account owns their ids in this cluster
    pub taken: Vec<String>,
}

crate::system_endpoints! {
    "Stored": StoredRequest => StoredResponse;
    "Erase": EraseRequest => EraseResponse { const FREES: bool = true; };
    "Export": ExportRequest => ExportResponse { const SENSITIVE: bool = true; };
    "Import": ImportRequest => ImportResponse { const SENSITIVE: bool = true; const BODY_BYTES_MAX: usize = 2 << 20; };
}
