//! `_.Parked`, `_.RetryParked` and `_.DropParked`: list, resend and drop parked messages (P7, P8).
//!
//! A *parked* message is a dead letter: its receiver rejected it, and there was neither a caller to notify nor an undo
//! command to run. These endpoints are for operators, because they cover all accounts.

use super::{LIMIT, PAGE_MAX, System, page_size, peer_call, shard_call};
use crate::call::Call;
use crate::groups::scatter::{Attempt, GroupFuture, GroupOperation};
use crate::groups::view::no_leader;
use crate::protocol::{GroupResult, GroupsRequest, ParkedPart, ParkedRow, PeerRequest};
use crate::shard::{self, ParkedFilter, ParkedId, ScanLimit, Unpark, find_parked, read_parked};
use crate::stored_name;
use bytes::Bytes;
use futures::future::try_join_all;
use schemars::JsonSchema;
use sdk::Error;
use sdk::runtime::Rows;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;
use wire::coerce::Coercer;
use wire::endpoint::{decode, encode};
use wire::error::reasons;
use wire::ids::GroupId;
use wire::limits::Bound;
use wire::{Endpoint, Json, Rfc3339};

/// The allowed number of message ids in one request.
const IDS: Bound = Bound::items(1, PAGE_MAX as usize);
/// The most bytes on a page, unless its first message alone is larger. Such a page fits into one response of a node.
const PAGE_BYTES: usize = 4 << 20;

crate::system_endpoints! {
    "Parked": ParkedRequest => ParkedResponse;
    "RetryParked": RetryParkedRequest => UnparkedResponse;
    "DropParked": DropParkedRequest => UnparkedResponse;
}

/// List parked messages (dead letters), which were rejected and had no caller to report to. They are ordered by
/// receiving service, account and time.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ParkedRequest {
    /// only those that this service refused; empty = all services
    pub service: String,
    /// only those of this account; empty = all accounts
    pub account: String,
    /// most to return; 0 = 100
    #[schemars(transform = LIMIT.on())]
    pub limit: i64,
    /// the cursor of the previous page
    pub cursor: String,
}

/// A page of parked messages.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ParkedResponse {
    pub messages: Vec<ParkedMessage>,
    /// pass it to get the next page; empty = this was the last page
    pub cursor: String,
}

/// A message that was refused.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ParkedMessage {
    /// its id, for `RetryParked` and `DropParked`
    pub id: String,
    /// when it was refused
    pub at: Rfc3339,
    /// when it was sent
    pub sent: Rfc3339,
    /// the service that sent it; for a resent message, the receiving service
    pub from: String,
    /// the endpoint that refused it: `wallet.Finish`
    pub to: String,
    /// the entity it is for
    pub entity: String,
    /// the account that it belongs to
    pub account: String,
    /// whether it is an undo, which compensates for another message that was rejected
    pub undo: bool,
    /// the refusal
    pub why: Json,
    /// its request; null if the endpoint is sensitive or unknown to this binary
    pub request: Json,
}

/// Resend parked messages. Each is sent once, however often this is called, as a new message that may be rejected and
/// parked again.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct RetryParkedRequest {
    /// the ids of the messages
    #[schemars(transform = IDS.on())]
    pub ids: Vec<String>,
}

/// Delete parked messages. Their commands will never run.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DropParkedRequest {
    /// the ids of the messages
    #[schemars(transform = IDS.on())]
    pub ids: Vec<String>,
}

/// What happened to the messages.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct UnparkedResponse {
    /// sent again, or dropped, by this call
    pub done: Vec<String>,
    /// no longer parked: resent or dropped earlier, perhaps by an attempt of this same call whose reply was lost
    pub gone: Vec<String>,
}

pub(super) async fn list(system: &System, call: Call) -> Result<Vec<u8>, Error> {
    let request: ParkedRequest = decode(&call.body)?;
    system.services.matching(&request.service)?;
    parse_cursor(&request.cursor)?;
    let results = system.scatter.run_on_all(&ListParked(system), &Call { stale_ok: false, ..call }).await?.results;
    let (rows, last) =
        page(results.into_iter().filter_map(GroupResult::into_parked).collect(), page_size(request.limit));
    let cursor = last.map(|last| last.to_string()).unwrap_or_default();
    let messages = rows.into_iter().map(|row| describe(system, row)).collect::<Result<_, _>>()?;
    encode(&ParkedResponse { messages, cursor })
}

