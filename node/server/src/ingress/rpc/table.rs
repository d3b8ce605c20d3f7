//! The table of the calls that are in flight on one connection.

use super::flow::Flow;
use crate::ingress::ResolvedEndpoint;
use futures::stream::AbortHandle;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;

/// The codec of a call, which its replies use too.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Codec {
    Binary,
    Json,
}

/// A call in flight.
pub struct Live {
    pub resolved: Arc<ResolvedEndpoint>,
    pub codec: Codec,
    /// When the listener times the call out. A stream that has started has no such time.
    pub times_out_at: Option<Instant>,
    pub flow: Flow,
    /// Aborts the future that waits for the call's reply or next item.
    pub abort: AbortHandle,
    /// The size of the call's request in bytes.
    pub bytes: usize,
    /// The trace id, which the reply or the error carries.
    pub trace: wire::frame::Trace,
}

/// The calls in flight, by the stream number that the client gave them.
#[derive(Default)]
pub struct Table {
    live: BTreeMap<u64, Live>,
    bytes: usize,
}

impl Table {
    pub fn len(&self) -> usize {
        self.live.len()
    }

    pub fn is_empty(&self) -> bool {
        self.live.is_empty()
    }

    /// Returns the bytes of all requests in flight.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    pub fn has(&self, stream: u64) -> bool {
        self.live.contains_key(&stream)
    }

    pub fn get(&mut self, stream: u64) -> Option<&mut Live> {
        self.live.get_mut(&stream)
    }

    pub fn insert(&mut self, stream: u64, live: Live) {
        self.bytes += live.bytes;
        self.live.insert(stream, live);
    }

    /// Removes a call and aborts its pending future.
    pub fn remove(&mut self, stream: u64) -> Option<Live> {
        let live = self.live.remove(&stream)?;
        self.bytes -= live.bytes;
        live.abort.abort();
        Some(live)
    }

    /// Returns the calls that have timed out.
    pub fn timed_out(&self, now: Instant) -> Vec<u64> {
        let timed_out = self.live.iter().filter(|(_, live)| live.times_out_at.is_some_and(|at| at <= now));
        timed_out.map(|(&stream, _)| stream).collect()
    }

    /// Returns the live streams, which do not end by themselves.
    pub fn streams(&self) -> Vec<u64> {
        self.live.iter().filter(|(_, live)| live.times_out_at.is_none()).map(|(&stream, _)| stream).collect()
    }
}

impl Drop for Table {
    fn drop(&mut self) {
        self.live.values().for_each(|live| live.abort.abort());
    }
}
