//! Field types that are written differently in JSON and in the binary encoding.

use crate::exact;
use base64::{Engine as _, engine::general_purpose::STANDARD};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use std::borrow::Cow;
use std::fmt;
use std::time::Duration;
use time::{OffsetDateTime, format_description::well_known};

/// Any JSON value. The binary encoding stores its text, because bincode is not self-describing. In that text a
/// [big integer](exact) is bare digits, so earlier releases read it as a number.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Json(pub serde_json::Value);

impl Serialize for Json {
    fn serialize<S: Serializer>(&self, s: S) -> Result<S::Ok, S::Error> {
        if s.is_human_readable() {
            return self.0.serialize(s);
        }
        s.serialize_str(&exact::print(serde_json::to_string(&self.0).map_err(serde::ser::Error::custom)?))
    }
}

impl<'de> Deserialize<'de> for Json {
    fn deserialize<D: Deserializer<'de>>(d: D) -> Result<Json, D::Error> {
        if d.is_human_readable() {
            return serde_json::Value::deserialize(d).map(Json);
        }
        let text = String::deserialize(d)?;
        exact::parse(&text).map(Json).map_err(de::Error::custom)
    }
}

impl JsonSchema for Json {
    fn schema_name() -> Cow<'static, str> {
        "Json".into()
    }
    fn inline_schema() -> bool {
        true
    }
    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({ "description": "any JSON" })
    }
}

/// Any JSON object. It is encoded like [`Json`].
#[derive(Clone, Debug, Default, PartialEq)]
pub struct JsonObject(pub serde_json::Map<String, serde_json::Value>);

/// Builds an object from pairs, like a map: `[("type".into(), Json(json!("signup")))].into()`.
impl<const N: usize> From<[(String, Json); N]> for JsonObject {
    fn from(fields: [(String, Json); N]) -> JsonObject {
        JsonObject(fields.into_iter().map(|(name, value)| (name, value.0)).collect())
    }
}

impl Serialize for JsonObject {
    fn serialize<S: Serializer>(&self, s: S) -> Result<S::Ok, S::Error> {
        if s.is_human_readable() {
            return self.0.serialize(s);
        }
        if self.0.is_empty() {
            return s.serialize_str("{}");
        }
        s.serialize_str(&exact::print(serde_json::to_string(&self.0).map_err(serde::ser::Error::custom)?))
    }
}

impl<'de> Deserialize<'de> for JsonObject {
    fn deserialize<D: Deserializer<'de>>(d: D) -> Result<JsonObject, D::Error> {
        if d.is_human_readable() {
            return serde_json::Map::deserialize(d).map(JsonObject);
        }
        let text = String::deserialize(d)?;
        exact::parse_object(&text).map(JsonObject).map_err(de::Error::custom)
    }
}

impl JsonSchema for JsonObject {
    fn schema_name() -> Cow<'static, str> {
        "JsonObject".into()
    }
    fn inline_schema() -> bool {
        true
    }
    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({ "type": "object", "additionalProperties": true, "description": "any JSON object" })
    }
}

/// A byte string, which is base64 in JSON and raw in the binary encoding.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Bytes(pub Vec<u8>);

impl Serialize for Bytes {
    fn serialize<S: Serializer>(&self, s: S) -> Result<S::Ok, S::Error> {
        if s.is_human_readable() { s.serialize_str(&STANDARD.encode(&self.0)) } else { s.serialize_bytes(&self.0) }
    }
}

impl<'de> Deserialize<'de> for Bytes {
    fn deserialize<D: Deserializer<'de>>(d: D) -> Result<Bytes, D::Error> {
        struct Binary;
        impl de::Visitor<'_> for Binary {
            type Value = Bytes;
            fn expecting(&self, f: &mut std::fmt::Formatter) -> std::fmt::Result {
                f.write_str("bytes")
            }
            fn visit_bytes<E: de::Error>(self, bytes: &[u8]) -> Result<Bytes, E> {
                Ok(Bytes(bytes.to_vec()))
            }
            fn visit_byte_buf<E: de::Error>(self, bytes: Vec<u8>) -> Result<Bytes, E> {
                Ok(Bytes(bytes))
            }
        }
        if d.is_human_readable() {
            let text = Cow::<str>::deserialize(d)?;
            return STANDARD
                .decode(text.as_bytes())
                .map(Bytes)
                .map_err(|e| de::Error::custom(format!("not base64: {e}")));
        }
        // Asking for a buffer instead would make the codec fill it with zeros first.
        d.deserialize_bytes(Binary)
    }
}

impl JsonSchema for Bytes {
    fn schema_name() -> Cow<'static, str> {
        "Bytes".into()
    }
    fn inline_schema() -> bool {
        true
    }
    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({ "type": "string", "format": "byte" })
    }
}

/// A timestamp in nanoseconds since 1970 UTC. It is RFC 3339 text in JSON and a number in the binary encoding.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Rfc3339(pub i64);

impl Rfc3339 {
    /// Adds a duration. The result saturates at the latest timestamp, which is in 2262.
    pub fn plus(self, by: Duration) -> Rfc3339 {
        Rfc3339(self.0.saturating_add(i64::try_from(by.as_nanos()).unwrap_or(i64::MAX)))
    }

