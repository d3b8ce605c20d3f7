//! The requests and responses that routers exchange, encoded with [`wire::codec`].
//!
//! [`crate::router::Router::remote`] answers each request itself and never forwards it. The codec identifies variants
//! and fields by position, and nodes of different releases talk to each other, so their order must not change.

use crate::call::Call;
use crate::messaging::MessageBatch;
use crate::shard::{ParkedId, Unpark};
use sdk::Time;
use sdk::runtime::portable::Portable;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use wire::error::reasons;
use wire::ids::{GroupId, Incarnation, NodeId};
use wire::rpc::{Body, RequestId};
use wire::{Bytes, Error, codec};

/// A request to another node's router.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum PeerRequest {
    Command(CallRequest),
    Query(CallRequest),
    Gather(GroupsRequest),
    /// Writes tombstones for the request id in the body, which is an `OutcomeRequest`.
    Fence(GroupsRequest),
    /// Reads the idempotency records of the request id in the body.
    Records(GroupsRequest),
    /// Leases a worker number to the sender's current run, which the [`Incarnation`] identifies.
    Lease(Incarnation),
    /// Runs a stateless endpoint or a handler of a service that the sender does not run.
    Run(CallRequest),
    /// Opens a stream of a service that the sender does not run. The response comes once the stream is live, and holds
    /// the stream's id.
    OpenStream(CallRequest),
    /// Fetches the next items of a stream.
    FetchStream(u64),
    CloseStream(u64),
    /// Delivers messages to a shard whose group the receiver leads.
    Messages(MessageBatch),
    /// Lists parked messages.
    Parked(GroupsRequest),
    /// Resends or drops the parked messages that the body names.
    Unpark(Unpark, GroupsRequest),
    /// Runs a live query: responds when its reply differs from this body, or after this many milliseconds.
    Follow(CallRequest, Body, u32),
    /// Passes publications to the receiver's subscribers. The response says for each publication whether it had a
    /// subscriber.
    Publish(Vec<Publication>),
    /// The sender now has a subscriber for a topic for which it earlier reported having none.
    Subscribed(Topic),
    /// Reports that the reader of a stream is still alive, and how many items it has consumed in total.
    StreamProgress(u64, u64),
    /// Reads a page of a system table.
    Table(GroupsRequest),
    /// Runs one bounded step of a task on an account's rows. The flag says whether the step writes.
    AccountData(bool, GroupsRequest),
    /// Runs one step of an audit. The flag says whether the step writes.
    Audit(bool, GroupsRequest),
    /// Asks for the latest recorded time, if it is ahead of the receiver's wall clock.
    RecordedTime,
    /// Asks for the receiver's wall clock, because the sender's has jumped.
    ClockVote,
    /// Runs one task of a migration. The flag says whether the task writes.
    Migration(bool, GroupsRequest),
    /// Runs one task of a regrouping. The flag says whether the task needs the leader.
    Regroup(bool, GroupsRequest),
}

/// A publish-subscribe topic. Topics are separate for each account and bus.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Topic {
    pub account: String,
    pub bus: String,
    pub topic: String,
}

/// A message for all subscribers of a topic.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Publication {
    pub topic: Topic,
    pub body: Bytes,
}

/// A forwarded call.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct CallRequest {
    pub header: CallHeader,
    pub request_id: RequestId,
    /// The entity id, chosen by the node that received the call, because a new entity's id may be random.
    pub entity: String,
}

/// An operation on several groups.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct GroupsRequest {
    pub header: CallHeader,
    pub groups: Vec<GroupId>,
}

/// The parts of a [`Call`] that every request carries.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct CallHeader {
    pub account: String,
    pub service: String,
    pub endpoint: String,
    pub body: Body,
    pub stale_ok: bool,
    pub trace: [u8; 16],
    pub span: [u8; 8],
}

impl CallHeader {
    pub(crate) fn new(call: &Call, body: Body) -> CallHeader {
        CallHeader {
            account: call.account.to_string(),
            service: call.endpoint.service.to_string(),
            endpoint: call.endpoint.name.to_string(),
            body,
            stale_ok: call.stale_ok,
            trace: call.trace.trace,
            span: call.trace.span,
        }
    }
}

/// The result of a request.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct PeerResponse<T> {
    pub result: Result<T, Error>,
    /// The node that leads the group, as far as the responding node knows.
    pub leader: Option<NodeId>,
}

