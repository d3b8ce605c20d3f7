//! Turns a call of an endpoint that a package declares into a call of the built-in handler that runs it.
//!
//! The handler validates the request and the reply. Both pass through the ingress as JSON text.

use super::{ResolvedEndpoint, json};
use crate::accounts::callable;
use crate::accounts::installations::{Installed, runs_main};
use crate::described;
use bytes::Bytes;
use guest::http::BODY_BYTES_MAX;
use sdk::EndUser;
use serde_json::Value;
use service_package::{
    CallReadOnlyRequest, CallRequest, CallResponse, CallStreamReadOnlyRequest, CallStreamRequest, Declaration,
};
use std::sync::{Arc, LazyLock};
use wire::coerce::Coercer;
use wire::endpoint::{TextCodec, decode, encode};
use wire::rpc::RequestId;
use wire::{Endpoint, Error, Kind, Reason};

const IS_STREAM: Reason = Reason::bad_request("is_stream");

/// One endpoint of an installation, as one caller calls it.
pub(crate) struct Declared {
    pub installed: Arc<Installed>,
    /// The endpoint's name, as the interface spells it.
    pub name: String,
    pub user: Option<Arc<EndUser>>,
}

/// Returns the built-in handler. Its reply is shown as the JSON that it carries.
pub(super) fn handler(declaration: &Declaration) -> Endpoint {
    static HANDLERS: LazyLock<[Endpoint; 4]> = LazyLock::new(|| {
        [
            Endpoint::of::<CallRequest>(),
            Endpoint::of::<CallReadOnlyRequest>(),
            Endpoint::of::<CallStreamRequest>(),
            Endpoint::of::<CallStreamReadOnlyRequest>(),
        ]
        .map(|mut endpoint| {
            endpoint.text =
                TextCodec { request: |_| None, reply: |reply| Some(decode::<CallResponse>(reply).ok()?.json) };
            endpoint.response_to_json = |reply| json::parse(&decode::<CallResponse>(reply)?.json);
            callable(endpoint)
        })
    });
    HANDLERS[2 * usize::from(declaration.stream) + usize::from(declaration.reads)].clone()
}

/// Returns whether this is the handler of the endpoints with `stream`.
pub(super) fn is_stream(endpoint: &Endpoint) -> bool {
    endpoint.kind == Kind::Stream && runs_main(endpoint)
}

/// Returns the error for a caller who expects one reply from such an endpoint, or expects that a retry is harmless.
pub(super) fn refuse_as_stream() -> Error {
    IS_STREAM.refuse(
        "this endpoint is a stream, which runs each time it is opened: open it as a stream, without a request id",
    )
}

/// Returns the request id to send for a call of deployed code. A stream takes none, so code that may be retried can open
/// only one that reads.
pub(super) fn request_id_for(declared: Option<&Declared>, of_code: RequestId) -> Result<RequestId, Error> {
    let Some(stream) = declared.filter(|declared| declared.declaration().stream) else {
        return Ok(of_code);
    };
    if of_code == RequestId::None || stream.declaration().reads {
        return Ok(RequestId::None);
    }
    Err(IS_STREAM.refuse(
        "a retry of this code would repeat the stream's writes: declare the stream with reads = true, or open it from \
         the handler of another stream",
    ))
}

/// Returns the handler under the id that its errors get.
pub(super) fn resolved(id: String, declaration: &Declaration) -> Arc<ResolvedEndpoint> {
    let response = Coercer::of(&Value::Null);
    Arc::new(ResolvedEndpoint { endpoint: handler(declaration), id, response, schema: 0 })
}

impl Declared {
    fn declaration(&self) -> &Declaration {
        &self.installed.interface.endpoints[&self.name]
    }

    pub(super) fn resolved(&self) -> Arc<ResolvedEndpoint> {
        resolved(format!("{}.{}", self.installed.name, self.name).to_ascii_lowercase(), self.declaration())
    }

    /// Encodes the handler's request.
    pub(super) fn body(&self, request: &Value) -> Result<Bytes, Error> {
        let text = json::print(request);
        if text.len() > BODY_BYTES_MAX {
            return Err(super::too_large(BODY_BYTES_MAX));
        }
        let call = CallRequest::default().endpoint(self.name.clone()).json(text).user(self.user.as_deref().cloned());
        let call = call.declaration(self.installed.declarations[&self.name].clone());
        let call = call.worker_seconds(self.installed.interface.worker_seconds());
        let call = if self.installed.is_project { call.project(self.installed.name.clone()) } else { call };
        let encoded = match (self.declaration().stream, self.declaration().reads) {
            (false, false) => encode(&call),
            (false, true) => encode(&CallReadOnlyRequest::default().call(call)),
            (true, false) => encode(&CallStreamRequest::default().call(call)),
            (true, true) => encode(&CallStreamReadOnlyRequest::default().call(call)),
        };
        encoded.map(Bytes::from)
    }

    /// Gives the values of a query or a form, which are all text, their declared types.
    pub(super) fn parse_fields(&self, fields: Value) -> Value {
        described::typed(self.outline(), fields)
    }

    fn outline(&self) -> &Value {
        let outline = || described::outline(&described::object(&self.declaration().request));
        self.installed.outlines[&self.name].get_or_init(outline)
    }
}
