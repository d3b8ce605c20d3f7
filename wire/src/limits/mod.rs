//! Limits on fields. They are declared in a type's JSON Schema, enforced once at the ingress, and printed in the docs.
//!
//! A limit is an attribute such as `#[schemars(length(max = 128))]` (in characters), `range(min = 4, max = 10)` or
//! `regex(pattern = …)`. A [`Bound`] can also limit bytes and map entries, give zero a meaning, and set the error:
//!
//! ```
//! use wire::limits::{Bound, Limits};
//! const KEY: Bound = Bound::bytes(1, 512);
//!
//! #[derive(serde::Serialize, schemars::JsonSchema)]
//! struct GetRequest {
//!     #[schemars(transform = KEY.on())]
//!     key: String,
//! }
//! let limits = Limits::of(&schemars::schema_for!(GetRequest).to_value());
//! let error = limits.check(&GetRequest { key: "k".repeat(600) }).unwrap_err();
//! assert_eq!(error.to_string(), "key: must be 1 to 512 bytes, it has 600");
//! ```
//!
//! **A field that is empty or 0 counts as not given.** A lower bound above zero therefore makes a field required,
//! unless it has [`Bound::or_zero`]. `None` is always allowed. Fields are checked in the order of their declaration,
//! and the error names the first one that breaks a limit. Changing a limit does not change the schema hash.

mod bound;
mod compile;
mod constraints;

mod describe;
#[cfg(test)]
mod tests;
mod walk;

pub use bound::Bound;
pub use describe::{describe, is_required, open_api};

use crate::coercion_error::CoercionError;
use compile::Node;
use serde::Serialize;
use serde_json::Value;

/// Schema keywords for limits that JSON Schema cannot express.
pub mod keyword {
    /// The minimum length in bytes of UTF-8, or in decoded bytes for a base64 field.
    pub const MIN_BYTES: &str = "x-min-bytes";
    /// The maximum length, counted like [`MIN_BYTES`].
    pub const MAX_BYTES: &str = "x-max-bytes";
    /// Allows an empty or zero value outside the range. The keyword's value says what that means.
    pub const ZERO: &str = "x-zero";
    /// The status, reason and detail of the error when the field is not given.
    pub const MISSING: &str = "x-missing";
    /// The status, reason and detail of the error when the field breaks another limit.
    pub const REFUSED: &str = "x-refused";
}

/// The maximum length of a cursor, which has two hex digits for each byte of the longest key.
pub const CURSOR_BYTES_MAX: usize = 4096;

/// The keywords that [`Limits`] enforces and the schema hash leaves out.
pub(crate) const KEYWORDS: &[&str] = &[
    "minLength",
    "maxLength",
    "pattern",
    "minimum",
    "maximum",
    "minItems",
    "maxItems",
    "minProperties",
    "maxProperties",
    "propertyNames",
    keyword::MIN_BYTES,
    keyword::MAX_BYTES,
    keyword::ZERO,
    keyword::MISSING,
    keyword::REFUSED,
];

/// The compiled limits of a type.
#[derive(Debug)]
pub struct Limits {
    /// The nodes that `$ref` can refer to. The first is the type itself.
    nodes: Vec<Node>,
}

impl Limits {
    /// Compiles a JSON Schema, such as the [request schema](crate::endpoint::Erased::request) of an endpoint.
    pub fn of(schema: &Value) -> Limits {
        Limits { nodes: compile::compile(schema) }
    }

    /// Checks a value, and returns an error for the first field that is outside its limits.
    pub fn check<T: Serialize + ?Sized>(&self, value: &T) -> Result<(), CoercionError> {
        walk::check(&self.nodes, value)
    }
}
