//! Scatter-gather: runs one operation on many groups and collects their results.
//!
//! Groups that this node can serve are run locally. For the rest, each other node gets one request per round. Every
//! group's result is linearizable by itself, but the results together are not one snapshot (P10).

use super::retry::{Failure, READ_ATTEMPT, Retries, Safety};
use super::search::{NodeSearch, Requirement, Target};
use super::view::{ClusterView, no_leader};
use crate::call::Call;
use crate::clock::monotonic_now;
use crate::peers::PeerError;
use crate::protocol::{self, CallHeader, GroupResult, GroupsRequest, GroupsResponse, PeerRequest};
use crate::registry::codec::Codec;
use crate::rows::regrouping;
use crate::trace::Tracer;
use bytes::Bytes;
use futures::future::{BoxFuture, join, join_all};
use futures::{StreamExt, stream};
use sdk::Error;
use sdk::runtime::{Gathered, Order, trim_to_page};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};
use wire::error::reasons;
use wire::ids::{GroupId, NodeId};
use wire::rpc::Body;

/// How many local groups are run at the same time.
const CONCURRENCY: usize = 64;
/// The time for one attempt at a write. It is longer than a read's, because a write queues after other commands.
const WRITE_ATTEMPT: Duration = Duration::from_secs(5);

/// Resolves to one group's result, and whether it may be stale.
pub(crate) type GroupFuture<'a> = BoxFuture<'a, Result<(GroupResult, bool), Error>>;
/// The results of several local groups, in no particular order.
pub(crate) type GroupResults = Vec<(GroupId, Result<(GroupResult, bool), Error>)>;
/// The outcome of one attempt on one group: either the result and whether it may be stale, or the failure.
pub(crate) type Attempt = Result<(GroupResult, bool), Failure>;

/// An operation that can run on any group. It must be safe to run twice.
pub(crate) trait GroupOperation: Sync {
    /// Whether the operation writes, and therefore needs the group's leader.
    fn writes(&self) -> bool {
        false
    }

    /// Whether the operation fails for a group that is not in the serving layout.
    fn needs_serving_group(&self) -> bool {
        true
    }

    /// Runs the operation on a local replica.
    fn run<'a>(&'a self, group: GroupId, call: &'a Call, until: Instant) -> GroupFuture<'a>;

    /// Runs the operation on several local replicas.
    fn run_each<'a>(&'a self, groups: Vec<GroupId>, call: &'a Call, until: Instant) -> BoxFuture<'a, GroupResults> {
        Box::pin(run_concurrently(groups, move |group| self.run(group, call, until)))
    }

    /// Builds the request that makes another node run the operation.
    fn peer_request(&self, request: GroupsRequest) -> PeerRequest;

    /// Encodes the call's body for another node. System operations are versioned with the protocol and need no schema.
    fn encode_body(&self, call: &Call, _: Codec) -> Result<Body, Error> {
        Ok(Body::Binary { schema: 0, bytes: wire::Bytes(call.body.to_vec()) })
    }

    /// Converts a result from another node to this binary's types.
    fn decode_result(&self, _: &Call, _: &mut GroupResult, _: Codec) -> Result<(), Error> {
        Ok(())
    }
}

/// The results of all groups, in no particular order.
#[derive(Default)]
pub(crate) struct Collected {
    pub results: Vec<GroupResult>,
    /// Whether any of the results may be stale.
    pub stale: bool,
}

/// Runs [`GroupOperation`]s, for this node's calls and for other nodes.
pub(crate) struct Scatter {
    pub cluster: Arc<ClusterView>,
    pub tracer: Arc<Tracer>,
}

impl Scatter {
    /// Runs `operation` on every serving group. Fails unless all of them succeed.
    pub(crate) async fn run_on_all(&self, operation: &dyn GroupOperation, call: &Call) -> Result<Collected, Error> {
        self.run_on(operation, call, self.cluster.data_groups().collect()).await
    }

