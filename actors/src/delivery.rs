//! Delivers message batches to the receiving shard, on this node or on the node that leads its group (P7).

use crate::actor::mailbox::Pushed;
use crate::clock::monotonic_now;
use crate::groups::search::{NodeSearch, Requirement, Target};
use crate::groups::view::{ClusterView, no_leader};
use crate::messaging::{Ack, AckCallback, IncomingBatch, MessageBatch};
use crate::protocol::{self, PeerRequest, PeerResponse};
use crate::registry::{ServiceEntry, ServiceRegistry};
use bytes::Bytes;
use sdk::Error;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::oneshot;
use wire::Outcome;
use wire::error::reasons;

/// A batch that is not acknowledged within this time is sent again, although the first copy may still arrive.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(10);
/// The shortest and the longest wait before resending on a channel that made no progress.
const BACKOFF_MIN: Duration = Duration::from_millis(20);
const BACKOFF_MAX: Duration = Duration::from_secs(2);

/// Sends and receives message batches.
pub(crate) struct Delivery {
    pub cluster: Arc<ClusterView>,
    pub services: Arc<ServiceRegistry>,
}

/// Encodes a batch as the request that routers send to each other.
pub fn encode_batch(batch: MessageBatch) -> Result<Bytes, Error> {
    protocol::encode(&PeerRequest::Messages(batch))
}

/// Waits before a batch is resent. `failures` counts the attempts in a row that made no progress.
pub(crate) async fn back_off(failures: u32) {
    if failures > 0 {
        // tidy: sleep because a channel that made no progress backs off before it is tried again
        tokio::time::sleep(BACKOFF_MAX.min(BACKOFF_MIN * 2_u32.pow((failures - 1).min(10)))).await;
    }
}

impl Delivery {
    /// Makes one attempt to deliver `batch`, and calls `done` with the result.
    pub(crate) fn send(self: &Arc<Delivery>, batch: MessageBatch, failures: u32, done: AckCallback) {
        // A first attempt for a local shard needs no task of its own.
        if failures == 0
            && let Ok(service) = self.local_receiver(&batch)
        {
            let mut done = AckGuard(Some(done));
            return self.enqueue(service, batch, Box::new(move |ack| done.complete(ack)));
        }
        let delivery = self.clone();
        tokio::spawn(async move {
            back_off(failures).await;
            done(delivery.send_to_leader(batch).await);
        });
    }

    /// Returns `None` if no node confirmed that it received any of the messages.
    async fn send_to_leader(&self, batch: MessageBatch) -> Option<Ack> {
        let cluster = &*self.cluster;
        let (group, deadline) = (batch.to.group, monotonic_now() + ATTEMPT_TIMEOUT);
        let mut search = NodeSearch::new(group, Requirement::Leader);
        loop {
            let (node, response): (_, PeerResponse<Ack>) = match search.next(cluster) {
                Target::Local => {
                    let result = self.receive(batch.clone(), deadline).await;
                    (cluster.me, PeerResponse { result, leader: cluster.leader_of(group) })
                }
                Target::Remote(node) => {
                    let Ok(bytes) = cluster.peers.call(node, encode_batch(batch.clone()).ok()?, deadline).await else {
                        // The node may be dead. Trying another node is safe, because the receiver processes each
                        // message only once.
                        cluster.clear_leader_hint(group, node);
                        search.record_failure(node, None);
                        continue;
                    };
                    (node, wire::endpoint::decode(&bytes).ok()?)
                }
                Target::Exhausted => return None,
            };
            match response.result {
                Ok(ack) => {
                    if node != cluster.me {
                        cluster.set_leader_hint(group, node);
                    }
                    return Some(ack);
                }
                Err(error) if error.outcome == Outcome::NotRun => {
                    cluster.on_redirect(group, node, response.leader);
                    search.record_failure(node, response.leader.filter(|leader| *leader != node));
                }
                Err(_) => return None,
            }
        }
    }

    /// Passes a batch to its shard and waits for the acknowledgement. This node must lead the shard's group.
    pub(crate) async fn receive(&self, batch: MessageBatch, deadline: Instant) -> Result<Ack, Error> {
        let (sender, receiver) = oneshot::channel();
        // The result of `send` is ignored, because it fails only if the wait below has ended.
        self.enqueue(self.local_receiver(&batch)?, batch, Box::new(move |ack| drop(sender.send(ack))));
        match tokio::time::timeout_at(deadline.into(), receiver).await {
            Ok(Ok(Some(ack))) => Ok(ack),
            _ => Err(reasons::LEADER_LOST.refuse("leadership was lost during delivery").with_outcome(Outcome::Unknown)),
        }
    }

    /// The receiving service, if this node leads the receiving group.
    fn local_receiver(&self, batch: &MessageBatch) -> Result<&ServiceEntry, Error> {
        self.cluster.check_clock()?;
        if !self.cluster.leads(batch.to.group) {
            return Err(no_leader());
        }
        Ok(self.services.require(&batch.to.service)?)
    }

    fn enqueue(&self, service: &ServiceEntry, batch: MessageBatch, reply: AckCallback) {
        let group = batch.to.group;
        let Some(mailbox) = service.mailboxes.get(&group) else { return reply(None) };
        let incoming = IncomingBatch { batch, disk_full: self.cluster.peers.disk_full(group), reply };
        if mailbox.put(incoming) == Pushed::NeedsActor {
            service.start_actor(group, mailbox);
        }
    }
}

/// Calls the callback with `None` when dropped. An actor that fails drops the batches that it holds, and their channels
/// would otherwise wait for ever.
struct AckGuard(Option<AckCallback>);

impl AckGuard {
    fn complete(&mut self, ack: Option<Ack>) {
        if let Some(done) = self.0.take() {
            done(ack);
        }
    }
}

impl Drop for AckGuard {
    fn drop(&mut self) {
        self.complete(None);
    }
}
