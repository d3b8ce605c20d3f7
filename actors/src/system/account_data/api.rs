//! All that an account holds: endpoints of the runtime itself that measure, export, import and erase it. For operators: they name
//! any account.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use wire::limits::Bound;
use wire::{Bytes, Reason, Rfc3339};

pub use sdk::runtime::portable::Portable;

/// The service that says who may do what in this cluster. Its rows never travel: an import must not bring rights along.
pub const ACCOUNT_SERVICE: &str = "account";
/// Rows in one call of `Import`.
pub const ROWS_MAX: usize = 1000;

/// The account still writes, or messages of it are under way.
pub const ACCOUNT_BUSY: Reason = Reason::conflict("account_busy");
/// An import would mix with what is there.
pub const NOT_EMPTY: Reason = Reason::conflict("not_empty");

const NAME: Bound = Bound::bytes(1, 256);
const ROWS: Bound = Bound::items(0, ROWS_MAX);

/// Count what an account stores, by service. It reads every row.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct StoredRequest {
    /// which account
    #[schemars(transform = NAME.on())]
    pub account: String,
}

/// Keys and values of one replica, before compression; without rows of shared entities.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct StoredResponse {
    /// of all services together
    pub bytes: u64,
    /// those that hold anything, by name
    pub services: Vec<ServiceUsage>,
    /// beside those: of replies and fences kept under request ids, mostly for a day
    pub kept_bytes: u64,
}

/// What one service holds.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "StoredBy")]
pub struct ServiceUsage {
    /// its name
    pub service: String,
    /// rows, those of indexes among them
    pub rows: u64,
    /// their keys and values
    pub bytes: u64,
}

/// Delete all that an account holds: rows, timers, jobs, kept replies, parked messages. Suspend it first. After an error call
/// again: it goes on with what is left.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct EraseRequest {
    /// which account
    #[schemars(transform = NAME.on())]
    pub account: String,
}

/// Nothing is left.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct EraseResponse {
    /// rows that this call deleted
    pub rows: u64,
}

/// Read a page of an account's rows in one service. `commons export` makes a whole of them.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ExportRequest {
    /// which account
    #[schemars(transform = NAME.on())]
    pub account: String,
    /// which service
    #[schemars(transform = NAME.on())]
    pub service: String,
    /// where the page before ended
    pub cursor: String,
}

/// A page: one moment of one group.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ExportResponse {
    /// may be none, though more follow
    pub rows: Vec<Portable>,
    /// there may be more: ask again with it; empty = these were the last
    pub cursor: String,
    /// opens what is sealed in them: a secret
    pub key: Bytes,
    /// rows that had expired by then are left out
    pub now: Rfc3339,
    /// on the first page: messages of the account were under way from or to the service, which no row shows
    pub under_way: bool,
}

/// Write rows of an export. `commons import` does it in the right order: keys, rows, timers.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ImportRequest {
    /// whose they become
    #[schemars(transform = NAME.on())]
    pub account: String,
    /// which service
    #[schemars(transform = NAME.on())]
    pub service: String,
    /// the export's key: in a call without rows, while the account has none in this service
    pub key: Bytes,
    /// as they were exported
    #[schemars(transform = ROWS.on())]
    pub rows: Vec<Portable>,
    /// only check them, and write nothing
    pub dry_run: bool,
}

/// They are on a quorum's disks.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ImportResponse {
    /// shared entities that were left out: their names are another account's here
    pub taken: Vec<String>,
}

crate::own_endpoints! {
    "Stored": StoredRequest => StoredResponse;
    "Erase": EraseRequest => EraseResponse { const FREES: bool = true; };
    "Export": ExportRequest => ExportResponse { const SENSITIVE: bool = true; };
    "Import": ImportRequest => ImportResponse { const SENSITIVE: bool = true; const BODY_BYTES_MAX: usize = 2 << 20; };
}
