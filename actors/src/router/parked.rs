//! Answering [`crate::system::parked`]: what lies in all groups, and the commands that take it away.

use super::groups::{Question, Said};
use super::message::{ParkedPart, ParkedRow, Part};
use super::outcome::own_call;
use super::{Router, ServiceEntry};
use crate::call::Call;
use crate::shard::{ParkedFilter, ParkedId, ScanLimit, Unpark, find_parked, read_parked, unpark};
use crate::system::parked::{
    DropParkedRequest, PAGE, PAGE_MAX, ParkedMessage, ParkedRequest, ParkedResponse, RetryParkedRequest,
    UnparkedResponse,
};
use bytes::Bytes;
use futures::future::try_join_all;
use sdk::Error;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;
use wire::error::reasons;
use wire::fit::Fit;
use wire::ids::GroupId;
use wire::{Endpoint, Json, Rfc3339};

/// A page's bytes, unless its first message has more: with those it fits into one answer of a node.
const PAGE_BYTES: usize = 4 << 20;

impl Router {
    /// One page. As in any gather, each group's part is a moment of its own.
    pub(super) async fn parked(&self, call: Call) -> Result<Bytes, Error> {
        let asked: ParkedRequest = wire::endpoint::decode(&call.body)?;
        self.seats_of(&asked.service)?;
        behind(&asked)?;
        let most = limit(&asked);
        let call = Call { stale_ok: false, ..call };
        let parts = self.ask_groups(Question::Parked, &call).await?.parts;
        let (rows, whole_to) = page(parts.into_iter().filter_map(Part::parked).collect(), most);
        let cursor = whole_to.map(|last| last.to_string()).unwrap_or_default();
        let messages = rows.into_iter().map(|row| self.parked_shown(row)).collect::<Result<_, _>>()?;
        wire::endpoint::encode(&ParkedResponse { messages, cursor }).map(Bytes::from)
    }

    /// One group's part of it.
    pub(super) async fn parked_in(&self, group: GroupId, call: &Call, until: Instant) -> Result<(Part, bool), Error> {
        let asked: ParkedRequest = wire::endpoint::decode(&call.body)?;
        let (seats, after, most) = (self.seats_of(&asked.service)?, behind(&asked)?, limit(&asked));
        let account = asked.account.as_str();
        let (part, stale) = self
            .read(group, call, until, |rows, _| {
                let (mut part, mut bytes) = (ParkedPart::default(), 0);
                // By name, as their rows are in order.
                for seat in &seats {
                    let service = seat.service.name();
                    if after.as_ref().is_some_and(|after| after.service.as_str() > service) {
                        continue;
                    }
                    let after = after.as_ref().filter(|after| after.service == service);
                    let most = ScanLimit { rows: most - part.rows.len(), bytes: PAGE_BYTES.saturating_sub(bytes) };
                    let (found, more) = find_parked(rows, group, &ParkedFilter { service, account, after, most })?;
                    bytes += found.iter().map(|(_, row)| row.len()).sum::<usize>();
                    part.rows.extend(found.into_iter().map(|(id, row)| ParkedRow { id, row: wire::Bytes(row.into()) }));
                    if more {
                        part.whole_to = part.rows.last().map(|last| last.id.clone());
                        break;
                    }
                }
                Ok(part)
            })
            .await?;
        Ok((Part::Parked(part), stale))
    }

    /// Has messages sent again, or dropped, by the leaders of their groups.
    pub(super) async fn unpark(&self, call: Call, how: Unpark) -> Result<Bytes, Error> {
        let names = match how {
            Unpark::Retry => wire::endpoint::decode::<RetryParkedRequest>(&call.body)?.ids,
            Unpark::Drop => wire::endpoint::decode::<DropParkedRequest>(&call.body)?.ids,
        };
        let ids = names.iter().map(|name| name.parse()).collect::<Result<BTreeSet<ParkedId>, _>>()?;
        let owners: BTreeSet<GroupId> = self.inner.founded.topology.owners().collect();
        for id in &ids {
            self.seats_of(&id.service)?;
            if !owners.contains(&id.group) {
                return Err(reasons::BAD_BODY.refuse(format!("{id}: this cluster has no group {}", id.group.0)));
            }
        }
        let groups: BTreeSet<GroupId> = ids.iter().map(|id| id.group).collect();
        let call = Call { body: wire::endpoint::encode(&ids)?.into(), ..call };
        let parts = self.ask_some(Question::Unpark(how), &call, groups.into_iter()).await?.parts;
        let done: BTreeSet<ParkedId> = parts.into_iter().flat_map(Part::unparked).collect();
        let names = |of: &mut dyn Iterator<Item = &ParkedId>| of.map(ParkedId::to_string).collect();
        let told = UnparkedResponse { done: names(&mut done.iter()), gone: names(&mut ids.difference(&done)) };
        wire::endpoint::encode(&told).map(Bytes::from)
    }

