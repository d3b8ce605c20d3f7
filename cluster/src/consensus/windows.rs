//! Keeps the in-memory logs of all replicas of a node within one budget (Raft §3).
//!
//! When the budget is exceeded, every replica purges the same fraction of its log. Busy groups therefore keep long logs,
//! from which a slow follower can catch up, and idle ones keep little. Equal shares would make a busy group flush the
//! node's state far too often.

use super::effect::Effect;
use super::replica::Replica;
use super::settings::Settings;

/// A log is never purged below `window_bytes_max` divided by this number in order to meet the budget.
const FLOOR_DIVISOR: usize = 64;

/// Requests a flush if the logs have used up `flush_slack_bytes` together. [`Replica::trim`] does so for a single log.
pub(super) fn limit_slack<'a>(
    replicas: impl Iterator<Item = &'a mut Replica>,
    settings: &Settings,
    out: &mut Vec<Effect>,
) {
    if settings.flush_slack_bytes == 0 {
        return;
    }
    let mut used = 0;
    for replica in replicas.filter(|replica| replica.awaits_flush() && !replica.installing()) {
        // A flush may have ended in this turn, and the entries that it covers must not count.
        replica.trim(settings, out);
        used += replica.node.store().bytes().saturating_sub(settings.window_bytes_max);
        if used > settings.flush_slack_bytes {
            return replica.request_flush(out);
        }
    }
}

/// Purges a quarter of each log if all together exceed the budget, and requests a flush if that is not enough.
pub(super) fn limit<'a>(replicas: impl Iterator<Item = &'a mut Replica>, settings: &Settings, out: &mut Vec<Effect>) {
    let floor = settings.window_bytes_max / FLOOR_DIVISOR;
    // Entries beyond `window_bytes_max` do not count. They are retained for a peer or for the archive, and separate
    // limits apply to them.
    let bytes = |replica: &Replica| replica.node.store().bytes().min(settings.window_bytes_max);
    let mut replicas: Vec<_> = replicas.filter(|replica| bytes(replica) > floor && !replica.installing()).collect();
    let is_over = |replicas: &[&mut Replica]| {
        replicas.iter().map(|replica| bytes(replica).saturating_sub(floor)).sum::<usize>()
            > settings.all_windows_bytes_max
    };
    if !is_over(&replicas) {
        return;
    }
    for replica in &mut replicas {
        let keep = floor.max(bytes(replica) / 4 * 3);
        replica.purge(keep, settings);
    }
    // One flush covers all replicas, so request only one. It does not help a replica whose entries are retained for a
    // peer or for the archive.
    if is_over(&replicas)
        && let Some(longest) = replicas.into_iter().filter(|replica| replica.awaits_flush()).max_by_key(|r| bytes(r))
    {
        longest.request_flush(out);
    }
}