    /// Runs `operation` on `groups`. Fails unless all of them succeed.
    pub(crate) async fn run_on(
        &self,
        operation: &dyn GroupOperation,
        call: &Call,
        groups: Vec<GroupId>,
    ) -> Result<Collected, Error> {
        let (requirement, safety, timeout) = match operation.writes() {
            true => (Requirement::Leader, Safety::Idempotent, WRITE_ATTEMPT),
            false => (Requirement::Replica, Safety::ReadOnly, READ_ATTEMPT),
        };
        let mut retries = Retries::for_call(&self.cluster, call.deadline, safety);
        let mut pending: BTreeMap<_, _> =
            groups.into_iter().map(|group| (group, NodeSearch::new(group, requirement))).collect();
        let mut collected = Collected::default();
        while !pending.is_empty() {
            let layout = self.cluster.layout();
            if operation.needs_serving_group() && !pending.keys().all(|group| layout.contains(*group)) {
                return Err(retries.final_error(regrouping()));
            }
            let (local, remote) = self.assign(&pending);
            if !call.stale_ok || (local.is_empty() && remote.is_empty()) {
                pending.keys().try_for_each(|group| retries.check_quorum(*group))?;
            }
            let remote: Vec<_> = remote.into_iter().filter(|_| retries.may_send()).collect();
            if local.is_empty() && remote.is_empty() {
                retries.back_off(None).await?;
                pending.values_mut().for_each(NodeSearch::start_round);
                continue;
            }
            let until = retries.attempt_deadline(timeout);
            let local = self.run_local(operation, call, local, until);
            let remote = remote.into_iter().map(|(node, groups)| self.run_remote(operation, call, node, groups, until));
            let (local, remote) = join(local, join_all(remote)).await;
            let local = local.into_iter().map(|(group, attempt)| (self.cluster.me, group, attempt));
            for (node, group, attempt) in local.chain(remote.into_iter().flatten()) {
                match attempt {
                    Ok((result, stale)) => {
                        pending.remove(&group);
                        collected.results.push(result);
                        collected.stale |= stale;
                    }
                    Err(failure) => {
                        if let Some(search) = pending.get_mut(&group) {
                            search.record_failure(node, failure.leader_hint);
                        }
                        retries.record_failure(failure)?;
                    }
                }
            }
        }
        Ok(collected)
    }

    /// Makes one attempt on the replicas of one node.
    pub(crate) async fn run_at(
        &self,
        operation: &dyn GroupOperation,
        call: &Call,
        node: NodeId,
        groups: Vec<GroupId>,
    ) -> Vec<(GroupId, Attempt)> {
        if node == self.cluster.me {
            return self.run_local(operation, call, groups, call.deadline).await;
        }
        let attempts = self.run_remote(operation, call, node, groups, call.deadline).await;
        attempts.into_iter().map(|(_, group, attempt)| (group, attempt)).collect()
    }

    /// Decides where each pending group is tried in this round.
    fn assign(&self, pending: &BTreeMap<GroupId, NodeSearch>) -> (Vec<GroupId>, BTreeMap<NodeId, Vec<GroupId>>) {
        let (mut local, mut remote) = (Vec::new(), BTreeMap::<_, Vec<_>>::new());
        for (group, search) in pending {
            match search.next(&self.cluster) {
                Target::Local => local.push(*group),
                Target::Remote(node) => remote.entry(node).or_default().push(*group),
                Target::Exhausted => {}
            }
        }
        (local, remote)
    }

    async fn run_local(
        &self,
        operation: &dyn GroupOperation,
        call: &Call,
        groups: Vec<GroupId>,
        until: Instant,
    ) -> Vec<(GroupId, Attempt)> {
        let span = self.tracer.open(call, "gather").with("groups", groups.len() as u64);
        let mut attempts: Vec<(GroupId, Attempt)> = Vec::new();
        for (group, result) in operation.run_each(groups, call, until).await {
            attempts.push((group, result.map_err(|error| Failure::local(error, self.cluster.remote_leader_of(group)))));
        }
        span.end(attempts.iter().find_map(|(_, attempt)| attempt.as_ref().err()).map(|failure| &failure.error));
        attempts
    }

    async fn run_remote(
        &self,
        operation: &dyn GroupOperation,
        call: &Call,
        node: NodeId,
        groups: Vec<GroupId>,
        until: Instant,
    ) -> Vec<(NodeId, GroupId, Attempt)> {
        let mut responses: BTreeMap<_, _> = match self.request(operation, call, node, groups.clone(), until).await {
            Ok(response) => response.groups.into_iter().collect(),
            Err(error) => {
                let has_time_left = monotonic_now() < call.deadline;
                let failed = |group| (node, group, Err(Failure::no_response(error.clone(), node, has_time_left)));
                return groups.into_iter().map(failed).collect();
            }
        };
        let attempts = groups.into_iter().map(|group| match responses.remove(&group) {
            Some(response) => {
                if response.result.is_err() {
                    self.cluster.on_redirect(group, node, response.leader);
                }
                (node, group, response.result.map_err(|error| Failure::remote(error, response.leader)))
            }
            None => {
                let error = reasons::NO_LEADER.refuse(format!("node {node} reported nothing about group {group}"));
                (node, group, Err(Failure::remote(error, None)))
            }
        });
        attempts.collect()
    }

