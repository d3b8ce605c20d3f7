//! Invariants that one replica can check by itself. Every build checks them, and the simulations apply the same
//! functions to the history of all replicas. Each function returns a description of the violation, and the caller
//! decides what to do about it.

use wire::ids::{GroupId, Index, ReplicaId, Term};

/// Checks that a group has at most one leader in a term.
pub fn one_leader(group: GroupId, term: Term, known: ReplicaId, claims: ReplicaId) -> Result<(), String> {
    if known == claims {
        return Ok(());
    }
    Err(format!("election safety: {group} in {term} is led by {known} and by {claims}"))
}

/// Checks that flushed ≤ applied ≤ committed ≤ last.
pub fn indexes_in_order(flushed: Index, applied: Index, commit: Index, last: Index) -> Result<(), String> {
    if [flushed, applied, commit, last].is_sorted() {
        return Ok(());
    }
    Err(format!("out of order: flushed {flushed}, applied {applied}, committed {commit}, last {last}"))
}

/// Checks that the timestamps in one writer's log entries never decrease (P13). The meta group is exempt, because it
/// does not use those timestamps.
pub fn clock_never_falls(group: GroupId, writer: &str, before_ns: i64, now_ns: i64) -> Result<(), String> {
    if group == GroupId::META || before_ns <= now_ns {
        return Ok(());
    }
    Err(format!("{group}: the clock of {writer} goes back {} ns", before_ns.abs_diff(now_ns)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn flushed_applied_committed_and_last_indexes_must_be_in_order() {
        let holds = |[a, b, c, d]: [u64; 4]| indexes_in_order(Index(a), Index(b), Index(c), Index(d)).is_ok();
        assert!(holds([0, 0, 0, 0]) && holds([1, 2, 3, 4]));
        assert!(!holds([2, 1, 3, 4]) && !holds([1, 3, 2, 4]) && !holds([1, 2, 4, 3]));
    }

    #[test]
    fn a_writers_clock_may_repeat_but_may_decrease_only_in_the_meta_group() {
        assert!(clock_never_falls(GroupId(1), "cache", 5, 5).is_ok());
        assert!(clock_never_falls(GroupId(1), "cache", 5, 4).is_err());
        assert!(clock_never_falls(GroupId::META, "meta", 5, 4).is_ok());
    }
}
