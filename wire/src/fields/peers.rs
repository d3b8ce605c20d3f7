//! Requests between programs of different releases, which travel as JSON.
//!
//! The sender leaves out every field that has its default. A field that the receiver lacks is therefore one that the
//! caller has set, and the receiver refuses the request instead of running it with another meaning.

use super::objects::visit_all;
use crate::coerce::Coercer;
use crate::coerce::shape::Shape;
use crate::error::reasons::UPGRADE_PENDING;
use crate::{Endpoint, Error};
use serde_json::Value;

/// The field in which a node passes on the caller's context. No schema has it, so that callers cannot set it.
const CONTEXT: &str = "context";

impl Endpoint {
    /// Converts a binary request to JSON that has only the fields which differ from their defaults, at any depth.
    pub fn request_without_defaults(&self, request: &[u8]) -> Result<Value, Error> {
        let mut json = (self.request_to_json)(request)?;
        let schema = self.request_schema();
        remove_defaults(schema, schema.root(), &mut json);
        Ok(json)
    }

    /// Refuses another node's request with 503 `upgrade_pending` if it sets a field that this release lacks.
    pub fn check_peer_json(&self, request: &Value) -> Result<(), Error> {
        visit_all(self.request_schema(), request, &mut |object, path| {
            let Some((name, _)) = object.unknown().find(|(name, value)| *name != CONTEXT && !value.is_null()) else {
                return Ok(());
            };
            let detail = format!("a node lacks the field `{}`: upgrade every node, then try again", path.to(name));
            Err(UPGRADE_PENDING.refuse(detail).at(&self.id()))
        })
    }
}

fn remove_defaults(schema: &Coercer, shape: &Shape, value: &mut Value) {
    match (schema.bare(shape), value) {
        (Shape::Message(message), Value::Object(given)) => given.retain(|name, value| {
            let Some(field) = message.field(name) else { return true };
            let is_default = field.default.as_ref() == Some(value);
            remove_defaults(schema, &field.shape, value);
            !is_default
        }),
        (Shape::List(item), Value::Array(items)) => {
            items.iter_mut().for_each(|value| remove_defaults(schema, item, value));
        }
        (Shape::Map(item), Value::Object(items)) => {
            items.values_mut().for_each(|value| remove_defaults(schema, item, value));
        }
        _ => {}
    }
}
