//! What a node does while its clock has a *lead*, which means that it is ahead of the wall clock because groups have
//! recorded a later time (P13). That happens when a wall clock that ran ahead is corrected.
//!
//! The wall clock then can neither keep the nodes' clocks in sync nor restore them after a restart. So the leader of
//! each group records the time in an empty entry every second, the *heartbeat*, and every replica's clock follows that
//! time.

use cluster::entry::{Entry, Fence};
use cluster::group::Group;
use sdk::Time;
use std::time::{Duration, Instant};
use wire::ids::Term;

/// The writer name under which heartbeat entries are proposed. No service can have this name.
pub(super) const HEARTBEAT: &str = "~clock";
/// The smallest lead that is treated as a lead. Normal differences between healthy clocks can cause smaller ones.
const LEAD_MIN: Duration = Duration::from_secs(2);
/// How often the log repeats its warning.
const WARN_INTERVAL: Duration = Duration::from_secs(3600);

/// How far a node's clock is ahead of its wall clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClockLead(pub Duration);

impl ClockLead {
    pub(super) fn between(wall: Time, time: Time) -> Option<ClockLead> {
        Some(wall.until(time)).filter(|lead| *lead >= LEAD_MIN).map(ClockLead)
    }

    /// Describes the cause and its effects to an operator.
    pub fn problem(self) -> String {
        format!(
            "the cluster's time is {} ahead of the system clock, because data was written while a clock was ahead, or \
             because the system clock is behind now. Holds, expiry and timers work, but timestamps are too late by \
             that much, and schedules and other fixed times come too early",
            rounded(self.0)
        )
    }

    /// Describes how to end the lead.
    pub fn remedy(self) -> String {
        format!(
            "if the system clock is wrong, set it (chrony, ntpd). Otherwise the cluster's time \
             runs 5% slow and is right again in {}, or after all nodes have been stopped for {}. If that is too long, \
             move each account to a new cluster with commons export and commons import (see \"A clock that was ahead\" \
             in docs/operations/recover.md)",
            rounded(self.0.saturating_mul(super::slewed::SLEW)),
            rounded(self.0)
        )
    }
}

pub(super) fn rounded(time: Duration) -> String {
    let units = [("years", 31_557_600.0), ("days", 86_400.0), ("hours", 3600.0), ("minutes", 60.0)];
    let seconds = time.as_secs_f64();
    let (unit, length) = units.into_iter().find(|(_, length)| seconds >= 1.5 * length).unwrap_or(("seconds", 1.0));
    format!("{:.1} {unit}", seconds / length)
}

/// Proposes a heartbeat under an `epoch` that has never been used (P1). A failed heartbeat is not retried, because the
/// next one replaces it.
pub(crate) fn record_time(group: &dyn Group, term: Term, epoch: u64, now: Time) {
    let fence = Fence { writer: HEARTBEAT.into(), epoch, n: 0 };
    group.propose(term, Entry { fence, now_ns: now.0, ops: vec![] }, Box::new(drop));
}

/// Logs a lead when it begins, every hour while it lasts, and when it ends.
#[derive(Default)]
pub(crate) struct LeadLog {
    warned_at: Option<Instant>,
    is_end_logged: bool,
}

impl LeadLog {
    pub(crate) fn update(&mut self, lead: Option<ClockLead>, now: Instant) {
        match lead {
            Some(lead) if self.warned_at.is_none_or(|at| now - at >= WARN_INTERVAL) => {
                tracing::warn!(remedy = lead.remedy(), "{}", lead.problem());
                *self = LeadLog { warned_at: Some(now), is_end_logged: false };
            }
            None if self.warned_at.is_some() && !self.is_end_logged => {
                tracing::info!("the cluster's time is no longer ahead of the system clock");
                self.is_end_logged = true;
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lead_is_described_with_the_time_that_it_takes_to_end() {
        let lead = |seconds: i64| ClockLead::between(wire::Rfc3339(0), wire::Rfc3339(seconds * 1_000_000_000));
        assert_eq!((lead(-7200), lead(1)), (None, None));
        for (seconds, ahead, ends) in [
            (30, "30.0 seconds", "10.0 minutes"),
            (7200, "2.0 hours", "1.7 days"),
            (3 * 86_400, "3.0 days", "60.0 days"),
            (315_576_000, "10.0 years", "200.0 years"),
        ] {
            let lead = lead(seconds).unwrap();
            assert!(lead.problem().contains(&format!("is {ahead} ahead")), "{}", lead.problem());
            assert!(lead.remedy().contains(&format!("in {ends}, or after all nodes have been stopped for {ahead}")));
        }
    }
}
