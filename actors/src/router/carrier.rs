//! How parcels get to the shards they are for: here, or to the node that leads their group (P7).

use super::aim::{Aim, Needs, Spot};
use super::message::{self, Remote, Told};
use super::{Inner, Router, ServiceEntry, no_leader};
use crate::actor::mailbox::Pushed;
use crate::actor::supervisor::SupervisorMessage;
use crate::call::Call;
use crate::clock::monotonic_now;
use crate::messaging::{Ack, AckCallback, IncomingBatch, Launch, MessageBatch, OutboxRelay, TimerBlockers};
use bytes::Bytes;
use sdk::Error;
use std::sync::{Arc, OnceLock, Weak};
use std::time::{Duration, Instant};
use tokio::sync::oneshot;
use wire::Outcome;
use wire::error::reasons;
use wire::frame::Trace;
use wire::ids::GroupId;
use wire::rpc::RequestId;

/// A parcel nobody answers for is tried again after this long: whoever had it may have it still.
const TRY: Duration = Duration::from_secs(10);
/// Rests of a lane that comes no further, from the first to the longest.
const REST_MIN: Duration = Duration::from_millis(20);
const REST_MAX: Duration = Duration::from_secs(2);

/// What was launched may take this long; a job renews its lease meanwhile.
const LAUNCH_TIME: Duration = Duration::from_secs(3600);
/// So much of it runs at a time on a node; more waits a while, and is forgotten then: whoever wants it launches it again.
pub(super) const LAUNCHED_MAX: usize = 256;
const LAUNCH_WAIT: Duration = Duration::from_secs(5);

/// Shards are made before the router is.
#[derive(Default)]
pub(super) struct Post(OnceLock<Weak<Inner>>);

impl Post {
    pub(super) fn begin(&self, inner: &Arc<Inner>) {
        // Once, by whoever puts the router together.
        let _ = self.0.set(Arc::downgrade(inner));
    }
}

impl OutboxRelay for Post {
    fn carry(&self, parcel: MessageBatch, tries: u32, done: AckCallback) {
        let router = self.0.get().and_then(Weak::upgrade).map(|inner| Router { inner });
        // A first try for a shard here needs no task of its own.
        if let Some(router) = router.as_ref().filter(|_| tries == 0)
            && let Ok(seat) = router.receiver_here(&parcel)
        {
            let mut done = Unanswered(Some(done));
            return router.hand_in(seat, parcel, Box::new(move |ack| done.tell(ack)));
        }
        tokio::spawn(async move {
            if tries > 0 {
                // tidy: sleep because a lane that came no further rests before it is tried again
                tokio::time::sleep(REST_MAX.min(REST_MIN * 2_u32.pow((tries - 1).min(10)))).await;
            }
            done(match router {
                Some(router) => router.deliver(parcel).await,
                None => None,
            });
        });
    }

    fn launch(&self, launch: Launch) {
        let Some(router) = self.0.get().and_then(Weak::upgrade).map(|inner| Router { inner }) else { return };
        // On whatever thread the commit is told on.
        router.inner.runtime.clone().spawn(async move { router.launch(launch).await });
    }

    fn hinders(&self, group: GroupId) -> TimerBlockers {
        let Some(inner) = self.0.get().and_then(Weak::upgrade) else { return TimerBlockers::default() };
        TimerBlockers { clock_off: inner.peers.clock_off().is_some(), no_room: inner.peers.no_room(group) }
    }
}

/// A shard that fails with a parcel in hand drops its reply: the lane must hear all the same.
struct Unanswered(Option<AckCallback>);

impl Unanswered {
    fn tell(&mut self, ack: Option<Ack>) {
        if let Some(done) = self.0.take() {
            done(ack);
        }
    }
}

impl Drop for Unanswered {
    fn drop(&mut self) {
        self.tell(None);
    }
}

/// As routers send it to each other.
pub fn packed(parcel: MessageBatch) -> Result<Bytes, Error> {
    message::encode(&Remote::MessageBatch(parcel))
}

