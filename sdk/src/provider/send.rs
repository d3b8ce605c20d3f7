//! Sends a [`ProviderRequest`], through the cache, the limits and the retries.

use super::cache::{CacheKey, Cached};
use super::errors::{from_json, retry_after, status_error};
use super::health::{Health, RATE_LIMITS, Rate};
use super::request::{Lifetime, Prepared};
use super::state::lock;
use super::{ALLOWANCE_USED, PROVIDER_FAILED, ProviderRequest, Providers, Reply};
use crate::fetch::{BAD_ANSWER, Fetch, Fetched, Streamed, UNREACHABLE};
use crate::{Cx, Error, Result};
use futures::channel::oneshot;
use futures::future::BoxFuture;
use serde::de::DeserializeOwned;
use std::future::poll_fn;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll};
use std::time::Duration;
use wire::Outcome;

/// The delays before the retries of a safe request. Each gets up to 50% of random jitter added.
const RETRY_WAITS: [Duration; 2] = [Duration::from_millis(100), Duration::from_millis(400)];
/// A retry is made only if this much of the call's time is left for it.
const ATTEMPT_TIME_MIN: Duration = Duration::from_millis(500);
/// How much of a failed reply is read for [`ProviderRequest::explain`].
const EXPLAINED_BYTES_MAX: usize = 16 << 10;

/// One request in flight.
struct Call<'a> {
    cx: &'a Cx,
    request: &'a ProviderRequest,
    prepared: Prepared,
    providers: Arc<Providers>,
    unchecked: Mutex<Option<Unchecked>>,
    /// Whether the server itself has answered the last attempt, and not a gateway before it.
    is_answered: AtomicBool,
}

/// A reply that waits for [`Call::poll`] to try the caller's decoder on it.
struct Unchecked {
    reply: Arc<Cached>,
    verdict: oneshot::Sender<Result<()>>,
}

/// A reply, and whether it is stale.
type Loaded = Result<(Arc<Cached>, bool)>;

impl ProviderRequest {
    /// Sends the request and parses its JSON reply.
    pub async fn json<T: DeserializeOwned>(self, cx: &Cx) -> Result<Reply<T>> {
        self.json_with(cx, Ok::<T, Error>).await
    }

    /// Sends the request, parses its JSON reply and converts it. See [`ProviderRequest::decode`] for the errors.
    pub async fn json_with<J: DeserializeOwned, T>(
        self,
        cx: &Cx,
        convert: impl Fn(J) -> Result<T>,
    ) -> Result<Reply<T>> {
        let name = self.provider.name;
        self.decode(cx, |response| convert(from_json(name, &response.body)?)).await
    }

    /// Sends the request and decodes its reply. `decode` may run more than once, and also on cached replies.
    ///
    /// If `decode` fails with 429 or 5xx, the provider counts as having failed: the reply is not cached, and a stale one
    /// is used if there is any. Return such an error for a quota message that comes with status 200. Any other error,
    /// such as a 404 for an empty result, is an answer and is cached like one.
    pub async fn decode<T>(self, cx: &Cx, decode: impl Fn(&Fetched) -> Result<T>) -> Result<Reply<T>> {
        let call = Call::new(cx, &self)?;
        let mut loading = call.load();
        let (cached, stale) = poll_fn(|task| call.poll(&mut loading, task, &|response| decode(response).err())).await?;
        Ok(Reply { value: decode(&cached.response)?, source: self.provider.name, updated: cached.at, stale })
    }

    /// Sends the request and returns as soon as the head of a successful reply has arrived. Nothing is cached.
    pub async fn stream(self, cx: &Cx) -> Result<Streamed> {
        let call = Call::new(cx, &self)?;
        call.admit().await?;
        let result = call.open().await;
        call.record(result.as_ref().err());
        result
    }
}

/// Returns whether an error means that the provider failed, as opposed to giving a valid negative answer.
pub(super) fn is_failure(error: &Error) -> bool {
    error.code >= 500 || error.code == 429
}

