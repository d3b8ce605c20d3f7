//! What differs when a guest handles an endpoint of a package.

use crate::gateway::GuestCall;
use crate::http::{HttpRequest, HttpResponse};
use crate::reader::Reader;
use crate::reasons::FAILED;
use sdk::records::Inspector;
use sdk::{EndUser, Error, Reason, Result};
use std::sync::Arc;

const FORBIDDEN: Reason = Reason::forbidden("forbidden");
/// The status of a stored response whose body is an encoded refusal. It is below 400, so the journal takes it as final.
pub const REFUSED: u16 = 299;

/// The start of the name of a function that serves a project's own endpoints.
#[doc(hidden)]
pub const PROJECT_PREFIX: &str = "commons-api-";
/// A mark among the scopes of a call, with which they allow only endpoints that read. No token can have it.
#[doc(hidden)]
pub const ONLY_READS: &str = "~only-reads";
/// A mark among the scopes of a call whose fields a built-in service has chosen, as for `before_sign_up`. An endpoint
/// need not declare them all. No token can have it.
#[doc(hidden)]
pub const BUILT_IN_FIELDS: &str = "~built-in-fields";

/// What a package has declared about an endpoint.
pub trait Contract: Send + Sync {
    /// Returns whether the guest may only read. Nothing is then stored for retries.
    fn only_reads(&self) -> bool;
    /// Turns the guest's response into the one to store, or fails the pass. `has_acted` tells whether an invocation
    /// with a request id may have had an effect. An error with a [status](Error::failed_status) is a limit or an outage
    /// that the guest has met and passes on.
    fn check(&self, response: HttpResponse, has_acted: bool) -> Result<HttpResponse>;
    /// Returns the end user or visitor who has called, and for whom `asUser` acts.
    fn user(&self) -> Option<&Arc<EndUser>> {
        None
    }
    /// Returns the reader, if the endpoint is a stream.
    fn reader(&self) -> Option<&Reader> {
        None
    }
    /// Removes from this JSON what the reader must not get, and fails unless the rest may be sent.
    fn check_item(&self, _json: &mut Vec<u8>) -> Result<()> {
        Ok(())
    }
}

/// Returns whether a stored response is the refusal of an endpoint that has had no effect.
pub(crate) fn is_plain_refusal(response: &HttpResponse) -> bool {
    let refusal = || wire::endpoint::decode::<Error>(&response.body.0);
    response.status == REFUSED && refusal().is_ok_and(|refusal| refusal.failed_status().is_none())
}

/// Returns whether the code itself has decided to fail, also by passing on a limit or an outage.
pub(crate) fn is_failure_of_code(error: &Error) -> bool {
    error.is(&FAILED) || error.failed_status().is_some()
}

/// Limits a call to reading. A transaction without writes is allowed, because it only checks what it has read.
pub(crate) fn read_only(mut call: GuestCall, inspector: Option<&dyn Inspector>) -> GuestCall {
    let only_checks = call.is_own() && inspector.is_some_and(|inspector| inspector.is_harmless(call.spelling()));
    // The code of a package has every scope, but that of a project must not gain any.
    if wire::installation::split(&call.account).is_none() {
        call.scopes.extend((!only_checks).then(|| ONLY_READS.to_string()));
        return call;
    }
    let scope = if only_checks { format!("{}:{}", call.service, call.endpoint) } else { "*:read".into() };
    GuestCall { scopes: vec![scope], ..call }
}

/// Returns whether a request's method promises that it changes nothing.
pub(crate) fn is_safe(request: &HttpRequest) -> bool {
    ["GET", "HEAD", "OPTIONS"].contains(&request.method.as_str())
}

/// Refuses a fetch that could write, if the endpoint only reads.
pub(crate) fn check_fetch(only_reads: bool, request: &HttpRequest) -> Result<()> {
    if only_reads && !is_safe(request) {
        return Err(FORBIDDEN.refuse(format!("an endpoint with `reads` cannot send a {} request", request.method)));
    }
    Ok(())
}
