//! The seam between the kit and whatever runs it: the node's shards and the [`Sandbox`](crate::Sandbox).
//!
//! For runtimes only: a service that names this module breaks its own isolation, and `xtask tidy` refuses it.

pub mod account_key;
pub mod cursor;
pub mod delta;
pub mod expiry;
pub mod keys;
mod layered;
pub mod portable;
pub mod seal;
mod stamps;
pub mod value;

pub use delta::{Delta, Op};
pub use layered::Layered;
pub use stamps::Stamps;

use crate::{Cx, Error, Here, Result, Tx, View};
use bytes::Bytes;
use futures::future::BoxFuture;
use std::sync::Arc;

pub use crate::bus::{Hear, Heard, Line, Lines};
pub use crate::compute::Work;
pub use crate::cx::Caller;
pub use crate::fetch::{Offline, Outbound};
pub use crate::here::Machine;
pub use crate::job::{JOB_CALLS_KEPT, JOBS, JobSummary};
pub use crate::listing::{GatherScope, Gathered, Part, Wanted, fit, merge};
pub use crate::send::{Letter, Outgoing};
pub use crate::stream::{RawItems, RawSink, Taker, pipe};
pub use crate::timer::{Due, TIMERS, Timer, gone};
pub use crate::tx::{Declared, Effects, Scope, uuid};

/// Direction of a scan.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Order {
    Ascending,
    Descending,
}

impl Order {
    /// Of two keys; less is the one that comes first.
    pub fn compare(self, a: &[u8], b: &[u8]) -> std::cmp::Ordering {
        if self == Order::Ascending { a.cmp(b) } else { b.cmp(a) }
    }
}

/// The ordered rows of one group as some moment has them. Keys are those of [`keys`].
pub trait Rows {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>>;
    /// Up to `limit` rows with `from ≤ key < to`.
    fn scan(&self, from: &[u8], to: &[u8], order: Order, limit: usize) -> Result<Vec<(Bytes, Bytes)>>;
}

/// [`Run::Command`].
pub type CommandFn = dyn Fn(&mut Tx, &[u8]) -> Result<Vec<u8>> + Send + Sync;
/// [`Run::Query`].
pub type QueryFn = dyn Fn(&View, &[u8]) -> Result<Vec<u8>> + Send + Sync;
/// [`Run::Gather`].
pub type PartFn = dyn Fn(&GatherScope, &[u8]) -> Result<Part> + Send + Sync;
/// [`Run::Local`].
pub type LocalFn = dyn Fn(&Here, &[u8]) -> Result<Vec<u8>> + Send + Sync;
/// [`Run::Handler`].
pub type HandlerFn = dyn Fn(Cx, Bytes) -> BoxFuture<'static, Result<Vec<u8>>> + Send + Sync;
/// A job's code.
pub type JobFn = dyn Fn(crate::Job, Bytes) -> BoxFuture<'static, Result<()>> + Send + Sync;
/// [`Run::Stream`].
pub type StreamFn = dyn Fn(Cx, Bytes, RawSink) -> BoxFuture<'static, Result<()>> + Send + Sync;

/// A page's item, binary to JSON and back.
#[derive(Clone, Copy)]
pub struct ItemJson {
    pub to: fn(&[u8]) -> Result<serde_json::Value>,
    pub from: fn(serde_json::Value) -> Result<Vec<u8>>,
}

/// An endpoint's function with its types erased; bytes are [`wire::codec`]'s.
#[derive(Clone)]
pub enum Run {
    Command(Arc<CommandFn>),
    Query(Arc<QueryFn>),
    Gather {
        /// One group's part of a page.
        part: Arc<PartFn>,
        order: Order,
        /// What the request asks for; its limit is checked.
        wanted: fn(&[u8]) -> Result<Wanted>,
        /// The merged page as a response.
        page: fn(Vec<Gathered>, String) -> Result<Vec<u8>>,
        /// A line's item as JSON and back, for nodes whose types are of another version.
        item: ItemJson,
    },
    Local(Arc<LocalFn>),
    Handler(Arc<HandlerFn>),
    Stream(Arc<StreamFn>),
    /// Declared, and answered with 501 and this sentence.
    NotYet(&'static str),
}

/// A row that does not decode: damage, or a newer program wrote it. Never the caller's fault.
pub(crate) fn broken_row(table: &str, why: impl std::fmt::Display) -> Error {
    wire::error::reasons::STORAGE.refuse(format!("a row of table {table} does not decode: {why}"))
}
