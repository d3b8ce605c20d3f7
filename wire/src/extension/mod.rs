//! Extensions: how a released endpoint gains fields or larger limits.
//!
//! The types of a released endpoint never change, because Rust programs, older nodes and stored idempotency records
//! depend on them. An *extension* is a second endpoint in the table, whose request and response have every JSON field
//! of the released ones and more:
//!
//! ```text
//! Command Schedule(ScheduleRequest) -> ScheduleResponse, key id or new;
//! extends(ScheduleRequest) Command ScheduleV2(ScheduleV2Request) -> ScheduleResponse, key id or new;
//! ```
//!
//! Rust callers choose between the two by the request type. JSON callers always use the released name, and
//! [`Versions::select`] chooses for them. An extension has no route, token scope or error id of its own.

mod check;
mod types;

pub use check::check;

use crate::coerce::{Coercer, Origin};
use crate::endpoint::property::Property;
use crate::error::reasons;
use crate::unknown::{self, Strictness};
use crate::{Endpoint, Error, Format, Kind, Reason, exact};
use serde_json::Value;

/// A released endpoint and its extensions, if it has any: everything that JSON callers reach under one name.
pub struct Versions {
    /// The released endpoint, then its extensions from the oldest to the newest.
    versions: Vec<Version>,
}

struct Version {
    endpoint: Endpoint,
    request: Coercer,
}

