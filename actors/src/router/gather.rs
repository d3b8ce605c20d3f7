//! Gather endpoints, which read a page of a listing from every group and merge the parts in order.

use crate::blocking::reads::{BUDGET_ROWS, Mode};
use crate::call::{Answer, Call};
use crate::groups::local::LocalGroups;
use crate::groups::retry::Failure;
use crate::groups::scatter::{GroupFuture, GroupOperation, GroupResults, Scatter, run_concurrently, trim_lines};
use crate::protocol::{GroupResult, GroupsRequest, PeerRequest};
use crate::registry::ServiceEntry;
use crate::registry::codec::Codec;
use bytes::Bytes;
use futures::future::BoxFuture;
use sdk::Error;
use sdk::runtime::{GatherScope, Order, Part, Rows, Run, merge};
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
        let collected = self.scatter.cluster.across_layouts(|| self.scatter.run_on_all(&self, &call)).await?;
        let parts = collected.results.into_iter().map(|result| result.into_lines().unwrap_or_default());
        let (lines, cursor) = merge(parts.collect(), &wanted, *order);
        let reply = page(lines, cursor)?.into();
        Ok(if collected.stale { Answer::Stale(reply) } else { Answer::Reply(reply) })
    }

    /// Reads the parts of a page that come from `groups`, on behalf of another node.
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

    /// Reads up to `limit` items from one group, but no more than the page needs.
    fn read_part<'a>(&'a self, group: GroupId, call: &'a Call, until: Instant, limit: usize) -> GroupFuture<'a> {
        Box::pin(async move {
            let cluster = &self.scatter.cluster;
            if !call.stale_ok {
                cluster.check_clock()?;
            }
            let (_, Run::Gather { part, wanted, .. }) = self.service.endpoint(call.endpoint.name)? else {
                return Err(not_a_gather());
            };
            let wanted = wanted(&call.body)?;
            let (after, limit, rows_max) = (wanted.after()?, limit.min(wanted.of_each()), wanted.rows_max());
            let new_reader = || {
                let (account, service, body) = (call.account.clone(), call.endpoint.service, call.body.clone());
                let (layout, part, after) = (cluster.layout_of(group), part.clone(), after.clone());
                move |rows: &dyn Rows, now| {
                    let owns = &|entity: &str| layout.owner(&account, service, entity) == group;
                    let scope =
                        GatherScope { account: account.clone(), service, rows, now, after, limit, rows_max, owns };
                    part(&scope, &body).map(GroupResult::Lines)
                }
            };
            let mode = if limit > BUDGET_ROWS { Mode::Scan } else { Mode::Short };
            self.local.read_pooled(group, call, until, mode, new_reader).await
        })
    }

    /// The number of items that the page needs, and their order. Returns `None` if the request has an offset, because
    /// such a page must not be cut short.
    fn lines_needed(&self, call: &Call) -> Option<(usize, Order)> {
        let (_, Run::Gather { wanted, order, .. }) = self.service.endpoint(call.endpoint.name).ok()? else {
            return None;
        };
        wanted(&call.body).ok().filter(|wanted| wanted.skip == 0).map(|wanted| (wanted.of_each(), *order))
    }
}

/// How many items the first read takes from each of `groups`. Entities are hashed to groups, so a group rarely has more
/// than its mean share of the page plus four standard deviations.
fn first_share(needed: usize, groups: usize) -> usize {
    let mean = needed.div_ceil(groups.max(1));
    mean + 4 * mean.isqrt() + 4
}

/// Marks each group's result as incomplete if it was truncated at `share` items, and returns the groups that may have
/// more items for the page. The mark keeps the merge from skipping an unread item, even if a second read of other
/// groups returns fewer items.
fn mark_incomplete(results: &mut GroupResults, share: usize, needed: usize, order: Order) -> Vec<GroupId> {
    let mut parts: Vec<(GroupId, &mut Part)> = Vec::new();
    for (group, result) in results {
        if let Ok((GroupResult::Lines(part), _)) = result {
            parts.push((*group, part));
        }
    }
    let mut places: Vec<&[u8]> = parts.iter().flat_map(|(_, part)| &part.lines).map(|line| &line.place[..]).collect();
    let page_end = (places.len() >= needed)
        .then(|| places.select_nth_unstable_by(needed - 1, |a, b| order.compare(a, b)).1.to_vec());
    let mut too_short = Vec::new();
    for (group, part) in parts {
        let Some(last) = part.lines.get(share - 1) else { continue };
        if page_end.as_ref().is_none_or(|end| order.compare(&last.place, end).is_lt()) {
            too_short.push(group);
        }
        part.looked_to = Some(last.place.clone());
    }
    too_short
}