/// Handles [`PeerRequest::Parked`].
pub(crate) async fn serve_list(system: &System, request: GroupsRequest, deadline: Instant) -> Result<Bytes, Error> {
    let call = peer_call::<ParkedRequest>(request.header, deadline)?;
    let mut attempts = system.scatter.serve(&ListParked(system), &call, request.groups).await;
    trim(&mut attempts, page_size(decode::<ParkedRequest>(&call.body)?.limit));
    system.scatter.respond(attempts, false)
}

/// Reads one group's part of a page.
struct ListParked<'a>(&'a System);

impl GroupOperation for ListParked<'_> {
    fn run<'a>(&'a self, group: GroupId, call: &'a Call, until: Instant) -> GroupFuture<'a> {
        Box::pin(async move {
            let request: ParkedRequest = decode(&call.body)?;
            let (services, after) = (self.0.services.matching(&request.service)?, parse_cursor(&request.cursor)?);
            let (account, limit) = (request.account.as_str(), page_size(request.limit));
            let read_part = |rows: &dyn Rows, _| {
                let (mut part, mut bytes) = (ParkedPart::default(), 0);
                // The services are ordered by name, as their rows are.
                for service in services.iter().map(|service| service.name()) {
                    if after.as_ref().is_some_and(|after| after.service.as_str() > service) {
                        continue;
                    }
                    let after = after.as_ref().filter(|after| after.service == service);
                    let limit = ScanLimit { rows: limit - part.rows.len(), bytes: PAGE_BYTES.saturating_sub(bytes) };
                    let (found, has_more) = find_parked(rows, group, &ParkedFilter { service, account, after, limit })?;
                    bytes += found.iter().map(|(_, row)| row.len()).sum::<usize>();
                    part.rows.extend(found.into_iter().map(|(id, row)| ParkedRow { id, row: wire::Bytes(row.into()) }));
                    if has_more {
                        part.complete_to = part.rows.last().map(|last| last.id.clone());
                        break;
                    }
                }
                Ok(GroupResult::Parked(part))
            };
            self.0.local.read(group, call, until, read_part).await
        })
    }

    fn peer_request(&self, request: GroupsRequest) -> PeerRequest {
        PeerRequest::Parked(request)
    }
}

/// Resends or drops the listed messages, each on the leader of its group.
pub(super) async fn unpark(system: &System, call: Call, action: Unpark) -> Result<Vec<u8>, Error> {
    let names = match action {
        Unpark::Retry => decode::<RetryParkedRequest>(&call.body)?.ids,
        Unpark::Drop => decode::<DropParkedRequest>(&call.body)?.ids,
    };
    let ids = names.iter().map(|name| name.parse()).collect::<Result<BTreeSet<ParkedId>, _>>()?;
    let data_groups: BTreeSet<GroupId> = system.cluster.data_groups().collect();
    for id in &ids {
        system.services.matching(&id.service)?;
        if !data_groups.contains(&id.group) {
            return Err(reasons::BAD_BODY.refuse(format!("{id}: this cluster has no group {}", id.group.0)));
        }
    }
    let groups = ids.iter().map(|id| id.group).collect();
    let call = Call { body: encode(&ids)?.into(), ..call };
    let results = system.scatter.run_on(&UnparkMessages { system, action }, &call, groups).await?.results;
    let done: BTreeSet<ParkedId> = results.into_iter().flat_map(GroupResult::into_unparked).collect();
    let gone = ids.difference(&done).map(ParkedId::to_string).collect();
    encode(&UnparkedResponse { done: done.iter().map(ParkedId::to_string).collect(), gone })
}

/// Handles [`PeerRequest::Unpark`].
pub(crate) async fn serve_unpark(
    system: &System,
    action: Unpark,
    GroupsRequest { header, groups }: GroupsRequest,
    deadline: Instant,
) -> Result<Bytes, Error> {
    let call = match action {
        Unpark::Retry => peer_call::<RetryParkedRequest>(header, deadline)?,
        Unpark::Drop => peer_call::<DropParkedRequest>(header, deadline)?,
    };
    system.scatter.respond(system.scatter.serve(&UnparkMessages { system, action }, &call, groups).await, false)
}

/// Resends or drops those of the named messages that are in one group. Repeating it is safe, because it deletes their
/// rows.
struct UnparkMessages<'a> {
    system: &'a System,
    action: Unpark,
}

