//! The ingress: the node's two listeners, [`http`] and [`rpc`], and the path that every call takes from either of them.
//!
//! A listener authenticates its caller, resolves the endpoint in the [`Catalogue`] and decodes the body. It then calls
//! [`IngressState::enter`], which checks scopes, field limits and quotas, counts the call and dispatches it. The
//! names of installed packages are not in the catalogue, and go through `resolver`.

pub mod catalogue;
mod declared;
pub(crate) mod gateway;
pub mod http;
pub mod json;
mod operation;
mod recent;
mod resolved;
mod resolver;
pub mod rpc;
mod scopes;
mod screening;
mod shortcut;
#[doc(hidden)]
pub mod simulated;
#[cfg(test)]
mod tests;
mod worker_text;

pub use catalogue::Catalogue;
use operation::Operation;
pub use resolved::ResolvedEndpoint;
#[doc(hidden)]
pub use scopes::check_for_code;

use crate::accounts::end_users::streams::StreamUser;
use crate::accounts::quota::{Share, charged_kind, stores_content};
use crate::accounts::{Access, Caller, end_users, installations, interceptor, workers};
use crate::limiter::{AdmissionLimiter, Counted, Permit};
use crate::request::IngressRequest;
use crate::status::Status;
use crate::system;
use actors::call::{Answer, Call, Dispatch};
use bytes::Bytes;
use futures::FutureExt;
use screening::Screening;
use sdk::end_user::{self, Audience, UserEntry};
use sdk::runtime::{RawItems, Taker};
use std::future::poll_fn;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;
use wire::error::reasons;
use wire::ids::{ClusterId, NodeId};
use wire::rpc::{REQUEST_ID_BYTES_MAX, RequestId};
use wire::{Endpoint, Error, Format, Key, Kind, Outcome, Reason};

/// The size limit of a request as text, unless its endpoint allows more. JSON is larger than the binary encoding of the
/// same data.
pub const TEXT_BYTES_MAX: usize = 8 << 20;
/// How long the calls in flight may take once the node stops.
pub const DRAIN: Duration = Duration::from_secs(5);

/// The path does not support the request's HTTP method.
pub const METHOD: Reason = Reason { code: 405, word: "method_not_allowed" };
/// The request did not arrive in time.
pub const TOO_SLOW: Reason = Reason { code: 408, word: "request_too_slow" };
/// The request has an unsupported content type or encoding.
pub const MEDIA: Reason = Reason { code: 415, word: "unsupported_media" };
/// No such path.
pub const NO_SUCH_PATH: Reason = Reason::not_found("no_such_path");

/// The cluster and node ids, which clients receive in the RPC handshake.
#[derive(Clone, Copy, Debug)]
pub struct Identity {
    pub cluster: ClusterId,
    pub node: NodeId,
}

/// The state that all listeners of a node share.
pub struct IngressState {
    pub identity: Identity,
    pub catalogue: Catalogue,
    pub access: Access,
    pub gate: Arc<AdmissionLimiter>,
    pub dispatch: Arc<dyn Dispatch>,
    pub status: Arc<dyn Status>,
    pub calls: Arc<crate::telemetry::Calls>,
    /// The scopes of the endpoints that are offered as MCP tools. If it is empty, `/mcp` is not served.
    pub mcp: Vec<String>,
}

/// The successful result of a call.
pub enum IngressResponse {
    Reply(Bytes),
    /// A reply that was read from rows that may be out of date.
    Stale(Bytes),
    Items(Items),
}

/// The items of a live stream. The stream counts against the admission limits until this value is dropped.
pub struct Items {
    items: RawItems,
    caller: Box<Caller>,
    user: Option<Box<StreamUser>>,
    session: Box<end_users::sessions::SessionWatch>,
    resolved: Arc<ResolvedEndpoint>,
    _held: Box<(Permit, Option<Share>)>,
}

impl Items {
    /// Returns the next item or the end of the stream. The stream also ends when its token is no longer valid. This
    /// method is cancel-safe.
    pub async fn recv(&mut self) -> Option<Result<Bytes, Error>> {
        let item = self.recv_while_trusted().await?;
        Some(item.map_err(|error| self.resolved.ending(error)))
    }

    async fn recv_while_trusted(&mut self) -> Option<Result<Bytes, Error>> {
        loop {
            let trusted_until = match self.caller.confirm_stream(&mut self.session).await {
                Ok(Some(until)) => until,
                Ok(None) => return self.items.recv().await,
                Err(refused) => return Some(Err(refused)),
            };
            if let Err(withdrawn) = workers::confirm_grant(&self.caller, &self.resolved.endpoint).await {
                return Some(Err(withdrawn));
            }
            if let Some(user) = &mut self.user
                && let Err(changed) = user.confirm(&self.caller.end_user()).await
            {
                return Some(Err(changed));
            }
            if let Ok(item) = tokio::time::timeout_at(trusted_until.into(), self.items.recv()).await {
                return item;
            }
        }
    }

