//! Invocations that may be retried.
//!
//! Each invocation that has a request id is an entity of its own. It holds the response once an attempt has succeeded,
//! and the journal until then.

pub use crate::attempts::{Attempts, GuestService};
pub use crate::visitors::is_unguessable;

use crate::announcement::Announcement;
use crate::attempts::{ATTEMPTS, OVERFLOW, Start};
use crate::effects::{Effects, OlderAttempts, Policy, StepOptions, Success, has_run, not_stored};
use crate::endpoint::Contract;
use crate::gateway::{Context, Invoker};
use crate::http::{HttpResponse, Serve};
use crate::journal::entry::{Caller, digest};
use crate::journal::rows::{self, Store};
use crate::{running, visitors};
use sdk::retain::RetainRequest;
use sdk::{Bytes, Cx, Result, Service, Tx, hex};
use serde::Serialize;
use sha2::{Digest, Sha256};
use std::marker::PhantomData;
use std::ops::ControlFlow;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;
use wire::endpoint::encode;

/// How long the writes of an attempt stay protected after a suspension or a quota has interrupted it.
const BLOCKED_RETENTION: Duration = Duration::from_secs(60 * 86_400);

/// Adds the rows and the internal endpoints to a service.
pub fn declare<S: GuestService>(service: Service) -> Service {
    let service = service.row(&ATTEMPTS).row(&OVERFLOW).command(|_: &mut Tx, _: Start<S>| Ok(()));
    running::declare::<S>(rows::declare::<S>(service))
}

wire::api_types! {
    /// What a workflow knows about the attempts of one of its steps.
    pub struct Step {
        /// Whether the step may run only once.
        pub once: bool,
        /// Whether an earlier attempt may have begun.
        pub is_retry: bool,
        /// Whether the step has `retry: "afresh"`.
        pub is_afresh: bool,
        /// The number of an operator's request to empty the journal, or 0. Each request takes effect once.
        pub empty_for: u32,
        /// Whether that request applies even if it can repeat a payment.
        pub is_forced: bool,
    }
}

/// An invocation that may be retried.
pub struct Retriable<'a, S> {
    cx: &'a Cx,
    invoker: Invoker,
    label: Option<String>,
    /// The invocation's entity, or `None` if nothing is stored for it.
    entity: Option<String>,
    /// The entity that holds the journal instead, if a visitor is signed in or their retry may have other headers.
    stable_entity: Option<String>,
    is_signed_in: bool,
    /// The request id for the writes of a signed-in visitor, if other users may have chosen the same key.
    id_of_user: Option<String>,
    caller: Caller,
    /// The digest of the request, if a retry must repeat it.
    request: Bytes,
    is_visitor: bool,
    /// Whether a retry waits for an attempt that is still running.
    is_joinable: bool,
    policy: Policy,
    step: Step,
    announcement: Announcement,
    /// The announcement of an invocation that a job has called.
    job_announcement: Announcement,
    contract: Option<Arc<dyn Contract>>,
    service: PhantomData<S>,
}

impl Effects {
    /// Returns whether a successful attempt has stored its response, so that a retry would run no code.
    #[doc(hidden)]
    pub fn has_stored_response(&self) -> bool {
        self.lock().is_closed
    }

    /// Returns whether the attempt's last pass has made other writes than an earlier attempt.
    #[doc(hidden)]
    pub fn has_diverged(&self) -> bool {
        self.is_misled() || self.lock().pass.missing().is_some() || self.lock().pass.bypassed_payment().is_some()
    }
}

/// Returns the entity that stores an invocation. Its key is longer than any guest's name, so the two cannot collide.
pub fn entity_of(label: &str, id: &str) -> String {
    format!("invocation:{}", hex(&Sha256::digest(serde_json::json!([label, id]).to_string())))
}

/// Returns the text from which a worker derives the request ids of its writes. It has the installation's id but not
/// its host's name, so that a retry is recognised in a copy of the account.
#[doc(hidden)]
pub fn id_for_worker(cx: &Cx, label: &str, context: &Context) -> String {
    let (invoker, id) = context.invoker();
    if id.is_empty() {
        return hex(&cx.node_context().random::<16>());
    }
    let account = cx.account();
    let installation = wire::installation::split(&account).map_or("", |(_, id)| id);
    format!("{}-{installation}", rows::worker_prefix(&entity_of(label, id), invoker))
}

