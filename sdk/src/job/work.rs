//! Runs one attempt of a job on this node.

use super::JOB_UNKNOWN;
use super::events::{self, JobEvent, JobRequest, JobResponse, OVER, WorkRequest};
use super::failure::Declarations;
use super::once::OnceEffects;
use crate::runtime::{Envelope, JobFn};
use crate::{Cx, Result, Time, trace};
use futures::FutureExt;
use futures::future::{Either, select};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::collections::BTreeMap;
use std::ops::Deref;
use std::panic::AssertUnwindSafe;
use std::pin::pin;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use wire::{Bytes, Endpoint, Outcome, codec, error::reasons};

/// How often an attempt renews its lease.
const RENEW: Duration = Duration::from_secs(3);
/// The delays before an event with an unknown outcome is sent again.
const AGAIN: [Duration; 3] = [Duration::from_millis(50), Duration::from_millis(200), Duration::from_millis(800)];
/// An attempt stops if it could not renew its lease for this long. This makes it stop before the next attempt can
/// begin.
const SILENT_MAX: Duration = Duration::from_secs(8);

/// The context of a job's attempt. Calls to endpoints ([`Cx::call`]) take effect once across all attempts, provided
/// that every attempt makes the same calls in the same order.
pub struct Job {
    cx: Cx,
    reporter: Reporter,
    request: WorkRequest,
    failures: u32,
    steps: Mutex<BTreeMap<String, Option<Bytes>>>,
    declared: Arc<Mutex<Declarations>>,
}

/// Sends an attempt's events to the job's row.
#[derive(Clone)]
struct Reporter {
    cx: Cx,
    service: &'static str,
    attempt: JobRequest,
}

impl Deref for Job {
    type Target = Cx;

    fn deref(&self) -> &Cx {
        &self.cx
    }
}

impl Job {
    /// Returns the job's unique id, which is the same in all attempts. An external receiver can use it to detect
    /// duplicates.
    pub fn id(&self) -> &str {
        &self.request.id
    }

    /// Returns the number of this attempt, starting at 1.
    pub fn attempt(&self) -> u32 {
        self.request.attempt
    }

    /// Returns how many earlier attempts ended with an error.
    pub fn failures(&self) -> u32 {
        self.failures
    }

    /// Declares that the job's [`Retry`](crate::Retry) applies if this attempt fails, whatever the error's status is.
    /// An effect of [`Job::run_once`] is still never repeated.
    pub fn retry_any_error(&self) {
        self.declared.lock().unwrap_or_else(PoisonError::into_inner).retries_any_error = true;
    }

    /// Declares that this attempt, which is about to fail, has changed nothing. A job ends as *unknown* if it is still
    /// waiting a week after an attempt, because its calls might take effect again. This attempt is exempt from that.
    pub fn declare_no_effect(&self) {
        self.declared.lock().unwrap_or_else(PoisonError::into_inner).had_no_effect = true;
    }

    /// Declares that a command of this attempt has cancelled or replaced the job. The attempt then saves the commit that
    /// would report its result. Its remaining work needs no lease, and is not repeated if it fails.
    #[doc(hidden)]
    pub fn declare_ended(&self) {
        self.declared.lock().unwrap_or_else(PoisonError::into_inner).is_ended = true;
    }

    /// Returns the error that ends an attempt which has changed nothing and must wait for its turn. The next attempt
    /// begins after `wait`, and no retry is used up.
    #[doc(hidden)]
    pub fn postpone(&self, wait: Duration) -> wire::Error {
        let mut declared = self.declared.lock().unwrap_or_else(PoisonError::into_inner);
        declared.had_no_effect = true;
        declared.postponed_ms = Some(wait.as_millis() as u64);
        reasons::OVERLOADED.refuse("the job is waiting for its turn")
    }

    /// Returns whether an earlier attempt may have had an effect.
    #[doc(hidden)]
    pub fn is_repeated(&self) -> bool {
        self.attempt() > 1 && self.known(events::UNTOUCHED).is_none()
    }

    /// Lets a slow attempt outlast a longer outage of its group. The loss of its node is then noticed later too.
    #[doc(hidden)]
    pub fn lengthen_lease(&self) {
        self.declared.lock().unwrap_or_else(PoisonError::into_inner).has_long_lease = true;
    }

    /// Runs an external effect at least once and records its result, which later attempts get without running it. If
    /// the attempt is interrupted, the next one repeats the effect; the receiver can detect that from [`Job::id`] and
    /// the step's name. `step` must be unique within the job.
    pub async fn run<T, F>(&self, step: &str, effect: F) -> Result<T>
    where
        T: Serialize + DeserializeOwned,
        F: Future<Output = Result<T>>,
    {
        match self.known(step) {
            Some(Some(result)) => read(&result),
            _ => self.keep(step, effect.await?).await,
        }
    }

