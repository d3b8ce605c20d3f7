//! What the parsers of a schema's parts share: the rule for names of fields, and the error for a mistake.

use crate::api::*;
use crate::service::record::field;
use sdk::prelude::*;

pub(super) const NAME_BYTES_MAX: usize = 256;

pub fn bad(place: &str, why: impl std::fmt::Display) -> Error {
    BAD_SCHEMA.because(format!("{place}: {why}"))
}

/// Returns the canonical form of the name of a top-level field. A nested path is refused, because only top-level fields
/// can be protected.
pub fn top_level(place: &str, name: &str) -> Result<String> {
    if name.is_empty() || name.len() > NAME_BYTES_MAX || name.contains(['.', '`', '"']) || name == "id" {
        return Err(bad(place, "must be the plain name of a top-level field other than id"));
    }
    field::canonical_path(&format!("`{name}`")).map_err(|error| bad(place, error.detail))
}
