//! Publish and subscribe across the cluster. Messages reach only the current listeners and are not stored. Publishing
//! without listeners is not an error.

use crate::{Cx, Reason, Result};
use bytes::Bytes;
use futures::future::BoxFuture;
use serde::{Serialize, de::DeserializeOwned};
use std::marker::PhantomData;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use tokio::sync::mpsc;
use wire::endpoint::{decode, encode};

/// A listener fell too far behind, and has received no messages since.
pub const SLOW_READER: Reason = Reason::unavailable("slow_reader");

/// The most bytes that may be queued for one listener.
const WAITING_BYTES_MAX: usize = 4 << 20;
/// The most bytes that may be queued for all listeners of a node. Above it, slow listeners are disconnected.
const ALL_WAITING_BYTES_MAX: usize = 128 << 20;
/// A listener with at most this many bytes queued does not count as slow.
const FAIR_BYTES: usize = 64 << 10;
/// The overhead that is counted for each queued message.
const MESSAGE_BYTES: usize = 256;

/// A type of message that is published to topics: `static ORDERS: Bus<Order> = Bus::new("orders")`.
pub struct Bus<M> {
    name: &'static str,
    message: PhantomData<fn(M) -> M>,
}

impl<M: Serialize + DeserializeOwned> Bus<M> {
    /// Creates a bus. Its `name` must be unique in the binary.
    pub const fn new(name: &'static str) -> Bus<M> {
        Bus { name, message: PhantomData }
    }
}

impl Cx {
    /// Sends a message to every listener of this topic and account in the cluster. Delivery is at most once: a listener
    /// that is unreachable or too slow misses it. Messages that are awaited one after another arrive in order.
    pub async fn publish<M: Serialize + DeserializeOwned>(&self, bus: &Bus<M>, topic: &str, message: &M) -> Result<()> {
        self.caller().publish(bus.name, topic.into(), encode(message)?.into()).await
    }

    /// Subscribes to a topic. The listener receives what is published from now on, on any node.
    pub async fn listen<M: Serialize + DeserializeOwned>(&self, bus: &Bus<M>, topic: &str) -> Result<Listener<M>> {
        let subscription = self.caller().listen(bus.name, topic.into()).await?;
        Ok(Listener { subscription, message: PhantomData })
    }
}

/// A subscription to a topic, which ends when it is dropped.
pub struct Listener<M> {
    subscription: Box<dyn Subscription>,
    message: PhantomData<fn() -> M>,
}

impl<M: DeserializeOwned> Listener<M> {
    /// Waits for the next message. The error [`SLOW_READER`] means that messages were lost and no more will come. This
    /// method is cancel-safe.
    pub async fn next(&mut self) -> Result<M> {
        decode(&self.subscription.next().await?)
    }
}

/// The runtime's side of a [`Listener`].
pub trait Subscription: Send {
    fn next(&mut self) -> BoxFuture<'_, Result<Bytes>>;
}

/// Creates the channels to a node's listeners, and bounds the bytes that are queued in all of them.
#[derive(Clone, Default)]
pub struct BusChannels(Arc<AtomicUsize>);

impl BusChannels {
    /// Creates a bounded channel to one listener.
    pub fn channel(&self) -> (BusSender, BusReceiver) {
        let (out, messages) = mpsc::unbounded_channel();
        let waiting = Arc::new(Waiting { here: AtomicUsize::new(0), all: self.0.clone() });
        (BusSender { out, waiting: waiting.clone() }, BusReceiver { messages, waiting })
    }
}

/// The bytes that are queued for one listener and for all listeners.
struct Waiting {
    here: AtomicUsize,
    all: Arc<AtomicUsize>,
}

impl Waiting {
    /// Counts more bytes, and returns whether they are within the limit.
    fn add(&self, bytes: usize) -> bool {
        let here = self.here.fetch_add(bytes, Ordering::Relaxed) + bytes;
        let all = self.all.fetch_add(bytes, Ordering::Relaxed) + bytes;
        here <= if all > ALL_WAITING_BYTES_MAX { FAIR_BYTES } else { WAITING_BYTES_MAX }
    }

    fn took(&self, bytes: usize) {
        self.here.fetch_sub(bytes, Ordering::Relaxed);
        self.all.fetch_sub(bytes, Ordering::Relaxed);
    }
}

impl Drop for Waiting {
    fn drop(&mut self) {
        self.all.fetch_sub(*self.here.get_mut(), Ordering::Relaxed);
    }
}

/// The sending end of the channel to one listener.
#[derive(Clone)]
pub struct BusSender {
    out: mpsc::UnboundedSender<Bytes>,
    waiting: Arc<Waiting>,
}

/// The receiving end of the channel to one listener.
pub struct BusReceiver {
    messages: mpsc::UnboundedReceiver<Bytes>,
    waiting: Arc<Waiting>,
}

impl BusSender {
    /// Queues a message. Returns false if the listener is gone or too far behind. The caller should then drop this
    /// sender, so that the listener gets the queued messages and then [`SLOW_READER`].
    pub fn send(&self, message: Bytes) -> bool {
        self.waiting.add(message.len() + MESSAGE_BYTES) && self.out.send(message).is_ok()
    }

    /// Returns whether the listener is gone.
    pub fn is_closed(&self) -> bool {
        self.out.is_closed()
    }
}

impl BusReceiver {
    /// Stops accepting messages.
    pub fn close(&mut self) {
        self.messages.close();
    }
}

impl Subscription for BusReceiver {
    fn next(&mut self) -> BoxFuture<'_, Result<Bytes>> {
        Box::pin(async {
            let message = self.messages.recv().await.ok_or_else(|| {
                SLOW_READER.refuse("this reader fell too far behind and has missed items: open the stream again")
            })?;
            self.waiting.took(message.len() + MESSAGE_BYTES);
            Ok(message)
        })
    }
}