    /// Runs an external effect like [`Job::run`], but at most once, by first recording that it begins. If the attempt
    /// is interrupted, or the effect fails with an outcome other than `not_run`, the job ends as *unknown* and is not
    /// retried.
    pub async fn run_once<T, F>(&self, step: &str, effect: F) -> Result<T>
    where
        T: Serialize + DeserializeOwned,
        F: Future<Output = Result<T>>,
    {
        match self.known(step) {
            Some(Some(result)) => return read(&result),
            Some(None) => return Err(unsure(step, "the attempt that began it was cut off")),
            None => {}
        }
        self.reporter.report(JobEvent::StepBegun, step, Bytes::default()).await?;
        // If this future is dropped and the step is tried again, for example after a timeout, it must count as begun.
        self.lock().insert(step.into(), None);
        let effects = self.cx.node_context().resources().get_or_default::<OnceEffects>();
        let _running = effects.begin(self.cx.account(), self.reporter.service);
        match effect.await {
            Ok(result) => self.keep(step, result).await,
            Err(error) if error.outcome == Outcome::NotRun => {
                self.reporter.report(JobEvent::StepNot, step, Bytes::default()).await?;
                self.lock().remove(step);
                Err(error)
            }
            Err(error) => Err(unsure(step, &error.detail)),
        }
    }

    async fn keep<T: Serialize>(&self, step: &str, result: T) -> Result<T> {
        let bytes = codec::encode(&result).map_err(|e| reasons::BAD_BODY.refuse(format!("step {step}: {e}")))?;
        self.reporter.report(JobEvent::StepEnded, step, Bytes(bytes.clone())).await?;
        self.lock().insert(step.into(), Some(Bytes(bytes)));
        Ok(result)
    }