impl Versions {
    /// Collects the extensions of `released` from its service's `table` and compiles their request schemas.
    pub fn of<'a>(released: &'a Endpoint, table: impl IntoIterator<Item = &'a Endpoint>) -> Versions {
        let extends = |other: &&Endpoint| other.service == released.service && other.extends == Some(released.name);
        let mut endpoints: Vec<&Endpoint> = table.into_iter().filter(extends).collect();
        endpoints.sort_by_key(|endpoint| endpoint.since);
        endpoints.insert(0, released);
        let version =
            |endpoint: &Endpoint| Version { endpoint: endpoint.clone(), request: Coercer::of(&(endpoint.request)()) };
        Versions { versions: endpoints.into_iter().map(version).collect() }
    }

    /// Leaves out the extensions that need an edition.
    #[doc(hidden)]
    pub fn without_edition(mut self) -> Versions {
        if self.released().has(Property::NeedsEdition) {
            self.versions.truncate(1);
        }
        self
    }

    /// Returns whether a request has neither [unknown](Versions::unknown_fields) nor [empty](Versions::empty_fields)
    /// fields.
    #[doc(hidden)]
    pub fn is_plain(&self, request: &Value, never_empty: &[(&str, Reason)]) -> bool {
        unknown::is_plain(&self.newest_version().request, request, never_empty)
    }

    /// Returns the path and the reason of each of these fields that the request gives as null or as empty text.
    #[doc(hidden)]
    pub fn empty_fields(&self, request: &Value, never_empty: &[(&str, Reason)]) -> Vec<(String, Reason)> {
        unknown::empty_fields(&self.newest_version().request, request, never_empty)
    }

    /// Returns the released endpoint.
    pub fn released(&self) -> &Endpoint {
        &self.versions[0].endpoint
    }

    /// Returns the newest extension, or the released endpoint if there is none. It has every field and the largest
    /// body limit, so use it to read a request.
    pub fn newest(&self) -> &Endpoint {
        &self.newest_version().endpoint
    }

    /// Applies the [policy for unknown fields](crate::unknown) to a request as the caller sent it, before coercion.
    ///
    /// Returns the paths of the ignored fields, such as `comment` or `entries[].colour`. They are safe to join with
    /// commas in an HTTP header: unusual bytes are percent-encoded, long names are cut, and there are at most 32.
    pub fn unknown_fields(&self, request: &Value, strictness: Strictness) -> Result<Vec<String>, Error> {
        let Version { endpoint, request: schema } = self.newest_version();
        unknown::check(self.released(), schema, request, strictness).map_err(|error| error.at(&endpoint.id()))
    }

    /// Chooses the endpoint for a JSON request, and returns it with the request in its binary encoding.
    ///
    /// The released endpoint is chosen whenever it can carry the request, so a call that is retried across an upgrade
    /// is the same call and returns its first reply. The extension is chosen if:
    ///
    /// - the request sets a field that only the extension has to a value other than its default;
    /// - the request is outside the types or limits of the released endpoint; or
    /// - the extension's format is `active`, and it only reads or is declared with `replaces`.
    ///
    /// A request that needs an extension whose format is not active yet is refused with 503 `upgrade_pending`.
    pub fn select(&self, request: Value, active: Format) -> Result<(&Endpoint, Vec<u8>), Error> {
        self.select_for(request, active, false)
    }

    /// Works like [`Versions::select`], for a caller that may accept a stale read. Only a query endpoint can serve a
    /// stale read. So if `stale_ok` is set and a query has an extension that is a handler, the extension is chosen only
    /// if the query cannot represent the request.
    pub fn select_for(
        &self,
        mut request: Value,
        active: Format,
        stale_ok: bool,
    ) -> Result<(&Endpoint, Vec<u8>), Error> {
        if active < Format::V4 {
            // Coercion may have found big integers in the text of a form or a query string.
            exact::round(&mut request);
        }
        let (endpoint, body) =
            self.oldest_fitting(request, active, stale_ok).map_err(|error| error.at(&self.released().id()))?;
        endpoint.check_format(active)?;
        Ok((endpoint, body))
    }

    fn oldest_fitting(&self, request: Value, active: Format, stale_ok: bool) -> Result<(&Endpoint, Vec<u8>), Error> {
        if let [only] = &self.versions[..] {
            return Ok((&only.endpoint, only.encode(request)?));
        }
        let mut refusal = None;
        for (version, next) in self.versions.iter().zip(&self.versions[1..]) {
            let is_superseded = active >= next.endpoint.since && (next.endpoint.reads || next.endpoint.replaces);
            let needs_query = stale_ok && version.endpoint.kind == Kind::Query && next.endpoint.kind != Kind::Query;
            if (is_superseded && !needs_query) || self.would_drop_a_field(version, &request) {
                continue;
            }
            match version.accept(request.clone()) {
                Ok(body) => return Ok((&version.endpoint, body)),
                Err(error) => refusal = Some(error),
            }
        }
        let newest = self.newest_version();
        match (newest.accept(request), refusal) {
            (Ok(body), _) => Ok((&newest.endpoint, body)),
            // Until the extension's format is active, return the older version's error, because it states the limits
            // that currently apply.
            (Err(_), Some(refusal)) if active < newest.endpoint.since => Err(refusal),
            (Err(error), _) => Err(error),
        }
    }

    /// Returns whether dropping the fields that `version` lacks would change the meaning of the request.
    fn would_drop_a_field(&self, version: &Version, request: &Value) -> bool {
        let Some(known) = unknown::without_unknown(&version.request, request) else { return false };
        let newest = self.newest_version();
        newest.encode(known).ok() != newest.encode(request.clone()).ok()
    }

    fn newest_version(&self) -> &Version {
        self.versions.last().expect("the released endpoint is always present")
    }
}

impl Version {
    fn encode(&self, request: Value) -> Result<Vec<u8>, Error> {
        (self.endpoint.request_from_json)(self.request.coerce(request, Origin::Json)?)
    }

    /// Encodes the request and checks it against the endpoint's body and field limits.
    fn accept(&self, request: Value) -> Result<Vec<u8>, Error> {
        let (body, bytes_max) = (self.encode(request)?, self.endpoint.body_bytes_max);
        if body.len() > bytes_max {
            return Err(reasons::TOO_LARGE.refuse(format!("this request may be at most {} MiB", bytes_max >> 20)));
        }
        self.endpoint.check(&body)?;
        Ok(body)
    }
}
