//! Records the operations of all clients against one clock.

use super::{Answer, Event, Operation};
use anyhow::Result;
use std::future::Future;
use std::time::Instant;

/// Timestamps the operations of clients. Clones share the clock.
#[derive(Clone, Debug)]
pub struct Recorder {
    began: Instant,
}

impl Default for Recorder {
    fn default() -> Recorder {
        Recorder { began: Instant::now() }
    }
}

impl Recorder {
    /// Returns the nanoseconds since the recorder was created.
    pub fn now_ns(&self) -> u64 {
        self.began.elapsed().as_nanos() as u64
    }

    /// Records a call and its outcome. If `call` returns `None`, because it certainly did not and will not run, nothing
    /// is recorded.
    pub async fn record(
        &self,
        client: usize,
        key: &str,
        operation: Operation,
        call: impl Future<Output = Result<Option<Answer>>>,
    ) -> Result<Option<Event>> {
        let called_ns = self.now_ns();
        let answer = call.await?;
        let returned_ns = self.now_ns();
        Ok(answer.map(|answer| Event { client, key: key.into(), operation, called_ns, returned_ns, answer }))
    }
}
