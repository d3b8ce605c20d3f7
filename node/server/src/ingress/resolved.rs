//! An endpoint with the compiled schema that converts its replies.

use serde_json::Value;
use wire::coerce::Coercer;
use wire::error::reasons;
use wire::{Endpoint, Error, Outcome};

/// One endpoint, ready to be called.
pub struct ResolvedEndpoint {
    pub endpoint: Endpoint,
    /// The endpoint's id, such as `wallet.credit`.
    pub id: String,
    pub response: Coercer,
    /// The [`Endpoint::schema_hash`]. A binary body is accepted only if it has the same hash.
    pub schema: u64,
}

impl ResolvedEndpoint {
    pub fn of(endpoint: Endpoint) -> ResolvedEndpoint {
        ResolvedEndpoint {
            id: endpoint.id(),
            response: Coercer::of(&(endpoint.response)()),
            schema: (endpoint.schema_hash)(),
            endpoint: super::worker_text::with_codec(endpoint),
        }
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
