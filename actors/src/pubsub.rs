//! In-memory publish-subscribe across the cluster. A publication reaches the current subscribers, and is not stored.
//!
//! There is no shared table of subscriptions. A node that receives a publication for which it has no subscriber says
//! so, and the publisher then *mutes* that node and topic for [`MUTE_TIME`]. If a subscriber appears in that time, its
//! node notifies the publishers that muted it, and the subscription is live once they have responded or their mutes
//! have expired. So a publication costs one frame for each node with a subscriber, a subscriber misses nothing that is
//! published after it is live, and nodes that join, leave or are cut off need no special handling.

use crate::clock::monotonic_now;
use crate::groups::view::ClusterView;
use crate::protocol::{self, PeerRequest, Publication, Topic};
use bytes::Bytes;
use futures::future::{BoxFuture, join_all};
use sdk::Error;
use sdk::runtime::{BusChannels, BusReceiver, BusSender};
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::{Duration, Instant};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, oneshot};
use wire::ids::NodeId;

/// How long a node gets no publications on a topic after it has reported no subscriber.
const MUTE_TIME: Duration = Duration::from_secs(1);
/// The longest that a publisher waits for another node to receive a publication.
const PUBLISH_TIMEOUT: Duration = Duration::from_secs(1);
/// The maximum number of publications in one frame, and their maximum size in bytes.
const FRAME_MAX: usize = 256;
const FRAME_BYTES_MAX: usize = 1 << 20;
/// The most publications, and bytes, that may be queued for one node.
const QUEUE_MAX: usize = 4096;
const QUEUE_BYTES_MAX: usize = 16 << 20;
/// The task that sends to a node ends after this long without a publication.
const IDLE_TIMEOUT: Duration = Duration::from_secs(30);

/// This node's subscribers, and its queues to the other nodes.
pub(crate) struct PubSub {
    cluster: Arc<ClusterView>,
    local: Mutex<LocalState>,
    remote: Mutex<RemoteState>,
}

#[derive(Default)]
struct LocalState {
    subscribers: BTreeMap<Topic, Vec<BusSender>>,
    queues: BusChannels,
    /// For each topic, the nodes that this node has told that it has no subscriber, and when it told them.
    muted_by: BTreeMap<Topic, BTreeMap<NodeId, Instant>>,
    pruned_at: Option<Instant>,
}

#[derive(Default)]
struct RemoteState {
    muted_until: BTreeMap<(NodeId, Topic), Instant>,
    /// When a node last reported a new subscriber.
    subscribed_at: BTreeMap<(NodeId, Topic), Instant>,
    queues: BTreeMap<NodeId, PeerQueue>,
    pruned_at: Option<Instant>,
}

/// A queued publication, the publisher that waits for its arrival, and its share of the queue's bytes.
type Queued = (Publication, oneshot::Sender<()>, OwnedSemaphorePermit);

/// The queue to one node. Its publications arrive in order.
#[derive(Clone)]
struct PeerQueue {
    sender: mpsc::Sender<Queued>,
    free_bytes: Arc<Semaphore>,
    /// Set if sending the last frame failed. Publishers do not wait for such a node.
    failing: Arc<AtomicBool>,
}

impl LocalState {
    /// Passes a publication to the local subscribers, and returns whether there are any.
    fn deliver(&mut self, publication: &Publication) -> bool {
        let Some(subscribers) = self.subscribers.get_mut(&publication.topic) else { return false };
        let body = Bytes::from(publication.body.0.clone());
        subscribers.retain(|subscriber| subscriber.send(body.clone()));
        if subscribers.is_empty() {
            self.subscribers.remove(&publication.topic);
            return false;
        }
        true
    }

    fn prune(&mut self, now: Instant) {
        if is_prune_due(&mut self.pruned_at, now) {
            self.muted_by.retain(|_, nodes| {
                nodes.retain(|_, at| now.duration_since(*at) < MUTE_TIME);
                !nodes.is_empty()
            });
        }
    }
}

impl RemoteState {
    fn prune(&mut self, now: Instant) {
        if is_prune_due(&mut self.pruned_at, now) {
            self.muted_until.retain(|_, until| *until > now);
            self.subscribed_at.retain(|_, at| now.duration_since(*at) < PUBLISH_TIMEOUT + MUTE_TIME);
        }
    }
}

