//! Checks that each mutant is detected within a given number of seeds. An undetected mutant means that a checker is too
//! weak.

use crate::consensus::Trace;
use crate::hunt;
use crate::node::{Mutant, Plan, run};

/// Returns the first seed that detects the mutant.
fn assert_detected(mutant: Mutant, within: u64) -> u64 {
    hunt::find_failing_seed(mutant, within, |seed| run(Plan::of(seed).with_mutant(mutant), Trace::default()).err())
}

#[test]
fn detects_a_reply_sent_before_its_entry_is_applied() {
    assert_detected(Mutant::ReplyBeforeApplied, 50);
}

#[test]
fn detects_entries_applied_without_fencing() {
    assert_detected(Mutant::NoFence, 500);
}

#[test]
fn detects_batches_acknowledged_before_the_fsync() {
    assert_detected(Mutant::AckBeforeSync, 100);
}

#[test]
fn detects_a_group_clock_that_follows_the_wall_clock() {
    assert_detected(Mutant::WallClock, 100);
}

#[cfg(feature = "mutants")]
mod of_production {
    use super::*;
    use actors::mutants::Mutant as ShardMutant;

    #[test]
    fn detects_speculative_state_kept_after_a_lost_term() {
        assert_detected(Mutant::Shard(ShardMutant::KeepStaged), 200);
    }

    #[test]
    fn detects_an_idempotency_record_written_in_a_later_entry() {
        assert_detected(Mutant::Shard(ShardMutant::DeferRequestRow), 200);
    }

    #[test]
    fn detects_a_panic_that_keeps_its_writes() {
        assert_detected(Mutant::Shard(ShardMutant::PanicKeepsOverlay), 50);
    }

    #[test]
    fn detects_an_error_reply_that_does_not_wait_for_the_writes_it_read() {
        assert_detected(Mutant::Shard(ShardMutant::RefuseAtOnce), 500);
    }

    #[test]
    fn detects_a_sweep_of_rows_that_have_not_expired() {
        assert_detected(Mutant::Shard(ShardMutant::SweepEarly), 500);
    }

    #[test]
    fn detects_range_deletions_that_also_delete_newer_rows() {
        assert_detected(Mutant::Shard(ShardMutant::RangeDeletesLast), 50);
    }

    #[test]
    fn detects_a_log_purged_up_to_the_applied_index() {
        assert_detected(Mutant::PurgeToApplied, 200);
    }
}
