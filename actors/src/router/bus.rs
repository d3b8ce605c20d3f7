//! Messages to whoever listens just now, on any node; in memory only.
//!
//! Nobody keeps a table of who listens where. A node that is told something nobody there listens to says so, and is not told of
//! that topic for [`NOBODY_FOR`]; when somebody begins to listen there meanwhile, it calls back those it has said that to, and the
//! listener is live once they have heard, or their time is over. So a message costs one frame for each node that somebody listens
//! on, a listener misses nothing that is published behind its beginning, and a node that comes, goes or is cut off needs no care.

use super::Router;
use super::message::{self, Message, Remote, Topic};
use super::start::Watched;
use crate::clock::monotonic_now;
use bytes::Bytes;
use futures::future::join_all;
use sdk::Error;
use sdk::runtime::{Hear, Heard, Line, Lines};
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, oneshot};
use wire::ids::NodeId;

/// So long a node that has said "nobody listens here" is not asked again.
const NOBODY_FOR: Duration = Duration::from_secs(1);
/// A publisher waits no longer until another node has a message.
const TOLD_WITHIN: Duration = Duration::from_secs(1);
/// Messages that travel together, and their bytes.
const TOGETHER: usize = 256;
const TOGETHER_BYTES: usize = 1 << 20;
/// Messages that may wait for one node, and their bytes.
const WAITING: usize = 4096;
const WAITING_BYTES: usize = 16 << 20;
/// A way to a node on which nothing travels ends after this long.
const IDLE: Duration = Duration::from_secs(30);

#[derive(Default)]
pub(super) struct Bus {
    here: Mutex<Here>,
    there: Mutex<There>,
}

#[derive(Default)]
struct Here {
    listeners: BTreeMap<Topic, Vec<Hear>>,
    lines: Lines,
    /// Nodes that were told that nobody listens, and when.
    told: BTreeMap<Topic, BTreeMap<NodeId, Instant>>,
    /// When what is over was last taken out.
    cleaned: Option<Instant>,
}

#[derive(Default)]
struct There {
    /// Nodes where nobody listens, until then.
    nobody: BTreeMap<(NodeId, Topic), Instant>,
    /// When a node last said that somebody does after all.
    called_back: BTreeMap<(NodeId, Topic), Instant>,
    ways: BTreeMap<NodeId, Way>,
    /// As in [`Here`].
    cleaned: Option<Instant>,
}

/// A message on its way: who waits for its arrival, and the room it takes.
type Sent = (Message, oneshot::Sender<()>, OwnedSemaphorePermit);

/// To one node: its messages arrive in their order.
#[derive(Clone)]
struct Way {
    out: mpsc::Sender<Sent>,
    room: Arc<Semaphore>,
    /// The last ones did not arrive: nobody waits for others.
    broken: Arc<AtomicBool>,
}

impl Here {
    fn tell(&mut self, message: &Message) -> bool {
        let Some(listeners) = self.listeners.get_mut(&message.to) else { return false };
        let body = Bytes::from(message.body.0.clone());
        listeners.retain(|listener| listener.tell(body.clone()));
        if listeners.is_empty() {
            self.listeners.remove(&message.to);
            return false;
        }
        true
    }

    /// What is over says nothing any more.
    fn forget(&mut self, now: Instant) {
        if !is_time(&mut self.cleaned, now) {
            return;
        }
        self.told.retain(|_, nodes| {
            nodes.retain(|_, at| now.duration_since(*at) < NOBODY_FOR);
            !nodes.is_empty()
        });
    }
}

/// To look through all of them is dear: now and then.
fn is_time(cleaned: &mut Option<Instant>, now: Instant) -> bool {
    let is_time = cleaned.is_none_or(|at| now.duration_since(at) >= NOBODY_FOR);
    if is_time {
        *cleaned = Some(now);
    }
    is_time
}

