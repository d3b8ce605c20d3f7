//! Code that is bound to no entity, on nodes that run its service (`commons start --services`): a node that does not run it
//! sends the call to one that does. One hop: who gets such a call runs it, or says that it does not.

use super::entity::{READ_TRY, of};
use super::message::{self, Asked, Remote, Reply, Told};
use super::mixed::Codec;
use super::tries::{Miss, Tries};
use super::{Inner, Router, ServiceEntry};
use crate::call::{Answer, Call};
use crate::clock::monotonic_now;
use crate::peers::PeerError;
use sdk::Error;
use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use wire::error::reasons;
use wire::ids::{GroupId, NodeId};
use wire::rpc::RequestId;
use wire::{Kind, Outcome};

/// A node that gave no answer is asked last for so long.
const SHUNNED: Duration = Duration::from_secs(2);

/// What this node has sent to others because it does not run it.
#[derive(Default)]
pub(super) struct Sent {
    nodes: Mutex<BTreeMap<NodeId, Load>>,
}

#[derive(Default)]
struct Load {
    /// Calls that are there now.
    under_way: usize,
    /// Calls ever: who had fewest is next among equals.
    ever: u64,
    shunned: Option<Instant>,
}

/// Held while a call is at another node.
struct There<'a> {
    sent: &'a Sent,
    node: NodeId,
}

impl Sent {
    /// The node with the least to do for this one, of those that answer.
    fn pick(&self, nodes: impl Iterator<Item = NodeId>) -> Option<NodeId> {
        let (loads, now) = (self.lock(), monotonic_now());
        nodes.min_by_key(|node| {
            let load = loads.get(node);
            let shunned = load.is_some_and(|load| load.shunned.is_some_and(|at| now.duration_since(at) < SHUNNED));
            (shunned, load.map_or(0, |load| load.under_way), load.map_or(0, |load| load.ever), node.0)
        })
    }

