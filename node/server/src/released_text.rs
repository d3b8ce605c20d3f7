//! The only code of this crate that reads an error's text, because stored rows have nothing else.

/// How the stored error of a certificate begins if the authority has asked for fewer requests.
pub(crate) const RATE_LIMITED: &str = "a rate limit was reached: ";

pub(crate) fn is_rate_limit(error: &str) -> bool {
    error.starts_with(RATE_LIMITED)
}
