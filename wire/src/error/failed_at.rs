//! [`FailedAt`] says which part of a request was refused, and by which rule.

use serde::{Deserialize, Serialize};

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
