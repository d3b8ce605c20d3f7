//! Gather endpoints, which read a page of a listing from every group and merge the parts in order.

use crate::call::{Answer, Call};
use crate::groups::local::LocalGroups;
use crate::groups::retry::Failure;
use crate::groups::scatter::{GroupFuture, GroupOperation, Scatter, trim_lines};
use crate::protocol::{GroupResult, GroupsRequest, PeerRequest};
use crate::registry::ServiceEntry;
use crate::registry::codec::Codec;
use bytes::Bytes;
use sdk::Error;
use sdk::runtime::{GatherScope, Rows, Run, merge};
use std::time::Instant;
use wire::error::reasons;
use wire::ids::GroupId;
use wire::rpc::Body;

/// Runs the gather endpoints of one service.
#[derive(Clone, Copy)]
pub(super) struct Gather<'a> {
    pub(super) service: &'a ServiceEntry,
    pub(super) local: &'a LocalGroups,
    pub(super) scatter: &'a Scatter,
}

impl Gather<'_> {
    /// Reads one page. The cursor names the page's last key, so it stays valid while rows are added and removed.
    pub(super) async fn page(self, call: Call) -> Result<Answer, Error> {
        let (_, Run::Gather { order, wanted, page, .. }) = self.service.endpoint(call.endpoint.name)? else {
            return Err(not_a_gather());
        };
        let wanted = wanted(&call.body)?;
        // Reject a bad cursor before any group is asked.
        wanted.after()?;
        let collected = self.scatter.run_on_all(&self, &call).await?;
        let parts = collected.results.into_iter().map(|result| result.into_lines().unwrap_or_default());
        let (lines, cursor) = merge(parts.collect(), &wanted, *order);
        let reply = page(lines, cursor)?.into();
        Ok(if collected.stale { Answer::Stale(reply) } else { Answer::Reply(reply) })
    }

    /// Reads the parts of `groups` for another node.
    pub(super) async fn serve(self, call: Call, codec: Codec, groups: Vec<GroupId>) -> Result<Bytes, Error> {
        let mut attempts = self.scatter.serve(&self, &call, groups).await;
        if let Run::Gather { wanted, order, .. } = self.service.endpoint(call.endpoint.name)?.1 {
            trim_lines(&mut attempts, wanted(&call.body)?.of_each(), order);
        }
        for (_, attempt) in &mut attempts {
            let Ok((GroupResult::Lines(part), _)) = attempt else { continue };
            if let Err(error) = self.service.encode_items(&call.endpoint, &mut part.lines, codec) {
                *attempt = Err(Failure::local(error, None));
            }
        }
        self.scatter.respond(attempts, false)
    }
}

impl GroupOperation for Gather<'_> {
    fn run<'a>(&'a self, group: GroupId, call: &'a Call, until: Instant) -> GroupFuture<'a> {
        Box::pin(async move {
            let cluster = &self.scatter.cluster;
            if !call.stale_ok {
                cluster.check_clock()?;
            }
            let (_, Run::Gather { part, wanted, .. }) = self.service.endpoint(call.endpoint.name)? else {
                return Err(not_a_gather());
            };
            let wanted = wanted(&call.body)?;
            let after = wanted.after()?;
            let owns = |entity: &str| cluster.group_of(&call.account, call.endpoint.service, entity) == group;
            let read_part = |rows: &dyn Rows, now| {
                let scope = GatherScope {
                    account: call.account.clone(),
                    service: call.endpoint.service,
                    rows,
                    now,
                    after: after.clone(),
                    limit: wanted.of_each(),
                    rows_max: wanted.rows_max(),
                    owns: &owns,
                };
                part(&scope, &call.body).map(GroupResult::Lines)
            };
            self.local.read(group, call, until, read_part).await
        })
    }

    fn peer_request(&self, request: GroupsRequest) -> PeerRequest {
        PeerRequest::Gather(request)
    }

    fn encode_body(&self, call: &Call, codec: Codec) -> Result<Body, Error> {
        self.service.encode_request(&call.endpoint, &call.body, codec)
    }

    fn decode_result(&self, call: &Call, result: &mut GroupResult, codec: Codec) -> Result<(), Error> {
        let GroupResult::Lines(part) = result else { return Ok(()) };
        self.service.decode_items(&call.endpoint, &mut part.lines, codec)
    }
}

fn not_a_gather() -> Error {
    reasons::NO_SUCH_ENDPOINT.refuse("it is no gather")
}
