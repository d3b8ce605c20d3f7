//! Call deadlines: the default, the maximum, and the grace period after which the ingress answers by itself.

use actors::call_id::{CallId, Origin};
use guest::settings::TIME_MAX;
use std::time::Duration;
use wire::Endpoint;
use wire::endpoint::property::Property;
use wire::rpc::RequestId;

/// How long a call may take if its caller sets no time limit.
pub const DEADLINE_DEFAULT: Duration = Duration::from_secs(10);
/// The longest time that a call may take, unless it runs a function.
pub const DEADLINE_MAX: Duration = Duration::from_secs(60);
/// The longest time for a call that runs a function. It leaves a minute for compiling.
pub(crate) const FUNCTION_DEADLINE_MAX: Duration = TIME_MAX.saturating_add(DEADLINE_MAX);
/// How long after a call's deadline the listener times it out. The delay lets the runtime answer first, because the
/// runtime knows whether the call ran.
pub const DEADLINE_GRACE: Duration = Duration::from_millis(200);

/// Returns a call's time limit: the one that its caller asked for, within bounds, or else the default.
pub fn time_for(asked: Option<Duration>) -> Duration {
    asked.unwrap_or(DEADLINE_DEFAULT).min(DEADLINE_MAX)
}

pub(crate) fn runs_function(endpoint: &Endpoint) -> bool {
    endpoint.has(Property::RunsFunction) || endpoint.has(Property::RunsPackage)
}

/// Like [`time_for`], but leaves a function the time of its own `timeout`, unless its caller asks for less. Without a
/// request id, the caller must ask for more than the default.
pub(crate) fn time_for_call(endpoint: &Endpoint, id: &RequestId, asked: Option<Duration>) -> Duration {
    if !runs_function(endpoint) {
        return time_for(asked);
    }
    let origin = match id {
        RequestId::None => return asked.unwrap_or(DEADLINE_DEFAULT).min(FUNCTION_DEADLINE_MAX),
        RequestId::Session { .. } => Origin::Session,
        RequestId::Caller(id) => CallId::parse(id).origin(),
    };
    // An attempt must end before its journal expires, even if it is a session's last retry.
    let max = FUNCTION_DEADLINE_MAX.min(origin.retention() - 2 * DEADLINE_MAX);
    asked.unwrap_or(max).min(max)
}
