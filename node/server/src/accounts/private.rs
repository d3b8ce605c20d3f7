//! What nodes say to the registry. No door's catalogue has these endpoints.

use super::api::{Account, Actor, Done, Stored, Token, audit_log};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use wire::{Rfc3339 as Time, endpoints};

// `frees`: a full disk must not keep an account from reading and deleting, nor an act from being logged.
endpoints! { account:
    Query Snapshot(SnapshotRequest) -> SnapshotResponse, key account;
    since(wire::Format::V4) Query SnapshotV2(SnapshotV2Request) -> SnapshotV2Response, key account;
    frees Command Lease(LeaseRequest) -> LeaseResponse, key account;
    frees Command Measured(MeasuredRequest) -> Done, key account;
    frees Command Erased(ErasedRequest) -> Account, key account;
    internal frees Command Quiet(QuietRequest) -> Done, key account;
    internal Handler Sweep(SweepRequest) -> Done;
    Command Report(ReportRequest) -> Done, key account;
    frees Command Log(LogRequest) -> Done, key(audit_log, "the audit log");
}

/// All that a door has to know of an account.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SnapshotRequest {
    pub account: String,
    /// of the tokens that the asker has
    pub revision: u64,
}

/// An account as it is now.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct SnapshotResponse {
    pub account: Account,
    pub now: Time,
    pub revision: u64,
    /// none = as the asker has them
    pub tokens: Option<Vec<Hashed>>,
}

wire::api_types! {
    /// Reads an account, its tokens, and which of them are strict.
    pub struct SnapshotV2Request {
        pub account: String,
        /// The revision of the tokens that the node already has.
        pub revision: u64,
    }

    /// An account as it is now.
    pub struct SnapshotV2Response {
        pub snapshot: SnapshotResponse,
        /// The ids of the strict tokens, or none if the revision has not changed.
        pub strict: Option<Vec<String>>,
    }
}

/// A token as it is kept.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Hashed {
    /// SHA-256 of its secret, which has 160 random bits: nothing slower is needed
    pub digest: [u8; 32],
    pub token: Token,
}

/// Take a batch of calls out of a quota's bucket.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct LeaseRequest {
    pub account: String,
    pub bucket: String,
    pub calls_per_second: i64,
}

/// A batch, if there is one, and how long until the next.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct LeaseResponse {
    pub calls: i64,
    pub wait_ms: u32,
}

/// Note what an account stores.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct MeasuredRequest {
    pub account: String,
    pub stored: Vec<Stored>,
}

/// Note that a deleted account's data is gone.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ErasedRequest {
    pub account: String,
}

/// A timer: the last call of a deleted account is over.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct QuietRequest {
    pub account: String,
}

/// A job: erase what is left of a deleted account.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SweepRequest {
    pub account: String,
}

/// Add what a node has counted.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ReportRequest {
    pub account: String,
    /// random, one for each life of a node
    pub reporter: u64,
    /// rises from report to report: one that comes again counts once
    pub number: u64,
    pub calls: Vec<Count>,
    /// ids of those that were used
    pub tokens: Vec<String>,
}

/// Calls of an endpoint.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Count {
    pub endpoint: String,
    pub calls: i64,
    pub errors: i64,
}

/// Append to the audit log.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct LogRequest {
    pub by: String,
    pub action: String,
    pub detail: String,
}

impl LogRequest {
    pub(super) fn new(by: &Actor, service: &str, endpoint: &str, detail: String) -> LogRequest {
        LogRequest { by: format!("{}/{}", by.account, by.token), action: format!("{service}.{endpoint}"), detail }
    }
}
