//! The retry policy for one call.
//!
//! A call is repeated under the same request id until its outcome is known or its deadline passes. The waits between
//! rounds grow, and sends to other nodes are charged to the node's retry budget.

use super::view::ClusterView;
use crate::clock::monotonic_now;
use crate::mutants::Mutant;
use crate::peers::PeerError;
use cluster::contact::CutOff;
use sdk::Error;
use std::time::{Duration, Instant};
use wire::Outcome;
use wire::error::reasons;
use wire::ids::{GroupId, NodeId};

/// The time that a local read gets before it is tried on another node.
pub(crate) const READ_ATTEMPT: Duration = Duration::from_secs(1);
/// How often a waiting call checks whether a leader has been elected.
const LEADER_POLL: Duration = Duration::from_millis(10);

/// Why one attempt failed.
pub(crate) struct Failure {
    pub error: Error,
    /// The current leader, according to the node on which the attempt failed.
    pub leader_hint: Option<NodeId>,
    /// Whether another node might succeed.
    pub retryable: bool,
    /// Whether the attempt caused no work on other nodes, in which case the next send is not charged to the retry
    /// budget.
    pub free: bool,
}

impl Failure {
    /// A failure that would also occur on any other node, such as a body that cannot be encoded.
    pub(crate) fn fatal(error: Error) -> Failure {
        Failure { error, leader_hint: None, retryable: false, free: true }
    }

    /// An error from an attempt on this node.
    pub(crate) fn local(error: Error, leader_hint: Option<NodeId>) -> Failure {
        Failure { retryable: is_node_specific(&error), error, leader_hint, free: true }
    }

    /// An error that another node's router returned.
    pub(crate) fn remote(error: Error, leader_hint: Option<NodeId>) -> Failure {
        let retryable = is_node_specific(&error) || error.is(&reasons::STOPPING);
        Failure { error, leader_hint, retryable, free: false }
    }

    /// No response came from the router of `node`. `has_time_left` refers to the deadline of the whole call.
    pub(crate) fn no_response(error: PeerError, node: NodeId, has_time_left: bool) -> Failure {
        let unknown = |why: String| reasons::LEADER_LOST.refuse(why).with_outcome(Outcome::Unknown).retry_after_ms(200);
        let (error, retryable, free) = match error {
            PeerError::NotSent(why) => {
                let error = reasons::NO_LEADER.refuse(format!("the leader, node {node}, cannot be reached: {why}"));
                (error.retry_after_ms(200), true, true)
            }
            PeerError::Lost(why) => {
                (unknown(format!("the connection to node {node} broke after the call was sent: {why}")), true, false)
            }
            PeerError::TimedOut if has_time_left => {
                (unknown(format!("node {node} received the call and has stopped responding")), true, false)
            }
            PeerError::TimedOut => {
                let error = reasons::DEADLINE
                    .refuse("no answer in time; the call may still take effect: retry with the same request id");
                (error.with_outcome(Outcome::Unknown), false, false)
            }
            PeerError::Refused(error) => {
                let retryable = error.is(&reasons::STOPPING) || error.is(&reasons::NO_LEADER);
                (error, retryable, false)
            }
        };
        Failure { error, leader_hint: None, retryable, free }
    }
}

fn is_node_specific(error: &Error) -> bool {
    error.is(&reasons::NO_LEADER) || error.is(&reasons::LEADER_LOST) || error.is(&reasons::CLOCK_OFF)
}

/// What repeating a call would do if an earlier attempt has already run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Safety {
    /// Repeating the call is harmless, because it only reads.
    ReadOnly,
    /// Repeating the call is harmless, because it takes effect only once, for example because it has a request id.
    Idempotent,
    /// The call would take effect twice, so it is repeated only if it is known not to have run.
    AtMostOnce,
}

/// The retry state of one call.
pub(crate) struct Retries<'a> {
    cluster: &'a ClusterView,
    deadline: Instant,
    safety: Safety,
    /// Whether an earlier attempt may have taken effect.
    may_have_run: bool,
    last_error: Option<Error>,
    /// The number of waits since the group last got a new leader.
    rounds: u32,
    /// The last node that was known as the group's leader at the start of a wait.
    leader: Option<NodeId>,
    next_send_is_free: bool,
}

