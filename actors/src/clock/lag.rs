//! Decides what a node does while its clock has a *lag*, which means that the wall clock has jumped ahead of it (P13).
//!
//! The machine may have slept, or its clock may have been corrected, or the new time may be wrong. The node asks its
//! peers for their wall clocks in *rounds*, and either steps to the new time or goes on catching up gradually. This
//! module is pure.

use super::lead::rounded;
use sdk::Time;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The smallest lag that is treated as a lag. A smaller one ends by itself within twenty seconds.
pub(super) const LAG_MIN: Duration = Duration::from_secs(1);
/// How far two readings of wall clocks may differ and still agree.
const TOLERANCE: Duration = Duration::from_millis(cluster::skew::OFF_MS as u64);
/// The votes of a longer round are too imprecise to use.
const ROUND_MAX: Duration = Duration::from_secs(1);
/// How long a jump that no sleep explains must last before it is followed.
const LASTING: Duration = Duration::from_secs(5);
/// The largest unexplained jump that is followed without confirmation.
const UNCONFIRMED_MAX: Duration = Duration::from_secs(3600);
/// The longest that calls are held back while there is no verdict.
const HOLD_MAX: Duration = Duration::from_secs(10);

/// The monotonic time, the wall clock and the node's clock at one moment.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Reading {
    pub(super) at: Duration,
    pub(super) wall: Time,
    pub(super) time: Time,
}

impl Reading {
    pub(super) fn lag(self) -> Duration {
        self.time.until(self.wall)
    }

    /// Whether the wall clock has kept pace with the monotonic clock since `earlier`.
    fn continues(self, earlier: Reading) -> bool {
        let expected = earlier.wall.plus(self.at.saturating_sub(earlier.at));
        Duration::from_nanos(expected.0.abs_diff(self.wall.0)) <= TOLERANCE
    }
}

/// A peer's answer in a round.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Vote {
    pub(super) wall: Time,
    /// Whether the peer's clock has reached its wall clock.
    pub(super) is_followed: bool,
}

/// What a node knows at the end of a round.
pub(super) struct Evidence<'a> {
    /// The reading before the peers were asked.
    pub began: Reading,
    /// The answer of each other node, if it gave one.
    pub votes: &'a [Option<Vote>],
    /// How long the machine has slept since it booted.
    pub slept: Duration,
    pub is_synchronised: bool,
    /// Whether an operator has confirmed the wall clock.
    pub by_operator: bool,
}

/// The result of a round.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    Step,
    /// Too few nodes have answered, or the jump has not lasted long enough.
    Pending,
    /// So many wall clocks differ from this one that no majority can agree with it.
    Disputed,
    /// A majority agrees, but the jump is large and nothing explains it.
    NeedsConfirmation,
}

/// Deliberate faults, which the clock's simulation must detect. Only tests can enable one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Mutant {
    StepAlone,
    StepOnOldVotes,
    StepAtOnce,
    StepUnconfirmed,
    IgnoreSleep,
    ReuseSleep,
    ServeOldTime,
    #[cfg(test)]
    ForgetRefusal,
}

/// Watches the wall clock for forward jumps, and decides whether to follow them.
pub(super) struct Stepper {
    /// Whether steps are allowed. They are not while an upgrade is pending.
    pub can_step: bool,
    pub mutant: Option<Mutant>,
    /// How long the machine had slept when the clock last had no lag. Only later sleep explains a lag.
    slept: Duration,
    jump: Option<Jump>,
}

/// The latest jump of the wall clock, for as long as there is a lag.
#[derive(Clone, Copy)]
struct Jump {
    first_seen: Reading,
    hold_until: Duration,
    verdict: Verdict,
}

impl Stepper {
    pub(super) fn new(slept: Duration) -> Stepper {
        Stepper { can_step: false, mutant: None, slept, jump: None }
    }

    /// Takes every reading of the clock. Returns whether it shows a new jump.
    pub(super) fn observe(&mut self, now: Reading) -> bool {
        if now.lag() < LAG_MIN {
            self.jump = None;
            return false;
        }
        let hold_until = match self.jump {
            Some(jump) if now.continues(jump.first_seen) => return false,
            // A wall clock that keeps jumping must not hold calls back for ever.
            Some(jump) if jump.verdict == Verdict::Pending => jump.hold_until,
            _ => now.at + HOLD_MAX,
        };
        self.jump = Some(Jump { first_seen: now, hold_until, verdict: Verdict::Pending });
        true
    }

    pub(super) fn has_lag(&self) -> bool {
        self.jump.is_some()
    }

