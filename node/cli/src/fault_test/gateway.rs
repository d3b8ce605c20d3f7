//! The calls that functions, actors and steps make to services.
//!
//! Faults delay and interrupt them, but cause no errors: a node retries such a call while its group has a quorum.

use super::chance::Fault;
use super::executor::lock;
use super::timeline::{self, quote};
use super::world::World;
use futures::TryStreamExt;
use futures::future::BoxFuture;
use node_server::deadline::time_for;
use node_server::ingress::{check_for_code, simulated};
use sdk::fetch::{FetchOptions, Streamed};
use sdk::{Fetch, Result};
use service_support_guest::engine::SharedEngine;
use service_support_guest::gateway::{Gateway, GuestCall, Pieces, SharedGateway};
use std::sync::Arc;
use wire::unknown::Strictness;

impl World {
    /// Gives the services the engine and the gateway that they need to run guests (user code, such as functions).
    pub fn with_guests(self) -> World {
        let resources = lock(&self.resources).clone();
        resources.insert(Arc::new(SharedEngine(Arc::new(self.clone()))));
        resources.insert(Arc::new(SharedGateway(Arc::new(self.clone()))));
        resources.insert(Arc::new(super::sql::engine(&self.program.runtime)));
        self
    }

    /// Returns the fields of a call that its endpoint does not have, if there are any.
    fn ignored_fields(&self, call: &GuestCall) -> Option<Vec<String>> {
        let found = self.program.catalogue.find(&call.service, &call.endpoint).ok()?;
        let compile = || self.program.services.get(found.endpoint.service)?.versions(found.endpoint.name);
        let mut schemas = lock(&self.program.schemas);
        let schema = schemas.entry(found.id.clone()).or_insert_with(compile).as_ref()?;
        let ignored = schema.unknown_fields(&serde_json::from_str(&call.json).ok()?, Strictness::Lenient);
        ignored.ok().filter(|fields| !fields.is_empty())
    }

    fn request_of(&self, call: GuestCall) -> simulated::Request {
        let GuestCall { scopes, depth, service, endpoint, json, request_id, time, .. } = call;
        let (request_id, now, time) = (simulated::guest_request_id(&request_id), self.instant(), time_for(Some(time)));
        let (user, strictness) = (None, Strictness::Lenient);
        simulated::Request { scopes, user, depth, strictness, service, endpoint, json, request_id, now, time }
    }
}

impl Gateway for World {
    fn call(&self, call: GuestCall) -> BoxFuture<'static, Result<String>> {
        let (world, name) = (self.clone(), format!("{}.{}", call.service, call.endpoint));
        let ignored = self.ignored_fields(&call).map(|fields| format!(" (ignored: {})", fields.join(", ")));
        let line = format!("  {} calls {name} {}{}", call.guest, quote(&call.json), ignored.unwrap_or_default());
        let writes = self.writes(&call.service, &call.endpoint);
        let request = self.request_of(call);
        Box::pin(async move {
            // The node itself makes this call for each environment variable that names a secret, so it gets no faults
            // and no line in the timeline.
            if name == "secret.Get" {
                return simulated::call(&world.program.catalogue, &world, request).await;
            }
            world.travel(|| format!("a call of {name}")).await;
            let reply = simulated::call(&world.program.catalogue, &world, request).await;
            world.note(&format!("{line} -> {}", timeline::result(&reply)));
            // Inject a crash only after a write, because a crash after a read is no different from one before it.
            if writes {
                world.survive(Fault::CrashAfterCall, || format!("after {name} has run")).await;
            }
            world.hop().await;
            reply
        })
    }

    fn stream(&self, call: GuestCall) -> BoxFuture<'static, Result<Pieces>> {
        let (world, request) = (self.clone(), self.request_of(call));
        Box::pin(async move { simulated::stream(&world.program.catalogue, &world, request).await })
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
        self.program.catalogue.find(service, endpoint).is_ok_and(|found| !found.endpoint.reads)
    }

    fn endpoint(&self, service: &str, endpoint: &str) -> Option<wire::Endpoint> {
        Some(self.program.catalogue.find(service, endpoint).ok()?.endpoint.clone())
    }

    fn check_scopes(&self, held: &[String], wanted: &[String]) -> Result<()> {
        check_for_code(held, wanted, &self.program.catalogue)
    }
}
