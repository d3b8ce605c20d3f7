//! The `Consume` stream. It sends events to a client and, within a group, reports the client's progress to the group.

use super::groups::{GIVEN_MAX, LEASE};
use crate::api::*;
use sdk::prelude::*;
use sdk::{Closed, Request, Waited};
use std::collections::VecDeque;
use std::time::Duration;
use wire::{Source, endpoint::kind};

/// The maximum number of retries of a call while the topic has no leader.
const RETRIES_MAX: u32 = 60;

pub async fn consume(cx: Cx, req: ConsumeRequest, out: Sink<ConsumeResponse>) -> Result<()> {
    match req.group.is_empty() {
        true if req.manual_ack => Err(NO_GROUP.because("manual_ack: only a group's events can be acknowledged")),
        true => follow(cx, req, out).await,
        false => consume_in_group(cx, req, out).await,
    }
}

fn to_item(event: TopicEvent, attempt: u32, group: &str) -> ConsumeResponse {
    let TopicEvent { topic, id, timestamp, message, key, gap } = event;
    let request_id = super::protection::request_id(group, &id);
    ConsumeResponse { topic, id, timestamp, message, key, gap, attempt: attempt as i32, request_id }
}

/// Streams every event from a position.
async fn follow(cx: Cx, req: ConsumeRequest, mut out: Sink<ConsumeResponse>) -> Result<()> {
    let ConsumeRequest { topic, offset, after, .. } = req;
    let start = cx.call(PlaceRequest { topic: topic.clone(), offset, after }).await.map_err(as_own)?;
    out.live();
    let (mut after, nothing) = (start.after, AfterResponse::default());
    loop {
        let next = cx.follow(AfterRequest { topic: topic.clone(), after }, &nothing);
        let Ok(found) = out.unless_closed(next).await else { return Ok(()) };
        let AfterResponse { events, last } = found.map_err(as_own)?;
        for event in events {
            if out.send(to_item(event, 1, "")).await.is_err() {
                return Ok(());
            }
        }
        after = last;
    }
}

/// One consumer of a group.
struct Member {
    cx: Cx,
    topic: String,
    group: String,
    member: String,
    ack_wait: u32,
    /// The most events that the consumer holds, or 0 for [`GIVEN_MAX`].
    prefetch: i32,
    /// The events in flight to the client, in order.
    held: VecDeque<u64>,
    /// The events that the client has received and that have not been reported to the group.
    done: Vec<u64>,
    /// How many stream items the client had received at the last check.
    seen: u64,
    /// The sequence number of the last offer that the consumer has read.
    offered: u64,
}

/// Streams one consumer's share of a group's events. The group advances when the client has received an event, not when
/// the event is sent.
async fn consume_in_group(cx: Cx, req: ConsumeRequest, mut out: Sink<ConsumeResponse>) -> Result<()> {
    let ConsumeRequest { topic, group, offset, after, reset, manual_ack, ack_wait, prefetch } = req;
    let member = format!("{:032x}", u128::from_le_bytes(cx.node_context().random()));
    let join = JoinRequest { topic: topic.clone(), group: group.clone(), member: member.clone(), offset, after, reset };
    cx.call(join).await.map_err(as_own)?;
    out.live();
    let ack_wait = match (manual_ack, u32::try_from(ack_wait)) {
        (false, _) => 0,
        (true, Ok(0) | Err(_)) => 30,
        (true, Ok(secs)) => secs,
    };
    let (held, done) = (VecDeque::new(), vec![]);
    let mut member = Member { cx, topic, group, member, ack_wait, prefetch, held, done, seen: 0, offered: 0 };
    let ended = member.work(&mut out).await;
    member.record_taken(&mut out);
    let Member { cx, topic, group, member, done, .. } = member;
    // If this call fails, the lease expires by itself.
    let left = cx.call(LeaveRequest { topic, group, member, done }).await;
    ended.and(left.map(drop).or(Ok(())))
}

impl Member {
    /// Returns whether events may be assigned to the consumer as they are published, as [offers](super::offers).
    fn reads_offers(&self) -> bool {
        self.ack_wait > 0
    }

    /// Delivers events until the client disconnects.
    async fn work(&mut self, out: &mut Sink<ConsumeResponse>) -> Result<()> {
        loop {
            self.record_taken(out);
            let want = GIVEN_MAX - self.held.len();
            let NextResponse { events, seqs, state, more, full, attempts } = self.next(want).await?;
            self.held.extend(seqs);
            for (event, attempt) in events.into_iter().zip(attempts) {
                if self.send_event(to_item(event, attempt, &self.group), out).await?.is_err() {
                    return Ok(());
                }
            }
            if more {
                continue;
            }
            if self.reads_offers() && !full && self.held.len() < GIVEN_MAX {
                match self.send_offers(&state, out).await? {
                    Ok(()) => continue,
                    Err(Closed) => return Ok(()),
                }
            }
            let change = self.wait_for_change(&state, full);
            // With manual acknowledgement, reporting that the client received an event costs a separate commit. Wake up
            // to report it only if that makes room for more events.
            let waited = match self.ack_wait > 0 && self.held.len() < GIVEN_MAX {
                true => out.unless_closed(change).await.map_or(Waited::Closed, Waited::Done),
                false => out.wait(change).await,
            };
            match waited {
                Waited::Done(change) => change?,
                Waited::Taken => {}
                Waited::Closed => return Ok(()),
            }
        }
    }

