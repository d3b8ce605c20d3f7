//! What a consumer is sent, and what is told of it to its group.

use super::api::*;
use super::groups::{GIVEN_MAX, LEASE};
use sdk::prelude::*;
use sdk::{Closed, Request, Waited};
use std::collections::VecDeque;
use std::time::Duration;
use wire::{Source, endpoint::kind};

/// How long a call is tried again while the topic has no leader.
const PATIENCE: u32 = 60;

pub async fn consume(cx: Cx, req: ConsumeRequest, out: Sink<ConsumeResponse>) -> Result<()> {
    match req.group.is_empty() {
        true if req.manual_ack => Err(NO_GROUP.because("manual_ack: only a group's events wait for a word")),
        true => follow(cx, req, out).await,
        false => share(cx, req, out).await,
    }
}

/// Everything from a place on.
async fn follow(cx: Cx, req: ConsumeRequest, mut out: Sink<ConsumeResponse>) -> Result<()> {
    let ConsumeRequest { topic, offset, after, .. } = req;
    let start = cx.call(PlaceRequest { topic: topic.clone(), offset, after }).await.map_err(own)?;
    out.live();
    let (mut after, nothing) = (start.after, AfterResponse::default());
    loop {
        let next = cx.follow(AfterRequest { topic: topic.clone(), after }, &nothing);
        let Ok(found) = out.unless_closed(next).await else { return Ok(()) };
        let AfterResponse { events, last } = found.map_err(own)?;
        for event in events {
            if out.send(event).await.is_err() {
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
    /// Events under way to the reader, in order.
    held: VecDeque<u64>,
    /// Those that the reader has taken and the group has not answered to.
    done: Vec<u64>,
    /// Items that the reader has taken, as far as it is looked at.
    seen: u64,
}

/// A group's share. Its place moves when the reader has taken an event, not when that was sent.
async fn share(cx: Cx, req: ConsumeRequest, mut out: Sink<ConsumeResponse>) -> Result<()> {
    let ConsumeRequest { topic, group, offset, after, reset, manual_ack, ack_wait } = req;
    let member = format!("{:032x}", u128::from_le_bytes(cx.here().random()));
    let join = JoinRequest { topic: topic.clone(), group: group.clone(), member: member.clone(), offset, after, reset };
    cx.call(join).await.map_err(own)?;
    out.live();
    let ack_wait = match (manual_ack, u32::try_from(ack_wait)) {
        (false, _) => 0,
        (true, Ok(0) | Err(_)) => 30,
        (true, Ok(secs)) => secs,
    };
    let mut member = Member { cx, topic, group, member, ack_wait, held: VecDeque::new(), done: vec![], seen: 0 };
    let ended = member.work(&mut out).await;
    member.look(&mut out);
    let Member { cx, topic, group, member, done, .. } = member;
    // If nobody hears it, the lease ends by itself.
    let left = cx.call(LeaveRequest { topic, group, member, done }).await;
    ended.and(left.map(drop).or(Ok(())))
}

impl Member {
    /// Until the reader leaves.
    async fn work(&mut self, out: &mut Sink<ConsumeResponse>) -> Result<()> {
        loop {
            self.look(out);
            let NextResponse { events, seqs, state, more, full } = self.next(GIVEN_MAX - self.held.len()).await?;
            self.held.extend(seqs);
            for event in events {
                if self.hand_out(event, out).await?.is_err() {
                    return Ok(());
                }
            }
            if more {
                continue;
            }
            let news = self.news(&state, full);
            // Where Acks end events, that one was taken is worth no commit of its own, unless that makes room for more.
            let waited = match self.ack_wait > 0 && self.held.len() < GIVEN_MAX {
                true => out.unless_closed(news).await.map_or(Waited::Closed, Waited::Done),
                false => out.wait(news).await,
            };
            match waited {
                Waited::Done(news) => news?,
                Waited::Taken => {}
                Waited::Closed => return Ok(()),
            }
        }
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
        };
        let answer = patiently(&self.cx, next).await?;
        self.done.clear();
        Ok(answer)
    }

    /// However long its reader takes, the lease goes on.
    async fn hand_out(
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

    /// What the reader has taken meanwhile.
    fn look(&mut self, out: &mut Sink<ConsumeResponse>) {
        let taken = out.taken();
        let new = (taken - self.seen) as usize;
        self.seen = taken;
        self.done.extend(self.held.drain(..new.min(self.held.len())));
    }

    /// Until the group may have another event to give, or the lease wants renewing.
    async fn news(&self, state: &StateResponse, full: bool) -> Result<()> {
        let time = LEASE / 3;
        if full && self.ack_wait == 0 {
            // Only its reader can make room.
            self.cx.sleep(time).await;
            return Ok(());
        }
        let seen = if full { StateResponse { next: 0, ..state.clone() } } else { state.clone() };
        let state_of = StateRequest { topic: self.topic.clone(), group: self.group.clone(), full };
        self.cx.follow_for(state_of, &seen, time).await.map(drop).map_err(own)
    }
}

/// Tries it while the cluster says "not now". Only for what may be done twice.
async fn patiently<R: Request<Kind = kind::Command>>(cx: &Cx, request: R) -> Result<R::Response> {
    let mut tries = 0;
    loop {
        match cx.call(request.clone()).await {
            Err(error) if error.source == Source::Cluster && error.code >= 429 && tries < PATIENCE => tries += 1,
            answered => return answered.map_err(own),
        }
        cx.sleep(Duration::from_millis(500)).await;
    }
}

/// Callers hear of the endpoint that they called.
fn own(error: Error) -> Error {
    Error { id: String::new(), ..error }
}
