//! Checks that each mutant is detected within a given number of seeds. An undetected mutant means that a checker is too
//! weak.

use crate::consensus::Trace;
use crate::hunt;
use crate::node::{Mutant, Plan, run};

/// Returns the first seed that detects the mutant.
fn found(mutant: Mutant, within: u64) -> u64 {
    hunt::found(mutant, within, |seed| run(Plan::of(seed).with_mutant(mutant), Trace::default()).err())
}

#[test]
fn detects_a_reply_sent_before_its_entry_is_applied() {
    found(Mutant::ReplyBeforeApplied, 50);
}

#[test]
fn detects_entries_applied_without_fencing() {
    found(Mutant::NoFence, 500);
}

#[test]
fn detects_batches_acknowledged_before_the_fsync() {
    found(Mutant::AckBeforeSync, 100);
}

#[test]
fn detects_a_group_clock_that_follows_the_wall_clock() {
    found(Mutant::WallClock, 100);
}

#[cfg(feature = "mutants")]
mod of_production {
    use super::*;
    use actors::mutants::Mutant as OfShard;

    #[test]
    fn detects_speculative_state_kept_after_a_lost_term() {
        found(Mutant::Shard(OfShard::KeepStaged), 200);
    }

    #[test]
    fn detects_an_idempotency_record_written_in_a_later_entry() {
        found(Mutant::Shard(OfShard::DeferRequestRow), 200);
    }

    #[test]
    fn detects_a_panic_that_keeps_its_writes() {
        found(Mutant::Shard(OfShard::PanicKeepsOverlay), 50);
    }

    #[test]
    fn detects_an_error_reply_that_does_not_wait_for_the_writes_it_read() {
        found(Mutant::Shard(OfShard::RefuseAtOnce), 500);
    }

    #[test]
    fn detects_a_sweep_of_rows_that_have_not_expired() {
        found(Mutant::Shard(OfShard::SweepEarly), 500);
    }

    #[test]
    fn detects_range_deletions_that_also_delete_newer_rows() {
        found(Mutant::Shard(OfShard::RangeDeletesLast), 50);
    }

    #[test]
    fn detects_a_retry_that_is_not_recognised_after_the_hash_algorithm_changed() {
        found(Mutant::Shard(OfShard::OneKindOfHash), 100);
    }

    #[test]
    fn detects_a_log_purged_up_to_the_applied_index() {
        found(Mutant::PurgeToApplied, 200);
    }
}
