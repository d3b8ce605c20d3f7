//! The pending step of a call, and the credit-based flow control of a stream.

use crate::ingress::{IngressResponse, Items};
use bytes::Bytes;
use futures::future::BoxFuture;
use futures::stream::Abortable;
use sdk::runtime::Taker;
use std::collections::VecDeque;
use wire::Error;

/// One step of a call, run beside the others of its connection.
pub type Step = Abortable<BoxFuture<'static, (u64, Done)>>;

/// What a step came to.
pub enum Done {
    Answered(Result<IngressResponse, Error>),
    /// The next item, or the end; with the stream to go on with.
    Item(Option<Result<Bytes, Error>>, Items),
}

/// The most bytes of items in flight to a reader. The first item may be larger.
const WINDOW_BYTES: usize = 1 << 20;

/// A reader's credit: in items as it says, in bytes as we think right. An item is asked for only when it may be sent.
#[derive(Default)]
pub struct Flow {
    credit: u32,
    /// Waits here while there is no credit.
    parked: Option<Items>,
    taker: Option<Taker>,
    /// What was sent and not taken, item by item.
    under_way: VecDeque<usize>,
    bytes: usize,
    /// The reader has said how many it can have at all.
    opened: bool,
}

impl Flow {
    /// The stream is live.
    pub fn begin(&mut self, items: Items) {
        self.taker = Some(items.taker());
        self.parked = Some(items);
    }

    pub fn park(&mut self, items: Items) {
        self.parked = Some(items);
    }

    /// Adds credit. Every grant after the first one acknowledges items that the reader has taken.
    pub fn more(&mut self, items: u32) {
        self.credit = self.credit.saturating_add(items);
        if !std::mem::replace(&mut self.opened, true) {
            return;
        }
        let taken = self.under_way.drain(..self.under_way.len().min(items as usize));
        let (count, bytes) = taken.fold((0, 0), |(count, bytes), size| (count + 1, bytes + size));
        self.bytes -= bytes;
        if let Some(taker) = &self.taker {
            taker.took(count);
        }
    }

    pub fn sent(&mut self, bytes: usize) {
        self.under_way.push_back(bytes);
        self.bytes += bytes;
    }

    /// The stream to ask for its next item, when credit and stream are both here.
    pub fn next(&mut self) -> Option<Items> {
        if self.credit == 0 || self.bytes >= WINDOW_BYTES {
            return None;
        }
        let items = self.parked.take()?;
        self.credit -= 1;
        Some(items)
    }
}