impl GroupOperation for Gather<'_> {
    fn run<'a>(&'a self, group: GroupId, call: &'a Call, until: Instant) -> GroupFuture<'a> {
        self.read_part(group, call, until, usize::MAX)
    }

    /// Reads a fraction of the page from each group, and then a whole page from the groups that may have more items for
    /// it.
    fn run_each<'a>(&'a self, groups: Vec<GroupId>, call: &'a Call, until: Instant) -> BoxFuture<'a, GroupResults> {
        let read =
            move |groups, limit| run_concurrently(groups, move |group| self.read_part(group, call, until, limit));
        Box::pin(async move {
            let plan =
                self.lines_needed(call).map(|(needed, order)| (first_share(needed, groups.len()), needed, order));
            let Some((share, needed, order)) = plan.filter(|(share, needed, _)| share < needed) else {
                return read(groups, usize::MAX).await;
            };
            let mut results = read(groups, share).await;
            let too_short = mark_incomplete(&mut results, share, needed, order);
            results.retain(|(group, _)| !too_short.contains(group));
            results.extend(read(too_short, usize::MAX).await);
            results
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
    reasons::NO_SUCH_ENDPOINT.refuse("the endpoint does not list items from all groups")
}

#[cfg(test)]
mod tests {
    use super::*;
    use sdk::runtime::{Gathered, PageRequest};

    /// Builds one group result for each string. Each letter of the string is the sort key of one item.
    fn results(parts: &[&str]) -> GroupResults {
        let line = |place| Gathered { place: vec![place], item: wire::Bytes(vec![]) };
        let part = |places: &str| Part { lines: places.bytes().map(line).collect(), looked_to: None };
        (1..)
            .zip(parts)
            .map(|(group, places)| (GroupId(group), Ok((GroupResult::Lines(part(places)), false))))
            .collect()
    }

    #[test]
    fn only_a_group_that_may_have_more_items_for_the_page_is_read_again() {
        let again = |parts: &[&str], needed, order| mark_incomplete(&mut results(parts), 2, needed, order);
        assert_eq!(again(&["ad", "be", "c"], 4, Order::Ascending), []);
        assert_eq!(again(&["ab", "ce", "d"], 4, Order::Ascending), [GroupId(1)]);
        assert_eq!(again(&["ed", "ca", "b"], 4, Order::Descending), [GroupId(1)]);
        assert_eq!(again(&["ad", "be", "c"], 6, Order::Ascending), [GroupId(1), GroupId(2)]);
    }

    #[test]
    fn a_page_skips_no_unread_items_when_rows_are_deleted_between_two_reads() {
        let mut first = results(&["ab", "cd", "x"]);
        assert_eq!(mark_incomplete(&mut first, 2, 4, Order::Ascending), [GroupId(1)]);
        // The first group's rows were deleted before its second read, and the second group may have an unread "e".
        let parts = first.into_iter().skip(1).filter_map(|(_, result)| result.ok()?.0.into_lines());
        let wanted = PageRequest { limit: 3, skip: 0, cursor: String::new() };
        let (lines, cursor) = merge(parts.collect(), &wanted, Order::Ascending);
        assert_eq!(lines.into_iter().flat_map(|line| line.place).collect::<Vec<u8>>(), b"cd");
        assert_eq!(PageRequest { cursor, ..wanted }.after().unwrap().unwrap(), b"d");
    }

    #[test]
    fn the_first_read_for_a_large_page_fetches_less_than_twice_the_page_size() {
        assert!((1001..2000).contains(&(16 * first_share(1001, 16))));
    }
}
