//! Encodes the bodies that nodes send to each other.
//!
//! A body is binary when both nodes have the same types for its endpoint, as their schema hashes show. Otherwise it is
//! JSON, so that nodes of different releases can talk to each other. A JSON request has only the fields that are set, and
//! a node refuses one with a field that it lacks.

use super::ServiceEntry;
use bytes::Bytes;
use sdk::runtime::{Gathered, ItemJson, Run};
use sdk::{Endpoint, Error};
use serde_json::Value;
use wire::Outcome;
use wire::coerce::{Coercer, Origin};
use wire::error::reasons;
use wire::rpc::Body;

/// JSON pointers to the objects in which the server may put the field `context`: a request, and the request inside an
/// end user's call or a workflow's deploy. The field is not in the schema, so that callers cannot set it. Coercing a
/// request to the schema therefore drops it.
const CONTEXT_PARENTS: [&str; 3] = ["", "/request", "/deploy"];
const CONTEXT: &str = "context";

/// The encoding of a body.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Codec {
    Binary,
    Json,
}

impl ServiceEntry {
    pub(crate) fn schema(&self, endpoint: &Endpoint) -> u64 {
        let make = endpoint.schema_hash;
        self.schema_hashes.get(endpoint.name).map_or_else(make, |schema| *schema.get_or_init(make))
    }

    pub(crate) fn encode_request(&self, endpoint: &Endpoint, body: &Bytes, codec: Codec) -> Result<Body, Error> {
        match codec {
            Codec::Binary => Ok(self.binary(endpoint, body)),
            Codec::Json => Ok(to_body(&endpoint.request_without_defaults(body)?)),
        }
    }

    /// Converts another node's request to this binary's types, and returns the codec that it came in.
    pub(crate) fn decode_request(&self, endpoint: &Endpoint, body: Body) -> Result<(Bytes, Codec), Error> {
        match body {
            Body::Binary { schema, bytes } if schema == self.schema(endpoint) => Ok((bytes.0.into(), Codec::Binary)),
            Body::Binary { .. } => {
                Err(reasons::OTHER_SCHEMA.refuse("this node has another version of the types: send JSON"))
            }
            Body::Json(text) => {
                let json = parse(&text.0)?;
                endpoint.check_peer_json(&json)?;
                let request = coerce_request(endpoint, json)?;
                Ok(((endpoint.request_from_json)(request)?.into(), Codec::Json))
            }
        }
    }

    pub(crate) fn encode_reply(&self, endpoint: &Endpoint, reply: &Bytes, codec: Codec) -> Result<Body, Error> {
        match codec {
            Codec::Binary => Ok(self.binary(endpoint, reply)),
            Codec::Json => {
                let strict = (endpoint.response_to_json)(reply).map_err(ran)?;
                Ok(to_body(&Coercer::of(&(endpoint.response)()).render(strict)))
            }
        }
    }

    pub(crate) fn decode_reply(&self, endpoint: &Endpoint, body: Body) -> Result<Bytes, Error> {
        match body {
            // A binary reply uses the same type versions as the request, which are those of this binary.
            Body::Binary { bytes, .. } => Ok(bytes.0.into()),
            Body::Json(text) => {
                let schema = Coercer::of(&(endpoint.response)());
                let json = parse(&text.0).and_then(|json| coerce(&schema, json)).map_err(ran)?;
                (endpoint.response_from_json)(json).map(Bytes::from).map_err(ran)
            }
        }
    }

    /// Converts the items of a gather page for another node.
    pub(crate) fn encode_items(&self, endpoint: &Endpoint, lines: &mut [Gathered], codec: Codec) -> Result<(), Error> {
        self.items(endpoint, lines, codec, |item_json, item| Ok((item_json.to)(item)?.to_string().into_bytes()))
    }

    /// Converts the items of another node's gather page to this binary's types.
    pub(crate) fn decode_items(&self, endpoint: &Endpoint, lines: &mut [Gathered], codec: Codec) -> Result<(), Error> {
        self.items(endpoint, lines, codec, |item_json, item| {
            (item_json.from)(serde_json::from_slice(item).map_err(|e| reasons::BAD_BODY.refuse(e.to_string()))?)
        })
    }

    fn items(
        &self,
        endpoint: &Endpoint,
        lines: &mut [Gathered],
        codec: Codec,
        convert: impl Fn(&ItemJson, &[u8]) -> Result<Vec<u8>, Error>,
    ) -> Result<(), Error> {
        let (_, Run::Gather { item: item_json, .. }) = self.endpoint(endpoint.name)? else { return Ok(()) };
        let lines = lines.iter_mut().filter(|_| codec == Codec::Json);
        lines.into_iter().try_for_each(|line| {
            line.item.0 = convert(item_json, &line.item.0)?;
            Ok(())
        })
    }

    fn binary(&self, endpoint: &Endpoint, bytes: &Bytes) -> Body {
        Body::Binary { schema: self.schema(endpoint), bytes: wire::Bytes(bytes.to_vec()) }
    }
}

fn to_body(json: &Value) -> Body {
    Body::Json(wire::Bytes(wire::exact::print(json.to_string()).into_bytes()))
}

/// Coerces a request and keeps its `context`.
fn coerce_request(endpoint: &Endpoint, json: Value) -> Result<Value, Error> {
    let contexts = CONTEXT_PARENTS.map(|parent| json.pointer(parent).and_then(|object| object.get(CONTEXT)).cloned());
    let mut request = coerce(endpoint.request_schema(), json)?;
    for (parent, context) in CONTEXT_PARENTS.into_iter().zip(contexts) {
        if let (Some(Value::Object(fields)), Some(context)) = (request.pointer_mut(parent), context)
            && !context.is_null()
            && !fields.contains_key(CONTEXT)
        {
            fields.insert(CONTEXT.into(), context);
        }
    }
    Ok(request)
}

fn parse(text: &[u8]) -> Result<Value, Error> {
    let text = std::str::from_utf8(text).map_err(|e| reasons::BAD_BODY.refuse(e.to_string()))?;
    wire::exact::parse(text).map_err(|e| reasons::BAD_BODY.refuse(e.to_string()))
}

fn coerce(schema: &Coercer, mut json: Value) -> Result<Value, Error> {
    wire::exact::restrict(&mut json, schema);
    schema.coerce(json, Origin::Json).map_err(Error::from)
}

/// Marks an error as having occurred after the call ran: the call succeeded, but its reply cannot be converted.
fn ran(error: Error) -> Error {
    error.with_outcome(Outcome::Ran)
}
