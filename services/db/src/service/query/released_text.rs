//! The only code of this crate that reads an error's text, because the parser of queries returns nothing else.

use sdk::Error;

/// Returns the message of a syntax error in `field`. The parser calls every field `query`.
pub(crate) fn at_field(error: &Error, field: &str) -> String {
    error.detail.replacen("query", field, 1)
}
