//! How a run uses the holds on the log (Raft §3). Every second seed holds the log for voters, within a budget that a
//! long absence exceeds. Every fourth also has a slow log archive, for which writes are delayed. The other seeds provoke
//! as many snapshots as possible.

use super::plan::Plan;
use cluster::consensus::{Core, Effect, Input, Settings};
use std::time::Duration;
use wire::ids::Index;

/// The archive advances in steps of this many entries.
const ARCHIVE_STEP: u64 = 256;

pub fn are_used(plan: &Plan) -> bool {
    plan.seed % 2 == 1
}

pub fn settings(plan: &Plan) -> Settings {
    if !are_used(plan) {
        return Settings { keeps_log_for_voters: false, ..Settings::default() };
    }
    Settings {
        held_bytes_max: 6 * plan.window_bytes_max,
        write_delay_max: Duration::from_millis(300),
        delayed_bytes_min: plan.entry_bytes_max as usize / 2,
        ..Settings::default()
    }
}

/// Returns the archive's requests to a node.
pub fn archive_requests(plan: &Plan, core: &Core) -> Vec<Input> {
    let views = core.groups().filter(|_| plan.seed % 4 == 3).filter_map(|group| core.view(group));
    let archived = |applied: Index| Index(applied.0 - applied.0 % ARCHIVE_STEP);
    views.map(|view| Input::HoldLog { group: view.group, after: archived(view.applied) }).collect()
}

/// Returns the memory of the entries that a turn has added to the logs.
pub fn appended_bytes(effects: &[Effect]) -> usize {
    const ENTRY_OVERHEAD: usize = 128;
    let batches = effects.iter().filter_map(|effect| match effect {
        Effect::Append { batch, .. } => Some(batch),
        _ => None,
    });
    let entries = batches.flat_map(|batch| &batch.appends).flat_map(|append| &append.entries);
    entries.map(|entry| entry.data.len() + ENTRY_OVERHEAD).sum()
}