impl<'a> Retries<'a> {
    /// Creates the retry state for a client's call. Each such call adds to the retry budget.
    pub(crate) fn for_call(cluster: &'a ClusterView, deadline: Instant, safety: Safety) -> Retries<'a> {
        cluster.retry_budget.earn();
        Retries::new(cluster, deadline, safety)
    }

    pub(crate) fn new(cluster: &'a ClusterView, deadline: Instant, safety: Safety) -> Retries<'a> {
        Retries {
            cluster,
            deadline,
            safety,
            may_have_run: false,
            last_error: None,
            rounds: 0,
            leader: None,
            next_send_is_free: true,
        }
    }

    /// Records a failed attempt. If the call must not be repeated, this returns the error for its caller.
    pub(crate) fn record_failure(&mut self, failure: Failure) -> Result<(), Error> {
        let Failure { error, retryable, free, .. } = failure;
        let (ran, reads) = (error.outcome != Outcome::NotRun, self.safety == Safety::ReadOnly);
        let only_attempt_timed_out = error.is(&reasons::DEADLINE) && self.has_time_left();
        // Another replica may have an intact copy of rows that this one cannot read.
        let has_other_copies = reads && error.is(&reasons::STORAGE) && self.cluster.meta().nodes.len() > 1;
        if !(retryable || only_attempt_timed_out || has_other_copies) || (ran && self.safety == Safety::AtMostOnce) {
            return Err(self.final_error(error));
        }
        self.may_have_run |= ran && !reads;
        self.next_send_is_free = free;
        // An error that says why the leader cannot serve the call is more useful than a later "not the leader" error
        // from another node.
        let knows_cause = self.last_error.as_ref().is_some_and(|last| last.is(&reasons::CLOCK_OFF));
        if !(knows_cause && error.is(&reasons::NO_LEADER)) {
            self.last_error = Some(error);
        }
        Ok(())
    }

    /// Starts again with short waits and a free send, because the call's entity has moved to another group.
    pub(crate) fn follow_entity(&mut self) {
        (self.rounds, self.next_send_is_free) = (0, true);
    }

    /// Whether the call may be sent to another node now. Unless the send is free, this charges the budget.
    pub(crate) fn may_send(&mut self) -> bool {
        self.next_send_is_free || self.cluster.retry_budget.spend(monotonic_now())
    }

    /// Waits before the next round, and stops waiting once `group` has a new leader. Fails if the wait would pass the
    /// call's deadline.
    pub(crate) async fn back_off(&mut self, group: Option<GroupId>) -> Result<(), Error> {
        // A new leader rejects calls until its first entry is applied, which is soon, so the waits start short again.
        if let Some(leader) = group.and_then(|group| self.cluster.leader_of(group))
            && self.leader.replace(leader) != Some(leader)
        {
            self.rounds = 0;
        }
        let wait = self.cluster.retry_budget.wait(self.rounds);
        self.rounds += 1;
        let until = monotonic_now() + wait;
        if until >= self.deadline {
            let late = || reasons::DEADLINE.refuse("no leader was found in time");
            let error = self.last_error.take().unwrap_or_else(late);
            return Err(self.final_error(error));
        }
        let leadership = || group.map(|group| (self.cluster.leader_of(group), self.cluster.leads(group)));
        let before = leadership();
        while monotonic_now() < until {
            // tidy: sleep because there is no notification when a remote group elects a leader
            tokio::time::sleep(LEADER_POLL.min(until.saturating_duration_since(monotonic_now()))).await;
            let current = leadership();
            if current != before && current.is_some_and(|(leader, _)| leader.is_some()) {
                break;
            }
        }
        Ok(())
    }

    /// Fails at once if this node is in contact with too few nodes to find a leader of `group` (P22).
    pub(crate) fn check_quorum(&self, group: GroupId) -> Result<(), Error> {
        let error = match self.cut_off(group) {
            None => return Ok(()),
            // Clients switch away from a node that answers `no_quorum`, but this node can still serve the other groups.
            Some(CutOff::Group) => reasons::NO_LEADER.refuse(format!(
                "this node cannot reach a quorum of group {}; other groups keep working. Run commons doctor",
                group.0
            )),
            Some(CutOff::Node) => reasons::NO_QUORUM.refuse(
                "this node reaches too few other nodes to serve calls: ask another node, or read with stale_ok",
            ),
        };
        Err(self.final_error(error.retry_after_ms(1000)))
    }

    /// Like [`Retries::check_quorum`], for a call that needs no particular group.
    pub(crate) fn check_isolation(&self) -> Result<(), Error> {
        match self.cut_off(GroupId::META) {
            Some(CutOff::Node) => self.check_quorum(GroupId::META),
            Some(CutOff::Group) | None => Ok(()),
        }
    }

    fn cut_off(&self, group: GroupId) -> Option<CutOff> {
        let is_exempt = self.cluster.leads(group) || self.cluster.env.has(Mutant::CutOffReads);
        if is_exempt { None } else { self.cluster.peers.cut_off(group) }
    }

    /// The deadline of one attempt. A call that cannot be repeated gets all of its remaining time.
    pub(crate) fn attempt_deadline(&self, timeout: Duration) -> Instant {
        if self.safety == Safety::AtMostOnce { self.deadline } else { self.deadline.min(monotonic_now() + timeout) }
    }

    pub(crate) fn has_time_left(&self) -> bool {
        monotonic_now() < self.deadline
    }

    /// Corrects the outcome: a caller must not get `not_run` while an earlier attempt may have run.
    pub(crate) fn final_error(&self, error: Error) -> Error {
        let is_fenced = error.is(&reasons::ID_GIVEN_UP);
        match error.outcome {
            Outcome::NotRun if self.may_have_run && !is_fenced => error.with_outcome(Outcome::Unknown),
            // A read changes nothing, so an unknown outcome can be reported as `not_run`.
            Outcome::Unknown if self.safety == Safety::ReadOnly => error.with_outcome(Outcome::NotRun),
            _ => error,
        }
    }
}
