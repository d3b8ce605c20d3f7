//! Call deadlines: the default, the maximum, and the grace period after which the ingress answers by itself.

use std::time::Duration;

/// How long a call may take when its caller does not say.
pub const DEADLINE_DEFAULT: Duration = Duration::from_secs(10);
/// The longest time that a call may take.
pub const DEADLINE_MAX: Duration = Duration::from_secs(60);
/// How long after its deadline a listener times a call out. The runtime answers first, as it knows whether the call
/// ran.
pub const DEADLINE_GRACE: Duration = Duration::from_millis(200);

/// How long a call has: what its caller says, within bounds.
pub fn time_for(asked: Option<Duration>) -> Duration {
    asked.unwrap_or(DEADLINE_DEFAULT).min(DEADLINE_MAX)
}
