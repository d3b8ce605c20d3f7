//! Tests of the log on a failing disk, compared with a simple model of what the log must hold.
//!
//! Each of these bugs was introduced once to confirm that a test fails. The random runs in `crash` also find most of
//! them.
//!
//! | bug | found by |
//! |---|---|
//! | the cut is recorded after it is made | `cut::that_a_torn_tail_was_cut_is_never_forgotten` (`marks` is empty) |
//! | a recorded cut is not finished at the next start | `cut::a_repair_that_is_stopped_anywhere_never_looks_like_a_clean_log` |
//! | the last write group is not rewritten at open (fsync failed, page readable) | `segments::any_call_may_fail_while_segments_turn` ("found, then lost") |
//! | file names are not synced at open | `cut::a_log_being_made_is_stopped_anywhere` |
//! | the manifest has one page | `damage::a_flipped_bit_of_the_manifest_harms_nothing` |
//! | the manifest is not synced between its pages | `segments::a_manifest_torn_while_it_is_written_is_whole` |
//! | a valid write group after a gap counts as torn | `scan::tests`, `damage::a_lost_last_batch_is_seen_behind_an_idle_mark` |
//! | a spare is not zeroed, or is assumed to be zero after a kill | `segments::a_half_zeroed_spare_is_not_trusted` |
//! | the end marker is written before the next segment is allocated | `segments::a_full_disk_is_named_and_nothing_is_lost` |
//! | segments that the manifest does not list are ignored | `damage::a_manifest_older_than_the_segments_is_damage` |
//! | a pinned segment is not compacted, or moved entries are lost at restart | `segments::an_idle_groups_pin_is_lifted` |
//! | a checkpoint is not compared with the replay | `damage::words_that_contradict_each_other_are_damage` |
//!
//! No test finds the following changes, because they have no observable effect:
//!
//! - Updating the ledger before the write. The handle is unusable if the write fails.
//! - Using the older of two manifest pages. Nothing relies on a change before both pages have it.
//! - Not trimming the runs of terms in a purge.

mod basics;
mod crash;
mod cut;
mod damage;
mod model;
mod segments;
