//! Conversion between JSON and the binary encoding. Generic code here is compiled once for every request and response
//! type, so there is as little of it as possible. It uses `match`, because `?` and `map_err` are generic too.

use super::{decode, encode};
use crate::error::{Error, reasons};
use serde::de::{DeserializeOwned, Visitor};
use serde::{Deserializer, Serialize, forward_to_deserialize_any};
use serde_json::{Map, Value};

pub fn from_json<T: DeserializeOwned + Serialize>(json: Value) -> Result<Vec<u8>, Error> {
    with_object(json, |object| match T::deserialize(object) {
        Ok(ref value) => encode(value),
        Err(error) => Err(bad_body(error)),
    })
}

pub fn to_json<T: DeserializeOwned + Serialize>(bytes: &[u8]) -> Result<Value, Error> {
    match decode::<T>(bytes) {
        Ok(ref value) => value.serialize(serde_json::value::Serializer).map_err(bad_body),
        Err(error) => Err(error),
    }
}

#[cold]
#[inline(never)]
pub fn bad_body(why: impl ToString) -> Error {
    reasons::BAD_BODY.refuse(why.to_string())
}

/// A deserializer that accepts only JSON objects. Deserializing from a [`Value`] would also accept a struct written as
/// an array, and the code for that would add a MiB to the binary.
struct Object(Map<String, Value>);

#[inline(never)]
fn with_object(json: Value, convert: fn(Object) -> Result<Vec<u8>, Error>) -> Result<Vec<u8>, Error> {
    match json {
        Value::Object(fields) => convert(Object(fields)),
        _ => Err(bad_body("the body must be a JSON object")),
    }
}

impl<'de> Deserializer<'de> for Object {
    type Error = serde_json::Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> serde_json::Result<V::Value> {
        self.0.deserialize_any(visitor)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> serde_json::Result<V::Value> {
        visitor.visit_some(self)
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _: &'static str, visitor: V) -> serde_json::Result<V::Value> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        name: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> serde_json::Result<V::Value> {
        self.0.deserialize_enum(name, variants, visitor)
    }

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf unit unit_struct seq tuple tuple_struct
        map struct identifier ignored_any
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde::Deserialize;
    use serde_json::json;

    #[derive(Serialize, Deserialize)]
    enum Shape {
        Square { side: u8 },
    }

    #[derive(Serialize, Deserialize)]
    struct Wrapped(Option<Shape>);

    #[test]
    fn enums_and_newtypes_survive_the_conversion() {
        let json = json!({"Square": {"side": 3}});
        assert_eq!(to_json::<Wrapped>(&from_json::<Wrapped>(json.clone()).unwrap()).unwrap(), json);
    }
}