impl UnparkMessages<'_> {
    /// Returns the id if the message was still parked.
    async fn run_one(&self, id: ParkedId, call: &Call) -> Result<Option<ParkedId>, Error> {
        let service = self.system.services.matching(&id.service)?.pop().ok_or_else(no_leader)?;
        let template = service.definition.endpoints().next().ok_or_else(no_leader)?;
        let name = if self.action == Unpark::Retry { "RetryParked" } else { "DropParked" };
        let mut call = shard_call(call, template, name);
        // Dropping is allowed on a full disk, because it frees space.
        (call.account, call.endpoint.frees) = (id.account().into(), self.action == Unpark::Drop);
        let run = shard::unpark(&id, self.action, service.definition.clone());
        let was_parked = self.system.local.command(service, id.group, call, "".into(), run).await?;
        Ok(decode::<bool>(&was_parked)?.then_some(id))
    }
}

impl GroupOperation for UnparkMessages<'_> {
    fn writes(&self) -> bool {
        true
    }

    fn run<'a>(&'a self, group: GroupId, call: &'a Call, _: Instant) -> GroupFuture<'a> {
        Box::pin(async move {
            self.system.cluster.check_clock()?;
            let ids: BTreeSet<ParkedId> = decode(&call.body)?;
            let commands = ids.into_iter().filter(|id| id.group == group).map(|id| self.run_one(id, call));
            Ok((GroupResult::Unparked(try_join_all(commands).await?.into_iter().flatten().collect()), false))
        })
    }

    fn peer_request(&self, request: GroupsRequest) -> PeerRequest {
        PeerRequest::Unpark(self.action, request)
    }
}

fn describe(system: &System, ParkedRow { id, row }: ParkedRow) -> Result<ParkedMessage, Error> {
    let parked = read_parked(&row.0)?;
    let (command, undo) =
        parked.invocation().ok_or_else(|| reasons::STORAGE.refuse(format!("{id} is a saga report")))?;
    let service = system.services.get(&id.service);
    let found = service.and_then(|service| stored_name::endpoint(&service.definition, &command.endpoint));
    let endpoint = found.map(|(endpoint, _)| endpoint);
    Ok(ParkedMessage {
        at: Rfc3339(parked.at_ns),
        sent: Rfc3339(parked.message.sent_ns),
        to: format!("{}.{}", id.service, endpoint.map_or(command.endpoint.as_str(), |endpoint| endpoint.name)),
        entity: command.entity.clone(),
        undo,
        why: Json(serde_json::to_value(&parked.why).unwrap_or_default()),
        request: Json(endpoint.and_then(|endpoint| request_json(endpoint, &command.body.0)).unwrap_or_default()),
        from: parked.from.service,
        account: parked.message.account,
        id: id.to_string(),
    })
}

/// The request in the JSON form that ingress uses, unless the endpoint is sensitive.
fn request_json(endpoint: &Endpoint, body: &[u8]) -> Option<serde_json::Value> {
    let strict = serde_json::from_slice(body).ok().filter(|_| !endpoint.sensitive)?;
    Some(Coercer::of(&(endpoint.request)()).render(strict))
}

fn parse_cursor(cursor: &str) -> Result<Option<ParkedId>, Error> {
    match cursor {
        "" => Ok(None),
        cursor => cursor.parse().map(Some).map_err(|_| sdk::runtime::cursor::foreign()),
    }
}

/// The last id of the page. Every group has returned all of its messages up to this id, and they fit on the page.
/// `None` means that the page holds all remaining messages.
fn page_end(parts: &[&ParkedPart], limit: usize) -> Option<ParkedId> {
    let complete_to = parts.iter().filter_map(|part| part.complete_to.as_ref()).min();
    let rows = parts.iter().flat_map(|part| &part.rows);
    let sorted: BTreeMap<&ParkedId, usize> = rows.map(|ParkedRow { id, row }| (id, row.0.len())).collect();
    let (mut last, mut count, mut bytes) = (None::<&ParkedId>, 0, 0);
    for (id, size) in sorted {
        if complete_to.is_some_and(|complete_to| id > complete_to) {
            break;
        }
        (count, bytes) = (count + 1, bytes + size);
        if count > limit || (bytes > PAGE_BYTES && count > 1) {
            return last.cloned();
        }
        last = Some(id);
    }
    complete_to.cloned()
}

