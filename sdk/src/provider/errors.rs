//! The one mapping from a provider's failures to our errors. A provider's body is never copied into an error, because
//! it may repeat our credentials.

use crate::fetch::Fetched;
use crate::{Error, Reason, Result, Time};
use serde::de::DeserializeOwned;
use std::time::{Duration, UNIX_EPOCH};
use wire::Outcome;

/// The provider rejected the request as invalid.
pub const PROVIDER_REFUSED: Reason = Reason::bad_request("provider_refused");
/// The provider could not find the requested item.
pub const PROVIDER_NOT_FOUND: Reason = Reason::not_found("provider_not_found");
/// The provider's rate limit or quota is used up.
pub const PROVIDER_LIMITED: Reason = Reason::too_many("provider_limited");
/// The provider failed, or its reply cannot be read.
pub const PROVIDER_FAILED: Reason = Reason { code: 502, word: "provider_failed" };
/// The provider rejected the cluster's credentials, which the operator must correct.
pub const PROVIDER_UNAUTHORIZED: Reason = Reason::unavailable("provider_unauthorized");
/// The provider has failed repeatedly, so it is not called for a short time.
pub const PROVIDER_DOWN: Reason = Reason::unavailable("provider_down");

/// The wait that is assumed when a provider limits us and does not say for how long.
const LIMITED_WAIT: Duration = Duration::from_secs(30);
/// A longer `Retry-After` is shortened to this, so that one odd reply cannot disable a provider for days.
const RETRY_AFTER_MAX: Duration = Duration::from_secs(3600);

/// Maps a status other than 2xx to an error. The outcome is `not_run` if the provider certainly did not act.
pub fn status_error(provider: &str, response: &Fetched, now: Time) -> Error {
    let status = response.status;
    match status {
        401 | 403 | 407 => PROVIDER_UNAUTHORIZED.refuse(format!(
            "{provider} rejected this cluster's credentials with status {status}: an operator can run `commons config check`"
        )),
        404 | 410 => PROVIDER_NOT_FOUND.refuse(format!("{provider} has no such item")),
        402 | 429 => PROVIDER_LIMITED
            .refuse(format!("the rate limit or quota at {provider} is used up"))
            .retry_after_ms(millis(retry_after(response, now).unwrap_or(LIMITED_WAIT))),
        400 | 409 | 413 | 414 | 422 => {
            PROVIDER_REFUSED.refuse(format!("{provider} rejected the request with status {status}"))
        }
        300..500 => PROVIDER_FAILED.refuse(format!("{provider} answered with status {status}")),
        _ => PROVIDER_FAILED.refuse(format!("{provider} failed with status {status}")).with_outcome(Outcome::Unknown),
    }
}

/// Parses a JSON body. The error gives the position of the fault and none of the provider's text.
pub fn from_json<T: DeserializeOwned>(provider: &str, body: &[u8]) -> Result<T> {
    serde_json::from_slice(body.strip_prefix(b"\xef\xbb\xbf").unwrap_or(body)).map_err(|error| {
        let fault = if error.is_data() { "has an unexpected shape" } else { "is not JSON" };
        let detail = format!("the reply of {provider} {fault} (line {}, column {})", error.line(), error.column());
        PROVIDER_FAILED.refuse(detail).with_outcome(Outcome::Unknown)
    })
}

/// Reads `Retry-After`, which is a number of seconds or a date.
pub(super) fn retry_after(response: &Fetched, now: Time) -> Option<Duration> {
    let text = response.header("retry-after")?.trim();
    let until_date = || {
        let date = httpdate::parse_http_date(text).ok()?.duration_since(UNIX_EPOCH).ok()?;
        Some(now.until(Time::default().plus(date)))
    };
    Some(text.parse().map(Duration::from_secs).ok().or_else(until_date)?.min(RETRY_AFTER_MAX))
}

pub(super) fn millis(time: Duration) -> u32 {
    u32::try_from(time.as_millis()).unwrap_or(u32::MAX).max(1)
}
