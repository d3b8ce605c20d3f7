//! The futures that run the calls of a connection, and the credit-based flow control of a stream.

use crate::accounts::Caller;
use crate::ingress::{IngressResponse, Items, Operation};
use bytes::Bytes;
use futures::future::BoxFuture;
use futures::stream::Abortable;
use sdk::runtime::Taker;
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::{Duration, Instant};
use wire::Error;
use wire::frame::Trace;
use wire::rpc::Call;

/// A future that waits for a call's reply or for a stream's next item. It runs concurrently with the other steps of its
/// connection.
pub type Step = Abortable<BoxFuture<'static, (u64, Done)>>;

/// A call that has not been dispatched yet.
pub struct Arrived {
    pub call: Call,
    pub trace: Trace,
    pub received: Instant,
    /// The time limit that the caller has set.
    pub time_limit: Option<Duration>,
}

impl Arrived {
    /// Returns the deadline for finding the call's operation.
    pub fn lookup_deadline(&self) -> Instant {
        self.received + crate::deadline::time_for(self.time_limit)
    }
}

/// The result of a step.
pub enum Done {
    /// The operation that reads a call has been found.
    Resolved(Box<(Arrived, Caller, Arc<Operation>)>),
    Answered(Result<IngressResponse, Error>),
    /// The next item or the end of a stream, together with the stream to continue from.
    Item(Option<Result<Bytes, Error>>, Box<Items>),
}

/// The most bytes of stream items that may be sent and not yet acknowledged. The first item may exceed this limit.
const WINDOW_BYTES: usize = 1 << 20;

/// A stream's flow control. The reader grants credit in items, and the node also limits the bytes in flight. An item is
/// requested only when it may be sent.
#[derive(Default)]
pub struct Flow {
    credit: u32,
    /// The stream, while it waits for credit.
    parked: Option<Box<Items>>,
    taker: Option<Taker>,
    /// The size of each item that was sent and is not acknowledged yet.
    in_flight: VecDeque<usize>,
    bytes: usize,
    /// Whether the reader has sent its first grant, which sets the size of the window.
    opened: bool,
}

impl Flow {
    /// Starts flow control for a stream that has become live.
    pub fn begin(&mut self, items: Items) {
        self.taker = Some(items.taker());
        self.parked = Some(Box::new(items));
    }

    pub fn park(&mut self, items: Box<Items>) {
        self.parked = Some(items);
    }

    /// Adds credit. Every grant after the first one acknowledges items that the reader has taken.
    pub fn add_credit(&mut self, items: u32) {
        self.credit = self.credit.saturating_add(items);
        if !std::mem::replace(&mut self.opened, true) {
            return;
        }
        let taken = self.in_flight.drain(..self.in_flight.len().min(items as usize));
        let (count, bytes) = taken.fold((0, 0), |(count, bytes), size| (count + 1, bytes + size));
        self.bytes -= bytes;
        if let Some(taker) = &self.taker {
            taker.took(count);
        }
    }

    pub fn sent(&mut self, bytes: usize) {
        self.in_flight.push_back(bytes);
        self.bytes += bytes;
    }

    /// Returns the stream if it is waiting and may send another item, and uses up one credit.
    pub fn next(&mut self) -> Option<Box<Items>> {
        if self.credit == 0 || self.bytes >= WINDOW_BYTES {
            return None;
        }
        let items = self.parked.take()?;
        self.credit -= 1;
        Some(items)
    }
}
