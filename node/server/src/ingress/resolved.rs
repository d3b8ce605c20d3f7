//! An endpoint with its compiled schemas, which convert its requests and replies.

use bytes::Bytes;
use serde_json::Value;
use wire::coerce::{Coercer, Origin};
use wire::error::reasons;
use wire::{Endpoint, Error, Format, Outcome};

/// One endpoint, ready to be called.
pub struct ResolvedEndpoint {
    pub endpoint: Endpoint,
    /// The endpoint's id, such as `wallet.credit`.
    pub id: String,
    pub request: Coercer,
    pub response: Coercer,
    /// The [`Endpoint::schema_hash`]. A binary body is accepted only if it has the same hash.
    pub schema: u64,
}

impl ResolvedEndpoint {
    pub fn of(endpoint: Endpoint) -> ResolvedEndpoint {
        ResolvedEndpoint {
            id: endpoint.id(),
            request: Coercer::of(&(endpoint.request)()),
            response: Coercer::of(&without_optional_fields((endpoint.response)())),
            schema: (endpoint.schema_hash)(),
            endpoint: super::worker_text::with_codec(endpoint),
        }
    }

    /// Converts a caller's JSON into the binary request that the service reads.
    pub fn body(&self, mut json: Value) -> Result<Bytes, Error> {
        wire::exact::restrict(&mut json, &self.request, Format::V4);
        let strict = self.request.coerce(json, Origin::Json).map_err(|error| Error::from(error).at(&self.id))?;
        (self.endpoint.request_from_json)(strict).map(Bytes::from).map_err(|error| error.at(&self.id))
    }

    /// Gives an error this endpoint's id, unless it has one. The handler that runs a package's endpoints is never named.
    pub(super) fn identify(&self, error: Error) -> Error {
        match crate::accounts::installations::runs_main(&self.endpoint) {
            true => Error { id: self.id.clone(), ..error },
            false => error.at(&self.id),
        }
    }

    /// Completes the error that ends a stream of this endpoint. The handler of a declared stream has run by then.
    pub(super) fn ending(&self, error: Error) -> Error {
        if !crate::accounts::installations::runs_main(&self.endpoint) {
            return crate::accounts::end_users::with_public_id(error, &self.endpoint);
        }
        let outcome = if error.outcome == Outcome::NotRun { Outcome::Unknown } else { error.outcome };
        self.identify(error.with_outcome(outcome))
    }

    /// Returns the text of [`ResolvedEndpoint::shown`].
    pub(crate) fn printed(&self, reply: &[u8]) -> Result<String, Error> {
        (self.endpoint.text.reply)(reply).map_or_else(|| Ok(super::json::print(&self.shown(reply)?)), Ok)
    }

    /// Converts a service's binary reply into the JSON that callers receive.
    pub fn shown(&self, reply: &[u8]) -> Result<Value, Error> {
        let strict = (self.endpoint.response_to_json)(reply).map_err(|error| {
            // The service ran, but its reply does not match its declared type.
            let detail = format!("the reply cannot be read: {}", error.detail);
            reasons::PANICKED.refuse(detail).with_outcome(Outcome::Ran).at(&self.id)
        })?;
        Ok(self.response.render(strict))
    }
}

/// Removes the nested fields that declare `x-commons-since` from a reply's schema, so that they get no zero value.
/// The CLI of release 0.1.3 compares whole interfaces, and would take each such value for a change.
fn without_optional_fields(mut schema: Value) -> Value {
    if let Some(Value::Object(types)) = schema.get_mut("$defs") {
        for nested in types.values_mut() {
            if let Some(Value::Object(fields)) = nested.get_mut("properties") {
                fields.retain(|_, field| field.get("x-commons-since").is_none());
            }
        }
    }
    schema
}