    fn enter(&self, node: NodeId) -> There<'_> {
        let mut loads = self.lock();
        let load = loads.entry(node).or_default();
        load.under_way += 1;
        load.ever += 1;
        There { sent: self, node }
    }

    fn shun(&self, node: NodeId, shunned: bool) {
        self.lock().entry(node).or_default().shunned = shunned.then(monotonic_now);
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<NodeId, Load>> {
        self.nodes.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for There<'_> {
    fn drop(&mut self) {
        if let Some(load) = self.sent.lock().get_mut(&self.node) {
            load.under_way -= 1;
        }
    }
}

impl Inner {
    /// Does this node run the code of a service? So says what all nodes know of it. All run the registry of accounts.
    pub(super) fn runs(&self, service: &str) -> bool {
        service == crate::system::account_data::ACCOUNT_SERVICE
            || self.meta.borrow().node(self.me).is_none_or(|row| row.services.runs(service))
    }

    fn runners(&self, service: &str) -> Vec<NodeId> {
        let meta = self.meta.borrow();
        let rows = meta.nodes.iter().filter(|row| row.node != self.me && row.services.runs(service));
        rows.map(|row| row.node).collect()
    }
}

impl Router {
    /// Runs it on a node that runs its service.
    pub(super) async fn elsewhere(&self, seat: &ServiceEntry, call: Call) -> Result<Answer, Error> {
        let inner = &*self.inner;
        inner.budget.earn();
        let streams = call.endpoint.kind == Kind::Stream;
        let harmless = call.endpoint.kind == Kind::Local;
        // What a handler calls under its id is done once (P12).
        let repeatable = harmless || call.request_id != RequestId::None;
        let mut tries = Tries::new(inner, call.deadline, repeatable, harmless);
        let mut tried = Vec::new();
        loop {
            let runners = inner.runners(call.endpoint.service);
            if runners.is_empty() {
                return Err(nobody(call.endpoint.service));
            }
            let fresh = runners.iter().copied().filter(|node| !tried.contains(node));
            let Some(node) = inner.sent.pick(fresh).filter(|_| tries.affords()) else {
                tries.check_quorum(GroupId::META)?;
                tries.pause(None).await?;
                tried.clear();
                continue;
            };
            let until = if harmless || streams { tries.until(READ_TRY) } else { call.deadline };
            match self.code_there(seat, &call, node, until, tries.is_early()).await {
                Ok(answer) => return Ok(answer),
                Err(miss) => {
                    tries.missed(miss)?;
                    tried.push(node);
                }
            }
        }
    }

    async fn code_there(
        &self,
        seat: &ServiceEntry,
        call: &Call,
        node: NodeId,
        until: Instant,
        early: bool,
    ) -> Result<Answer, Miss> {
        let own = |error| Miss { error, hint: None, passes: false, free: true };
        let mut codec = Codec::Binary;
        loop {
            let there = self.inner.sent.enter(node);
            let body = seat.request_out(&call.endpoint, &call.body, codec).map_err(own)?;
            let asked = Asked { of: of(call, body), request_id: call.request_id.clone(), entity: String::new() };
            let message = match call.endpoint.kind {
                Kind::Stream => Remote::Open(asked),
                _ => Remote::Run(asked),
            };
            let sent = self.inner.peers.call(node, message::encode(&message).map_err(own)?, until).await;
            drop(there);
            self.inner.sent.shun(node, sent.is_err());
            let bytes = sent.map_err(|error| silent(error, node, early, call.endpoint.service))?;
            let what = match call.endpoint.kind {
                Kind::Stream => {
                    let told: Told<u64> = wire::endpoint::decode(&bytes).map_err(own)?;
                    told.what.map(|id| self.items(call.endpoint.clone(), node, id))
                }
                _ => {
                    let told: Told<Reply> = wire::endpoint::decode(&bytes).map_err(own)?;
                    match told.what {
                        Ok(reply) => Ok(Answer::Reply(seat.reply_in(&call.endpoint, reply.body).map_err(own)?)),
                        Err(error) => Err(error),
                    }
                }
            };
            match what {
                Ok(answer) => return Ok(answer),
                Err(error) if error.is(&reasons::OTHER_SCHEMA) && codec == Codec::Binary => codec = Codec::Json,
                Err(error) => {
                    let passes = error.outcome == Outcome::NotRun
                        && [reasons::NOT_RUN, reasons::STOPPING, reasons::OVERLOADED].iter().any(|r| error.is(r));
                    return Err(Miss { error, hint: None, passes, free: false });
                }
            }
        }
    }

    /// Runs what another node does not.
    pub(super) async fn run_for(&self, asked: Asked, deadline: Instant) -> Told<Reply> {
        let what = async {
            let (seat, call, codec) = self.taken(asked, deadline)?;
            let running = self.inner.under_way.begin(&call.account, &call.request_id);
            let endpoint = call.endpoint.clone();
            let _admitted = self.inner.admission.admit(&call.account, call.body.len())?;
            let answer = self.code(seat, call).await;
            drop(running);
            match answer? {
                Answer::Reply(reply) | Answer::Stale(reply) => {
                    Ok(Reply { body: seat.reply_out(&endpoint, &reply, codec)?, stale: false })
                }
                Answer::Items(_) => Err(reasons::BAD_BODY.refuse("a stream cannot be called for one reply")),
            }
        };
        Told { what: what.await, leader: None }
    }

    /// A call of another node, for code that this one runs.
    pub(super) fn taken(&self, asked: Asked, deadline: Instant) -> Result<(&ServiceEntry, Call, Codec), Error> {
        let Asked { of, request_id, .. } = asked;
        let seat = self.seat_of(&of)?;
        if !self.inner.runs(seat.service.name()) {
            let (me, service) = (self.inner.me, seat.service.name());
            return Err(reasons::NOT_RUN.refuse(format!("{me} does not run {service} (--services)")));
        }
        if deadline <= monotonic_now() {
            return Err(reasons::DEADLINE.refuse("the call's time was over before it ran"));
        }
        let (endpoint, _) = seat.endpoint(&of.endpoint)?;
        let (call, codec) = super::serve::call(seat, of, endpoint, request_id, deadline)?;
        Ok((seat, call, codec))
    }
}

fn nobody(service: &str) -> Error {
    let detail = format!(
        "no node of this cluster runs the service {service}: start one with --services {service}, or without --services"
    );
    reasons::NOT_RUN.refuse(detail).retry_after_ms(1000)
}

/// No answer of `node`.
fn silent(error: PeerError, node: NodeId, early: bool, service: &str) -> Miss {
    match error {
        PeerError::NotSent(why) => {
            let detail = format!("node {node} runs {service} and cannot be reached: {why}");
            let error = reasons::NOT_RUN.refuse(detail).retry_after_ms(200);
            Miss { error, hint: None, passes: true, free: true }
        }
        other => Miss::silent(other, node, early),
    }
}
