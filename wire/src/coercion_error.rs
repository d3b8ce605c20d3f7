//! The error that [`crate::coerce`] and [`crate::limits`] return for a bad value.

use crate::error::{Error, reasons};
use std::fmt;

/// The reason why a value has the wrong type or is outside its limits.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CoercionError {
    /// The path of the field, such as `account.tags[2]`. It is empty if the whole body is wrong.
    pub field: String,
    /// The rule that the value breaks.
    pub rule: String,
    /// How the error is reported to the caller.
    pub told: CoercionErrorKind,
}

/// How a [`CoercionError`] is reported to the caller.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum CoercionErrorKind {
    /// The type is wrong. The reason is `bad_body`.
    #[default]
    Type,
    /// The value is outside the field's [limits](crate::limits). The reason is `bad_field`.
    Limit,
    /// The value breaks a limit for which the service declares its own status and reason. The text of the rule is used
    /// unchanged as the error's `detail`.
    As { code: u16, reason: String },
}

impl CoercionError {
    pub(crate) fn new(rule: impl Into<String>) -> CoercionError {
        CoercionError { field: String::new(), rule: rule.into(), told: CoercionErrorKind::Type }
    }

    /// Prefixes the field's path with the field or index that contains it.
    pub(crate) fn inside(mut self, outer: &str) -> CoercionError {
        self.field = match self.field.chars().next() {
            None => outer.to_string(),
            Some('[') => format!("{outer}{}", self.field),
            Some(_) => format!("{outer}.{}", self.field),
        };
        self
    }
}

impl fmt::Display for CoercionError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (&self.told, self.field.as_str()) {
            (CoercionErrorKind::As { .. }, _) | (_, "") => f.write_str(&self.rule),
            (_, field) => write!(f, "{field}: {}", self.rule),
        }
    }
}

impl From<CoercionError> for Error {
    fn from(error: CoercionError) -> Error {
        let detail = error.to_string();
        match error.told {
            CoercionErrorKind::Type => reasons::BAD_BODY.refuse(detail),
            CoercionErrorKind::Limit => reasons::BAD_FIELD.refuse(detail),
            CoercionErrorKind::As { code, reason } => {
                Error { code, reason: reason.into(), ..reasons::BAD_FIELD.refuse(detail) }
            }
        }
    }
}
