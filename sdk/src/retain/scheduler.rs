//! Decides when the request ids of an entity's failed work are extended.
//!
//! A service names each piece of work, such as an event or a dead letter, and gives it a place in the entity's queue.
//! One job extends the work that is due, in batches.

use super::RetainRequest;
use crate::{Job, JobState, Key, Read, Request, Result, Retry, Service, Table, Time, Tx};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::marker::PhantomData;
use std::time::Duration;
use wire::endpoint::kind;

/// The name of the job, and of the timer that starts it.
const JOB: &str = "retain";
/// The name of [`ExtendIds`] in a job's row.
pub(crate) const JOB_ENDPOINT: &str = "~ExtendIds";
const BATCH_MAX: usize = 100;
/// The delay after the job has failed.
const RETRY_AFTER: Duration = Duration::from_secs(10);

/// The next extension of each piece of work.
static PLANS: Table<String, Plan> = Table::new("retain_plans");
/// The names of that work, by [`Plan::due`].
static QUEUE: Table<(i64, String), ()> = Table::new("retain_queue");

#[derive(Clone, Serialize, Deserialize)]
struct Plan {
    due: Time,
    /// A random number, by which the job notices that the work has failed again or has ended meanwhile.
    revision: u64,
}

/// The failed work of one service.
pub trait FailedWork: Clone + Default + Send + Sync + 'static {
    const SERVICE: &'static str;
    /// How long an extension lasts.
    const EXTENDED_FOR: Duration;

    /// Returns the request ids of a piece of work, or `None` if it has ended.
    fn ids(tx: &Tx, work: &str) -> Result<Option<Ids>>;

    /// Records an extension, and returns the time until the next one, if another is needed.
    fn record(tx: &mut Tx, work: &str, extension: Extension) -> Result<Option<Duration>>;
}

/// The request ids of one piece of work. [`RetainRequest`] describes the fields.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct Ids {
    pub prefixes: Vec<String>,
    pub entities: Vec<(String, String)>,
    pub has_new_input: bool,
}

/// An extension that has been made.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct Extension {
    pub began: Time,
    /// When the ids now expire.
    pub until: Time,
    /// Whether the work has an entity, or any record was found under its prefixes.
    pub is_used: bool,
}

/// A piece of work in a request, with the revision of its plan.
#[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
struct Planned<T> {
    work: String,
    revision: u64,
    details: T,
}

