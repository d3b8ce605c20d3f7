//! Ids are text, but a record can also be addressed by an integer, as in `{"id": 412}`.

use crate::coerce::Coercer;
use crate::coerce::shape::Shape;
use serde_json::Value;

/// JavaScript may have rounded a larger integer to the id of another record.
const EXACT_MAX: u64 = (1 << 53) - 1;

/// Converts the `id` of a request and those of the items of its lists. The caller's own data stays as it is.
pub fn to_text(schema: &Coercer, request: &mut Value) {
    convert(schema, schema.root(), request);
    let Shape::Message(message) = schema.bare(schema.root()) else { return };
    for (name, value) in request.as_object_mut().into_iter().flatten() {
        if let Some(Shape::List(item)) = message.field(name).map(|field| schema.bare(&field.shape)) {
            value.as_array_mut().into_iter().flatten().for_each(|value| convert(schema, item, value));
        }
    }
}

fn convert(schema: &Coercer, shape: &Shape, object: &mut Value) {
    if let Shape::Message(message) = schema.bare(shape)
        && message.field("id").is_some()
        && let Some(id) = object["id"].as_i64().filter(|id| id.unsigned_abs() <= EXACT_MAX)
    {
        object["id"] = id.to_string().into();
    }
}
