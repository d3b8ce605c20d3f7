//! `_.Jobs`, `_.Timers` and `_.Outbox`: the *system tables*, which list what the runtime stores in the groups' rows.
//!
//! They are for operators, because they cover all accounts. They never show request bodies. The work for one page is
//! bounded, so a page may be short or empty and still have a cursor.

mod scan;

use super::outcome::OutcomeRequest;
use super::{LIMIT, System, page_size, peer_call};
use crate::call::Call;
use crate::groups::scatter::{GroupFuture, GroupOperation, trim_lines};
use crate::protocol::{GroupResult, GroupsRequest, PeerRequest};
use bytes::Bytes;
use scan::{Select, Table};
use schemars::JsonSchema;
use sdk::Error;
use sdk::runtime::{Order, merge};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::time::Instant;
use wire::Rfc3339;
use wire::endpoint::{decode, encode};
use wire::error::reasons;
use wire::ids::GroupId;

/// How many pages one node reads at the same time. Inspecting a cluster must not slow it down.
pub(super) const CONCURRENT_PAGES: usize = 4;

crate::system_endpoints! {
    "Jobs": JobsRequest => JobsResponse;
    "Timers": TimersRequest => TimersResponse;
    "Outbox": OutboxRequest => OutboxResponse;
}

/// The states a job can be in.
pub const JOB_STATES: [&str; 4] = ["waiting", "running", "failed", "unknown"];

/// List durable jobs by account, service and entity.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct JobsRequest {
    /// only those of this service; empty = all
    pub service: String,
    /// only those of this account; empty = all
    pub account: String,
    /// only those that are waiting, running, failed or unknown; empty = all
    pub state: String,
    /// most to return; 0 = 100
    #[schemars(transform = LIMIT.on())]
    pub limit: i64,
    /// the cursor of the previous page
    pub cursor: String,
}

/// A page of jobs.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct JobsResponse {
    pub jobs: Vec<JobInfo>,
    /// pass it to get the next page; empty = this was the last page
    pub cursor: String,
}

/// A job that has not succeeded yet.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "JobShown")]
pub struct JobInfo {
    /// the group that keeps it
    pub group: u64,
    /// the service that started it
    pub service: String,
    /// the account that it belongs to
    pub account: String,
    /// the entity it belongs to
    pub entity: String,
    /// its name within the entity
    pub name: String,
    /// the endpoint it runs
    pub endpoint: String,
    /// waiting, running, failed, or unknown: an outside effect may or may not have happened
    pub state: String,
    /// attempts that have begun
    pub attempts: u32,
    /// why the last attempt failed
    pub error: String,
}

/// List timers, the soonest first.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct TimersRequest {
    /// only those of this service; empty = all
    pub service: String,
    /// only those of this account; empty = all
    pub account: String,
    /// most to return; 0 = 100
    #[schemars(transform = LIMIT.on())]
    pub limit: i64,
    /// the cursor of the previous page
    pub cursor: String,
}

/// A page of timers.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct TimersResponse {
    pub timers: Vec<TimerInfo>,
    /// pass it to get the next page; empty = this was the last page
    pub cursor: String,
}

/// A timer that has not fired yet.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "TimerShown")]
pub struct TimerInfo {
    /// the group that keeps it
    pub group: u64,
    /// the service that set it
    pub service: String,
    /// the account that it belongs to
    pub account: String,
    /// the entity it belongs to
    pub entity: String,
    /// its name within the entity
    pub name: String,
    /// the command it runs
    pub endpoint: String,
    /// when it fires
    pub due: Rfc3339,
}

/// List the lanes (message channels between two shards) on which messages wait, by sending service and group.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct OutboxRequest {
    /// only the lanes on which this service sends; empty = all
    pub service: String,
    /// most to return; 0 = 100
    #[schemars(transform = LIMIT.on())]
    pub limit: i64,
    /// the cursor of the previous page
    pub cursor: String,
}

/// A page of lanes.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct OutboxResponse {
    pub lanes: Vec<ChannelInfo>,
    /// pass it to get the next page; empty = this was the last page
    pub cursor: String,
}