    /// Those of them that lie in `group`, which must be led here.
    pub(super) async fn unpark_in(&self, group: GroupId, call: &Call, how: Unpark) -> Result<Part, Error> {
        if let Some(off) = self.inner.peers.clock_off() {
            return Err(off);
        }
        let ids: BTreeSet<ParkedId> = wire::endpoint::decode(&call.body)?;
        let here = ids.into_iter().filter(|id| id.group == group).map(|id| async move {
            let seat = self.seats_of(&id.service)?.pop().ok_or_else(super::no_leader)?;
            let was_there = self.unpark_one(seat, group, call, &id, how).await?;
            Ok::<_, Error>(wire::endpoint::decode::<bool>(&was_there)?.then_some(id))
        });
        Ok(Part::Unparked(try_join_all(here).await?.into_iter().flatten().collect()))
    }

    async fn unpark_one(
        &self,
        seat: &ServiceEntry,
        group: GroupId,
        call: &Call,
        id: &ParkedId,
        how: Unpark,
    ) -> Result<Bytes, Error> {
        let some = seat.service.endpoints().next().ok_or_else(super::no_leader)?;
        let name = if how == Unpark::Retry { "RetryParked" } else { "DropParked" };
        let mut own = own_call(call, some, name);
        // Full disks are made room on by what is dropped.
        (own.account, own.endpoint.frees) = (id.account().into(), how == Unpark::Drop);
        self.run_in(seat, group, own, "".into(), unpark(id, how, seat.service.clone())).await
    }

    fn parked_shown(&self, ParkedRow { id, row }: ParkedRow) -> Result<ParkedMessage, Error> {
        let parked = read_parked(&row.0)?;
        let (letter, undo) = parked.letter().ok_or_else(|| reasons::STORAGE.refuse(format!("{id} is a report")))?;
        let known = self.inner.services.get(id.service.as_str()).and_then(|seat| seat.service.run(&letter.endpoint));
        Ok(ParkedMessage {
            at: Rfc3339(parked.at_ns),
            sent: Rfc3339(parked.message.sent_ns),
            to: format!("{}.{}", id.service, letter.endpoint),
            entity: letter.entity.clone(),
            undo,
            why: Json(serde_json::to_value(&parked.why).unwrap_or_default()),
            request: Json(known.and_then(|(known, _)| shown(known, &letter.body.0)).unwrap_or_default()),
            from: parked.from.service,
            account: parked.message.account,
            id: id.to_string(),
        })
    }
}

/// As every door shows it, unless nobody may see it.
fn shown(endpoint: &Endpoint, body: &[u8]) -> Option<serde_json::Value> {
    let strict = serde_json::from_slice(body).ok().filter(|_| !endpoint.sensitive)?;
    Some(Fit::of(&(endpoint.request)()).show(strict))
}

pub(super) fn limit(asked: &ParkedRequest) -> usize {
    match asked.limit {
        ..=0 => PAGE as usize,
        limit => usize::try_from(limit).map_or(PAGE_MAX as usize, |limit| limit.min(PAGE_MAX as usize)),
    }
}

fn behind(asked: &ParkedRequest) -> Result<Option<ParkedId>, Error> {
    match asked.cursor.as_str() {
        "" => Ok(None),
        cursor => cursor.parse().map(Some).map_err(|_| sdk::runtime::cursor::foreign()),
    }
}

