//! The interface between the SDK and the runtimes that execute services: a node's shards and the
//! [`Sandbox`](crate::Sandbox).
//!
//! This module is for runtimes only. A service that used it could break its own isolation, so `xtask tidy` forbids
//! that.

pub mod account_key;
pub mod cursor;
pub mod delta;
pub mod expiry;
#[doc(hidden)]
pub mod grace;
pub mod history;
pub mod keys;
mod layered;
mod lending;
pub mod portable;
pub mod seal;
mod stamps;
pub mod value;

pub use delta::{Delta, Op};
pub use layered::Layered;
pub use stamps::Stamps;

use crate::{Cx, Error, NodeContext, Result, Tx, View};
use bytes::Bytes;
use futures::future::BoxFuture;
use std::sync::Arc;

pub use crate::bus::{BusChannels, BusReceiver, BusSender, Subscription};
pub use crate::compute::Work;
pub use crate::cx::{Caller, Task};
pub use crate::fetch::{Offline, Outbound};
pub use crate::job::{JOB_CALLS_KEPT, JOBS, JobSummary, OnceEffects, extends_request_ids, waits_for_account};
pub(crate) use lending::in_portions;
pub use lending::{Flow, OnRow};

pub use crate::listing::{GatherScope, Gathered, PageRequest, Part, merge, trim_to_page};
pub use crate::node_context::NodeServices;
pub use crate::send::{Envelope, Outgoing};
pub use crate::stream::{RawItems, RawSink, Taker, pipe};
pub use crate::timer::{Due, TIMERS, Timer, timer_removal};
pub use crate::tx::{Declared, Effects, Scope, uuid};

/// The direction of a scan.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Order {
    Ascending,
    Descending,
}

impl Order {
    /// Compares two keys. The one that comes first in this order is less.
    pub fn compare(self, a: &[u8], b: &[u8]) -> std::cmp::Ordering {
        if self == Order::Ascending { a.cmp(b) } else { b.cmp(a) }
    }
}

/// A snapshot of the ordered rows of one group. [`keys`] describes their keys.
pub trait Rows {
    /// Returns the value under `key`.
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>>;
    /// Returns up to `limit` rows with `from ≤ key < to`.
    fn scan(&self, from: &[u8], to: &[u8], order: Order, limit: usize) -> Result<Vec<(Bytes, Bytes)>>;
    /// Lends the rows with `from ≤ key < to` to `row`, until it returns a break or an error. Where rows must be copied,
    /// up to `portion` are in memory at a time.
    #[doc(hidden)]
    fn visit(&self, from: &[u8], to: &[u8], order: Order, portion: usize, row: OnRow) -> Flow {
        in_portions(&|from, to, limit| self.scan(from, to, order, limit), from, to, order, portion, row)
    }
    /// See [`Read::expect_rows`](crate::Read::expect_rows).
    #[doc(hidden)]
    fn expect_rows(&self, _count: usize) -> Result<()> {
        Ok(())
    }
}

/// The function of [`Run::Command`].
pub type CommandFn = dyn Fn(&mut Tx, &[u8]) -> Result<Vec<u8>> + Send + Sync;
/// The function of [`Run::Query`].
pub type QueryFn = dyn Fn(&View, &[u8]) -> Result<Vec<u8>> + Send + Sync;
/// The function that reads one group's part of a [`Run::Gather`].
pub type PartFn = dyn Fn(&GatherScope, &[u8]) -> Result<Part> + Send + Sync;
/// The function of [`Run::Local`].
pub type LocalFn = dyn Fn(&NodeContext, &[u8]) -> Result<Vec<u8>> + Send + Sync;
/// The function of [`Run::Handler`].
pub type HandlerFn = dyn Fn(Cx, Bytes) -> BoxFuture<'static, Result<Vec<u8>>> + Send + Sync;
/// The function of a job.
pub type JobFn = dyn Fn(crate::Job, Bytes) -> BoxFuture<'static, Result<()>> + Send + Sync;
/// The function of [`Run::Stream`].
pub type StreamFn = dyn Fn(Cx, Bytes, RawSink) -> BoxFuture<'static, Result<()>> + Send + Sync;

/// Converts the items of a page between binary and JSON.
#[derive(Clone, Copy)]
pub struct ItemJson {
    pub to: fn(&[u8]) -> Result<serde_json::Value>,
    pub from: fn(serde_json::Value) -> Result<Vec<u8>>,
}

/// An endpoint's function with its types erased. Requests and replies are in the [binary encoding](wire::codec).
#[derive(Clone)]
pub enum Run {
    Command(Arc<CommandFn>),
    Query(Arc<QueryFn>),
    Gather {
        /// Reads one group's part of a page.
        part: Arc<PartFn>,
        order: Order,
        /// Returns the page that a request asks for, after checking its limit.
        wanted: fn(&[u8]) -> Result<PageRequest>,
        /// Builds the response from the merged page.
        page: fn(Vec<Gathered>, String) -> Result<Vec<u8>>,
        /// Converts items to and from JSON, so that they can be exchanged with a node whose item type differs (it has
        /// another schema hash).
        item: ItemJson,
    },
    Local(Arc<LocalFn>),
    Handler(Arc<HandlerFn>),
    Stream(Arc<StreamFn>),
    /// The endpoint is declared but not implemented. Calls fail with 501 and this message.
    NotYet(&'static str),
}

/// Returns the error for a row that does not decode, because it is damaged or a newer release wrote it.
pub(crate) fn broken_row(table: &str, why: impl std::fmt::Display) -> Error {
    wire::error::reasons::STORAGE.refuse(format!("a row of table {table} does not decode: {why}"))
}