/// The messages from a service in one group to a service in another.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "LaneShown")]
pub struct ChannelInfo {
    /// the sender's group
    pub group: u64,
    /// the sending service
    pub from: String,
    /// the receiving service
    pub to: String,
    /// the receiver's group
    pub to_group: u64,
    /// messages the sender still keeps; delivered ones stay for about a second
    pub waiting: u64,
    /// when the oldest of them was sent
    pub oldest: Rfc3339,
}

pub(super) async fn jobs(system: &System, call: Call) -> Result<Vec<u8>, Error> {
    let JobsRequest { service, account, state, limit, cursor } = decode(&call.body)?;
    if !state.is_empty() && !JOB_STATES.contains(&state.as_str()) {
        return Err(reasons::BAD_FIELD.refuse(format!("state: must be one of {}", JOB_STATES.join(", "))));
    }
    let select = Select { account, state, ..select(Table::Jobs, service, limit, cursor) };
    let (jobs, cursor) = read_page(system, call, select).await?;
    encode(&JobsResponse { jobs, cursor })
}

pub(super) async fn timers(system: &System, call: Call) -> Result<Vec<u8>, Error> {
    let TimersRequest { service, account, limit, cursor } = decode(&call.body)?;
    let select = Select { account, ..select(Table::Timers, service, limit, cursor) };
    let (timers, cursor) = read_page(system, call, select).await?;
    encode(&TimersResponse { timers, cursor })
}

pub(super) async fn outbox(system: &System, call: Call) -> Result<Vec<u8>, Error> {
    let OutboxRequest { service, limit, cursor } = decode(&call.body)?;
    let (lanes, cursor) = read_page(system, call, select(Table::Outbox, service, limit, cursor)).await?;
    encode(&OutboxResponse { lanes, cursor })
}

fn select(table: Table, service: String, limit: i64, cursor: String) -> Select {
    Select { table, service, account: String::new(), state: String::new(), limit: page_size(limit), cursor }
}

/// Returns the items of one page, and the cursor of the next.
async fn read_page<T: DeserializeOwned>(
    system: &System,
    call: Call,
    select: Select,
) -> Result<(Vec<T>, String), Error> {
    system.services.matching(&select.service)?;
    // Reject a bad cursor before any group is asked.
    select.wanted().after()?;
    let _permit = system.table_permits.try_acquire().map_err(|_| {
        let detail = format!("this node is already reading {CONCURRENT_PAGES} pages of system tables");
        reasons::OVERLOADED.refuse(detail).retry_after_ms(200)
    })?;
    let call = Call { body: encode(&select)?.into(), stale_ok: false, ..call };
    let results = system.scatter.run_on_all(&ScanTable(system), &call).await?.results;
    let parts = results.into_iter().filter_map(GroupResult::into_lines).collect();
    let (lines, cursor) = merge(parts, &select.wanted(), Order::Ascending);
    Ok((lines.iter().map(|line| decode(&line.item.0)).collect::<Result<_, _>>()?, cursor))
}

/// Handles [`PeerRequest::Table`].
pub(crate) async fn serve(system: &System, request: GroupsRequest, deadline: Instant) -> Result<Bytes, Error> {
    // The body says which table is meant. The endpoint only labels the span, so any system endpoint will do.
    let call = peer_call::<OutcomeRequest>(request.header, deadline)?;
    let mut attempts = system.scatter.serve(&ScanTable(system), &call, request.groups).await;
    trim_lines(&mut attempts, decode::<Select>(&call.body)?.wanted().of_each(), Order::Ascending);
    system.scatter.respond(attempts, false)
}

/// Reads one group's part of a page.
struct ScanTable<'a>(&'a System);

impl GroupOperation for ScanTable<'_> {
    fn run<'a>(&'a self, group: GroupId, call: &'a Call, until: Instant) -> GroupFuture<'a> {
        Box::pin(async move {
            let System { services, local, .. } = self.0;
            let select: Select = decode(&call.body)?;
            let names: Vec<&str> = services.matching(&select.service)?.iter().map(|service| service.name()).collect();
            local.read(group, call, until, |rows, _| select.scan(rows, group, &names).map(GroupResult::Lines)).await
        })
    }

    fn peer_request(&self, request: GroupsRequest) -> PeerRequest {
        PeerRequest::Table(request)
    }
}
