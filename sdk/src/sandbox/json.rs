//! JSON calls to a sandbox, which take the same path as a call over HTTP.

use super::{Sandbox, no_such_endpoint};
use crate::{Kind, Result};
use serde_json::Value;
use wire::coerce::Coercer;
use wire::unknown::Strictness;

impl Sandbox {
    /// Calls a public endpoint by its public name, as an HTTP caller does.
    ///
    /// The request is checked against the [policy for unknown fields](wire::unknown), and goes to the endpoint as first
    /// released or to a later version of it (an [extension](wire::extension)). In the reply, 64-bit integers are
    /// strings. A stream returns an array of its items.
    pub fn call_json(&self, endpoint: &str, request: Value) -> Result<Value> {
        let versions = self.lock().service.versions(endpoint).ok_or_else(|| no_such_endpoint(endpoint))?;
        versions.unknown_fields(&request, Strictness::Lenient)?;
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
}
