//! Call deadlines: the default, the maximum, and the grace period after which the ingress answers by itself.

use std::time::Duration;

/// How long a call may take if its caller sets no time limit.
pub const DEADLINE_DEFAULT: Duration = Duration::from_secs(10);
/// The longest time that a call may take.
pub const DEADLINE_MAX: Duration = Duration::from_secs(60);
/// How long after a call's deadline the listener times it out. The delay lets the runtime answer first, because the
/// runtime knows whether the call ran.
pub const DEADLINE_GRACE: Duration = Duration::from_millis(200);

/// Returns a call's time limit: the one that its caller asked for, within bounds, or else the default.
pub fn time_for(asked: Option<Duration>) -> Duration {
    asked.unwrap_or(DEADLINE_DEFAULT).min(DEADLINE_MAX)
}