impl There {
    /// As in [`Here`].
    fn forget(&mut self, now: Instant) {
        if is_time(&mut self.cleaned, now) {
            self.nobody.retain(|_, until| *until > now);
            self.called_back.retain(|_, at| now.duration_since(*at) < TOLD_WITHIN + NOBODY_FOR);
        }
    }
}

impl Bus {
    fn here(&self) -> MutexGuard<'_, Here> {
        self.here.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn there(&self) -> MutexGuard<'_, There> {
        self.there.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Nobody listens here.
    #[cfg(test)]
    pub(super) fn is_empty(&self) -> bool {
        self.here().listeners.is_empty()
    }

    /// Messages of node `from`; whether anybody listens to each.
    pub(super) fn tell_here(&self, from: NodeId, messages: Vec<Message>) -> Vec<bool> {
        let (mut here, now) = (self.here(), monotonic_now());
        let mut told = vec![];
        for message in messages {
            let heard = here.tell(&message);
            if !heard {
                here.forget(now);
                here.told.entry(message.to).or_default().insert(from, now);
            }
            told.push(heard);
        }
        told
    }

    /// Node `from` has a listener after all.
    pub(super) fn heard_of(&self, from: NodeId, topic: Topic) {
        let (mut there, now) = (self.there(), monotonic_now());
        let place = (from, topic);
        there.nobody.remove(&place);
        there.called_back.insert(place, now);
        there.forget(now);
    }

    /// What a node said of messages that were sent at `sent`.
    fn said(&self, node: NodeId, sent: Instant, messages: Vec<Message>, heard: &[bool]) {
        let mut there = self.there();
        there.forget(monotonic_now());
        for (message, _) in messages.into_iter().zip(heard).filter(|(_, heard)| !**heard) {
            let place = (node, message.to);
            // Its word may have been overtaken by a later one.
            if there.called_back.get(&place).is_none_or(|at| *at < sent) {
                there.nobody.insert(place, sent + NOBODY_FOR);
            }
        }
    }
}

impl Router {
    /// Returns once every node that somebody listens on has it, or takes too long.
    pub(super) async fn publish(&self, to: Topic, body: Bytes) -> Result<(), Error> {
        let message = Message { to, body: wire::Bytes(body.to_vec()) };
        self.inner.bus.here().tell(&message);
        let others: Vec<NodeId> = {
            let (there, now, meta) = (self.inner.bus.there(), monotonic_now(), self.inner.meta.borrow());
            let listens = |node: &NodeId| {
                *node != self.inner.me
                    && there.nobody.get(&(*node, message.to.clone())).is_none_or(|until| *until <= now)
            };
            meta.nodes.iter().map(|row| row.node).filter(listens).collect()
        };
        join_all(others.into_iter().map(|node| self.send(node, message.clone()))).await;
        Ok(())
    }

    async fn send(&self, node: NodeId, message: Message) {
        let is_broken = self.way(node).broken.load(Ordering::Relaxed);
        let (arrived, arrives) = oneshot::channel();
        let bytes = message.body.0.len().clamp(1, WAITING_BYTES) as u32;
        if is_broken {
            // Whoever listens there cannot be reached just now: it is told if that changes soon.
            let way = self.way(node);
            if let Ok(room) = way.room.clone().try_acquire_many_owned(bytes) {
                let _ = way.out.try_send((message, arrived, room));
            }
            return;
        }
        let sent = async {
            let mut sent = (message, arrived);
            loop {
                let way = self.way(node);
                let Ok(room) = way.room.clone().acquire_many_owned(bytes).await else { return };
                match way.out.send((sent.0, sent.1, room)).await {
                    Ok(()) => break,
                    // It had nothing to do for long and has just ended: there is another.
                    Err(mpsc::error::SendError((message, arrived, _))) => sent = (message, arrived),
                }
            }
            let _ = arrives.await;
        };
        let _ = tokio::time::timeout(TOLD_WITHIN, sent).await;
    }

