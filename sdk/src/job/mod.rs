//! Durable jobs: async code that a command starts, that some node runs, and that survives that node (P12).
//!
//! A job is a row of the entity that started it, and a timer. The timer's command leases the job to an attempt and has
//! it launched; the attempt renews its lease while it works. An attempt that is cut off, by a crash or by leadership
//! that went, stops renewing, and the timer starts the next. What an attempt did is not done again by the next: calls
//! to other endpoints are kept under the job's id, outside effects in its journal ([`Job::run`], [`Job::run_once`]).

mod row;
mod words;
mod work;

use crate::runtime::JobFn;
use crate::{Cx, Read, Request, Result, Tx};
pub use row::{JOBS, JobState, JobSummary};
use row::{Row, Stored};
use std::sync::Arc;
use std::time::Duration;
use wire::endpoint::kind;
use wire::{Endpoint, Key, Reason, error::reasons};
pub(crate) use words::add;
pub use work::Job;

/// An effect of the job may have happened or not, and it is none that may happen twice.
pub const JOB_UNKNOWN: Reason = Reason::internal("job_unknown");

/// Attempts that end without a word, their nodes having died under them: so many, and the job has failed.
const LAUNCHES_MAX: u32 = 100;
/// So long the calls of a job are found again by its later attempts; none begins when that is nearly over.
pub const JOB_CALLS_KEPT: Duration = Duration::from_secs(7 * 86_400);

/// How often a job that fails is tried again. Errors with a code below 500 are final at once, 429 aside.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Retry {
    waits_ms: Vec<u64>,
}

impl Retry {
    pub fn never() -> Retry {
        Retry { waits_ms: vec![] }
    }

    /// After each failure the next of these waits, until there is none.
    pub fn after(waits: &[Duration]) -> Retry {
        Retry { waits_ms: waits.iter().map(|wait| wait.as_millis() as u64).collect() }
    }
}

/// A job that this command has started.
pub struct Started<'t, 'a> {
    tx: &'t mut Tx<'a>,
    name: &'t str,
}

impl<'a> Tx<'a> {
    /// Starts the job that `request` is for, once this command is committed: an `internal Handler` of this service, given to
    /// [`crate::Service::job`]. It runs as the account of this command. A job of the same `name` of this entity is replaced:
    /// what it has begun may still happen outside, its end is not heard.
    pub fn start<'t, R: Request<Kind = kind::Handler>>(
        &'t mut self,
        name: &'t str,
        request: R,
        retry: Retry,
    ) -> Result<Started<'t, 'a>> {
        assert!(R::INTERNAL && R::SERVICE == self.service(), "a job is an internal handler of its own service");
        let body = serde_json::to_vec(&request).map_err(|e| reasons::BAD_BODY.refuse(e.to_string()))?;
        let row = Row::new(self.new_id(), Stored::new(R::ENDPOINT, body), retry.waits_ms);
        row.write(self, name)?;
        words::dispatch_at(self, name, &row, self.now())?;
        Ok(Started { tx: self, name })
    }

    /// No error when there is none. What it has begun may still happen outside; its end is not heard.
    pub fn cancel_job(&mut self, name: &str) -> Result<()> {
        row::delete(self, name);
        self.cancel_timer(&words::timer(name))
    }

    /// How the job of this name stands; `None` = there is none, or it has ended well.
    pub fn job(&self, name: &str) -> Result<Option<JobState>> {
        Ok(Row::read(self, name)?.map(|row| row.state))
    }
}

impl crate::View<'_> {
    /// As [`Tx::job`].
    pub fn job(&self, name: &str) -> Result<Option<JobState>> {
        Ok(Row::read(self, name)?.map(|row| row.state))
    }
}

impl Started<'_, '_> {
    /// Should the job fail for good, this runs on the entity that started it: an `internal` command of the service. Its field
    /// `why`, a string, is filled in with the last error.
    pub fn if_failed<R: Request<Kind = kind::Command>>(self, request: R) -> Result<()> {
        assert!(R::INTERNAL && R::SERVICE == self.tx.service(), "it is an internal command of its own service");
        assert!(request.key() == Key::Entity(self.tx.key().into()), "it is a command of the job's own entity");
        let body = serde_json::to_value(&request).map_err(|e| reasons::BAD_BODY.refuse(e.to_string()))?;
        assert!(body.get("why").is_some_and(|why| why.is_string()), "it has a field `why`, a string");
        let mut row = Row::read(self.tx, self.name)?.expect("it was just written");
        row.if_failed = Some(Stored::new(R::ENDPOINT, body.to_string().into_bytes()));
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

/// Whoever calls a job as if it were a handler.
pub(crate) fn not_called(_: Cx, _: bytes::Bytes) -> futures::future::BoxFuture<'static, Result<Vec<u8>>> {
    Box::pin(async { Err(reasons::NO_SUCH_ENDPOINT.refuse("this is a job: commands start it, nobody calls it")) })
}
