//! The endpoints of the registry that only nodes call. They are not in the catalogue, so no client can reach them.

use super::api::{Account, Actor, Done, IssuedToken, Quota, Stored, audit_log};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use wire::{Rfc3339 as Time, endpoints};

// `frees` lets a command run on a full disk. A full disk must not stop an account from reading and deleting data, or
// stop an action from being logged.
endpoints! { account:
    Query Snapshot(SnapshotRequest) -> SnapshotResponse, key account;
    frees Command Lease(LeaseRequest) -> LeaseResponse, key account;
    frees Command Measured(MeasuredRequest) -> Done, key account;
    frees Command Erased(ErasedRequest) -> Account, key account;
    internal frees Command Quiet(QuietRequest) -> Done, key account;
    internal Handler Sweep(SweepRequest) -> Done;
    Command OpenPreview(OpenPreviewRequest) -> Done, key account;
    internal frees Command EndPreview(EndPreviewRequest) -> Done, key account;
    Command Report(ReportRequest) -> Done, key account;
    frees Command Log(LogRequest) -> Done, key(audit_log, "the audit log");
    frees Command Announce(AnnounceRequest) -> Done, key account;
}

/// Reads everything that a node needs to authenticate the callers of an account.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SnapshotRequest {
    pub account: String,
    /// The revision of the tokens that the node already has.
    pub revision: u64,
}

/// An account as it is now.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct SnapshotResponse {
    pub account: Account,
    pub now: Time,
    pub revision: u64,
    /// The tokens, or none if the revision has not changed.
    pub tokens: Option<Vec<Hashed>>,
    pub is_preview: bool,
}

/// A token as it is stored.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Hashed {
    /// The SHA-256 of the secret. The secret has 160 random bits, so no slower hash is needed.
    pub digest: [u8; 32],
    pub token: IssuedToken,
}

/// Reserves a batch of calls from the token bucket of an account's rate limit.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct LeaseRequest {
    pub account: String,
    pub bucket: String,
    pub calls_per_second: i64,
}

/// The calls that were granted, and how long to wait for the next batch.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct LeaseResponse {
    pub calls: i64,
    pub wait_ms: u32,
}

/// Records how much an account stores.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct MeasuredRequest {
    pub account: String,
    pub stored: Vec<Stored>,
}

/// Records that a deleted account's data is gone.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ErasedRequest {
    pub account: String,
}

/// The timer that starts the final erasure of a deleted account. It fires late enough that all calls that were in
/// flight at the deletion have ended.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct QuietRequest {
    pub account: String,
}

/// A job that erases what is left of a deleted account.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SweepRequest {
    pub account: String,
}

/// Creates the account of a preview with its first token, unless that token exists.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct OpenPreviewRequest {
    pub account: String,
    pub description: String,
    pub quotas: Vec<Quota>,
    /// The SHA-256 of the token's secret.
    pub digest: [u8; 32],
    pub expires: Time,
}

/// Deletes the account of a preview.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct EndPreviewRequest {
    pub account: String,
    pub by: Option<Actor>,
}

/// Adds a node's call counts to an account's usage.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ReportRequest {
    pub account: String,
    /// A random id that a node chooses at each start.
    pub reporter: u64,
    /// The report's sequence number. A report that is sent again counts once.
    pub number: u64,
    pub calls: Vec<Count>,
    /// The ids of the tokens that were used.
    pub tokens: Vec<String>,
}

/// The calls of one endpoint.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Count {
    pub endpoint: String,
    pub calls: i64,
    pub errors: i64,
}

/// Appends an entry to the audit log.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct LogRequest {
    pub by: String,
    pub action: String,
    pub detail: String,
    /// The address of the client, or empty if it is not known.
    pub address: String,
    /// A message that formats 4 to 7 have stored with an address has its other fields here.
    pub entry: Option<StoredLogMessage>,
}

/// See [`LogRequest::entry`].
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct StoredLogMessage {
    pub by: String,
    pub action: String,
    pub detail: String,
}

/// Stores the client address of a request that is about to run, so that the request's audit entry can include it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct AnnounceRequest {
    pub account: String,
    pub digest: String,
    pub address: String,
}

impl LogRequest {
    pub(super) fn new(by: &Actor, service: &str, endpoint: &str, detail: String) -> LogRequest {
        let (by, action) = (format!("{}/{}", by.account, by.token), format!("{service}.{endpoint}"));
        LogRequest { by, action, detail, ..LogRequest::default() }
    }
}