    pub(super) fn lag(&self, now: Reading) -> Option<ClockLag> {
        self.jump.map(|jump| ClockLag { behind: now.lag(), verdict: self.can_step.then_some(jump.verdict) })
    }

    /// Whether calls must wait for the verdict. They do not if the wait would be longer than the lag.
    pub(super) fn holds_calls(&self, now: Reading) -> bool {
        let is_pending = self.jump.is_some_and(|jump| jump.verdict == Verdict::Pending && now.at < jump.hold_until);
        is_pending && self.can_step && now.lag() > LASTING && !self.has(Mutant::ServeOldTime)
    }

    /// Returns whether a round is needed. `slept` is how long the machine had slept before the latest reading.
    pub(super) fn needs_votes(&mut self, slept: Duration) -> bool {
        if !self.has_lag() {
            self.forget_sleep(slept);
        }
        self.has_lag() && self.can_step
    }

    /// Ends a round. After [`Verdict::Step`], the caller must raise the clock to the wall clock of `now`.
    pub(super) fn decide(&mut self, now: Reading, evidence: &Evidence<'_>) -> Verdict {
        let is_fresh = now.continues(evidence.began) && now.at.saturating_sub(evidence.began.at) <= ROUND_MAX;
        let Some(jump) = self.jump.filter(|_| is_fresh || self.has(Mutant::StepOnOldVotes)) else {
            return Verdict::Pending;
        };
        let verdict = self.judge(now, now.at - jump.first_seen.at, evidence);
        if verdict == Verdict::Step {
            self.forget_sleep(evidence.slept);
        }
        self.jump = Some(Jump { verdict, ..jump });
        verdict
    }

    fn judge(&self, now: Reading, lasted: Duration, evidence: &Evidence<'_>) -> Verdict {
        let agrees = |vote: &Vote| vote.wall.until(evidence.began.wall).max(now.wall.until(vote.wall)) <= TOLERANCE;
        let (agreeing, opposed): (Vec<_>, Vec<_>) = evidence.votes.iter().copied().flatten().partition(agrees);
        let nodes = evidence.votes.len() + 1;
        let majority = if self.has(Mutant::StepAlone) { 1 } else { nodes / 2 + 1 };
        if agreeing.len() + 1 < majority {
            return if nodes - opposed.len() < majority { Verdict::Disputed } else { Verdict::Pending };
        }
        let slept = evidence.slept.saturating_sub(self.slept);
        let unexplained = if self.has(Mutant::IgnoreSleep) { now.lag() } else { now.lag().saturating_sub(slept) };
        // If a peer already has the new time, its next write would raise this node's clock anyway.
        if unexplained < LAG_MIN || evidence.by_operator || agreeing.iter().any(|vote| vote.is_followed) {
            Verdict::Step
        } else if unexplained > UNCONFIRMED_MAX && !evidence.is_synchronised && !self.has(Mutant::StepUnconfirmed) {
            Verdict::NeedsConfirmation
        } else if lasted >= LASTING || self.has(Mutant::StepAtOnce) {
            Verdict::Step
        } else {
            Verdict::Pending
        }
    }

    fn forget_sleep(&mut self, slept: Duration) {
        if !self.has(Mutant::ReuseSleep) {
            self.slept = slept;
        }
    }

    fn has(&self, mutant: Mutant) -> bool {
        cfg!(test) && self.mutant == Some(mutant)
    }
}

/// How far a node's clock is behind its wall clock, and why.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClockLag {
    pub behind: Duration,
    /// It is `None` while an upgrade is pending.
    verdict: Option<Verdict>,
}

impl ClockLag {
    pub(super) fn needs_confirmation(self) -> bool {
        self.verdict == Some(Verdict::NeedsConfirmation)
    }

    /// Describes the cause and its effects to an operator.
    pub fn problem(self) -> String {
        format!(
            "the cluster's time is {} behind the system clock, which has jumped forward. If the system clock is right, \
             timestamps are too early by that much, and tokens, links and timers last too long",
            rounded(self.behind)
        )
    }

    /// Describes how to end the lag.
    pub fn remedy(self) -> &'static str {
        match self.verdict {
            None => "finish upgrading all nodes. Until then the cluster's time only runs 5% fast",
            Some(Verdict::Step | Verdict::Pending) => {
                "the time follows within seconds once a majority of the nodes agrees. Start any node that is down"
            }
            Some(Verdict::Disputed) => "no majority of the nodes has this system time. Set their clocks (chrony, ntpd)",
            Some(Verdict::NeedsConfirmation) => {
                "if the system clock is right, run commons clock confirm. Otherwise set it (chrony, ntpd)"
            }
        }
    }
}
