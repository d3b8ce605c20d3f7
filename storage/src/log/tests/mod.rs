//! Tests of the log on a failing disk, compared with a simple model of what the log must hold.
//!
//! Each of these bugs was introduced once to confirm that a test fails. The random runs in `crash` also find most of
//! them.
//!
//! | bug | found by |
//! |---|---|
//! | the cut is recorded after it is made | `cut::the_cut_of_a_torn_tail_is_recorded_despite_any_crash` (`marks` is empty) |
//! | a recorded cut is not finished at the next start | `cut::an_interrupted_repair_never_looks_like_a_clean_log` |
//! | the last write group is not rewritten at open (fsync failed, page readable) | `segments::any_call_may_fail_during_rotation` ("recovered data was lost") |
//! | file names are not synced at open | `cut::log_creation_survives_a_crash_at_any_call` |
//! | the manifest has one page | `damage::a_flipped_bit_in_the_manifest_is_harmless` |
//! | the manifest is not synced between its pages | `segments::the_manifest_survives_a_torn_write` |
//! | a valid write group after a gap counts as torn | `scan::tests`, `damage::an_idle_marker_reveals_a_lost_last_batch` |
//! | a spare is not zeroed, or is assumed to be zero after a kill | `segments::a_half_zeroed_spare_is_not_trusted` |
//! | the end marker is written before the next segment is allocated | `segments::a_full_disk_is_reported_and_nothing_is_lost` |
//! | segments that the manifest does not list are ignored | `damage::a_manifest_older_than_the_segments_is_damage` |
//! | a pinned segment is not compacted, or moved entries are lost at restart | `segments::an_idle_groups_entries_move_so_old_segments_are_freed` |
//! | a checkpoint is not compared with the replay | `damage::contradictory_records_are_damage` |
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