    /// Returns the time until `later`, or zero if that is in the past.
    pub fn until(self, later: Rfc3339) -> Duration {
        Duration::from_nanos(u64::try_from(i128::from(later.0) - i128::from(self.0)).unwrap_or(0))
    }
}

/// Formats the timestamp as RFC 3339 text.
impl fmt::Display for Rfc3339 {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let moment = OffsetDateTime::from_unix_timestamp_nanos(self.0.into()).map_err(|_| fmt::Error)?;
        f.write_str(&moment.format(&well_known::Rfc3339).map_err(|_| fmt::Error)?)
    }
}

impl Serialize for Rfc3339 {
    fn serialize<S: Serializer>(&self, s: S) -> Result<S::Ok, S::Error> {
        if !s.is_human_readable() {
            return s.serialize_i64(self.0);
        }
        s.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Rfc3339 {
    fn deserialize<D: Deserializer<'de>>(d: D) -> Result<Rfc3339, D::Error> {
        if !d.is_human_readable() {
            return i64::deserialize(d).map(Rfc3339);
        }
        let text = Cow::<str>::deserialize(d)?;
        let moment = OffsetDateTime::parse(&text, &well_known::Rfc3339).map_err(de::Error::custom)?;
        i64::try_from(moment.unix_timestamp_nanos())
            .map(Rfc3339)
            .map_err(|_| de::Error::custom("a timestamp must be between 1677 and 2262"))
    }
}

impl JsonSchema for Rfc3339 {
    fn schema_name() -> Cow<'static, str> {
        "Rfc3339".into()
    }
    fn inline_schema() -> bool {
        true
    }
    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({ "type": "string", "format": "date-time" })
    }
}

/// A moment in whole seconds since 1970 UTC.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(transparent)]
pub struct UnixSecs(pub i64);

#[cfg(test)]
mod tests {
    use super::*;
    use crate::codec;
    use serde::de::DeserializeOwned;

    fn check<T: Serialize + DeserializeOwned + PartialEq + std::fmt::Debug>(value: T, json: &str) {
        assert_eq!(serde_json::to_string(&value).unwrap(), json);
        assert_eq!(serde_json::from_str::<T>(json).unwrap(), value);
        assert_eq!(codec::decode::<T>(&codec::encode(&value).unwrap()).unwrap(), value);
    }

    #[test]
    fn each_value_type_survives_both_codecs() {
        check(
            Json(serde_json::json!({"n": 9_007_199_254_740_993_i64, "l": [null, 1.5]})),
            r#"{"n":9007199254740993,"l":[null,1.5]}"#,
        );
        let serde_json::Value::Object(map) = serde_json::json!({"z": {"n": 1.5}, "a": null}) else { panic!("no map") };
        check(JsonObject(map), r#"{"z":{"n":1.5},"a":null}"#);
        check(JsonObject::default(), "{}");
        check(Bytes(vec![0, 255, 7]), r#""AP8H""#);
        check(Rfc3339(1_234_567_890_123_456_789), r#""2009-02-13T23:31:30.123456789Z""#);
        check(Rfc3339(-1), r#""1969-12-31T23:59:59.999999999Z""#);
        check(UnixSecs(-5), "-5");
    }

    #[test]
    fn big_integers_are_encoded_as_bare_digits() {
        let text = r#"{"n":[25000000000000000001]}"#;
        let (json, object) = (Json(exact::parse(text).unwrap()), JsonObject(exact::parse_object(text).unwrap()));
        let bytes = codec::encode(text).unwrap();
        assert_eq!((&codec::encode(&json).unwrap(), &codec::encode(&object).unwrap()), (&bytes, &bytes));
        assert_eq!((codec::decode(&bytes).ok(), codec::decode(&bytes).ok()), (Some(json), Some(object)));
    }

    #[test]
    fn timestamp_arithmetic_saturates() {
        let day = Duration::from_secs(86_400);
        assert_eq!(Rfc3339(1).plus(day), Rfc3339(86_400_000_000_001));
        assert_eq!(Rfc3339(i64::MAX).plus(day).plus(Duration::MAX), Rfc3339(i64::MAX));
        assert_eq!(
            (Rfc3339(5).until(Rfc3339(7)), Rfc3339(7).until(Rfc3339(5))),
            (Duration::from_nanos(2), Duration::ZERO)
        );
        assert_eq!(Rfc3339(i64::MIN).until(Rfc3339(i64::MAX)), Duration::from_nanos(u64::MAX));
    }

    #[test]
    fn invalid_values_are_rejected() {
        assert!(serde_json::from_str::<Bytes>(r#""?""#).is_err());
        assert!(["1", "[]", "\"a\""].iter().all(|json| serde_json::from_str::<JsonObject>(json).is_err()));
        assert!(codec::decode::<JsonObject>(&codec::encode("[]").unwrap()).is_err());
        assert!(serde_json::from_str::<Rfc3339>(r#""yesterday""#).is_err());
        assert!(serde_json::from_str::<Rfc3339>(r#""9999-01-01T00:00:00Z""#).is_err());
    }
}