    /// Sends one request to `node`, and sends it again as JSON if the node has another version of the types.
    pub(crate) async fn request(
        &self,
        operation: &dyn GroupOperation,
        call: &Call,
        node: NodeId,
        groups: Vec<GroupId>,
        until: Instant,
    ) -> Result<GroupsResponse, PeerError> {
        let mut codec = Codec::Binary;
        loop {
            let header = CallHeader::new(call, operation.encode_body(call, codec).map_err(PeerError::Refused)?);
            let request = operation.peer_request(GroupsRequest { header, groups: groups.clone() });
            let request = protocol::encode(&request).map_err(PeerError::Refused)?;
            let bytes = self.cluster.peers.call(node, request, until).await?;
            let mut response: GroupsResponse = wire::endpoint::decode(&bytes).map_err(PeerError::Refused)?;
            let mut errors = response.groups.iter().filter_map(|(_, group)| group.result.as_ref().err());
            if codec == Codec::Binary && errors.any(|error| error.is(&reasons::OTHER_SCHEMA)) {
                codec = Codec::Json;
                continue;
            }
            for (result, _) in response.groups.iter_mut().filter_map(|(_, group)| group.result.as_mut().ok()) {
                operation.decode_result(call, result, codec).map_err(PeerError::Refused)?;
            }
            return Ok(response);
        }
    }

    /// Runs `operation` for another node. Groups that this node cannot serve fail, and are not forwarded.
    pub(crate) async fn serve(
        &self,
        operation: &dyn GroupOperation,
        call: &Call,
        groups: Vec<GroupId>,
    ) -> Vec<(GroupId, Attempt)> {
        let (local, others): (Vec<_>, Vec<_>) =
            groups.into_iter().partition(|group| !operation.writes() || self.cluster.leads(*group));
        let mut attempts = self.run_local(operation, call, local, call.deadline).await;
        attempts.extend(others.into_iter().map(|group| (group, Err(Failure::local(no_leader(), None)))));
        attempts
    }

    /// Encodes the attempts as a [`GroupsResponse`].
    pub(crate) fn respond(&self, attempts: Vec<(GroupId, Attempt)>, running: bool) -> Result<Bytes, Error> {
        let response = |(group, attempt): (GroupId, Attempt)| {
            (group, self.cluster.response(group, attempt.map_err(|failure| failure.error)))
        };
        protocol::encode(&GroupsResponse { groups: attempts.into_iter().map(response).collect(), running })
    }
}

/// Calls `run` for each group, and awaits a bounded number of them at a time.
pub(crate) async fn run_concurrently<'a>(
    groups: Vec<GroupId>,
    run: impl Fn(GroupId) -> GroupFuture<'a>,
) -> GroupResults {
    let mut runs = Vec::new();
    for group in groups {
        let running = run(group);
        runs.push(async move { (group, running.await) });
    }
    stream::iter(runs).buffer_unordered(CONCURRENCY).collect().await
}

/// Drops the list items ("lines") that cannot be on the page, so that they are not sent. A page holds at most `limit`
/// items from all groups together.
pub(crate) fn trim_lines(attempts: &mut [(GroupId, Attempt)], limit: usize, order: Order) {
    fn part((_, attempt): &mut (GroupId, Attempt)) -> Option<&mut sdk::runtime::Part> {
        match attempt {
            Ok((GroupResult::Lines(part), _)) => Some(part),
            _ => None,
        }
    }
    let lines = attempts.iter_mut().filter_map(part).flat_map(|part| &part.lines);
    let mut positions: Vec<Vec<u8>> = lines.map(|line| line.place.clone()).collect();
    if positions.len() > limit && limit > 0 {
        let (_, last, _) = positions.select_nth_unstable_by(limit - 1, |a, b| order.compare(a, b));
        let is_on_page = |line: &Gathered| order.compare(&line.place, last).is_le();
        attempts.iter_mut().filter_map(part).for_each(|part| part.lines.retain(is_on_page));
    }
    trim_to_page(attempts.iter_mut().filter_map(part), order);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn items_that_cannot_be_on_the_page_are_not_sent() {
        let part = |names: &[&str]| {
            let line = |name: &&str| Gathered { place: name.as_bytes().to_vec(), item: wire::Bytes(vec![]) };
            let part = sdk::runtime::Part { lines: names.iter().map(line).collect(), looked_to: None };
            (GroupId(1), Ok((GroupResult::Lines(part), false)))
        };
        let left = |limit, order| {
            let error = || (GroupId(3), Err(Failure::local(no_leader(), None)));
            let mut attempts = [part(&["a", "d", "g"]), error(), part(&["b", "c", "h"]), part(&[])];
            trim_lines(&mut attempts, limit, order);
            let parts = attempts.into_iter().filter_map(|(_, attempt)| attempt.ok()?.0.into_lines());
            let keys = parts.map(|part| part.lines.into_iter().flat_map(|line| line.place).collect());
            keys.map(|keys| String::from_utf8(keys).unwrap()).collect::<Vec<_>>()
        };
        assert_eq!(left(3, Order::Ascending), ["a", "bc", ""]);
        assert_eq!(left(3, Order::Descending), ["dg", "h", ""]);
        assert_eq!(left(5, Order::Ascending), ["adg", "bc", ""]);
        assert_eq!(left(6, Order::Ascending), ["adg", "bch", ""]);
        assert_eq!(left(7, Order::Ascending), ["adg", "bch", ""]);
    }
}
