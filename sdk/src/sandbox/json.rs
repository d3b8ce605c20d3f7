//! JSON calls to a sandbox, which take the same path as a call over HTTP.

use super::{Sandbox, no_such_endpoint};
use crate::screen::Ingress;
use crate::{Endpoint, Kind, Result};
use bytes::Bytes;
use futures::FutureExt;
use futures::future::{BoxFuture, ready};
use serde_json::Value;
use std::time::Duration;
use wire::coerce::Coercer;
use wire::extension::Versions;
use wire::unknown::Strictness;

impl Sandbox {
    /// Calls a public endpoint by its public name, as an HTTP caller does.
    ///
    /// The request is checked against the [policy for unknown fields](wire::unknown), and goes to the endpoint as first
    /// released or to a later version of it (an [extension](wire::extension)). In the reply, 64-bit integers are
    /// strings. A stream returns an array of its items.
    pub fn call_json(&self, endpoint: &str, request: Value) -> Result<Value> {
        let versions = self.check_fields(endpoint, &request)?;
        let active = self.lock().format;
        let (endpoint, body) = versions.select(request, active)?;
        let response = Coercer::of(&(endpoint.response)());
        let to_json = |reply: &[u8]| (endpoint.response_to_json)(reply).map(|reply| response.render(reply));
        match endpoint.kind {
            Kind::Stream => {
                self.items_raw(endpoint.name, body.into(), usize::MAX)?.iter().map(|item| to_json(item)).collect()
            }
            _ => to_json(&self.call_raw(endpoint.name, body.into())?),
        }
    }

    /// Checks the fields of a request, and returns the versions of the endpoint that it can reach.
    fn check_fields(&self, endpoint: &str, request: &Value) -> Result<Versions> {
        let all = || self.lock().service.versions(endpoint).ok_or_else(|| no_such_endpoint(endpoint));
        let versions = all()?.without_edition();
        let screen = self.lock().service.screen();
        if let Some(screen) = screen.filter(|screen| !screen.is_plain(&versions, request)) {
            let is_exact = (screen.is_exact)(&Owner(self), versions.released(), request).now_or_never();
            if is_exact.expect("a sandbox answers queries at once")? {
                let versions = all()?;
                return screen.check_exactly(&versions, request).map(|()| versions);
            }
        }
        versions.unknown_fields(request, Strictness::Lenient).map(|_| versions)
    }
}

/// The caller of a sandbox, who has every scope.
struct Owner<'a>(&'a Sandbox);

impl Ingress for Owner<'_> {
    fn query(&self, endpoint: Endpoint, body: Bytes, _: Duration) -> BoxFuture<'_, Result<Option<Bytes>>> {
        let is_active = self.0.lock().format >= endpoint.since;
        ready(is_active.then(|| self.0.call_raw(endpoint.name, body)).transpose()).boxed()
    }

    fn may_call(&self, _: &Endpoint) -> Result<()> {
        Ok(())
    }
}