/// Removing expired entries visits all of them, so it is done at most once per [`MUTE_TIME`].
fn is_prune_due(pruned_at: &mut Option<Instant>, now: Instant) -> bool {
    let is_due = pruned_at.is_none_or(|at| now.duration_since(at) >= MUTE_TIME);
    if is_due {
        *pruned_at = Some(now);
    }
    is_due
}

impl PubSub {
    pub(crate) fn new(cluster: Arc<ClusterView>) -> PubSub {
        PubSub { cluster, local: Mutex::default(), remote: Mutex::default() }
    }

    /// Returns once every node with a subscriber has received the publication or has timed out.
    pub(crate) async fn publish(self: &Arc<PubSub>, topic: Topic, body: Bytes) -> Result<(), Error> {
        let publication = Publication { topic, body: wire::Bytes(body.to_vec()) };
        self.local().deliver(&publication);
        let mut nodes = self.cluster.other_nodes();
        {
            let (remote, now) = (self.remote(), monotonic_now());
            let muted_until = |node| remote.muted_until.get(&(node, publication.topic.clone()));
            nodes.retain(|node| muted_until(*node).is_none_or(|until| *until <= now));
        }
        join_all(nodes.into_iter().map(|node| self.send(node, publication.clone()))).await;
        Ok(())
    }

    /// Returns once the subscription is live, so that it misses no later publication.
    pub(crate) async fn subscribe(
        self: &Arc<PubSub>,
        topic: Topic,
    ) -> Result<Box<dyn sdk::runtime::Subscription>, Error> {
        let (muted_by, queue) = {
            let mut local = self.local();
            let (subscriber, queue) = local.queues.channel();
            local.subscribers.entry(topic.clone()).or_default().push(subscriber);
            // Keep the entries of `muted_by`, because other new subscribers must also wait for these nodes to unmute.
            (local.muted_by.get(&topic).cloned().unwrap_or_default(), queue)
        };
        let subscription = Subscription { pubsub: self.clone(), topic: topic.clone(), queue };
        join_all(muted_by.into_iter().map(|(node, at)| self.unmute(node, topic.clone(), at + MUTE_TIME))).await;
        Ok(Box::new(subscription))
    }

    /// Handles [`PeerRequest::Publish`]. Returns for each publication whether it had a subscriber.
    pub(crate) fn on_publish(&self, from: NodeId, publications: Vec<Publication>) -> Vec<bool> {
        let (mut local, now) = (self.local(), monotonic_now());
        let deliver = |publication: Publication| {
            let delivered = local.deliver(&publication);
            if !delivered {
                local.prune(now);
                local.muted_by.entry(publication.topic).or_default().insert(from, now);
            }
            delivered
        };
        publications.into_iter().map(deliver).collect()
    }

    /// Handles [`PeerRequest::Subscribed`].
    pub(crate) fn on_subscribed(&self, from: NodeId, topic: Topic) {
        let (mut remote, now) = (self.remote(), monotonic_now());
        let key = (from, topic);
        remote.muted_until.remove(&key);
        remote.subscribed_at.insert(key, now);
        remote.prune(now);
    }

    #[cfg(test)]
    pub(crate) fn has_subscribers(&self) -> bool {
        !self.local().subscribers.is_empty()
    }

    /// Mutes the topics for which `node` reported no subscriber.
    fn on_publish_response(&self, node: NodeId, sent_at: Instant, publications: Vec<Publication>, delivered: &[bool]) {
        let mut remote = self.remote();
        remote.prune(monotonic_now());
        for (publication, _) in publications.into_iter().zip(delivered).filter(|(_, delivered)| !**delivered) {
            let key = (node, publication.topic);
            // The report of a new subscriber may have overtaken this response.
            if remote.subscribed_at.get(&key).is_none_or(|at| *at < sent_at) {
                remote.muted_until.insert(key, sent_at + MUTE_TIME);
            }
        }
    }

    async fn send(self: &Arc<PubSub>, node: NodeId, publication: Publication) {
        let is_failing = self.queue(node).failing.load(Ordering::Relaxed);
        let (arrived, arrival) = oneshot::channel();
        let bytes = publication.body.0.len().clamp(1, QUEUE_BYTES_MAX) as u32;
        if is_failing {
            // Queue the publication without waiting for its delivery, in case the node becomes reachable soon.
            let queue = self.queue(node);
            if let Ok(permit) = queue.free_bytes.clone().try_acquire_many_owned(bytes) {
                let _ = queue.sender.try_send((publication, arrived, permit));
            }
            return;
        }
        let send = async {
            let mut unsent = (publication, arrived);
            loop {
                let queue = self.queue(node);
                let Ok(permit) = queue.free_bytes.clone().acquire_many_owned(bytes).await else { return };
                match queue.sender.send((unsent.0, unsent.1, permit)).await {
                    Ok(()) => break,
                    // The queue has just been closed for being idle. The next iteration opens a new one.
                    Err(mpsc::error::SendError((publication, arrived, _))) => unsent = (publication, arrived),
                }
            }
            let _ = arrival.await;
        };
        let _ = tokio::time::timeout(PUBLISH_TIMEOUT, send).await;
    }