    fn has_user_changed(&self) -> bool {
        self.user.as_ref().is_some_and(|user| !user.is_valid(&self.caller.end_user()))
    }

    /// Returns the next item if one is available without waiting.
    pub fn ready(&mut self) -> Option<Result<Bytes, Error>> {
        let item =
            self.caller.check_now().ok().filter(|()| !self.has_user_changed()).and_then(|()| self.items.ready())?;
        Some(item.map_err(|error| self.resolved.ending(error)))
    }

    /// Returns a handle for reporting how many items the reader has taken.
    pub fn taker(&self) -> Taker {
        self.items.taker()
    }
}

impl IngressState {
    /// Checks and dispatches a call. A panic becomes an error. The listener enforces the deadline.
    pub fn enter(
        &self,
        resolved: &Arc<ResolvedEndpoint>,
        mut call: IngressRequest,
    ) -> impl Future<Output = Result<IngressResponse, Error>> + Send + use<> {
        let mut observed = self.calls.begin(&resolved.endpoint, &mut call);
        call.trace = observed.context();
        // The future is large, so it is boxed before it is moved.
        let mut pending = observed.collect_reads(|| Box::pin(self.admit_and_dispatch(resolved, call)));
        async move {
            let answer = poll_fn(|waker| observed.collect_reads(|| pending.as_mut().poll(waker))).await;
            observed.end(answer.as_ref().err());
            answer
        }
    }

    fn admit_and_dispatch(
        &self,
        resolved: &Arc<ResolvedEndpoint>,
        call: IngressRequest,
    ) -> impl Future<Output = Result<IngressResponse, Error>> + Send + use<> {
        let counted = if charged_kind(&resolved.endpoint) == Kind::Stream { Counted::Stream } else { Counted::Call };
        let IngressRequest { mut caller, request_id, deadline, trace, body, stale_ok } = call;
        let active = self.status.active_format();
        let admitted = self.authorize(&caller, &resolved.endpoint).and_then(|user_entry| {
            if request_id != RequestId::None && declared::is_stream(&resolved.endpoint) {
                return Err(declared::refuse_as_stream());
            }
            let key = self.check(&resolved.endpoint, &body, active)?;
            if caller.is_for_visitor() && stores_content(&resolved.endpoint) {
                self.admit_visitors_write(&caller, body.len())?;
            }
            Ok((user_entry.cloned(), key, self.gate.enter(counted, body.len())?))
        });
        let (account, endpoint) = (caller.account().clone(), resolved.endpoint.clone());
        let target = admitted.as_ref().ok().and_then(|_| self.catalogue.audit_target(&endpoint, &body));
        let restore_steps = self.catalogue.restore_steps.clone();
        let shortcut = self.catalogue.shortcut(&endpoint, active);
        let screen = self.catalogue.screen(&endpoint, caller.sender(), caller.is_guest());
        let screen = screen.map(|it| (it, self.catalogue.recent.clone()));
        let workers = self.access.for_workers(&endpoint);
        let mut call = Call { account, endpoint, request_id, deadline, trace, body, stale_ok };
        let (resolved, dispatcher, meter) = (resolved.clone(), self.dispatch.clone(), self.access.meter.clone());
        async move {
            let at_endpoint = |error: Error| error.at(&resolved.id);
            let (user_entry, key, mut permit) = admitted.map_err(at_endpoint)?;
            if let Some(workers) = workers {
                caller = Box::pin(workers.enter(caller, &mut call)).await.map_err(at_endpoint)?;
            }
            let query = shortcut.and_then(|shortcut| {
                let user = user_entry.as_ref().map(|_| caller.end_user());
                (shortcut.rewrite)(user.as_deref(), &call.body).map(|(key, body)| (shortcut, key, body))
            });
            let runs_as = user_entry.as_ref().map_or(call.endpoint.kind, |entry| entry.internal.kind);
            let runs_as = if query.is_some() { Kind::Query } else { runs_as };
            let mut share = caller.admit(&call, runs_as).await?;
            if let Some((screen, recent)) = screen {
                let screening = Screening::of(&*dispatcher, &recent, &caller, deadline);
                Box::pin(screening.admit(screen, &caller, &call)).await.map_err(at_endpoint)?;
            }
            if let Some(detail) = system::audit_detail(&call, &restore_steps).map_err(at_endpoint)? {
                interceptor::record(&dispatcher, &caller, &call, &detail);
            }
            if let Some(target) = target {
                Box::pin(interceptor::record_first(&dispatcher, &caller, &call, target)).await;
            }
            let user = (runs_as == Kind::Stream && caller.is_end_user())
                .then(|| Box::new(StreamUser::new(caller.end_user(), &call, dispatcher.clone())));
            let dispatcher = match (&share, runs_as) {
                (Some(share), Kind::Handler | Kind::Stream) => share.for_handler(dispatcher, caller.visitor()),
                _ => dispatcher,
            };
            let pending = match query {
                Some(query) => shortcut::run(&dispatcher, share.as_mut(), query, call).left_future(),
                None => interceptor::dispatch(&dispatcher, &meter, &caller, user_entry, call, key).right_future(),
            };
            let answer = AssertUnwindSafe(pending).catch_unwind().await.unwrap_or_else(|_| Err(panicked()));
            meter.count(&caller, &resolved.endpoint, answer.is_err());
            Ok(match answer.map_err(|error| resolved.identify(error))? {
                Answer::Reply(bytes) => IngressResponse::Reply(bytes),
                Answer::Stale(bytes) => IngressResponse::Stale(bytes),
                Answer::Items(items) => {
                    permit.shrink();
                    share.iter_mut().for_each(Share::leave_window);
                    IngressResponse::Items(Items {
                        items,
                        caller: Box::new(caller),
                        user,
                        session: Box::default(),
                        resolved: resolved.clone(),
                        _held: Box::new((permit, share)),
                    })
                }
            })
        }
    }

