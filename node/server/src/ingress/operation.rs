//! An *operation* is a released endpoint together with its *extensions*, which are newer versions of it with more
//! fields. JSON callers reach all versions under one name.

use super::ResolvedEndpoint;
use super::declared::Declared;
use bytes::Bytes;
use serde_json::Value;
use std::sync::Arc;
use wire::extension::Versions;
use wire::unknown::Strictness;
use wire::{Endpoint, Error, Format, Kind};

/// The versions of one endpoint, compiled for calling.
pub(crate) struct Operation {
    requests: Requests,
    released: Arc<ResolvedEndpoint>,
    /// The extensions, from the oldest to the newest.
    extensions: Vec<Arc<ResolvedEndpoint>>,
}

/// What reads the requests of an operation.
enum Requests {
    BuiltIn(Versions),
    Package(Declared),
}

impl Operation {
    /// Compiles `released` and those endpoints of its service's `table` that extend it.
    pub fn new(released: &Endpoint, table: &[Endpoint]) -> Operation {
        let resolve = |endpoint: &Endpoint| Arc::new(ResolvedEndpoint::of(endpoint.clone()));
        let mut extensions: Vec<_> =
            table.iter().filter(|other| other.extends == Some(released.name)).map(resolve).collect();
        extensions.sort_by_key(|extension| extension.endpoint.since);
        Operation {
            requests: Requests::BuiltIn(Versions::of(released, table)),
            released: resolve(released),
            extensions,
        }
    }

    /// Returns the operation for an endpoint of a package, which has one version.
    pub fn of_package(declared: Declared) -> Operation {
        Operation { released: declared.resolved(), requests: Requests::Package(declared), extensions: vec![] }
    }

    pub fn declared(&self) -> Option<&Declared> {
        if let Requests::Package(declared) = &self.requests { Some(declared) } else { None }
    }

    pub fn released(&self) -> &Arc<ResolvedEndpoint> {
        &self.released
    }

    /// Returns the version that has every field and the largest body limit. Requests are read with its schema.
    pub fn newest(&self) -> &ResolvedEndpoint {
        self.extensions.last().unwrap_or(&self.released)
    }

    pub fn extension(&self, name: &str) -> Option<&Arc<ResolvedEndpoint>> {
        self.extensions.iter().find(|extension| extension.endpoint.name == name)
    }

    /// Rounds the integers beyond 64 bits that cannot be kept exactly: those in typed fields and, before format 4, all
    /// of them. Call this before any other processing of the request.
    pub fn restrict_integers(&self, request: &mut Value, active: Format) {
        wire::exact::restrict(request, &self.newest().request, active);
    }

    /// Applies the unknown-field policy to a request as it was sent, and returns the fields that are ignored.
    pub fn unknown_fields(&self, request: &Value, strictness: Strictness) -> Result<Vec<String>, Error> {
        match &self.requests {
            Requests::BuiltIn(versions) => versions.unknown_fields(request, strictness),
            Requests::Package(declared) if strictness == Strictness::Strict => {
                declared.check_strictly(request).map(|()| vec![]).map_err(|error| error.at(&self.released.id))
            }
            Requests::Package(_) => Ok(vec![]),
        }
    }

    /// Does the work of all other methods for the JSON text of a request, if the version that would be chosen for any
    /// request has a [`TextCodec`](wire::endpoint::TextCodec) that understands this one.
    pub fn select_text(&self, text: &str, active: Format) -> Option<(Arc<ResolvedEndpoint>, Bytes)> {
        let (released, newest) = (&self.released.endpoint, self.extensions.last().unwrap_or(&self.released));
        let is_always_chosen = self.extensions.is_empty() || (released.reads && released.kind == Kind::Handler);
        if !is_always_chosen || active < newest.endpoint.since.max(Format::V4) || super::json::has_too_many_values(text)
        {
            return None;
        }
        (newest.endpoint.text.request)(text).map(|body| (newest.clone(), body.into()))
    }

    /// Chooses the version that serves a JSON request, and returns it with the request in its binary encoding.
    pub fn select(
        &self,
        request: Value,
        active: Format,
        stale_ok: bool,
    ) -> Result<(Arc<ResolvedEndpoint>, Bytes), Error> {
        let versions = match &self.requests {
            Requests::BuiltIn(versions) => versions,
            Requests::Package(declared) => {
                let body = declared.body(&request).map_err(|error| error.at(&self.released.id))?;
                return Ok((self.released.clone(), body));
            }
        };
        let (endpoint, body) = versions.select_for(request, active, stale_ok)?;
        Ok((self.extension(endpoint.name).unwrap_or(&self.released).clone(), body.into()))
    }
}