    /// The queue to `node`, which is opened if necessary.
    fn queue(self: &Arc<PubSub>, node: NodeId) -> PeerQueue {
        let mut remote = self.remote();
        if let Some(queue) = remote.queues.get(&node).filter(|queue| !queue.sender.is_closed()) {
            return queue.clone();
        }
        let (sender, receiver) = mpsc::channel(QUEUE_MAX);
        let free_bytes = Arc::new(Semaphore::new(QUEUE_BYTES_MAX));
        let queue = PeerQueue { sender, free_bytes, failing: Arc::default() };
        remote.queues.insert(node, queue.clone());
        tokio::spawn(send_frames(Arc::downgrade(self), node, receiver, queue.failing.clone()));
        queue
    }

    /// Returns once `node` knows of the new subscriber, or its mute has expired.
    async fn unmute(&self, node: NodeId, topic: Topic, expires_at: Instant) {
        let Ok(request) = protocol::encode(&PeerRequest::Subscribed(topic)) else { return };
        if self.cluster.peers.call(node, request, expires_at).await.is_err() {
            // tidy: sleep because the node cannot be reached, and its mute expires by its own clock
            tokio::time::sleep_until(expires_at.into()).await;
        }
    }

    fn local(&self) -> MutexGuard<'_, LocalState> {
        self.local.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn remote(&self) -> MutexGuard<'_, RemoteState> {
        self.remote.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Drains the queue to `node`. It sends one frame at a time, with as many queued publications as fit.
async fn send_frames(pubsub: Weak<PubSub>, node: NodeId, mut queue: mpsc::Receiver<Queued>, failing: Arc<AtomicBool>) {
    loop {
        let (first, arrived, permit) = match tokio::time::timeout(IDLE_TIMEOUT, queue.recv()).await {
            Ok(Some(queued)) => queued,
            Ok(None) => return,
            // A publication that was queued just before the close is still sent.
            Err(_) => {
                queue.close();
                continue;
            }
        };
        let Some(pubsub) = pubsub.upgrade() else { return };
        let (mut bytes, mut frame, mut publishers) = (first.body.0.len(), vec![first], vec![(arrived, permit)]);
        while frame.len() < FRAME_MAX
            && bytes < FRAME_BYTES_MAX
            && let Ok((publication, arrived, permit)) = queue.try_recv()
        {
            bytes += publication.body.0.len();
            frame.push(publication);
            publishers.push((arrived, permit));
        }
        let sent_at = monotonic_now();
        let response = match protocol::encode(&PeerRequest::Publish(frame.clone())) {
            Ok(request) => pubsub.cluster.peers.call(node, request, sent_at + PUBLISH_TIMEOUT).await.ok(),
            Err(_) => None,
        };
        let delivered = response.and_then(|response| wire::endpoint::decode::<Vec<bool>>(&response).ok());
        failing.store(delivered.is_none(), Ordering::Relaxed);
        if let Some(delivered) = delivered {
            pubsub.on_publish_response(node, sent_at, frame, &delivered);
        }
        for (arrived, _) in publishers {
            // The publisher may have timed out.
            let _ = arrived.send(());
        }
    }
}

/// One subscriber. Dropping it unsubscribes.
struct Subscription {
    pubsub: Arc<PubSub>,
    topic: Topic,
    queue: BusReceiver,
}

impl sdk::runtime::Subscription for Subscription {
    fn next(&mut self) -> BoxFuture<'_, Result<Bytes, Error>> {
        self.queue.next()
    }
}

impl Drop for Subscription {
    fn drop(&mut self) {
        self.queue.close();
        let mut local = self.pubsub.local();
        if let Some(subscribers) = local.subscribers.get_mut(&self.topic) {
            subscribers.retain(|subscriber| !subscriber.is_closed());
            if subscribers.is_empty() {
                local.subscribers.remove(&self.topic);
            }
        }
    }
}
