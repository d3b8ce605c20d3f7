//! Checks for the handlers that create or change a guest.

use crate::directory::REGIONS;
use crate::gateway::Context;
use crate::reasons::BAD_REGION;
use sdk::Result;

/// Returns whether an earlier attempt of this call made the guest's last change.
pub fn is_retry(last_request_id: &str, caller: &Context) -> bool {
    !caller.request_id.is_empty() && last_request_id == caller.request_id
}

/// Returns the region of a new guest.
pub fn checked_region(requested: String) -> Result<String> {
    let region = or(requested, REGIONS[0]);
    if !REGIONS.contains(&region.as_str()) {
        return Err(BAD_REGION.because(format!("Unsupported region: use one of {}", REGIONS.join(", "))));
    }
    Ok(region)
}

/// Returns a field of a request, or `default` if it was left out.
pub fn or(value: String, default: &str) -> String {
    if value.is_empty() { default.into() } else { value }
}