/// An endpoint's reply, in the codec of the request.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct PeerReply {
    pub body: Body,
    pub stale: bool,
}

/// Some items of a stream, in the codec of the request that opened it.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct StreamItems {
    pub items: Vec<Result<Body, Error>>,
    /// Whether the stream has ended.
    pub ended: bool,
}

/// The response to a [`GroupsRequest`].
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct GroupsResponse {
    /// Each group's result, and whether it may be stale.
    pub groups: Vec<(GroupId, PeerResponse<(GroupResult, bool)>)>,
    /// For `Fence` and `Records`: whether the responding node has a call in flight under the given request id.
    pub running: bool,
}

/// One group's result of a scatter-gather operation.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum GroupResult {
    Lines(sdk::runtime::Part),
    Records(Vec<RecordedCall>),
    Fenced,
    Parked(ParkedPart),
    /// The ids of the requested messages that were still parked.
    Unparked(Vec<ParkedId>),
    AccountData(AccountStep),
    Audit(AuditStep),
    Migration(MigrationPage),
    /// The encoded result of a regrouping's task.
    Regroup(Bytes),
}

impl GroupResult {
    pub(crate) fn into_lines(self) -> Option<sdk::runtime::Part> {
        match self {
            GroupResult::Lines(part) => Some(part),
            _ => None,
        }
    }

    pub(crate) fn into_records(self) -> Vec<RecordedCall> {
        match self {
            GroupResult::Records(records) => records,
            _ => vec![],
        }
    }

    pub(crate) fn into_parked(self) -> Option<ParkedPart> {
        match self {
            GroupResult::Parked(part) => Some(part),
            _ => None,
        }
    }

    pub(crate) fn into_unparked(self) -> Vec<ParkedId> {
        match self {
            GroupResult::Unparked(ids) => ids,
            _ => vec![],
        }
    }
}

/// The service, endpoint, entity and result of a call that has an idempotency record.
pub(crate) type RecordedCall = (String, String, String, Result<bytes::Bytes, Error>);

/// Some of a group's parked messages, ordered by id.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct ParkedPart {
    pub rows: Vec<ParkedRow>,
    /// The list is complete up to this id. `None` means that the group has no further messages.
    pub complete_to: Option<ParkedId>,
}

/// A parked message's id and stored row.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct ParkedRow {
    pub id: ParkedId,
    pub row: Bytes,
}

/// The result of one step of a task on an account's rows. Each kind of task fills in only the fields that it needs.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct AccountStep {
    /// The key at which the next step begins.
    pub next: Option<Bytes>,
    /// Rows and bytes by service.
    pub counted: BTreeMap<String, (u64, u64)>,
    /// The exported rows, the key that decrypts them, and the time at which they were read.
    pub rows: Vec<Portable>,
    pub key: Bytes,
    pub now: Time,
    /// Shared entities that an import skipped because another account owns their ids.
    pub taken: Vec<String>,
}

impl AccountStep {
    pub(crate) fn count(&mut self, service: String, rows: u64, bytes: u64) {
        let sum = self.counted.entry(service).or_default();
        *sum = (sum.0 + rows, sum.1 + bytes);
    }

    pub(crate) fn add(&mut self, other: AccountStep) {
        other.counted.into_iter().for_each(|(service, (rows, bytes))| self.count(service, rows, bytes));
        self.taken.extend(other.taken);
    }

    pub(crate) fn total_rows(&self) -> u64 {
        self.counted.values().map(|(rows, _)| rows).sum()
    }
}

/// The keys and values that one step of an audit has read.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct AuditStep {
    pub rows: Vec<(Bytes, Bytes)>,
    /// The key at which the next step begins.
    pub next: Option<Bytes>,
}

/// The result of one task of a migration. Each kind of task fills in only the fields that it needs.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct MigrationPage {
    /// The key at which the next task begins.
    pub next: Option<Bytes>,
    /// The number of entities or records that the task has looked at.
    pub visited: u64,
    /// The number of timers that it has paused.
    pub timers: u64,
    /// Lines of the report, each with its account.
    pub findings: Vec<(String, sdk::migration::Finding)>,
    pub account: Option<String>,
}

/// Encodes a request or response. A failure is a bug in this binary, and is reported as `not_run`.
pub(crate) fn encode<T: Serialize>(value: &T) -> Result<bytes::Bytes, Error> {
    codec::encode(value).map(Into::into).map_err(|e| reasons::PANICKED.refuse(format!("cannot encode a message: {e}")))
}
