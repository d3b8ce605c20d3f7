//! The node's side of the engine. It admits queries, and enforces their time limit.

use crate::{ROLE, frame};
use futures::future::BoxFuture;
use serde::Serialize;
use serde::de::DeserializeOwned;
use service_support_sql::{
    Answer, Batch, Comparisons, Engine, Needed, Query, SQL_FAILED, SQL_MEMORY_LIMIT, SQL_TIME_LIMIT, Session,
};
use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::process::Child;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, timeout, timeout_at};
use wire::Error;
use wire::error::reasons::OVERLOADED;

/// The most memory that one query gets, however large the node's budget is.
const QUERY_BYTES_MAX: u64 = 1 << 30;
/// The budget divided by this is the most memory that one query gets.
const BUDGET_DIVISOR: u64 = 4;
/// How many queries a node runs at once.
const QUERIES_MAX: usize = 4;
/// How many of them may belong to one account.
const ACCOUNT_QUERIES_MAX: usize = 2;

pub struct Supervisor {
    query_bytes: OnceLock<u64>,
    turns: Arc<Semaphore>,
    account_turns: Mutex<BTreeMap<Arc<str>, Arc<Semaphore>>>,
}

impl Default for Supervisor {
    fn default() -> Supervisor {
        let turns = Arc::new(Semaphore::new(QUERIES_MAX));
        Supervisor { query_bytes: OnceLock::new(), turns, account_turns: Mutex::default() }
    }
}

impl Supervisor {
    fn turns_of(&self, account: Arc<str>) -> Arc<Semaphore> {
        let mut accounts = self.account_turns.lock().unwrap_or_else(PoisonError::into_inner);
        accounts.retain(|_, turns| Arc::strong_count(turns) > 1);
        accounts
            .entry(wire::installation::host(&account).into())
            .or_insert_with(|| Arc::new(Semaphore::new(ACCOUNT_QUERIES_MAX)))
            .clone()
    }

    async fn take_turn(&self, account: Arc<str>) -> Option<[OwnedSemaphorePermit; 2]> {
        let of_account = self.turns_of(account).acquire_owned().await.ok()?;
        Some([of_account, self.turns.clone().acquire_owned().await.ok()?])
    }
}

impl Engine for Supervisor {
    fn set_memory_budget(&self, bytes: u64) {
        self.query_bytes.get_or_init(|| QUERY_BYTES_MAX.min(bytes / BUDGET_DIVISOR));
    }

    fn start(&self, account: Arc<str>, time: Duration) -> BoxFuture<'_, Result<Box<dyn Session>, Error>> {
        Box::pin(async move {
            let due = Instant::now() + time;
            // A query that started later would be blamed for the time that it had waited.
            let turn = timeout(time / 2, self.take_turn(account)).await.ok().flatten();
            let busy = || OVERLOADED.refuse("too many SQL queries are running on this node").retry_after_ms(1000);
            let _turn = turn.ok_or_else(busy)?;
            let child = confine::child(ROLE).and_then(|mut command| command.spawn());
            let child = child.map_err(|why| SQL_FAILED.because(format!("cannot start the process for SQL: {why}")))?;
            let comparisons = Comparisons::default();
            let memory_bytes = self.query_bytes.get().copied().unwrap_or(QUERY_BYTES_MAX);
            Ok(Box::new(Process { child, comparisons, memory_bytes, time, due, _turn }) as Box<dyn Session>)
        })
    }
}

/// The process of one query. Dropping it kills the process.
struct Process {
    child: Child,
    comparisons: Comparisons,
    memory_bytes: u64,
    time: Duration,
    due: Instant,
    _turn: [OwnedSemaphorePermit; 2],
}

impl Process {
    async fn send(&mut self, message: impl Serialize) -> Result<(), Error> {
        let frame = frame::encode(&message).map_err(crashed)?;
        let input = self.child.stdin.as_mut().expect("the child's input is a pipe");
        match timeout_at(self.due, input.write_all(&frame)).await {
            Ok(Ok(())) if Instant::now() < self.due => Ok(()),
            // The child may have sent an error before it exited.
            Ok(Err(why)) => self.receive::<()>().await.and_then(|()| Err(crashed(why))),
            _ => Err(self.too_slow()),
        }
    }

    async fn receive<T: DeserializeOwned>(&mut self) -> Result<T, Error> {
        let output = self.child.stdout.as_mut().expect("the child's output is a pipe");
        let read = async {
            let mut body = frame::buffer(output.read_u32_le().await?)?;
            output.read_exact(&mut body).await?;
            frame::decode::<Result<T, Error>>(&body)
        };
        let reply = timeout_at(self.due, read).await;
        let reply = reply.map_err(|_| self.too_slow())?.map_err(crashed)?;
        reply.map_err(|error| if error.is(&SQL_MEMORY_LIMIT) { self.too_large() } else { error })
    }

    fn too_large(&self) -> Error {
        let remedy = if self.memory_bytes < QUERY_BYTES_MAX { ", or raise the node's memory budget" } else { "" };
        SQL_MEMORY_LIMIT.because(format!(
            "the query reached its memory limit of {} MiB. Name only the columns that you need{remedy}",
            self.memory_bytes >> 20
        ))
    }

    fn too_slow(&self) -> Error {
        SQL_TIME_LIMIT.because(format!(
            "the query reached its time limit of {:.1} seconds. A call can ask for up to 60 seconds, over HTTP with the \
             header Commons-Timeout-Ms",
            self.time.as_secs_f64()
        ))
    }
}

impl Session for Process {
    fn set_comparisons(&mut self, comparisons: Comparisons) {
        self.comparisons = comparisons;
    }

    fn memory_limit(&self) -> Option<u64> {
        Some(self.memory_bytes)
    }

    fn lower_memory_limit(&mut self, bytes: u64) {
        self.memory_bytes = self.memory_bytes.min(bytes);
    }

    fn prepare(&mut self, query: Query) -> BoxFuture<'_, Result<Vec<Needed>, Error>> {
        Box::pin(async move {
            let comparisons = std::mem::take(&mut self.comparisons);
            self.send(frame::Start { query, comparisons, memory_bytes: self.memory_bytes }).await?;
            self.receive().await
        })
    }

    fn load(&mut self, batch: Batch) -> BoxFuture<'_, Result<(), Error>> {
        Box::pin(self.send(Some(batch)))
    }

    fn finish(&mut self) -> BoxFuture<'_, Result<Answer, Error>> {
        Box::pin(async move {
            self.send(None::<Batch>).await?;
            self.receive().await
        })
    }
}

fn crashed(error: io::Error) -> Error {
    tracing::warn!(%error, "the process of an SQL query ended without an answer");
    SQL_FAILED.because("the process that ran the query ended without an answer; the machine may be short of memory")
}
