//! Durable jobs: async code that a command starts, that runs on some node, and that survives the loss of that node
//! (P12).
//!
//! A job is a row and a timer of the entity that started it. The timer's command leases the job to an *attempt* and
//! launches it, and the attempt renews the lease while it works. If a crash or a change of leader interrupts the
//! attempt, the lease expires and the timer starts the next one. Completed work is not repeated: calls to endpoints are
//! deduplicated under the job's id, and external effects are recorded in the job's journal ([`Job::run`],
//! [`Job::run_once`]).

mod events;
mod failure;
mod once;
mod row;
mod work;

use crate::runtime::{JobFn, Order};
use crate::{Backoff, Cx, Read, Request, Result, Tx};
pub(crate) use events::add;
pub use events::{extends_request_ids, waits_for_account};
pub use failure::is_account_blocked;
pub use once::OnceEffects;
pub use row::{JOBS, JobState, JobSummary};
use row::{Row, Stored};
use std::sync::Arc;
use std::time::Duration;
use wire::endpoint::kind;
use wire::{Endpoint, Key, Reason, error::reasons};
pub use work::Job;

/// It is unknown whether an external effect happened, and the effect must not be repeated.
pub const JOB_UNKNOWN: Reason = Reason::internal("job_unknown");

/// A job fails after this many attempts have begun, which bounds retries when its nodes keep dying.
const LAUNCHES_MAX: u32 = 100;
/// How long a job's calls are deduplicated. No attempt starts when this time is nearly over.
pub const JOB_CALLS_KEPT: Duration = Duration::from_secs(7 * 86_400);

/// The retry policy of a job. An error with a status below 500, other than 429, is not retried, unless the job
/// calls [`Job::retry_any_error`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Retry {
    waits_ms: Vec<u64>,
}

impl Retry {
    /// Does not retry.
    pub fn never() -> Retry {
        Retry { waits_ms: vec![] }
    }

    /// Retries once for each of `waits`, after that delay.
    pub fn after(waits: &[Duration]) -> Retry {
        Retry { waits_ms: waits.iter().map(|wait| wait.as_millis() as u64).collect() }
    }

    /// Retries this many times, after the waits of `backoff`.
    pub fn backing_off(backoff: Backoff, retries: usize) -> Retry {
        Retry::after(&Vec::from_iter(backoff.waits().take(retries)))
    }
}

/// A job that this command has started.
pub struct Started<'t, 'a> {
    tx: &'t mut Tx<'a>,
    name: &'t str,
}

impl<'a> Tx<'a> {
    /// Starts a job once this command has committed. `request` belongs to an `internal Handler` of this service that is
    /// registered with [`crate::Service::job`]. The job runs as this command's account.
    ///
    /// It replaces a job of this entity with the same `name`. External effects that the old job has begun may still
    /// happen, but its result is ignored.
    pub fn start<'t, R: Request<Kind = kind::Handler>>(
        &'t mut self,
        name: &'t str,
        request: R,
        retry: Retry,
    ) -> Result<Started<'t, 'a>> {
        assert!(R::INTERNAL && R::SERVICE == self.service(), "a job must be an internal handler of its own service");
        let body = serde_json::to_vec(&request).map_err(|e| reasons::BAD_BODY.refuse(e.to_string()))?;
        let body = crate::trace::stamp(body);
        let row = Row::new(self.new_id(), Stored::new(R::ENDPOINT, body), retry.waits_ms);
        row.write(self, name)?;
        events::dispatch_at(self, name, &row, self.now())?;
        Ok(Started { tx: self, name })
    }

    /// Cancels a job, if it exists. External effects that it has begun may still happen, but its result is ignored.
    pub fn cancel_job(&mut self, name: &str) -> Result<()> {
        row::delete(self, name);
        self.cancel_timer(&events::timer(name))
    }

    /// Returns the names of the entity's jobs. This is for migrations.
    #[doc(hidden)]
    pub fn job_names(&self) -> Result<Vec<String>> {
        let table = crate::section::prefix(self, JOBS);
        let rows = self.raw_scan(table.as_bytes(), &table.end(), Order::Ascending, usize::MAX)?;
        Ok(rows.iter().map(|(key, _)| String::from_utf8_lossy(&key[table.as_bytes().len()..]).into()).collect())
    }

    /// Ends the wait of a job that has called [`Job::postpone`], or whose running attempt is about to call it.
    #[doc(hidden)]
    pub fn wake_job(&mut self, name: &str) -> Result<()> {
        events::wake(self, name)
    }

    /// Returns the state of a job, or `None` if it does not exist or has succeeded.
    pub fn job(&self, name: &str) -> Result<Option<JobState>> {
        Ok(Row::read(self, name)?.map(|row| row.state))
    }
}

impl crate::View<'_> {
    /// See [`Tx::job`].
    pub fn job(&self, name: &str) -> Result<Option<JobState>> {
        Ok(Row::read(self, name)?.map(|row| row.state))
    }
}

impl Started<'_, '_> {
    /// Sets an `internal` command of this service to run on the same entity if the job fails permanently. The request's
    /// string field `why` is set to the last error.
    pub fn if_failed<R: Request<Kind = kind::Command>>(self, request: R) -> Result<()> {
        assert!(R::INTERNAL && R::SERVICE == self.tx.service(), "if_failed needs an internal command of this service");
        assert!(request.key() == Key::Entity(self.tx.key().into()), "if_failed needs a command of the job's entity");
        let body = serde_json::to_value(&request).map_err(|e| reasons::BAD_BODY.refuse(e.to_string()))?;
        assert!(body.get("why").is_some_and(|why| why.is_string()), "the request needs a string field `why`");
        let mut row = Row::read(self.tx, self.name)?.expect("the job's row was just written");
        let body = crate::trace::stamp(body.to_string().into_bytes());
        row.if_failed = Some(Stored::new(R::ENDPOINT, body));
        row.write(self.tx, self.name)
    }
}

/// A job's code with its types erased.
pub(crate) fn erased<R, F, Fut>(f: F) -> (Endpoint, Arc<JobFn>)
where
    R: Request<Kind = kind::Handler>,
    F: Fn(Job, R) -> Fut + Copy + Send + Sync + 'static,
    Fut: Future<Output = Result<()>> + Send + 'static,
{
    let run = move |job, body: bytes::Bytes| -> futures::future::BoxFuture<'static, Result<()>> {
        Box::pin(async move { f(job, wire::endpoint::decode(&body)?).await })
    };
    (Endpoint::of::<R>(), Arc::new(run))
}

/// Rejects an attempt to call a job as if it were a handler.
pub(crate) fn not_called(_: Cx, _: bytes::Bytes) -> futures::future::BoxFuture<'static, Result<Vec<u8>>> {
    Box::pin(async {
        Err(reasons::NO_SUCH_ENDPOINT
            .refuse("this endpoint is a job: commands start it, and it cannot be called directly"))
    })
}