/// What the parts together tell whole, as far as it fits on a page: up to which one; `None`: all there is.
fn whole_to(parts: &[&ParkedPart], most: usize) -> Option<ParkedId> {
    let known = parts.iter().filter_map(|part| part.whole_to.as_ref()).min();
    let rows = parts.iter().flat_map(|part| &part.rows);
    let sorted: BTreeMap<&ParkedId, usize> = rows.map(|ParkedRow { id, row }| (id, row.0.len())).collect();
    let (mut last, mut count, mut bytes) = (None::<&ParkedId>, 0, 0);
    for (id, size) in sorted {
        if known.is_some_and(|known| id > known) {
            break;
        }
        (count, bytes) = (count + 1, bytes + size);
        if count > most || (bytes > PAGE_BYTES && count > 1) {
            return last.cloned();
        }
        last = Some(id);
    }
    known.cloned()
}

fn page(parts: Vec<ParkedPart>, most: usize) -> (Vec<ParkedRow>, Option<ParkedId>) {
    let last = whole_to(&parts.iter().collect::<Vec<_>>(), most);
    let mut rows: Vec<_> = parts.into_iter().flat_map(|part| part.rows).collect();
    rows.retain(|row| last.as_ref().is_none_or(|last| row.id <= *last));
    rows.sort_by(|a, b| a.id.cmp(&b.id));
    (rows, last)
}

/// What cannot be on the page need not travel: it might be more than an answer can hold.
pub(super) fn trim(said: &mut [(GroupId, Said)], most: usize) {
    let parts = said.iter().filter_map(|(_, said)| match said {
        Ok((Part::Parked(part), _)) => Some(part),
        _ => None,
    });
    let Some(last) = whole_to(&parts.collect::<Vec<_>>(), most) else { return };
    for (_, said) in said {
        let Ok((Part::Parked(ParkedPart { rows, whole_to }), _)) = said else { continue };
        if rows.last().is_some_and(|row| row.id > last) {
            rows.retain(|row| row.id <= last);
            *whole_to = Some(last.clone());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Rows of these times in a group; the last one is all that the part knows of, or there are no others.
    fn part(group: u64, times: &[i64], more: bool) -> ParkedPart {
        let id = |at: &i64| format!("kit.{group}.a.{at}.kit.1.1").parse::<ParkedId>().unwrap();
        let row = |at: &i64| ParkedRow { id: id(at), row: wire::Bytes(vec![]) };
        ParkedPart { rows: times.iter().map(row).collect(), whole_to: times.last().filter(|_| more).map(id) }
    }

    fn times<'a>(rows: impl IntoIterator<Item = &'a ParkedRow>) -> Vec<i64> {
        rows.into_iter().map(|row| row.id.to_string().split('.').nth(3).unwrap().parse().unwrap()).collect()
    }

    fn paged(parts: Vec<ParkedPart>, most: usize) -> (Vec<i64>, bool) {
        let (rows, last) = page(parts, most);
        assert!(last.is_none() || rows.last().map(|row| &row.id) == last.as_ref());
        (times(&rows), last.is_some())
    }

    #[test]
    fn a_page_ends_where_a_group_may_have_more() {
        let parts = |more| vec![part(1, &[1, 4, 9], more), part(2, &[2, 20], false)];
        assert_eq!(paged(parts(false), 9), (vec![1, 2, 4, 9, 20], false));
        assert_eq!(paged(parts(true), 9), (vec![1, 2, 4, 9], true), "the first group may have 10");
        assert_eq!(paged(parts(true), 2), (vec![1, 2], true));
        assert_eq!(paged(parts(false), 5), (vec![1, 2, 4, 9, 20], false));
        assert_eq!(paged(vec![], 5), (vec![], false));
    }

    #[test]
    fn a_page_has_one_message_at_least_and_not_many_large_ones() {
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
    fn what_is_trimmed_is_not_taken_for_the_end() {
        let parts = [part(1, &[1, 4], false), part(2, &[2, 3], false), part(3, &[5], false), part(4, &[], false)];
        let mut said: Vec<(GroupId, Said)> =
            parts.map(|part| (GroupId(0), Ok((Part::Parked(part), false)))).into_iter().collect();
        trim(&mut said, 2);
        let parts: Vec<_> = said.into_iter().filter_map(|(_, said)| said.ok()?.0.parked()).collect();
        assert_eq!(parts.iter().map(|part| times(&part.rows)).collect::<Vec<_>>(), [vec![1], vec![2], vec![], vec![]]);
        assert_eq!(paged(parts, 9), (vec![1, 2], true));
    }
}