macro_rules! requests {
    ($($(#[$doc:meta])* $kind:ident $name:ident { $field:ident: $type:ty };)*) => {$(
        $(#[$doc])*
        #[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
        #[serde(default, bound(deserialize = "W: Default", serialize = ""))]
        #[schemars(bound = "W: Default", rename = "RetainSchedulerRequest")]
        struct $name<W> {
            entity: String,
            $field: $type,
            #[serde(skip)]
            service: PhantomData<W>,
        }

        impl<W: FailedWork> Request for $name<W> {
            type Response = ();
            type Kind = kind::$kind;
            const SERVICE: &'static str = W::SERVICE;
            const ENDPOINT: &'static str = concat!("~", stringify!($name));
            const KEY: &'static str = "entity";
            const INTERNAL: bool = true;
            const FREES: bool = true;

            fn key(&self) -> Key {
                Key::of(&self.entity)
            }
        }
    )*};
}

requests! {
    /// Starts the job for the work that is due. A timer sends it, and so does a job that has failed with `why`.
    Command BeginExtending { why: String };
    /// The job.
    Handler ExtendIds { batch: Vec<Planned<Ids>> };
    /// Records the result of the job.
    Command EndExtending { batch: Vec<Planned<Extension>> };
}

/// Adds the scheduler's tables and endpoints to a service.
pub fn declare<W: FailedWork>(service: Service) -> Service {
    service.table(&PLANS).table(&QUEUE).command(begin::<W>).job(extend::<W>).command(end::<W>)
}

/// Has a piece of work extended at `due`, or earlier if it has a place in the queue already.
pub fn schedule<W: FailedWork>(tx: &mut Tx, work: &str, due: Time) -> Result<()> {
    let due = remove(tx, work)?.map_or(due, |plan| plan.due.min(due));
    insert(tx, work, due)?;
    start_next_job::<W>(tx)
}

pub fn is_scheduled(tx: &Tx, work: &str) -> Result<bool> {
    Ok(tx.get_at(&PLANS, &work.to_string())?.is_some())
}

/// Ends the extensions of a piece of work.
pub fn cancel<W: FailedWork>(tx: &mut Tx, work: &str) -> Result<()> {
    match remove(tx, work)? {
        Some(plan) if tx.timer(JOB)? == Some(plan.due) => start_next_job::<W>(tx),
        _ => Ok(()),
    }
}

fn insert(tx: &mut Tx, work: &str, due: Time) -> Result<()> {
    // The numbers in requests must fit a signed integer.
    let revision = tx.random() >> 1;
    tx.put_at(&PLANS, &work.to_string(), &Plan { due, revision })?;
    tx.put_at(&QUEUE, &(due.0, work.to_string()), &())
}

fn remove(tx: &mut Tx, work: &str) -> Result<Option<Plan>> {
    let work = work.to_string();
    let Some(plan) = tx.get_at(&PLANS, &work)? else { return Ok(None) };
    tx.delete_at(&PLANS, &work)?;
    tx.delete_at(&QUEUE, &(plan.due.0, work))?;
    Ok(Some(plan))
}

fn begin_request<W: FailedWork>(tx: &Tx) -> BeginExtending<W> {
    BeginExtending { entity: tx.key().into(), ..Default::default() }
}

fn begin<W: FailedWork>(tx: &mut Tx, req: BeginExtending<W>) -> Result<()> {
    if req.why.is_empty() {
        return start_next_job::<W>(tx);
    }
    tx.cancel_job(JOB)?;
    tx.set_timer(JOB, tx.now().plus(RETRY_AFTER), begin_request::<W>(tx))
}

/// Starts the job, or sets its timer if nothing is due. A running job does this itself when it ends.
fn start_next_job<W: FailedWork>(tx: &mut Tx) -> Result<()> {
    if matches!(tx.job(JOB)?, Some(JobState::Waiting | JobState::Running)) {
        return Ok(());
    }
    let now = tx.now().max(tx.fired().unwrap_or_default());
    let waiting = tx.scan(&QUEUE).take(BATCH_MAX)?;
    let mut batch = vec![];
    for ((_, work), ()) in waiting.into_iter().take_while(|((due, _), ())| *due <= now.0) {
        match (tx.get_at(&PLANS, &work)?, W::ids(tx, &work)?) {
            (Some(Plan { revision, .. }), Some(details)) => batch.push(Planned { work, revision, details }),
            _ => _ = remove(tx, &work)?,
        }
    }
    tx.cancel_timer(JOB)?;
    let begin = begin_request::<W>(tx);
    if batch.is_empty() {
        let Some(((due, _), ())) = tx.scan(&QUEUE).first()? else { return Ok(()) };
        return tx.set_timer(JOB, wire::Rfc3339(due), begin);
    }
    let job = ExtendIds::<W> { entity: tx.key().into(), batch, service: PhantomData };
    tx.start(JOB, job, Retry::never())?.if_failed(begin)
}

async fn extend<W: FailedWork>(job: Job, ExtendIds { entity, batch, service }: ExtendIds<W>) -> Result<()> {
    let began = job.node_context().now();
    let empty = RetainRequest::lasting(began, W::EXTENDED_FOR);
    let mut used = vec![];
    for has_new_input in [true, false] {
        let mut request = RetainRequest { has_new_input, ..empty.clone() };
        for ids in batch.iter().map(|planned| &planned.details).filter(|ids| ids.has_new_input == has_new_input) {
            request.prefixes.extend_from_slice(&ids.prefixes);
            request.entities.extend_from_slice(&ids.entities);
        }
        if !request.prefixes.is_empty() || !request.entities.is_empty() {
            used.extend(job.call(request).await?);
        }
    }
    let extended = |Planned { work, revision, details: ids }: Planned<Ids>| {
        let is_used = !ids.entities.is_empty() || ids.prefixes.iter().any(|prefix| used.contains(prefix));
        Planned { work, revision, details: Extension { began, until: empty.until, is_used } }
    };
    let end = EndExtending { entity, batch: batch.into_iter().map(extended).collect(), service };
    // A repeated attempt has other times, so it must not get the stored reply.
    job.under(&format!(" job {} attempt {}", job.id(), job.attempt())).call(end).await
}

fn end<W: FailedWork>(tx: &mut Tx, req: EndExtending<W>) -> Result<()> {
    // Running this command twice does no harm.
    tx.keep_reply_until(tx.now().plus(RETRY_AFTER));
    for Planned { work, revision, details } in req.batch {
        if tx.get_at(&PLANS, &work)?.is_none_or(|plan| plan.revision != revision) {
            continue;
        }
        remove(tx, &work)?;
        if let Some(wait) = W::record(tx, &work, details)? {
            insert(tx, &work, tx.now().plus(wait))?;
        }
    }
    tx.cancel_job(JOB)?;
    start_next_job::<W>(tx)
}
