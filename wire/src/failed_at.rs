//! [`FailedAt`] says which part of a request was refused, and by which rule.
//!
//! [`Error`] cannot get a new field, and it is all that a failed command stores and returns. Inside the cluster, a
//! `FailedAt` therefore travels as JSON after the error's message, behind a separator. It is detached before the error
//! reaches the caller of a public endpoint. Nodes do that from format 6 on, so nothing is attached earlier.

use crate::{Error, released_text};
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The part of a request at which a call failed. The caller sees it, so it must not reveal whether a record exists.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct FailedAt {
    /// The index in the request's `writes`, if there are several.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub write: Option<usize>,
    /// The index in the request's `checks`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub check: Option<usize>,
    /// The access rule, if the request does not imply it: `fields.NAME` of a table, or `read` or `write` of a file.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rule: Option<String>,
    /// The status of a function's response, if that status is why the call failed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub status: Option<u16>,
    /// The fields of a record that do not fit its schema.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub fields: Vec<BadField>,
    /// The object that an endpoint's code has added to its refusal. Callers see it beside `failed_at`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub data: Option<Value>,
}

/// One way in which a field does not fit its schema.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct BadField {
    /// The dotted path of the field. It is empty if the problem is with the record as a whole.
    pub field: String,
    /// The JSON Schema keyword that the value breaks, such as `required` or `maxLength`.
    pub keyword: String,
    /// The problem, for people. It never quotes the value.
    pub problem: String,
}

impl FailedAt {
    /// Lets `set` fill in the attachment of `error`. Nothing is attached unless format 6 is active.
    pub fn attach(error: Error, has_format_6: bool, set: impl FnOnce(&mut FailedAt)) -> Error {
        if !has_format_6 {
            return error;
        }
        let (mut error, mut failed_at) = FailedAt::detach(error);
        set(&mut failed_at);
        released_text::append(&mut error, &failed_at);
        error
    }

    /// Separates an error from its attachment, which is empty if the error has none.
    pub fn detach(mut error: Error) -> (Error, FailedAt) {
        let failed_at = released_text::take(&mut error).unwrap_or_default();
        (error, failed_at)
    }

    /// Adds the fields `failed_at` and `data` to the JSON of an error, unless they are empty.
    pub fn add_to(mut self, error: &mut Value) {
        if let Some(data) = self.data.take() {
            error["data"] = data;
        }
        if self != FailedAt::default() {
            error["failed_at"] = serde_json::json!(self);
        }
    }

    /// Returns the error without its attachment.
    pub fn strip(error: Error) -> Error {
        FailedAt::detach(error).0
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::error::reasons::BAD_FIELD;

    #[test]
    fn detaching_restores_the_error_and_returns_everything_that_was_attached() {
        let (error, rule) = (BAD_FIELD.because("writes[7]: a\u{1e}b"), Some("fields.\u{1e}{}".to_string()));
        assert_eq!(FailedAt::detach(error.clone()), (error.clone(), FailedAt::default()));
        assert_eq!(FailedAt::attach(error.clone(), false, |at| at.write = Some(2)), error);
        let inner = FailedAt::attach(error.clone(), true, |at| at.rule.clone_from(&rule));
        let outer = FailedAt::attach(inner, true, |at| at.write = Some(2));
        assert_eq!(FailedAt::detach(outer), (error, FailedAt { write: Some(2), rule, ..Default::default() }));
    }
}
