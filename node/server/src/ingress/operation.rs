//! An *operation* is a released endpoint together with its *extensions*, which are newer versions of it with more
//! fields. JSON callers reach all versions under one name.

use super::declared::Declared;
use super::{ResolvedEndpoint, integer_ids};
use bytes::Bytes;
use sdk::screen::Screen;
use serde_json::Value;
use std::sync::Arc;
use wire::endpoint::property::Property;
use wire::extension::Versions;
use wire::unknown::Strictness;
use wire::{Endpoint, Error, Format, Kind};

/// The versions of one endpoint, compiled for calling.
pub(crate) struct Operation {
    requests: Requests,
    released: Arc<ResolvedEndpoint>,
    /// The extensions, from the oldest to the newest.
    extensions: Vec<Arc<ResolvedEndpoint>>,
    screen: Option<&'static Screen>,
    /// The operation for data that has an edition. It alone has the extensions that need one.
    with_edition: Option<Arc<Operation>>,
    takes_integer_ids: bool,
}

/// What reads the requests of an operation.
enum Requests {
    BuiltIn(Versions),
    Package(Declared),
}

impl Operation {
    /// Compiles `released` and those endpoints of its service's `table` that extend it.
    pub fn new(released: &Endpoint, table: &[Endpoint], screen: Option<&'static Screen>) -> Operation {
        let all = Operation::compile(released, table);
        let needs_edition = released.has(Property::NeedsEdition);
        if screen.is_none() && !needs_edition {
            return all;
        }
        let with_edition = Some(Arc::new(Operation { takes_integer_ids: true, ..all }));
        Operation { screen, with_edition, ..Operation::compile(released, if needs_edition { &[] } else { table }) }
    }

    fn compile(released: &Endpoint, table: &[Endpoint]) -> Operation {
        let resolve = |endpoint: &Endpoint| Arc::new(ResolvedEndpoint::of(endpoint.clone()));
        let mut extensions: Vec<_> =
            table.iter().filter(|other| other.extends == Some(released.name)).map(resolve).collect();
        extensions.sort_by_key(|extension| extension.endpoint.since);
        Operation {
            requests: Requests::BuiltIn(Versions::of(released, table)),
            released: resolve(released),
            extensions,
            screen: None,
            with_edition: None,
            takes_integer_ids: false,
        }
    }

    /// Returns the operation for an endpoint of a package, which has one version.
    pub fn of_package(declared: Declared) -> Operation {
        Operation {
            released: declared.resolved(),
            requests: Requests::Package(declared),
            extensions: vec![],
            screen: None,
            with_edition: None,
            takes_integer_ids: false,
        }
    }

    pub fn declared(&self) -> Option<&Declared> {
        if let Requests::Package(declared) = &self.requests { Some(declared) } else { None }
    }

    pub fn versions(&self) -> Option<&Versions> {
        if let Requests::BuiltIn(versions) = &self.requests { Some(versions) } else { None }
    }

    /// Returns the service's screen, if the meaning of this request depends on an edition.
    pub fn screen_for(&self, request: &Value) -> Option<&'static Screen> {
        let versions = self.versions()?;
        self.screen.filter(|screen| !screen.is_plain(versions, request) || integer_ids::are_in(versions, request))
    }

    /// Returns the operation that also has the extensions which need an edition.
    pub fn with_all_extensions(self: &Arc<Self>) -> &Arc<Operation> {
        self.with_edition.as_ref().unwrap_or(self)
    }

    pub fn released(&self) -> &Arc<ResolvedEndpoint> {
        &self.released
    }

    /// Returns the version that has every field and the largest body limit. Requests are read with its schema.
    pub fn newest(&self) -> &ResolvedEndpoint {
        self.extensions.last().unwrap_or(&self.released)
    }

    pub fn extension(&self, name: &str) -> Option<&Arc<ResolvedEndpoint>> {
        let all = self.with_edition.as_deref().unwrap_or(self);
        all.extensions.iter().find(|extension| extension.endpoint.name == name)
    }

    /// Rounds the integers beyond 64 bits that cannot be kept exactly: those in typed fields and, before format 4, all
    /// of them. Under an edition, it also turns [integer ids](integer_ids) into text. Call this before any other
    /// processing of the request.
    pub fn restrict_integers(&self, request: &mut Value, active: Format) {
        if let Some(versions) = self.versions().filter(|_| self.takes_integer_ids) {
            integer_ids::to_text(versions, request);
        }
        wire::exact::restrict(request, &self.newest().request, active);
    }

    /// Applies the unknown-field policy to a request as it was sent, and returns the fields that are ignored.
    pub fn unknown_fields(&self, request: &Value, strictness: Strictness) -> Result<Vec<String>, Error> {
        match &self.requests {
            Requests::BuiltIn(versions) => versions.unknown_fields(request, strictness),
            Requests::Package(declared) => {
                declared.unknown_fields(request, strictness).map_err(|error| error.at(&self.released.id))
            }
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
