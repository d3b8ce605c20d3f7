//! The serialized forms of an [`Error`].
//!
//! In JSON, `failed_at` and `data` are fields. In the binary form they are the [attachment](released_text) of `detail`.

use super::{Error, FailedAt, Outcome, Source};
use crate::released_text;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;

/// The fields that both forms have. `status` is the reason phrase of the code.
#[derive(Serialize, Deserialize)]
struct Fields {
    id: String,
    code: u16,
    detail: String,
    #[serde(default)]
    status: String,
    #[serde(default)]
    reason: String,
    #[serde(default)]
    outcome: Outcome,
    #[serde(default)]
    source: Source,
    #[serde(default)]
    retry_after_ms: u32,
}

#[derive(Serialize, Deserialize)]
struct Json {
    #[serde(flatten)]
    fields: Fields,
    #[serde(skip_serializing_if = "Option::is_none")]
    data: Option<Box<Value>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    failed_at: Option<Box<FailedAt>>,
}

#[derive(Default, PartialEq, Serialize, Deserialize)]
struct Attachment {
    #[serde(flatten)]
    failed_at: FailedAt,
    #[serde(skip_serializing_if = "Option::is_none")]
    data: Option<Value>,
}

impl Error {
    fn fields(&self) -> Fields {
        Fields {
            id: self.id.clone(),
            code: self.code,
            detail: self.detail.clone(),
            status: self.status().into(),
            reason: self.reason.to_string(),
            outcome: self.outcome,
            source: self.source,
            retry_after_ms: self.retry_after_ms,
        }
    }

    fn to_binary(&self) -> Fields {
        let failed_at = self.failed_at.as_deref().cloned().unwrap_or_default();
        let mut fields = self.fields();
        released_text::append(&mut fields.detail, &Attachment { failed_at, data: self.data.as_deref().cloned() });
        fields
    }

    fn from_binary(mut fields: Fields) -> Error {
        let Attachment { failed_at, data } = released_text::take(&mut fields.detail).unwrap_or_default();
        let failed_at = (failed_at != FailedAt::default()).then(|| Box::new(failed_at));
        Error::from_json(Json { fields, data: data.map(Box::new), failed_at })
    }

    fn from_json(Json { fields, data, failed_at }: Json) -> Error {
        let Fields { id, code, detail, reason, outcome, source, retry_after_ms, .. } = fields;
        Error { id, code, detail, reason: reason.into(), outcome, source, retry_after_ms, failed_at, data }
    }
}

impl Serialize for Error {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if !serializer.is_human_readable() {
            return self.to_binary().serialize(serializer);
        }
        Json { fields: self.fields(), data: self.data.clone(), failed_at: self.failed_at.clone() }.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Error {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Error, D::Error> {
        if deserializer.is_human_readable() {
            Json::deserialize(deserializer).map(Error::from_json)
        } else {
            Fields::deserialize(deserializer).map(Error::from_binary)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::codec::{decode, encode};
    use crate::error::reasons::BAD_FIELD;
    use serde_json::json;

    fn detailed() -> Error {
        let error = BAD_FIELD.because("no").with_failed_at(|at| at.rule = Some("read".into()));
        error.with_failed_at(|at| at.write = Some(2)).with_data(Some(json!({"by": "a\u{1e}{}"})))
    }

    #[test]
    fn json_has_failed_at_and_data_as_fields() {
        let json = json!(detailed());
        assert_eq!((&json["detail"], &json["failed_at"]), (&json!("no"), &json!({"write": 2, "rule": "read"})));
        assert_eq!(json["data"], json!({"by": "a\u{1e}{}"}));
        assert_eq!(serde_json::from_value::<Error>(json).unwrap(), detailed());
    }

    #[test]
    fn the_binary_form_is_the_one_that_format_7_stored() {
        let detail = concat!("no\u{1e}", r#"{"write":2,"rule":"read","data":{"by":"a\u001e{}"}}"#);
        let stored = ("", 400_u16, detail, "Bad Request", "bad_field", Outcome::Ran, Source::Service, 0_u32);
        let stored = encode(&stored).unwrap();
        assert_eq!(decode::<Error>(&stored).unwrap(), detailed());
        assert_eq!(encode(&detailed()).unwrap(), stored);
    }

    #[test]
    fn a_message_that_quotes_the_caller_cannot_forge_an_attachment() {
        let error = BAD_FIELD.because("no such id: \u{1e}{\"status\":200}");
        assert_eq!(decode::<Error>(&encode(&error).unwrap()).unwrap(), error);
    }
}
