//! The two ends of a stream: the sink that a service writes to, and the items that the ingress reads.

use crate::Result;
use bytes::Bytes;
use futures::future::{Either, select};
use serde::Serialize;
use std::marker::PhantomData;
use std::pin::pin;
use std::sync::Arc;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, watch};

/// The most bytes of items that may wait for the reader. A single larger item is allowed.
const AHEAD_BYTES: usize = 512 << 10;

/// An item, and the buffer space that it holds while it waits.
type Buffered = (Result<Bytes>, OwnedSemaphorePermit);

/// Creates a stream that buffers at most `ahead` items or 512 KiB.
pub fn pipe(ahead: usize) -> (RawSink, RawItems) {
    let (out, items) = mpsc::channel(ahead);
    let room = Arc::new(Semaphore::new(AHEAD_BYTES));
    let (live, is_live) = watch::channel(false);
    let (taken, has_taken) = watch::channel(0);
    (RawSink { out, room, live, taken: has_taken }, RawItems { items, live: is_live, taken, first: None })
}

/// The sending end of a stream of encoded items.
pub struct RawSink {
    out: mpsc::Sender<Buffered>,
    room: Arc<Semaphore>,
    live: watch::Sender<bool>,
    taken: watch::Receiver<u64>,
}

/// The receiving end of a stream of encoded items. Dropping it ends the stream.
pub struct RawItems {
    items: mpsc::Receiver<Buffered>,
    live: watch::Receiver<bool>,
    taken: watch::Sender<u64>,
    first: Option<Bytes>,
}

impl RawItems {
    /// Waits until the stream's code calls [`Sink::live`] or sends its first item. If an error occurs before then, the
    /// whole call fails with it.
    pub async fn begun(&mut self) -> Result<()> {
        let first = {
            let live = async { self.live.wait_for(|live| *live).await.map(drop) };
            match select(pin!(live), pin!(self.items.recv())).await {
                Either::Left((Ok(()), _)) => return Ok(()),
                // The stream's code ended without marking it live, but its items are still buffered.
                Either::Left((Err(_), first)) => first.await,
                Either::Right((first, _)) => first,
            }
        };
        self.first = first.map(|(item, _)| item).transpose()?;
        Ok(())
    }

    /// Returns the next item or the error that ends the stream, and `None` after a normal end. This method is
    /// cancel-safe.
    pub async fn recv(&mut self) -> Option<Result<Bytes>> {
        match self.first.take() {
            Some(first) => Some(Ok(first)),
            None => self.items.recv().await.map(|(item, _)| item),
        }
    }

    /// Returns the next item if one is buffered.
    pub fn ready(&mut self) -> Option<Result<Bytes>> {
        self.first.take().map(Ok).or_else(|| self.items.try_recv().ok().map(|(item, _)| item))
    }

    /// Records that the reader has consumed `items` more items, so that a later reader need not get them again.
    pub fn took(&self, items: u64) {
        self.taker().took(items);
    }

    /// Returns a handle that records consumed items while another task waits for the next item.
    pub fn taker(&self) -> Taker {
        Taker(self.taken.clone())
    }
}

/// See [`RawItems::taker`].
#[derive(Clone)]
pub struct Taker(watch::Sender<u64>);

impl Taker {
    /// See [`RawItems::took`].
    pub fn took(&self, items: u64) {
        self.0.send_modify(|taken| *taken += items);
    }
}

impl RawSink {
    /// Sends an item, or the error that ends the stream.
    pub async fn send(&self, item: Result<Bytes>) -> Result<(), Closed> {
        let bytes = item.as_ref().map_or(0, |item| item.len()).min(AHEAD_BYTES);
        let room = pin!(self.room.clone().acquire_many_owned(bytes as u32));
        match select(pin!(self.out.closed()), room).await {
            Either::Right((Ok(room), _)) => self.out.send((item, room)).await.map_err(|_| Closed),
            _ => Err(Closed),
        }
    }

