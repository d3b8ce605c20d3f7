//! Checks that each mutant is detected within a given number of seeds. An undetected mutant means that a checker is too
//! weak.

use crate::consensus::Trace;
use crate::hunt;
use crate::node::{Mutant, Plan, run};

/// The first seed that notices.
fn found(mutant: Mutant, within: u64) -> u64 {
    hunt::found(mutant, within, |seed| run(Plan::of(seed).with_mutant(mutant), Trace::default()).err())
}

#[test]
fn a_reply_before_it_is_applied() {
    found(Mutant::ReplyBeforeApplied, 50);
}

#[test]
fn entries_without_a_fence() {
    found(Mutant::NoFence, 500);
}

#[test]
fn batches_acknowledged_before_the_fsync() {
    found(Mutant::AckBeforeSync, 100);
}

#[test]
fn a_clock_that_follows_the_wall() {
    found(Mutant::WallClock, 100);
}

#[cfg(feature = "mutants")]
mod of_production {
    use super::*;
    use actors::mutants::Mutant as OfShard;

    #[test]
    fn a_staged_view_kept_over_a_lost_term() {
        found(Mutant::Shard(OfShard::KeepStaged), 200);
    }

    #[test]
    fn a_request_id_in_an_entry_of_its_own() {
        found(Mutant::Shard(OfShard::DeferRequestRow), 200);
    }

    #[test]
    fn a_panic_that_keeps_its_writes() {
        found(Mutant::Shard(OfShard::PanicKeepsOverlay), 50);
    }

    #[test]
    fn a_refusal_that_does_not_wait() {
        found(Mutant::Shard(OfShard::RefuseAtOnce), 500);
    }

    #[test]
    fn a_sweep_of_rows_that_are_not_due() {
        found(Mutant::Shard(OfShard::SweepEarly), 500);
    }

    #[test]
    fn range_deletions_that_take_newer_rows_with_them() {
        found(Mutant::Shard(OfShard::RangeDeletesLast), 50);
    }

    #[test]
    fn a_retry_that_matches_only_one_kind_of_hash() {
        found(Mutant::Shard(OfShard::OneKindOfHash), 100);
    }

    #[test]
    fn a_log_purged_up_to_what_is_applied() {
        found(Mutant::PurgeToApplied, 200);
    }
}