impl Router {
    /// Runs a handler that a committed command asked for; how it ends is its own to tell.
    async fn launch(&self, Launch { account, letter }: Launch) {
        let Ok(Ok(_permit)) = tokio::time::timeout(LAUNCH_WAIT, self.inner.launched.acquire()).await else {
            return tracing::debug!(service = letter.endpoint.service, "too much was launched here already");
        };
        let body = match sdk::runtime::Letter::request(&letter.endpoint, &letter.body) {
            Ok(body) => body.into(),
            Err(error) => return tracing::error!(%error, "what was launched does not decode"),
        };
        let id = letter.endpoint.id();
        let call = Call {
            account,
            endpoint: letter.endpoint,
            request_id: RequestId::None,
            deadline: monotonic_now() + LAUNCH_TIME,
            trace: Trace::default(),
            body,
            stale_ok: false,
        };
        if let Err(error) = self.dispatch(call).await {
            tracing::debug!(endpoint = id, %error, "what was launched did not end well");
        }
    }

    /// `None`: nobody says that any of it was taken.
    async fn deliver(&self, parcel: MessageBatch) -> Option<Ack> {
        let (group, deadline) = (parcel.to.group, monotonic_now() + TRY);
        let mut aim = Aim::at(group, Needs::Leader);
        loop {
            let (node, told) = match aim.next(&self.inner) {
                Spot::Here => {
                    let what = self.parcel_here(parcel.clone(), deadline).await;
                    (self.inner.me, Told { what, leader: self.inner.leader_of(group) })
                }
                Spot::There(node) => {
                    let message = packed(parcel.clone()).ok()?;
                    let bytes = self.inner.peers.call(node, message, deadline).await.ok();
                    let told: Told<Ack> = bytes.and_then(|bytes| wire::endpoint::decode(&bytes).ok())?;
                    (node, told)
                }
                Spot::Nowhere => return None,
            };
            match told.what {
                Ok(ack) => {
                    if node != self.inner.me {
                        self.inner.hints.set(group, node);
                    }
                    return Some(ack);
                }
                Err(error) if error.outcome == Outcome::NotRun => {
                    self.inner.learn(group, node, told.leader);
                    aim.missed(node, told.leader.filter(|leader| *leader != node));
                }
                Err(_) => return None,
            }
        }
    }

    /// The parcel's service, if its group is led here.
    fn receiver_here(&self, parcel: &MessageBatch) -> Result<&ServiceEntry, Error> {
        if let Some(off) = self.inner.peers.clock_off() {
            return Err(off);
        }
        if !self.inner.leads(parcel.to.group) {
            return Err(no_leader());
        }
        self.inner.services.get(parcel.to.service.as_str()).ok_or_else(|| {
            reasons::NO_SUCH_SERVICE.refuse(format!("this node's program has no service {:?}", parcel.to.service))
        })
    }

    fn hand_in(&self, seat: &ServiceEntry, parcel: MessageBatch, reply: AckCallback) {
        let group = parcel.to.group;
        let Some(mailbox) = seat.mailboxes.get(&group) else { return reply(None) };
        let arrived = IncomingBatch { parcel, no_room: self.inner.peers.no_room(group), reply };
        if mailbox.put(arrived) == Pushed::NeedsActor && seat.supervisor.cast(SupervisorMessage::Start(group)).is_err()
        {
            let stopping = reasons::STOPPING.refuse("the node is stopping");
            mailbox.abandon().into_iter().for_each(|waiting| waiting.reply.send(Err(stopping.clone())));
        }
    }

    /// Hands a parcel to its shard, which must be led here.
    pub(super) async fn parcel_here(&self, parcel: MessageBatch, deadline: Instant) -> Result<Ack, Error> {
        let (to, ack) = oneshot::channel();
        // Its carrier may have stopped waiting.
        self.hand_in(self.receiver_here(&parcel)?, parcel, Box::new(move |ack| drop(to.send(ack))));
        let lost = || reasons::LEADER_LOST.refuse("leadership was lost on the way").with_outcome(Outcome::Unknown);
        match tokio::time::timeout_at(deadline.into(), ack).await {
            Ok(Ok(Some(ack))) => Ok(ack),
            _ => Err(lost()),
        }
    }
}
