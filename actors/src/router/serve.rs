//! Calls that other nodes send here: run here or answered with who leads instead, never sent on.

use super::entity::{Entity, RunEntity};
use super::follow::{Follow, Trusts};
use super::groups::{Question, Said};
use super::message::{self, Asked, AskedGroups, Of, Part, Parts, Remote, Reply, Told};
use super::mixed::Codec;
use super::tries::Miss;
use super::{Router, ServiceEntry, no_leader, parked};
use crate::call::Call;
use crate::clock::monotonic_now;
use crate::shard::Mutant;
use crate::shard::Unpark;
use crate::system::outcome::OutcomeRequest;
use crate::system::parked::{DropParkedRequest, ParkedRequest, RetryParkedRequest};
use crate::system::tables::scan::Select;
use bytes::Bytes;
use sdk::runtime::{Gathered, Order, Run, fit};
use sdk::{Endpoint, Error};
use std::time::{Duration, Instant};
use wire::error::reasons;
use wire::frame::Trace;
use wire::ids::{GroupId, NodeId};
use wire::rpc::{Body, RequestId};

/// How a call that came from another node reads.
enum Reads {
    /// It is a command.
    No,
    Now,
    /// Once its answer is another than this one, or after so long.
    Changed(Body, Duration),
}

/// What is kept of a settling call's time for the way back.
const SPARE: Duration = Duration::from_millis(50);

