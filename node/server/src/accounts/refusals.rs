//! The errors with which a caller is turned away before its call runs.

use super::api::RATE_LIMITED;
use wire::Error;
use wire::error::reasons;

pub(super) fn unauthorized() -> Error {
    reasons::UNAUTHORIZED.refuse("Unauthorized").at("v1")
}

/// Returns the error for a token that cannot be verified, because the registry cannot be read at present.
pub(super) fn unverified() -> Error {
    reasons::NO_QUORUM
        .refuse("this node cannot check the account just now: try again, or use another node")
        .retry_after_ms(200)
        .at("v1")
}

pub(super) fn too_many(rule: String, wait_ms: u32) -> Error {
    RATE_LIMITED.refuse(format!("Too Many Requests: {rule}")).retry_after_ms(wait_ms).at("v1.blocked")
}
