//! An *operation* is what a name stands for: a built-in endpoint, or an endpoint that a package declares.

use super::ResolvedEndpoint;
use super::declared::Declared;
use bytes::Bytes;
use serde_json::Value;
use std::sync::Arc;
use wire::{Endpoint, Error};

/// An endpoint, together with what reads its JSON requests.
pub(crate) struct Operation {
    resolved: Arc<ResolvedEndpoint>,
    declared: Option<Declared>,
}

impl Operation {
    pub fn built_in(endpoint: Endpoint) -> Operation {
        Operation { resolved: Arc::new(ResolvedEndpoint::of(endpoint)), declared: None }
    }

    pub fn of_package(declared: Declared) -> Operation {
        Operation { resolved: declared.resolved(), declared: Some(declared) }
    }

    pub fn resolved(&self) -> &Arc<ResolvedEndpoint> {
        &self.resolved
    }

    pub fn declared(&self) -> Option<&Declared> {
        self.declared.as_ref()
    }

    /// Checks the text of a JSON request, and returns the request in its binary encoding.
    pub fn read_text(&self, text: &str) -> Result<Bytes, Error> {
        if let Some(body) = self.encode_directly(text) {
            return Ok(body);
        }
        let request = super::json::body(text.as_bytes()).map_err(|error| error.at(&self.resolved.id))?;
        self.check_fields(&request)?;
        self.encode(request)
    }

    /// Checks and encodes a request without parsing all of it, if the endpoint has a
    /// [`TextCodec`](wire::endpoint::TextCodec) that understands this one.
    pub fn encode_directly(&self, text: &str) -> Option<Bytes> {
        if super::json::has_too_many_values(text) {
            return None;
        }
        (self.resolved.endpoint.text.request)(text).map(Bytes::from)
    }

    /// Applies the [rules for fields](wire::fields) to a request as it was sent. The handler of a declared endpoint
    /// checks the fields itself, because it has the whole schema.
    pub fn check_fields(&self, request: &Value) -> Result<(), Error> {
        match self.declared {
            Some(_) => Ok(()),
            None => self.resolved.endpoint.check_json(request),
        }
    }

    /// Returns the binary encoding of a request whose fields have been checked.
    pub fn encode(&self, request: Value) -> Result<Bytes, Error> {
        match &self.declared {
            Some(declared) => declared.body(&request).map_err(|error| error.at(&self.resolved.id)),
            None => self.resolved.endpoint.encode_json(request).map(Bytes::from),
        }
    }
}