    /// Sends the events that are assigned to the consumer as they are published (offers), until the consumer has to
    /// call `Next` again.
    async fn send_offers(
        &mut self,
        state: &StateResponse,
        out: &mut Sink<ConsumeResponse>,
    ) -> Result<Result<(), Closed>> {
        let (node, nothing) = (self.cx.node_context().clone(), OfferResponse::default());
        let mut call_at = node.now().plus(LEASE / 3);
        while self.held.len() < GIVEN_MAX && node.now() < call_at {
            let request = OfferRequest {
                topic: self.topic.clone(),
                group: self.group.clone(),
                member: self.member.clone(),
                after: self.offered,
                next: state.next,
                freed: state.freed,
            };
            // Cap the wait, because the clock may have been set back.
            let time = node.now().until(call_at).min(LEASE / 3);
            let Ok(reply) = out.unless_closed(self.cx.follow_for(request, &nothing, time)).await else {
                return Ok(Err(Closed));
            };
            let Some(OfferResponse { event: Some(event), seq, .. }) = reply.map_err(as_own)? else { break };
            // Only a consumer with no unfinished events gets an offer. Its earlier events therefore no longer have to
            // be reported as received.
            self.record_taken(out);
            self.done.clear();
            self.held.push_back(seq);
            self.offered = seq;
            // The next call to `Next` confirms that the offer arrived, so make it before the event's deadline.
            call_at = call_at.min(node.now().plus(Duration::from_secs(self.ack_wait.into()) / 2));
            if self.send_event(to_item(event, 1, &self.group), out).await?.is_err() {
                return Ok(Err(Closed));
            }
        }
        Ok(Ok(()))
    }

    async fn next(&mut self, want: usize) -> Result<NextResponse> {
        let next = NextRequest {
            topic: self.topic.clone(),
            group: self.group.clone(),
            member: self.member.clone(),
            done: self.done.clone(),
            held: self.held.iter().copied().collect(),
            want: want as u32,
            ack_wait: self.ack_wait,
            reads_offers: self.reads_offers(),
            prefetch: self.prefetch,
        };
        let answer = call_with_retries(&self.cx, next).await?;
        self.done.clear();
        Ok(answer)
    }

    /// Sends an event, and keeps renewing the lease while it waits for the client.
    async fn send_event(
        &mut self,
        event: ConsumeResponse,
        out: &mut Sink<ConsumeResponse>,
    ) -> Result<Result<(), Closed>> {
        let lease = async {
            loop {
                self.cx.sleep(LEASE / 3).await;
                if let Err(error) = self.next(0).await {
                    return error;
                }
            }
        };
        out.send_beside(event, lease).await
    }

    /// Records the events that the client has received since the last check.
    fn record_taken(&mut self, out: &mut Sink<ConsumeResponse>) {
        let taken = out.taken();
        let new = (taken - self.seen) as usize;
        self.seen = taken;
        self.done.extend(self.held.drain(..new.min(self.held.len())));
    }

    /// Waits until the group may have another event, or the lease needs renewing.
    async fn wait_for_change(&self, state: &StateResponse, full: bool) -> Result<()> {
        let time = LEASE / 3;
        if full && self.ack_wait == 0 {
            // The consumer has no room for more events until its client receives one, so it need not watch the topic.
            self.cx.sleep(time).await;
            return Ok(());
        }
        if full && self.prefetch > 0 {
            let holding =
                HoldingRequest { topic: self.topic.clone(), group: self.group.clone(), member: self.member.clone() };
            let seen = HoldingResponse { events: self.prefetch };
            return self.cx.follow_for(holding, &seen, time).await.map(drop).map_err(as_own);
        }
        let seen = if full { StateResponse { next: 0, ..state.clone() } } else { state.clone() };
        let state_of = StateRequest { topic: self.topic.clone(), group: self.group.clone(), full };
        self.cx.follow_for(state_of, &seen, time).await.map(drop).map_err(as_own)
    }
}

/// Retries a call while the cluster is unavailable or overloaded. The request must be safe to repeat.
async fn call_with_retries<R: Request<Kind = kind::Command>>(cx: &Cx, request: R) -> Result<R::Response> {
    let mut tries = 0;
    loop {
        match cx.call(request.clone()).await {
            Err(error) if error.source == Source::Cluster && error.code >= 429 && tries < RETRIES_MAX => tries += 1,
            answered => return answered.map_err(as_own),
        }
        cx.sleep(Duration::from_millis(500)).await;
    }
}

/// Removes the internal endpoint's name from an error, so that the error is reported under the public endpoint's name.
fn as_own(error: Error) -> Error {
    Error { id: String::new(), ..error }
}
