//! The time with which a node starts (P13).
//!
//! A starting node normally trusts a wall clock that its peers agree with. But if it or a peer has refused a jump of
//! that clock, it starts with the same lag, which then ends under the rules of a running node.

use super::grace::Step;
use cluster::skew::RefusedJump;
use sdk::Time;

/// The longest lag that a node of an older release is assumed to have had.
const UNRECORDED_LAG_MAX_NS: i64 = 365 * 86_400 * 1_000_000_000;

/// Returns the cluster's time for a node that starts with this wall clock.
pub(super) fn time_ns(wall_ns: i64, refused: Option<RefusedJump>) -> i64 {
    match refused {
        // A wall clock that is nearer to the old time has been corrected.
        Some(jump) if wall_ns > jump.time_ns.midpoint(jump.wall_ns) => jump.time_ns + (wall_ns - jump.wall_ns).max(0),
        _ => wall_ns,
    }
}

/// Releases before 0.1.4 record no lag, so all the time since their last write may be a step.
pub(super) fn step_of_upgrade(recorded: Time, now: Time) -> Step {
    Step::after(None, recorded.max(Time(now.0 - UNRECORDED_LAG_MAX_NS)), now)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn p13_a_start_keeps_a_refused_lag_unless_the_wall_clock_was_corrected() {
        let refused = Some(RefusedJump { time_ns: 1000, wall_ns: 9000 });
        assert_eq!([9050, 8990, 1050].map(|wall_ns| time_ns(wall_ns, refused)), [1050, 1000, 1050]);
    }
}
