//! Takes a query's memory from the node's pool.
//!
//! Most queries need far less than their limit, and reserving all of it would keep other work waiting. A query
//! therefore starts with a part. If it needs more, it waits for its whole limit and runs again. A query changes nothing,
//! so it can also give up its memory to smaller work.

use sdk::memory::{Kind, Reservation, WorkMemory};
use sdk::prelude::*;
use service_support_sql::Session;
use std::future::poll_fn;
use std::pin::pin;
use std::task::Poll;
use std::time::Duration;

const CHECKED_EVERY: Duration = Duration::from_secs(1);
/// A query gives way when this many checks in a row have found smaller work waiting for its memory.
const CHECKS_MAX: u32 = 3;

/// How much of its limit a run of a query gets.
#[derive(Clone, Copy, PartialEq)]
pub enum Extent {
    /// An eighth of the limit, which the query never has to give up.
    Least,
    /// A quarter of the pool's free memory, within the other two extents.
    Part,
    Whole,
}

/// The memory of one run of a query.
pub struct QueryMemory {
    /// This is `None` if the engine enforces no limit.
    reservation: Option<Reservation>,
    extent: Extent,
    pub is_whole: bool,
}

impl QueryMemory {
    /// Waits for the memory of a session, for at most `time`.
    pub async fn reserve(cx: &Cx, session: &mut dyn Session, extent: Extent, time: Duration) -> Result<QueryMemory> {
        let Some(limit) = session.memory_limit() else {
            return Ok(QueryMemory { reservation: None, extent, is_whole: true });
        };
        let memory = WorkMemory::of(cx);
        let bytes = match extent {
            Extent::Least => limit / 8,
            Extent::Part => ((memory.pool().capacity() - memory.pool().used_bytes()) / 4).clamp(limit / 8, limit),
            Extent::Whole => limit,
        };
        // The engine's process and percentiles need memory beyond the limit.
        let reservation = memory.wait_for(cx, time, Kind::Computation, bytes + bytes / 8).await?;
        session.lower_memory_limit(bytes);
        Ok(QueryMemory { reservation: Some(reservation), extent, is_whole: bytes == limit })
    }

    /// Returns when the query should give way to other work.
    async fn until_needed(&self, cx: &Cx) {
        let Some(reservation) = self.reservation.as_ref().filter(|_| self.extent != Extent::Least) else {
            return std::future::pending().await;
        };
        let mut checks = 0;
        while checks < CHECKS_MAX {
            cx.sleep(CHECKED_EVERY).await;
            checks = if reservation.is_in_the_way() { checks + 1 } else { 0 };
        }
    }

    /// Returns the result of `run`, or `None` if the query has given way.
    pub async fn run<T>(&self, cx: &Cx, run: impl Future<Output = T>) -> Option<T> {
        let (mut run, mut needed) = (pin!(run), pin!(self.until_needed(cx)));
        poll_fn(|context| match run.as_mut().poll(context) {
            Poll::Ready(result) => Poll::Ready(Some(result)),
            Poll::Pending => needed.as_mut().poll(context).map(|()| None),
        })
        .await
    }
}
