//! The calls that functions, actors and steps make to services.
//!
//! Faults delay and interrupt them. Only an outage causes errors, because a node retries such a call while its group
//! has a quorum.

use super::chance::Fault;
use super::client::Client;
use super::executor::lock;
use super::timeline::{self, quote};
use super::world::World;
use futures::TryStreamExt;
use futures::future::BoxFuture;
use guest::engine::SharedEngine;
use guest::gateway::{Gateway, GuestCall, Pieces, SharedGateway};
use node_server::accounts::installations::Route;
use node_server::ingress::{check_for_code, simulated};
use rand::Rng;
use sdk::fetch::{FetchOptions, Streamed};
use sdk::screen::Sender;
use sdk::{EndUser, Fetch, Result};
use std::sync::Arc;
use wire::Outcome;
use wire::error::reasons::NO_LEADER;

impl World {
    /// Gives the services the engine and the gateway that they need to run guests (user code, such as functions).
    pub fn with_guests(self) -> World {
        let resources = lock(&self.resources).clone();
        resources.insert(Arc::new(SharedEngine(Arc::new(self.clone()))));
        resources.insert(Arc::new(SharedGateway(Arc::new(self.clone()))));
        resources.insert(Arc::new(super::sql::engine(&self.program.runtime)));
        self
    }

    /// Makes a call, unless its service has an outage. A write during which one begins may still take effect.
    async fn call_unless_down(&self, request: simulated::Request, writes: bool) -> Result<String> {
        let (service, now) = (super::client::built_in(&request.service).to_lowercase(), self.executor.now());
        let error = NO_LEADER.refuse(format!("{service} has no quorum (an injected fault)")).retry_after_ms(1000);
        let (down, until) = lock(&self.outage).clone();
        if down == service && now < until && self.chance().is_on(Fault::Outage) {
            return Err(error);
        }
        if !self.strikes(Fault::Outage) {
            return simulated::call(&self.program.catalogue, self, request).await;
        }
        let time = self.chance().outage();
        self.note_fault(&format!("calls of {service} fail for {:.1} s", time.as_secs_f64()));
        *lock(&self.outage) = (service, now.plus(time));
        if !writes || self.chance().random.random_bool(0.5) {
            return Err(error);
        }
        let reply = simulated::call(&self.program.catalogue, self, request).await;
        self.note(&format!("  the call has run, but its reply is lost: {}", timeline::result(&reply)));
        Err(error.with_outcome(Outcome::Unknown))
    }

    fn send_call(&self, user: Option<Arc<EndUser>>, call: GuestCall) -> BoxFuture<'static, Result<String>> {
        let (world, name) = (self.clone(), format!("{}.{}", call.service, call.endpoint));
        let prefix = self.prefix(&call.account);
        let line = format!("  {prefix}{} calls {name} {}", call.guest, quote(&call.json));
        let writes = self.writes(&call.service, &call.endpoint);
        if let Some((service @ ("function" | "app"), guest)) = call.guest.split_once(':').filter(|_| writes) {
            // The name of a package's `main` is followed by that of the endpoint.
            self.may_redeploy(&format!("{prefix}{service}"), guest.split('/').next().unwrap_or(guest));
        }
        let request = self.request_of(call);
        Box::pin(async move {
            // The node itself makes this call for each environment variable that names a secret, so it gets no faults
            // and no line in the timeline.
            if name == "secret.Get" && user.is_none() {
                return simulated::call(&world.program.catalogue, &world, request).await;
            }
            world.travel(|| format!("a call of {name}")).await;
            let reply = match world.for_user(user, request).await {
                Ok(request) => world.call_unless_down(request, writes).await,
                Err(error) => Err(error),
            };
            world.note(&format!("{line} -> {}", timeline::result(&reply)));
            // Inject a crash only after a write, because a crash after a read is no different from one before it.
            if writes {
                world.survive(Fault::CrashAfterCall, || format!("after {name} has run")).await;
            }
            world.hop().await;
            reply
        })
    }

    /// Gives a call of `asUser` the current details of its user.
    async fn for_user(&self, user: Option<Arc<EndUser>>, request: simulated::Request) -> Result<simulated::Request> {
        let Some(user) = user else { return Ok(request) };
        Ok(simulated::Request { user: Some(Client::owner(self).confirm(&user).await?), ..request })
    }

    fn request_of(&self, call: GuestCall) -> simulated::Request {
        let GuestCall { account, scopes, depth, service, endpoint, json, request_id, time, release, .. } = call;
        let (request_id, now) = (simulated::guest_request_id(&request_id), self.instant());
        simulated::Request {
            account: account.into(),
            scopes,
            user: None,
            depth,
            sender: Sender { release },
            service,
            endpoint,
            json,
            request_id,
            now,
            time,
        }
    }
}

impl Gateway for World {
    fn call(&self, call: GuestCall) -> BoxFuture<'static, Result<String>> {
        self.send_call(None, call)
    }

    fn call_for(&self, user: Arc<EndUser>, call: GuestCall) -> BoxFuture<'static, Result<String>> {
        self.send_call(Some(user), call)
    }

    fn stream(&self, call: GuestCall) -> BoxFuture<'static, Result<Pieces>> {
        let (world, request) = (self.clone(), self.request_of(call));
        Box::pin(async move { simulated::stream(&world.program.catalogue, &world, request).await })
    }

    fn stream_for(&self, user: Arc<EndUser>, call: GuestCall) -> BoxFuture<'static, Result<Pieces>> {
        let (world, request) = (self.clone(), self.request_of(call));
        Box::pin(
            async move { Client::owner(&world).stream_in_session(world.for_user(Some(user), request).await?).await },
        )
    }

    fn upload(
        &self,
        fetch: Fetch,
        options: FetchOptions,
        body: Pieces,
        _: Option<u64>,
    ) -> BoxFuture<'static, Result<Streamed>> {
        let world = self.clone();
        Box::pin(async move {
            super::outside::open(world, Fetch { body: body.try_concat().await?, ..fetch }, options).await
        })
    }

    fn writes(&self, service: &str, endpoint: &str) -> bool {
        self.program.catalogue.writes(service, endpoint)
    }

    fn is_declared_read(&self, call: &GuestCall) -> BoxFuture<'static, bool> {
        let (all, name) = (self.installations(), call.service.trim_start_matches("host."));
        Box::pin(std::future::ready(all.named(name).is_some_and(|installed| installed.only_reads(&call.endpoint))))
    }

    fn endpoint(&self, service: &str, endpoint: &str) -> Option<wire::Endpoint> {
        self.program.catalogue.endpoint(service, endpoint)
    }

    fn inspector(&self, service: &str) -> Option<&'static dyn sdk::records::Inspector> {
        self.program.catalogue.inspector(service)
    }

    fn check_grant(&self, account: Arc<str>, grant: String) -> BoxFuture<'static, Result<String>> {
        let installed = self.installation(&account).and_then(|found| found.ok_or_else(Route::removed));
        Box::pin(async move { installed.and_then(|installed| installed.need(&grant).map(|()| installed.name.clone())) })
    }

    fn check_scopes(&self, held: &[String], wanted: &[String]) -> Result<()> {
        check_for_code(held, wanted, &self.program.catalogue)
    }
}
