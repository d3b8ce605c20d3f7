//! JSON calls to a sandbox, which take the same path as a call over HTTP.

use super::{Sandbox, no_such_endpoint};
use crate::{Kind, Result};
use serde_json::Value;
use wire::coerce::Coercer;

impl Sandbox {
    /// Calls a public endpoint by its name, as an HTTP caller does.
    ///
    /// The request must follow the [rules for fields](wire::fields). In the reply, 64-bit integers are strings. A
    /// stream returns an array of its items.
    pub fn call_json(&self, endpoint: &str, request: Value) -> Result<Value> {
        let found = self.lock().service.public_endpoint(endpoint).cloned();
        let endpoint = found.ok_or_else(|| no_such_endpoint(endpoint))?;
        let body = endpoint.read_json(request)?;
        endpoint.check_format(self.lock().format)?;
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
