//! Runs SQL in the real engine. Each of its steps blocks the simulation, and so takes no virtual time.

use futures::future::{BoxFuture, ready};
use sdk::Result;
use service_support_sql::{Answer, Batch, Comparisons, Engine, Needed, Query, Session, SqlEngine};
use std::sync::Arc;
use std::time::Duration;
use tokio::runtime::{Handle, Runtime};

pub fn engine(runtime: &Runtime) -> SqlEngine {
    SqlEngine(Arc::new(BlockingEngine(runtime.handle().clone())))
}

struct BlockingEngine(Handle);

struct BlockingSession(Handle, Box<dyn Session>);

impl Engine for BlockingEngine {
    fn start(&self, account: Arc<str>, time: Duration) -> BoxFuture<'_, Result<Box<dyn Session>>> {
        let started = async move {
            // Each query gets an engine of its own. If it waited for a turn, it would block the queries that have one.
            let engine = node_command::linked::sql_engine().expect("a binary that runs tests has an SQL engine");
            let session = engine.0.start(account, time).await?;
            Ok(Box::new(BlockingSession(self.0.clone(), session)) as Box<dyn Session>)
        };
        complete(&self.0, Box::pin(started))
    }
}

impl Session for BlockingSession {
    fn set_comparisons(&mut self, comparisons: Comparisons) {
        self.1.set_comparisons(comparisons);
    }

    fn prepare(&mut self, query: Query) -> BoxFuture<'_, Result<Vec<Needed>>> {
        complete(&self.0, self.1.prepare(query))
    }

    fn load(&mut self, batch: Batch) -> BoxFuture<'_, Result<()>> {
        complete(&self.0, self.1.load(batch))
    }

    fn finish(&mut self) -> BoxFuture<'_, Result<Answer>> {
        complete(&self.0, self.1.finish())
    }
}

/// Runs `step` to its end. It uses another thread, because the simulation may itself run inside the runtime.
fn complete<T: Send + 'static>(runtime: &Handle, step: BoxFuture<'_, T>) -> BoxFuture<'static, T> {
    let joined = std::thread::scope(|scope| scope.spawn(|| runtime.block_on(step)).join());
    Box::pin(ready(joined.unwrap_or_else(|panic| std::panic::resume_unwind(panic))))
}