    fn known(&self, step: &str) -> Option<Option<Bytes>> {
        self.lock().get(step).cloned()
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, BTreeMap<String, Option<Bytes>>> {
        self.steps.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Reporter {
    async fn report(&self, word: JobEvent, step: &str, result: Bytes) -> Result<JobResponse> {
        self.send(JobRequest { word, step: step.into(), result, ..self.attempt.clone() }).await
    }

    /// Sends an event. Events are idempotent, so one with an unknown outcome is sent again.
    async fn send(&self, event: JobRequest) -> Result<JobResponse> {
        for wait in AGAIN {
            match self.cx.call_as(events::of::<JobRequest>(self.service), event.clone()).await {
                Err(error) if error.outcome == Outcome::Unknown => self.cx.sleep(wait).await,
                result => return result,
            }
        }
        self.cx.call_as(events::of::<JobRequest>(self.service), event).await
    }

    /// Renews the lease, and returns when it is lost. `renewed_at` is a time before the last successful renewal was
    /// requested.
    async fn renew(&self, renewed_at: Time, declared: &Mutex<Declarations>) {
        let mut ends = renewed_at.plus(SILENT_MAX);
        loop {
            self.cx.sleep(RENEW.min(self.cx.node_context().now().until(ends))).await;
            let asked = self.cx.node_context().now();
            // Check the deadline here too, because renewals may be rejected so quickly that the timeout below never
            // fires.
            if asked >= ends {
                return;
            }
            // A late reply does not count as a renewal, because another attempt may already be running by then.
            let late = self.cx.sleep(asked.until(ends));
            let is_long = declared.lock().unwrap_or_else(PoisonError::into_inner).has_long_lease;
            let (code, extension) =
                if is_long { (events::LONG_LEASE_CODE, events::LEASE_EXTENSION) } else { (0, Duration::ZERO) };
            let renewal = JobRequest { word: JobEvent::Renew, code, ..self.attempt.clone() };
            match select(pin!(self.send(renewal)), pin!(late)).await {
                Either::Left((Ok(_), _)) => ends = asked.plus(SILENT_MAX + extension),
                // The group may have no leader at the moment, so the next renewal may succeed.
                Either::Left((Err(error), _)) if !error.is(&OVER) => {}
                Either::Left(_) | Either::Right(_) => return,
            }
        }
    }
}

/// Begins the attempt, runs the job's code and reports the result. After an error, the attempt's events are rejected.
pub(super) async fn work(
    cx: Cx,
    service: &'static str,
    request: WorkRequest,
    jobs: &[(Endpoint, Arc<JobFn>)],
) -> Result<()> {
    let WorkRequest { entity, name, id, attempt } = request.clone();
    let attempt = JobRequest { entity, name, id, attempt, ..JobRequest::default() };
    let reporter = Reporter { cx: cx.clone(), service, attempt };
    let asked = cx.node_context().now();
    let JobResponse { endpoint, body, steps, failures } =
        reporter.report(JobEvent::Begin, "", Bytes::default()).await?;
    let known = jobs.iter().find(|(known, _)| known.name == endpoint);
    let steps = Mutex::new(steps.into_iter().collect());
    let cx = cx.under(&format!(" job {}", request.id)).in_background();
    let declared = Arc::new(Mutex::new(Declarations::default()));
    let job = Job { cx, reporter: reporter.clone(), request, failures, steps, declared: declared.clone() };
    let code = async {
        let Some((endpoint, run)) = known else {
            let detail = format!("this node's binary has no job {endpoint}");
            return Err(reasons::NOT_RUN.refuse(detail));
        };
        let (context, body) = (trace::of_body(&body.0), Envelope::request(endpoint, &body.0)?);
        match AssertUnwindSafe(trace::within(context, run(job, body.into()))).catch_unwind().await {
            Ok(ended) => ended,
            Err(_) => Err(reasons::PANICKED.refuse("the job's code failed")),
        }
    };
    let declarations = || *declared.lock().unwrap_or_else(PoisonError::into_inner);
    let ended = match select(pin!(code), pin!(reporter.renew(asked, &declared))).await {
        Either::Left((ended, _)) => ended,
        Either::Right(((), code)) if declarations().is_ended => code.await,
        Either::Right(_) => return Err(OVER.because("the attempt lost its lease")),
    };
    if declarations().is_ended {
        return ended;
    }
    reporter.send(events::ended(reporter.attempt.clone(), ended, declarations())).await.map(drop)
}

fn read<T: DeserializeOwned>(result: &Bytes) -> Result<T> {
    codec::decode(&result.0).map_err(|e| reasons::STORAGE.refuse(format!("a step's result does not decode: {e}")))
}

fn unsure(step: &str, why: &str) -> wire::Error {
    let detail = format!("step {step} may have happened: {why}");
    JOB_UNKNOWN.refuse(detail).with_outcome(Outcome::Unknown)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fetch::{Fetch, Fetched, Url};
    use crate::runtime::{Caller, NodeServices, Subscription};
    use crate::{NodeContext, Stamp};
    use futures::future::BoxFuture;

    /// A fake node that loses contact with the cluster once an attempt has begun. Its calls hang or are rejected
    /// immediately, while its clock advances.
    struct CutOff(Mutex<Time>, bool);

    impl Caller for CutOff {
        fn links(&self) -> crate::public::Links {
            unreachable!("the test's job does not call links()")
        }

        fn call(&self, _: Endpoint, body: bytes::Bytes) -> BoxFuture<'static, Result<bytes::Bytes>> {
            let (asked, refuses): (JobRequest, _) = (wire::endpoint::decode(&body).unwrap(), self.1);
            Box::pin(async move {
                if asked.word != JobEvent::Begin && refuses {
                    return Err(reasons::NO_QUORUM.refuse("cut off"));
                }
                if asked.word != JobEvent::Begin {
                    futures::future::pending::<()>().await;
                }
                let (endpoint, body) = ("Chore".into(), Bytes(b"{}".to_vec()));
                Ok(wire::endpoint::encode(&JobResponse { endpoint, body, ..Default::default() })?.into())
            })
        }

        fn under(&self, _: &str) -> Arc<dyn Caller> {
            Arc::new(CutOff(Mutex::default(), false))
        }

        fn follow(
            &self,
            _: Endpoint,
            _: bytes::Bytes,
            _: bytes::Bytes,
            _: Duration,
        ) -> BoxFuture<'static, Result<bytes::Bytes>> {
            unreachable!("the test's job does not call follow()")
        }

        fn publish(&self, _: &'static str, _: String, _: bytes::Bytes) -> BoxFuture<'static, Result<()>> {
            unreachable!("the test's job does not call publish()")
        }

        fn listen(&self, _: &'static str, _: String) -> BoxFuture<'static, Result<Box<dyn Subscription>>> {
            unreachable!("the test's job does not call listen()")
        }
    }

    impl NodeServices for CutOff {
        fn now(&self) -> Time {
            *self.0.lock().unwrap()
        }
        fn sleep(&self, time: Duration) -> BoxFuture<'static, ()> {
            let mut now = self.0.lock().unwrap();
            *now = now.plus(time);
            Box::pin(async {})
        }
        fn fill(&self, _: &mut [u8]) {}
        fn node(&self) -> u64 {
            1
        }
        fn public_url(&self) -> &str {
            ""
        }
        fn worker(&self) -> Result<u16> {
            Ok(0)
        }
        fn stamp(&self, _: &'static str, _: Duration, _: u64) -> Result<Stamp> {
            panic!("the test's job does not call this method")
        }
        fn fetch(&self, _: Fetch, _: Url) -> BoxFuture<'static, Result<Fetched>> {
            panic!("the test's job does not call this method")
        }
    }

    #[test]
    fn an_attempt_whose_renewals_hang_stops_before_its_lease_expires() {
        stops(false);
    }

    #[test]
    fn an_attempt_whose_renewals_are_rejected_stops_before_its_lease_expires() {
        stops(true);
    }

    fn stops(refuses: bool) {
        let node = Arc::new(CutOff(Mutex::default(), refuses));
        let cx = Cx::new(node.clone(), NodeContext::new(node.clone()));
        let mut endpoint = events::of::<WorkRequest>("demo");
        endpoint.name = "Chore";
        let run: Arc<JobFn> = Arc::new(|_, _| Box::pin(futures::future::pending()));
        // The attempt must stop without waiting for replies to its events, so a single poll has to finish it.
        let ended = work(cx, "demo", WorkRequest::default(), &[(endpoint, run)]).now_or_never();
        let error = ended.expect("the attempt should have stopped").unwrap_err();
        assert!(error.is(&OVER), "{error}");
        assert!(node.now() < Time::default().plus(events::LEASE), "{:?}", node.now());
    }
}