fn page(parts: Vec<ParkedPart>, limit: usize) -> (Vec<ParkedRow>, Option<ParkedId>) {
    let last = page_end(&parts.iter().collect::<Vec<_>>(), limit);
    let mut rows: Vec<_> = parts.into_iter().flat_map(|part| part.rows).collect();
    rows.retain(|row| last.as_ref().is_none_or(|last| row.id <= *last));
    rows.sort_by(|a, b| a.id.cmp(&b.id));
    (rows, last)
}

/// Drops the messages that cannot be on the page, because all of them together might not fit into a response.
fn trim(attempts: &mut [(GroupId, Attempt)], limit: usize) {
    let parts = attempts.iter().filter_map(|(_, attempt)| match attempt {
        Ok((GroupResult::Parked(part), _)) => Some(part),
        _ => None,
    });
    let Some(last) = page_end(&parts.collect::<Vec<_>>(), limit) else { return };
    for (_, attempt) in attempts {
        let Ok((GroupResult::Parked(ParkedPart { rows, complete_to }), _)) = attempt else { continue };
        if rows.last().is_some_and(|row| row.id > last) {
            rows.retain(|row| row.id <= last);
            *complete_to = Some(last.clone());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Builds one group's part of a page, with a message parked at each of `times`. With `more`, the group has further
    /// messages after the last one.
    fn part(group: u64, times: &[i64], more: bool) -> ParkedPart {
        let id = |at: &i64| format!("kit.{group}.a.{at}.kit.1.1").parse::<ParkedId>().unwrap();
        let row = |at: &i64| ParkedRow { id: id(at), row: wire::Bytes(vec![]) };
        ParkedPart { rows: times.iter().map(row).collect(), complete_to: times.last().filter(|_| more).map(id) }
    }

    fn times<'a>(rows: impl IntoIterator<Item = &'a ParkedRow>) -> Vec<i64> {
        rows.into_iter().map(|row| row.id.to_string().split('.').nth(3).unwrap().parse().unwrap()).collect()
    }

    fn paged(parts: Vec<ParkedPart>, limit: usize) -> (Vec<i64>, bool) {
        let (rows, last) = page(parts, limit);
        assert!(last.is_none() || rows.last().map(|row| &row.id) == last.as_ref());
        (times(&rows), last.is_some())
    }

    #[test]
    fn a_page_ends_before_messages_that_a_group_may_not_have_returned_yet() {
        let parts = |more| vec![part(1, &[1, 4, 9], more), part(2, &[2, 20], false)];
        assert_eq!(paged(parts(false), 9), (vec![1, 2, 4, 9, 20], false));
        assert_eq!(paged(parts(true), 9), (vec![1, 2, 4, 9], true), "group 1 may have a message before 20");
        assert_eq!(paged(parts(true), 2), (vec![1, 2], true));
        assert_eq!(paged(parts(false), 5), (vec![1, 2, 4, 9, 20], false));
        assert_eq!(paged(vec![], 5), (vec![], false));
    }

    #[test]
    fn a_page_has_at_least_one_message_and_a_bounded_size() {
        let parts = |bytes| {
            let mut parts = [1, 2, 3].map(|group| part(group, &[group as i64], false));
            parts.iter_mut().for_each(|part| part.rows[0].row.0 = vec![0; bytes]);
            parts.into()
        };
        assert_eq!(paged(parts(2 * PAGE_BYTES), 9), (vec![1], true));
        assert_eq!(paged(parts(PAGE_BYTES / 2), 9), (vec![1, 2], true));
        assert_eq!(paged(parts(PAGE_BYTES / 3), 9), (vec![1, 2, 3], false));
    }

    #[test]
    fn a_trimmed_list_is_not_mistaken_for_a_complete_one() {
        let parts = [part(1, &[1, 4], false), part(2, &[2, 3], false), part(3, &[5], false), part(4, &[], false)];
        let mut attempts: Vec<(GroupId, Attempt)> =
            parts.map(|part| (GroupId(0), Ok((GroupResult::Parked(part), false)))).into_iter().collect();
        trim(&mut attempts, 2);
        let parts: Vec<_> = attempts.into_iter().filter_map(|(_, attempt)| attempt.ok()?.0.into_parked()).collect();
        assert_eq!(parts.iter().map(|part| times(&part.rows)).collect::<Vec<_>>(), [vec![1], vec![2], vec![], vec![]]);
        assert_eq!(paged(parts, 9), (vec![1, 2], true));
    }
}