    /// Keeps visitors from filling the disk. What is left of a low disk is for signing in and for the accounts' owners.
    fn admit_visitors_write(&self, caller: &Caller, bytes: usize) -> Result<(), Error> {
        if self.status.is_disk_low() {
            let detail = "the disk is nearly full, so end users can only read, delete and sign in";
            return Err(reasons::DISK_FULL.refuse(detail).retry_after_ms(5000));
        }
        self.access.count_written(caller, bytes)
    }

    /// Checks that the caller may call the endpoint. Returns the service's function for end users, if that must run
    /// instead of the endpoint.
    pub(crate) fn authorize(&self, caller: &Caller, endpoint: &Endpoint) -> Result<Option<&Arc<UserEntry>>, Error> {
        let entry = self.catalogue.user_entry(endpoint);
        // The resolver has admitted the end users of a package's endpoint.
        if !caller.is_end_user() || installations::runs_main(endpoint) {
            return caller.may(endpoint).map(|()| entry.filter(|entry| entry.audience == Audience::AnyToken));
        }
        let entry = entry.ok_or_else(|| end_user::closed(endpoint).at("v1.blocked"))?;
        caller.may(endpoint)?;
        entry.admit(&caller.end_user()).map_err(|error| error.at("v1"))?;
        Ok(Some(entry))
    }

    /// Adds a call that was refused before its dispatch to the request log.
    fn refused(&self, caller: &Caller, operation: &Operation, error: &Error) {
        match operation.declared() {
            Some(declared) => self.calls.refused_by_name(caller, &declared.installed.name, &declared.name, error),
            None => self.calls.refused(caller, &operation.resolved().endpoint, error),
        }
    }

    /// Enforces the limits of a request in its binary encoding, and returns the key of the entity that it addresses.
    /// Every call from outside passes through here.
    fn check(&self, endpoint: &Endpoint, body: &[u8], active: Format) -> Result<Key, Error> {
        endpoint.check_format(active)?;
        check_size(endpoint, body.len())?;
        let key = endpoint.checked_key(body)?;
        scopes::check_names(endpoint, body, &self.catalogue)?;
        Ok(key)
    }
}

/// Checks the size of a request in its binary encoding.
pub fn check_size(endpoint: &Endpoint, bytes: usize) -> Result<(), Error> {
    match bytes > endpoint.body_bytes_max {
        true => Err(too_large(endpoint.body_bytes_max)),
        false => Ok(()),
    }
}

/// Returns the size limit of this endpoint's requests as text.
pub fn text_bytes_max(endpoint: &Endpoint) -> usize {
    TEXT_BYTES_MAX.max(2 * endpoint.body_bytes_max)
}

/// Returns the error for a request that is larger than `bytes_max`.
pub fn too_large(bytes_max: usize) -> Error {
    reasons::TOO_LARGE.refuse(format!("this request may be at most {} MiB", bytes_max >> 20))
}

fn panicked() -> Error {
    tracing::error!("a call panicked before it reached its service; this is a bug in Commons");
    reasons::PANICKED.refuse("the node failed while dispatching the call").with_outcome(Outcome::Unknown)
}

/// Returns the error for a call that the listener timed out. The outcome depends on whether it could have written.
pub fn too_late(resolved: &ResolvedEndpoint) -> Error {
    let harmless = matches!(resolved.endpoint.kind, Kind::Query | Kind::Gather | Kind::Local);
    let outcome = if harmless { Outcome::NotRun } else { Outcome::Unknown };
    let error =
        reasons::DEADLINE.refuse("the call's deadline has passed; retry with the same request id to learn its outcome");
    error.with_outcome(outcome).at(&resolved.id)
}

/// Checks the form of a request id that a caller chose.
pub fn check_request_id(id: &str) -> Result<(), Error> {
    let visible = id.bytes().all(|byte| byte.is_ascii_graphic());
    if visible && (1..=REQUEST_ID_BYTES_MAX).contains(&id.len()) {
        return Ok(());
    }
    let rule = format!("a request id is 1 to {REQUEST_ID_BYTES_MAX} visible ASCII characters without spaces");
    Err(reasons::BAD_REQUEST_ID.refuse(rule))
}