    /// See [`Sink::live`].
    pub fn live(&self) {
        self.live.send_replace(true);
    }

    /// See [`Sink::taken`].
    pub fn taken(&mut self) -> u64 {
        *self.taken.borrow_and_update()
    }

    /// Waits until the reader is gone or has consumed more items since the last call of this method or
    /// [`RawSink::taken`].
    pub async fn has_taken(&mut self) {
        let _ = self.taken.changed().await;
    }

    /// Waits until the reader is gone.
    pub async fn closed(&self) {
        self.out.closed().await;
    }

    /// Returns a second handle to the same stream, for the runtime that runs the stream's code.
    pub fn again(&self) -> RawSink {
        RawSink { out: self.out.clone(), room: self.room.clone(), live: self.live.clone(), taken: self.taken.clone() }
    }
}

/// The sink for a stream's items. [`Sink::send`] waits for the reader, which provides backpressure.
///
/// When the reader disconnects, the stream's code has one second to return.
pub struct Sink<T> {
    raw: RawSink,
    item: PhantomData<fn(T)>,
}

/// The reader is gone, and the stream's code should return.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Closed;

/// The result of [`Sink::wait`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Waited<W> {
    Done(W),
    /// The reader has consumed an item in the meantime.
    Taken,
    /// The reader is gone, and the stream's code should return.
    Closed,
}

impl<T: Serialize> Sink<T> {
    pub(crate) fn new(raw: RawSink) -> Sink<T> {
        Sink { raw, item: PhantomData }
    }

    /// Tells the reader that the stream is open and that it will miss nothing from now on. Sending the first item does
    /// the same. A stream fails if it has done neither by the call's deadline.
    pub fn live(&self) {
        self.raw.live();
    }

    /// Sends an item, and waits if the reader is not ready for it.
    pub async fn send(&mut self, item: T) -> Result<(), Closed> {
        self.raw.send(wire::endpoint::encode(&item).map(Bytes::from)).await
    }

    /// Works like [`Sink::send`], for an item that is already encoded.
    #[doc(hidden)]
    pub async fn send_encoded(&mut self, item: Bytes) -> Result<(), Closed> {
        self.raw.send(Ok(item)).await
    }

    /// Sends an item while also polling `beside`. If `beside` finishes first, the send is cancelled and the output of
    /// `beside` is returned as the error.
    pub async fn send_beside<E>(&mut self, item: T, beside: impl Future<Output = E>) -> Result<Result<(), Closed>, E> {
        match select(pin!(self.send(item)), pin!(beside)).await {
            Either::Left((sent, _)) => Ok(sent),
            Either::Right((ended, _)) => Err(ended),
        }
    }

    /// Returns how many items the reader has consumed. Over RPC, an item counts once the reader has asked for a later
    /// one. Over HTTP and WebSockets, it counts once it has been written.
    pub fn taken(&mut self) -> u64 {
        self.raw.taken()
    }

    /// Waits for `work`, but drops it if the reader consumes an item or disconnects first.
    pub async fn wait<W>(&mut self, work: impl Future<Output = W>) -> Waited<W> {
        let RawSink { out, taken, .. } = &mut self.raw;
        let (closed, taken) = (pin!(out.closed()), pin!(taken.changed()));
        match select(select(closed, taken), pin!(work)).await {
            Either::Left((Either::Right((Ok(()), _)), _)) => Waited::Taken,
            Either::Left(_) => Waited::Closed,
            Either::Right((done, _)) => Waited::Done(done),
        }
    }

    /// Waits for `work`, but drops it if the reader disconnects first.
    pub async fn unless_closed<W>(&mut self, work: impl Future<Output = W>) -> Result<W, Closed> {
        match select(pin!(self.raw.out.closed()), pin!(work)).await {
            Either::Left(_) => Err(Closed),
            Either::Right((done, _)) => Ok(done),
        }
    }
}