impl<'a> Call<'a> {
    fn new(cx: &'a Cx, request: &'a ProviderRequest) -> Result<Call<'a>> {
        let prepared = request.prepare(&cx.settings())?;
        let providers = cx.node_context().resources().get_or_default();
        Ok(Call { cx, request, prepared, providers, unchecked: Mutex::default(), is_answered: AtomicBool::default() })
    }

    fn name(&self) -> &'static str {
        self.request.provider.name
    }

    /// Returns the future of the reply, which must be polled with [`Call::poll`].
    fn load(&self) -> BoxFuture<'_, Loaded> {
        Box::pin(async move {
            match self.request.lifetime {
                Some(lifetime) => self.cached(lifetime).await,
                None => Ok((self.read().await?, false)),
            }
        })
    }

    /// Polls `loading`, and checks each reply that it reads with `decoding_error`.
    ///
    /// The future does not hold the decoder itself. As a type parameter, the decoder would have this whole module
    /// compiled for every request of every service. As a trait object it would have to be `Sync`, which it need not be.
    fn poll(
        &self,
        loading: &mut BoxFuture<Loaded>,
        task: &mut Context,
        decoding_error: &dyn Fn(&Fetched) -> Option<Error>,
    ) -> Poll<Loaded> {
        loop {
            let polled = loading.as_mut().poll(task);
            let Some(Unchecked { reply, verdict }) = lock(&self.unchecked).take() else { return polled };
            let _ = verdict.send(decoding_error(&reply.response).filter(is_failure).map_or(Ok(()), Err));
        }
    }

    /// Fails if the caller's decoder finds that the provider has failed.
    async fn check(&self, reply: Arc<Cached>) -> Result<()> {
        let (verdict, checked) = oneshot::channel();
        *lock(&self.unchecked) = Some(Unchecked { reply, verdict });
        checked.await.expect("`poll` checks every reply")
    }

    async fn cached(&self, lifetime: Lifetime) -> Loaded {
        let account = if self.request.is_per_account { self.cx.account() } else { "".into() };
        let key = CacheKey::new(&account, &self.prepared.fetch);
        let within = |age: Duration| {
            let now = self.cx.node_context().now();
            self.providers.cache.get(&key).filter(|cached| cached.at.until(now) < age)
        };
        if let Some(fresh) = within(lifetime.fresh) {
            self.providers.count(self.name(), |stats| stats.cache_hits += 1);
            return Ok((fresh, false));
        }
        let load = || async {
            // Check the cache again, because another call may have filled it since the lookup above.
            if let Some(fresh) = within(lifetime.fresh) {
                return Ok(fresh);
            }
            let cached = self.read().await?;
            self.providers.cache.insert(key, cached.clone());
            Ok(cached)
        };
        let result = match self.providers.cache.share(key, load()).await {
            // This call may have been coalesced with a call from another account whose allowance is used up, so try
            // again separately.
            Err(error) if error.is(&ALLOWANCE_USED) => load().await,
            result => result,
        };
        match result {
            Err(error) if is_failure(&error) => {
                let stale = within(lifetime.fresh.saturating_add(lifetime.stale)).ok_or(error)?;
                self.providers.count(self.name(), |stats| stats.stale_replies += 1);
                Ok((stale, true))
            }
            result => result.map(|cached| (cached, false)),
        }
    }

    /// Calls the provider and reads its whole reply.
    async fn read(&self) -> Result<Arc<Cached>> {
        self.admit().await?;
        let result = async {
            let response = self.open().await?.read().await.map_err(|error| self.transport_error(error))?;
            // The URL may hold a key, which decoders have no need to see.
            let response = Fetched { url: String::new(), ..response };
            let reply = Arc::new(Cached { response, at: self.cx.node_context().now() });
            self.check(reply.clone()).await?;
            Ok(reply)
        };
        let result = result.await;
        self.record(result.as_ref().err());
        result
    }

    /// Waits for the provider's rate limit, and then charges the account.
    async fn admit(&self) -> Result<()> {
        self.wait_for_turn().await?;
        match self.request.cost {
            Some((allowance, amount)) => allowance.spend(self.cx, amount).await,
            None => Ok(()),
        }
    }

    async fn wait_for_turn(&self) -> Result<()> {
        let node = self.cx.node_context();
        let configured = self.cx.settings().get(&RATE_LIMITS)?.and_then(|limits| Rate::find(&limits, self.name()));
        let public = self.request.provider.public_rate.filter(|_| self.prepared.is_public);
        let rate = configured.or(public.map(|(calls, per)| Rate { calls, per }));
        let rate = rate.map(|rate| rate.shared_by(node.services().node_count()));
        let wait = self.health(|health| health.check(self.name(), node.now())).and_then(|()| {
            self.providers
                .health(self.name(), &self.prepared.server, |health| health.take_turn(self.name(), rate, node.now()))
        });
        let wait = wait.inspect_err(|_| self.providers.count(self.name(), |stats| stats.rejected += 1))?;
        if !wait.is_zero() {
            self.cx.sleep(wait).await;
        }
        Ok(())
    }

    /// Sends the request, and retries it until the status is an accepted one or no further retry is allowed.
    async fn open(&self) -> Result<Streamed> {
        let node = self.cx.node_context();
        let deadline = node.now().plus(self.prepared.fetch.timeout);
        let mut waits = RETRY_WAITS.into_iter().filter(|_| self.request.is_safe);
        loop {
            let started = node.now();
            let fetch = Fetch { timeout: started.until(deadline), ..self.prepared.fetch.clone() };
            let result = self.cx.open(fetch, self.prepared.options.clone()).await;
            self.providers.count(self.name(), |stats| {
                stats.requests += 1;
                stats.time += started.until(node.now());
            });
            let is_answered = result.as_ref().is_ok_and(|reply| !(502..=504).contains(&reply.head.status));
            self.is_answered.store(is_answered, Ordering::Relaxed);
            let (error, least_wait) = match result {
                Ok(reply) if reply.head.is_success() || self.request.accepted.contains(&reply.head.status) => {
                    return Ok(reply);
                }
                Ok(reply) => {
                    let least_wait = match reply.head.status {
                        429 => retry_after(&reply.head, node.now()),
                        502..=504 => Some(retry_after(&reply.head, node.now()).unwrap_or_default()),
                        _ => None,
                    };
                    (self.status_error(reply).await, least_wait)
                }
                Err(error) => {
                    let is_passing = error.is(&UNREACHABLE) || error.is(&BAD_ANSWER);
                    (self.transport_error(error), is_passing.then_some(Duration::ZERO))
                }
            };
            if self.request.cost.is_some() && error.outcome != Outcome::NotRun {
                return Err(error);
            }
            let Some((least_wait, wait)) = least_wait.zip(waits.next()) else { return Err(error) };
            let wait = least_wait.max(wait + Duration::from_millis(node.below(wait.as_millis() as u64 / 2)));
            if wait + ATTEMPT_TIME_MIN > node.now().until(deadline) {
                return Err(error);
            }
            self.cx.sleep(wait).await;
            if self.wait_for_turn().await.is_err() || node.now() >= deadline {
                return Err(error);
            }
        }
    }

    async fn status_error(&self, reply: Streamed) -> Error {
        let error = status_error(self.name(), &reply.head, self.cx.node_context().now());
        let Some(explain) = &self.request.explain else { return error };
        match reply.read_prefix(EXPLAINED_BYTES_MAX).await {
            Ok(response) => explain(error, &Fetched { url: String::new(), ..response }),
            Err(_) => error,
        }
    }

    /// Gives access to the circuit breaker of the request's resource, or else of the whole server.
    fn health<T>(&self, with: impl FnOnce(&mut Health) -> T) -> T {
        match &self.request.resource {
            Some(resource) => self.providers.health(self.name(), &format!("{} {resource}", self.prepared.server), with),
            None => self.providers.health(self.name(), &self.prepared.server, with),
        }
    }

    /// Names the provider in an error of the HTTP client.
    fn transport_error(&self, error: Error) -> Error {
        // The client's message may quote a redirect, which may repeat a key from the query.
        if error.is(&BAD_ANSWER) {
            let detail = format!("{} sent an incomplete reply or an invalid redirect", self.name());
            return PROVIDER_FAILED.refuse(detail).with_outcome(Outcome::Unknown);
        }
        Error { detail: format!("{}: {}", self.name(), error.detail), ..error }
    }

    fn record(&self, error: Option<&Error>) {
        let now = self.cx.node_context().now();
        let is_answered = self.is_answered.load(Ordering::Relaxed);
        if !(self.request.may_fail_on_input && is_answered && error.is_some_and(|error| error.is(&PROVIDER_FAILED))) {
            self.health(|health| health.record(error, now));
        }
        if error.is_some_and(is_failure) {
            self.providers.count(self.name(), |stats| stats.failures += 1);
        }
    }
}