impl<'a, S: GuestService> Retriable<'a, S> {
    /// Identifies the invocation of the guest `label` under the request id of `context`.
    pub fn new(cx: &'a Cx, label: &str, context: &Context) -> Retriable<'a, S> {
        let (invoker, id) = context.invoker();
        let entity = (!id.is_empty()).then(|| entity_of(label, id));
        let caller = Caller { id: id.into(), ..Caller::default() };
        let (stable_entity, request, is_visitor, policy, step, announcement, service) = Default::default();
        Retriable {
            cx,
            invoker,
            label: (invoker == Invoker::Trigger).then(|| label.into()),
            entity,
            stable_entity,
            is_signed_in: false,
            id_of_user: None,
            caller,
            request,
            is_visitor,
            is_joinable: false,
            policy,
            step,
            announcement,
            job_announcement: Announcement::default(),
            contract: None,
            service,
        }
    }

    /// Identifies the invocation for a request to a public URL. Its response is returned only to a request with the
    /// same host, headers and user. `entity` does not depend on the user, so that it finds what format 5 has stored.
    pub fn of_visit(cx: &'a Cx, label: &str, Serve { request, context, .. }: &Serve) -> Retriable<'a, S> {
        if context.invoker().1.is_empty() {
            return Retriable::new(cx, label, context).for_end_user();
        }
        let separated = visitors::separate(label, request);
        let mut visit = Retriable::new(cx, &separated, context).for_end_user();
        if visit.entity.is_some() {
            visit.stable_entity = visitors::stable_id(request).map(|id| entity_of(label, &format!("visit {id}")));
            visit.policy.has_one_caller = visit.stable_entity.is_some();
            visit.caller.fingerprint = visitors::fingerprint(request);
            let user = visitors::user_id(request);
            visit.is_signed_in = user.is_some();
            if let Some(user) = user.filter(|_| visit.stable_entity.is_none()) {
                let id = hex(&digest(&(&visit.caller.id, user)));
                (visit.stable_entity, visit.id_of_user) = (Some(entity_of(&separated, &id)), Some(id));
            }
        }
        visit
    }

    /// Ties the stored reply to `request`, so that a different request with the same id is refused. Use this when the
    /// request id is not derived from the request. A retry of such a call waits for an attempt that is still running.
    pub fn with_request(mut self, request: &impl Serialize) -> Result<Self> {
        if self.entity.is_some() {
            self.request = Bytes(Sha256::digest(encode(request)?).to_vec());
            self.caller.fingerprint = self.request.clone();
            self.is_joinable = true;
        }
        Ok(self)
    }

    /// Keeps what is stored out of the account's quota.
    pub fn for_end_user(self) -> Self {
        Retriable { is_visitor: true, ..self }
    }

    /// Holds the guest to what a package has declared about an endpoint.
    #[doc(hidden)]
    pub fn for_endpoint(self, contract: Arc<dyn Contract>) -> Self {
        Retriable { entity: self.entity.filter(|_| !contract.only_reads()), contract: Some(contract), ..self }
    }

    /// Gives the refused writes of a failed attempt new request ids, so that they are tried again.
    pub fn for_migration(self) -> Self {
        Retriable { policy: Policy { renews: true, ..self.policy }, ..self }
    }

    /// Like [`Retriable::for_migration`], but stores only the status of the response. If the account is blocked, the
    /// attempt ends with that error, and its job must repeat it later.
    pub fn for_trigger(self) -> Self {
        Retriable { policy: Policy { renews: true, can_wait: true, success: Success::Status, ..self.policy }, ..self }
    }

    /// Like [`Retriable::for_trigger`], but stores no response. `has_failed` tells whether one reports a failure.
    pub fn for_step(self, step: Step, has_failed: fn(&HttpResponse) -> bool) -> Self {
        let (runs_once, success) = (step.once, Success::Nothing(has_failed));
        let Step { is_afresh, empty_for, is_forced, .. } = step;
        let options = StepOptions { is_afresh, empty_for, is_forced };
        let policy = Policy { renews: true, can_wait: !runs_once, runs_once, success, step: options, ..self.policy };
        Retriable { policy, step, ..self }
    }

    /// Makes one write under the handler's own request id. The guest's calls have other ids, so without this write a
    /// client could neither look up the invocation's outcome by that id, nor stop the invocation by fencing the id
    /// (P6).
    pub async fn announce(&self) -> Result<()> {
        self.announcement_for(Invoker::Caller).make().await
    }

    fn announcement_for(&self, invoker: Invoker) -> Announcement {
        let invocation = self.entity.clone().filter(|_| self.invoker == invoker);
        invocation.map(|invocation| Announcement::new::<S>(self.cx.clone(), invocation)).unwrap_or_default()
    }

    /// Combines [`Retriable::announce`] and [`Retriable::run`], but briefly postpones the write if it can. The
    /// handler must make no other call under its own request id, so that the write has the same id in each attempt.
    #[doc(hidden)]
    pub async fn announce_and_run<F>(mut self, attempt: impl FnOnce(Arc<Effects>) -> F) -> Result<HttpResponse>
    where
        F: Future<Output = Result<HttpResponse>>,
    {
        self.announcement = self.announcement_for(Invoker::Caller);
        self.job_announcement = self.announcement_for(Invoker::Trigger);
        let result = self.announcement.make_if_slow(self.cx, pin!(self.run(attempt))).await;
        let announced = self.job_announcement.make().await.map_err(not_stored);
        self.announcement.make().await?;
        result.and_then(|response| announced.map(|()| response))
    }

    /// Returns the stored response if an earlier attempt succeeded, and otherwise makes an attempt. An attempt has
    /// succeeded if its status is below 400.
    pub async fn run<F>(&self, attempt: impl FnOnce(Arc<Effects>) -> F) -> Result<HttpResponse>
    where
        F: Future<Output = Result<HttpResponse>>,
    {
        self.run_storing_if(attempt, || true).await
    }

    /// Like [`Retriable::run`], but asks `is_storable` after the attempt whether its response may be stored.
    pub(crate) async fn run_storing_if<F>(
        &self,
        attempt: impl FnOnce(Arc<Effects>) -> F,
        is_storable: impl FnOnce() -> bool,
    ) -> Result<HttpResponse>
    where
        F: Future<Output = Result<HttpResponse>>,
    {
        let Some(entity) = &self.entity else { return attempt(self.effects(None, vec![])).await };
        Box::pin(self.run_with_journal(entity, attempt, is_storable)).await
    }

    async fn run_with_journal<F: Future<Output = Result<HttpResponse>>>(
        &self,
        entity: &str,
        attempt: impl FnOnce(Arc<Effects>) -> F,
        is_storable: impl FnOnce() -> bool,
    ) -> Result<HttpResponse> {
        let open = |entity: &str| Store::new::<S>(self.cx, entity.into(), self.is_visitor, self.invoker.retention());
        let mut store = open(self.stable_entity.as_deref().unwrap_or(entity));
        store.announcement = self.job_announcement.clone();
        store.label = self.label.clone().filter(|_| matches!(self.policy.success, Success::Status));
        let mut loaded = store.load().await?;
        if loaded.attempts.is_running {
            loaded = match Box::pin(running::wait(&store, &self.request)).await? {
                ControlFlow::Break(response) => return Ok(response),
                ControlFlow::Continue(loaded) => loaded,
            };
        }
        if self.id_of_user.is_some() || self.stable_entity.is_some() && loaded.entries.is_empty() {
            loaded.attempts = open(entity).load().await?.attempts;
        }
        if let Some(response) = self.response_of(&loaded.attempts)? {
            return Ok(response);
        }
        let effects = self.effects(Some(store), std::mem::take(&mut loaded.attempts.writes));
        if let Some(response) = effects.begin(loaded)? {
            return Ok(response);
        }
        let attempt = pin!(attempt(effects.clone()));
        let result = match effects.store.as_ref().filter(|_| self.is_joinable) {
            Some(store) => running::share::<S>(store, &self.request, attempt).await,
            None => attempt.await,
        };
        if self.policy.can_wait && result.as_ref().is_err_and(sdk::is_account_blocked) && !effects.writes().is_empty() {
            self.retain(BLOCKED_RETENTION).await;
        }
        let response = result?;
        // A guest that has ended has stored its response, so this is for an early response.
        if response.status < 400 && is_storable() {
            effects.store_response(&response).await.map_err(|stop| effects.error_of(stop))??;
        }
        Ok(response)
    }

    /// Keeps the journal and the request ids of its writes for at least `time`, and returns whether it could.
    #[doc(hidden)]
    pub async fn retain(&self, time: Duration) -> bool {
        let mut request = RetainRequest::lasting(self.cx.node_context().now(), time);
        request.entities.extend(self.entity.clone().map(|entity| (S::NAME.to_string(), entity)));
        // The call is numbered separately, so that the job's other calls keep their request ids.
        self.cx.under(" retain").call(request).await.is_ok()
    }

    fn effects(&self, store: Option<Store>, writes: Vec<String>) -> Arc<Effects> {
        let may_exist = self.step.is_retry || !writes.is_empty();
        let older = OlderAttempts { may_exist, writes };
        let (mut caller, announcement) = (self.caller.clone(), self.announcement.clone());
        // The writes of an attempt in format 5 keep their ids.
        if let Some(id) = self.id_of_user.as_ref().filter(|_| !may_exist) {
            caller.id.clone_from(id);
        }
        let (policy, contract) = (self.policy, self.contract.clone());
        Arc::new(Effects { policy, store, caller, older, announcement, contract, ..Effects::default() })
    }

    fn response_of(&self, attempts: &Attempts) -> Result<Option<HttpResponse>> {
        if attempts.response.is_some() && attempts.request != self.request {
            return Err(has_run());
        }
        Ok(attempts.response.clone())
    }
}