impl Router {
    /// Answers what the router of node `from` sent through [`crate::peers::Peers::call`]; `time_left` of its call (P14).
    pub fn remote(
        &self,
        from: NodeId,
        body: Bytes,
        time_left: Duration,
    ) -> impl Future<Output = Result<Bytes, Error>> + Send + 'static {
        let more = Duration::from_secs(if self.inner.env.has(Mutant::HopAddsTime) { 5 } else { 0 });
        let (router, deadline) = (self.clone(), monotonic_now() + time_left + more);
        async move {
            match wire::endpoint::decode(&body)? {
                Remote::Command(asked) => message::encode(&router.serve(asked, deadline, Reads::No).await),
                Remote::Query(asked) => message::encode(&router.serve(asked, deadline, Reads::Now).await),
                Remote::Gather(asked) => router.serve_lines(asked, deadline).await,
                Remote::Table(asked) => router.serve_own(Question::Table, asked, deadline).await,
                Remote::Leaving(writes, asked) => router.serve_own(Question::Leaving { writes }, asked, deadline).await,
                Remote::Kept(asked) => router.serve_own(Question::Kept, asked, deadline).await,
                Remote::Fence(asked) => router.serve_own(Question::Fence, asked, deadline).await,
                Remote::Parked(asked) => router.serve_own(Question::Parked, asked, deadline).await,
                Remote::Unpark(how, asked) => router.serve_own(Question::Unpark(how), asked, deadline).await,
                Remote::Lease(incarnation) => {
                    let what = router.lease_here(from, incarnation).await;
                    message::encode(&router.told(GroupId::META, what))
                }
                Remote::Run(asked) => message::encode(&router.run_for(asked, deadline).await),
                Remote::Open(asked) => message::encode(&router.open_for(asked, deadline).await),
                Remote::Fetch(id) => message::encode(&router.fetch_for(id).await),
                Remote::Taken(id, taken) => {
                    router.taken_for(id, taken);
                    Ok(Bytes::new())
                }
                Remote::MessageBatch(parcel) => {
                    let group = parcel.to.group;
                    let what = router.parcel_here(parcel, deadline).await;
                    message::encode(&router.told(group, what))
                }
                Remote::Close(id) => {
                    router.close_for(id);
                    Ok(Bytes::new())
                }
                Remote::Follow(asked, seen, ms) => {
                    let time = Duration::from_millis(ms.into());
                    message::encode(&router.serve(asked, deadline, Reads::Changed(seen, time)).await)
                }
                Remote::Tell(messages) => message::encode(&router.inner.bus.tell_here(from, messages)),
                Remote::Listens(topic) => {
                    router.inner.bus.heard_of(from, topic);
                    Ok(Bytes::new())
                }
            }
        }
    }

    async fn serve(&self, asked: Asked, deadline: Instant, reads: Reads) -> Told<Reply> {
        let Of { account, service, endpoint, .. } = &asked.of;
        let known = self.seat_of(&asked.of).and_then(|seat| seat.endpoint(endpoint));
        let space = known.map_or(account.as_str(), |(endpoint, _)| endpoint.space(account));
        let group = self.inner.group_of(space, service, &asked.entity);
        let what = self.serve_entity(asked, group, deadline, reads).await;
        self.told(group, what)
    }

    async fn serve_entity(
        &self,
        asked: Asked,
        group: GroupId,
        deadline: Instant,
        reads: Reads,
    ) -> Result<Reply, Error> {
        let Asked { of, request_id, entity } = asked;
        let seat = self.seat_of(&of)?;
        let (endpoint, run) = seat.endpoint(&of.endpoint)?;
        let writes = matches!(reads, Reads::No);
        let run = match (run, reads) {
            (Run::Command(run), Reads::No) => RunEntity::Command(run.clone()),
            (Run::Query(run), Reads::Now) => RunEntity::Query(run.clone()),
            (Run::Query(run), Reads::Changed(seen, time)) => {
                let (run, seen) = (run.clone(), seat.reply_in(endpoint, seen)?);
                RunEntity::Follow(Follow { run, seen, time, trusts: Trusts::default() })
            }
            _ => {
                let detail = format!("{} is of another kind on this node", endpoint.id());
                return Err(reasons::NO_SUCH_ENDPOINT.refuse(detail));
            }
        };
        // That it ran, and is still settling, must be back before its caller stops listening.
        let spare = if endpoint.settles { SPARE } else { Duration::ZERO };
        let deadline = deadline - spare.min(deadline.saturating_duration_since(monotonic_now()) / 10);
        let (call, codec) = call(seat, of, endpoint, request_id, deadline)?;
        if writes && !self.inner.leads(group) {
            return Err(no_leader());
        }
        if deadline <= monotonic_now() {
            return Err(reasons::DEADLINE.refuse("the call's time was over before it ran"));
        }
        let _admitted = self.inner.admission.admit(&call.account, call.body.len())?;
        let asked = Entity { seat, call, entity: entity.into(), group, run };
        let answered = self.entity_here(&asked, deadline).await.map_err(|miss| miss.error)?;
        Ok(Reply { body: seat.reply_out(endpoint, &answered.reply, codec)?, stale: answered.stale })
    }

    async fn serve_lines(&self, AskedGroups { of, groups }: AskedGroups, deadline: Instant) -> Result<Bytes, Error> {
        let prepared = self.seat_of(&of).and_then(|seat| {
            let (endpoint, _) = seat.endpoint(&of.endpoint)?;
            let (call, codec) = call(seat, of, endpoint, RequestId::None, deadline)?;
            Ok((seat, call, codec))
        });
        let (seat, call, codec) = match prepared {
            Ok(prepared) => prepared,
            Err(error) => return self.nothing(&groups, &error),
        };
        let mut said = self.groups_here(Question::Lines(seat), &call, groups, deadline).await;
        if let Run::Gather { wanted, order, .. } = seat.endpoint(call.endpoint.name)?.1 {
            trim(&mut said, wanted(&call.body)?.of_each(), order);
        }
        for (_, said) in &mut said {
            let Ok((Part::Lines(part), _)) = said else { continue };
            if let Err(error) = seat.items_out(&call.endpoint, &mut part.lines, codec) {
                *said = Err(Miss::said(error, None, true));
            }
        }
        self.parts(said, false)
    }

    /// What the runtime asks of its own.
    async fn serve_own(
        &self,
        question: Question<'_>,
        AskedGroups { of, groups }: AskedGroups,
        deadline: Instant,
    ) -> Result<Bytes, Error> {
        let Body::Binary { bytes, .. } = of.body else {
            return Err(reasons::BAD_BODY.refuse("the runtime's own are asked for in binary"));
        };
        let call = Call {
            account: of.account.as_str().into(),
            endpoint: match question {
                Question::Leaving { .. } => Endpoint::of::<crate::system::account_data::ExportRequest>(),
                Question::Parked => Endpoint::of::<ParkedRequest>(),
                Question::Unpark(Unpark::Retry) => Endpoint::of::<RetryParkedRequest>(),
                Question::Unpark(Unpark::Drop) => Endpoint::of::<DropParkedRequest>(),
                _ => Endpoint::of::<OutcomeRequest>(),
            },
            request_id: RequestId::None,
            deadline,
            trace: Trace { trace: of.trace, span: of.span },
            body: bytes.0.into(),
            stale_ok: false,
        };
        // Before the rows: what is over by now lies there.
        let running = match question {
            Question::Kept | Question::Fence => {
                let asked: OutcomeRequest = wire::endpoint::decode(&call.body)?;
                self.inner.under_way.has(&call.account, &asked.id)
            }
            _ => false,
        };
        let groups = groups.into_iter();
        let (able, others): (Vec<_>, Vec<_>) = groups.partition(|group| !question.writes() || self.inner.leads(*group));
        let mut said = self.groups_here(question, &call, able, deadline).await;
        if let Question::Table = question {
            trim(&mut said, wire::endpoint::decode::<Select>(&call.body)?.wanted().of_each(), Order::Ascending);
        }
        if let Question::Parked = question {
            parked::trim(&mut said, parked::limit(&wire::endpoint::decode(&call.body)?));
        }
        said.extend(others.into_iter().map(|group| (group, Err(Miss::said(no_leader(), None, true)))));
        self.parts(said, running)
    }

    pub(super) fn seat_of(&self, of: &Of) -> Result<&ServiceEntry, Error> {
        self.inner.services.get(of.service.as_str()).ok_or_else(|| {
            reasons::NO_SUCH_SERVICE.refuse(format!("this node's program has no service {:?}", of.service))
        })
    }

    fn nothing(&self, groups: &[GroupId], error: &Error) -> Result<Bytes, Error> {
        let said = groups.iter().map(|group| (*group, Err(Miss::said(error.clone(), None, true))));
        self.parts(said.collect(), false)
    }

    fn parts(&self, said: Vec<(GroupId, Said)>, running: bool) -> Result<Bytes, Error> {
        let told =
            |(group, said): (GroupId, Result<_, Miss>)| (group, self.told(group, said.map_err(|miss| miss.error)));
        message::encode(&Parts { groups: said.into_iter().map(told).collect(), running })
    }

    /// With who leads instead, if that is why.
    fn told<T>(&self, group: GroupId, what: Result<T, Error>) -> Told<T> {
        let leader = if what.is_err() { self.inner.leader_of(group) } else { None };
        Told { what, leader: leader.filter(|node| *node != self.inner.me) }
    }
}