    fn way(&self, node: NodeId) -> Way {
        let mut there = self.inner.bus.there();
        if let Some(way) = there.ways.get(&node).filter(|way| !way.out.is_closed()) {
            return way.clone();
        }
        let (out, messages) = mpsc::channel(WAITING);
        let way = Way { out, room: Arc::new(Semaphore::new(WAITING_BYTES)), broken: Arc::default() };
        there.ways.insert(node, way.clone());
        tokio::spawn(carry(self.downgrade(), node, messages, way.broken.clone()));
        way
    }

    /// Returns once nothing is missed any more.
    pub(super) async fn listen(&self, topic: Topic) -> Result<Box<dyn Heard>, Error> {
        let (told, line) = {
            let mut here = self.inner.bus.here();
            let (hear, line) = here.lines.line();
            here.listeners.entry(topic.clone()).or_default().push(hear);
            // Whoever else begins to listen now has to wait for the same.
            (here.told.get(&topic).cloned().unwrap_or_default(), line)
        };
        let listening = Listening { router: self.clone(), topic: topic.clone(), line };
        let call_back = told.into_iter().map(|(node, at)| self.call_back(node, topic.clone(), at + NOBODY_FOR));
        join_all(call_back).await;
        Ok(Box::new(listening))
    }

    /// Returns once `node` knows, or has forgotten by itself.
    async fn call_back(&self, node: NodeId, topic: Topic, forgotten: Instant) {
        let Ok(message) = message::encode(&Remote::Listens(topic)) else { return };
        if self.inner.peers.call(node, message, forgotten).await.is_err() {
            // tidy: sleep because the other node's word ends by its own clock, and it cannot be asked
            tokio::time::sleep_until(forgotten.into()).await;
        }
    }
}

/// One frame at a time, with all that waits.
async fn carry(router: Watched, node: NodeId, mut messages: mpsc::Receiver<Sent>, broken: Arc<AtomicBool>) {
    loop {
        let (message, arrived, room) = match tokio::time::timeout(IDLE, messages.recv()).await {
            Ok(Some(sent)) => sent,
            Ok(None) => return,
            // What was sent just now is still carried.
            Err(_) => {
                messages.close();
                continue;
            }
        };
        let Some(router) = router.upgrade() else { return };
        let (mut bytes, mut together, mut waiting) = (message.body.0.len(), vec![message], vec![(arrived, room)]);
        while together.len() < TOGETHER
            && bytes < TOGETHER_BYTES
            && let Ok((message, arrived, room)) = messages.try_recv()
        {
            bytes += message.body.0.len();
            together.push(message);
            waiting.push((arrived, room));
        }
        let sent = monotonic_now();
        let frame = message::encode(&Remote::Tell(together.clone()));
        let answer = match frame {
            Ok(frame) => router.inner.peers.call(node, frame, sent + TOLD_WITHIN).await.ok(),
            Err(_) => None,
        };
        let heard = answer.and_then(|answer| wire::endpoint::decode::<Vec<bool>>(&answer).ok());
        broken.store(heard.is_none(), Ordering::Relaxed);
        if let Some(heard) = heard {
            router.inner.bus.said(node, sent, together, &heard);
        }
        for (arrived, _) in waiting {
            // Its publisher may have given up.
            let _ = arrived.send(());
        }
    }
}

/// A listener; gone, it is taken off the list.
struct Listening {
    router: Router,
    topic: Topic,
    line: Line,
}

impl Heard for Listening {
    fn next(&mut self) -> futures::future::BoxFuture<'_, Result<Bytes, Error>> {
        self.line.next()
    }
}

impl Drop for Listening {
    fn drop(&mut self) {
        self.line.close();
        let mut here = self.router.inner.bus.here();
        if let Some(listeners) = here.listeners.get_mut(&self.topic) {
            listeners.retain(|listener| !listener.is_closed());
            if listeners.is_empty() {
                here.listeners.remove(&self.topic);
            }
        }
    }
}