/// Of all groups' lines together no more than `most` can be on the page: the others need not travel.
fn trim(said: &mut [(GroupId, Said)], most: usize, order: Order) {
    fn part(said: &mut (GroupId, Said)) -> Option<&mut sdk::runtime::Part> {
        match &mut said.1 {
            Ok((Part::Lines(part), _)) => Some(part),
            _ => None,
        }
    }
    let lines = said.iter_mut().filter_map(part).flat_map(|part| &part.lines);
    let mut places: Vec<Vec<u8>> = lines.map(|line| line.place.clone()).collect();
    if places.len() > most && most > 0 {
        let (_, last, _) = places.select_nth_unstable_by(most - 1, |a, b| order.compare(a, b));
        let fits = |line: &Gathered| order.compare(&line.place, last).is_le();
        said.iter_mut().filter_map(part).for_each(|part| part.lines.retain(fits));
    }
    fit(said.iter_mut().filter_map(part), order);
}

pub(super) fn call(
    seat: &ServiceEntry,
    of: Of,
    endpoint: &Endpoint,
    request_id: RequestId,
    deadline: Instant,
) -> Result<(Call, Codec), Error> {
    let (body, codec) = seat.request_in(endpoint, of.body)?;
    let trace = Trace { trace: of.trace, span: of.span };
    let (account, endpoint) = (of.account.as_str().into(), endpoint.clone());
    Ok((Call { account, endpoint, request_id, deadline, trace, body, stale_ok: of.stale_ok }, codec))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_that_cannot_be_on_the_page_stay() {
        let part = |names: &[&str]| {
            let line = |name: &&str| Gathered { place: name.as_bytes().to_vec(), item: wire::Bytes(vec![]) };
            let part = sdk::runtime::Part { lines: names.iter().map(line).collect(), looked_to: None };
            (GroupId(1), Ok((Part::Lines(part), false)))
        };
        let left = |most, order| {
            let error = || (GroupId(3), Err(Miss::said(no_leader(), None, true)));
            let mut said = [part(&["a", "d", "g"]), error(), part(&["b", "c", "h"]), part(&[])];
            trim(&mut said, most, order);
            let lines = said.into_iter().filter_map(|(_, said)| said.ok()).map(|(part, _)| match part {
                Part::Lines(part) => {
                    String::from_utf8(part.lines.into_iter().flat_map(|line| line.place).collect()).unwrap()
                }
                _ => panic!("no lines"),
            });
            lines.collect::<Vec<_>>()
        };
        assert_eq!(left(3, Order::Ascending), ["a", "bc", ""]);
        assert_eq!(left(3, Order::Descending), ["dg", "h", ""]);
        assert_eq!(left(5, Order::Ascending), ["adg", "bc", ""]);
        assert_eq!(left(6, Order::Ascending), ["adg", "bch", ""]);
        assert_eq!(left(7, Order::Ascending), ["adg", "bch", ""]);
    }
}
