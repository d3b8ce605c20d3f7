//! Checkpoints of workflow runs, from which a replay continues instead of starting at the top.
//!
//! A checkpoint is the pages in which an instance differed from its snapshot when the prelude asked for it. It never
//! changes, and serves only the same run with the same script and environment variables. It is only a cache: if it is
//! gone, the prelude says so, and the service sends the whole history.

use super::snapshot::{Changes, Snapshot};
use crate::lock;
use guest::engine::Invocation;
use lru::LruCache;
use serde::Deserialize;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, Weak};

const ENTRYPOINT: &str = "commons:workflow";
/// The maximum size of the checkpoints of one run, and of all runs.
pub const RUN_BYTES_MAX: usize = 32 << 20;
const ALL_BYTES_MAX: usize = 128 << 20;

/// The part of a workflow's request that selects a checkpoint.
#[derive(Deserialize)]
pub struct RunRequest {
    /// A random value that identifies the run.
    pub seed: String,
    pub checkpoint: String,
}

impl RunRequest {
    pub fn of(invocation: &Invocation) -> Option<RunRequest> {
        let request = invocation.request.as_ref().filter(|_| invocation.entrypoint == ENTRYPOINT)?;
        serde_json::from_slice(&request.body.0).ok()
    }
}

/// What the prelude has asked the host to do once its promise callbacks have run.
#[derive(Default)]
pub struct Orders {
    /// The id under which to take a checkpoint.
    pub take: Option<String>,
    /// The ids of the run's checkpoints that are still needed.
    pub retain: Option<Vec<String>>,
}

pub struct Checkpoint {
    pub id: String,
    pub env: BTreeMap<String, String>,
    pub snapshot: Weak<Snapshot>,
    pub changes: Changes,
}

/// The checkpoints of the runs that were replayed most recently.
pub struct Checkpoints(Mutex<Runs>);

struct Runs {
    /// The checkpoints by script and seed, oldest first.
    by_run: LruCache<(u64, String), Vec<Arc<Checkpoint>>>,
    bytes: usize,
}

fn bytes(checkpoints: &[Arc<Checkpoint>]) -> usize {
    checkpoints.iter().map(|checkpoint| checkpoint.changes.bytes()).sum()
}

impl Default for Checkpoints {
    fn default() -> Checkpoints {
        Checkpoints(Mutex::new(Runs { by_run: LruCache::unbounded(), bytes: 0 }))
    }
}

impl Checkpoints {
    pub fn get(
        &self,
        script: u64,
        run: &RunRequest,
        env: &BTreeMap<String, String>,
    ) -> Option<(Arc<Snapshot>, Arc<Checkpoint>)> {
        let mut runs = lock(&self.0);
        let own = runs.by_run.get(&(script, run.seed.clone()))?;
        let found = own.iter().find(|one| one.id == run.checkpoint && one.env == *env)?;
        Some((found.snapshot.upgrade()?, found.clone()))
    }

    /// Changes the checkpoints of a run, and then drops the oldest ones that exceed the limits.
    pub fn change(&self, script: u64, run: &RunRequest, change: impl FnOnce(&mut Vec<Arc<Checkpoint>>)) {
        let (mut runs, key) = (lock(&self.0), (script, run.seed.clone()));
        let mut own = runs.by_run.pop(&key).unwrap_or_default();
        runs.bytes -= bytes(&own);
        change(&mut own);
        while bytes(&own) > RUN_BYTES_MAX {
            own.remove(0);
        }
        runs.bytes += bytes(&own);
        if !own.is_empty() {
            runs.by_run.put(key, own);
        }
        while runs.bytes > ALL_BYTES_MAX
            && let Some((_, oldest)) = runs.by_run.pop_lru()
        {
            runs.bytes -= bytes(&oldest);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::snapshot::STACK_END;
    use super::*;

    #[test]
    fn a_checkpoint_serves_only_its_run_and_the_oldest_are_dropped() {
        let snapshot = Arc::new(Snapshot::of(&vec![0; STACK_END + (64 << 10)]).unwrap());
        let (all, env, memory) = (Checkpoints::default(), BTreeMap::new(), vec![1; STACK_END + RUN_BYTES_MAX]);
        let changes = snapshot.changes(&memory);
        let one =
            Arc::new(Checkpoint { id: "a".into(), env: env.clone(), snapshot: Arc::downgrade(&snapshot), changes });
        let run = |seed: u8, id: &str| RunRequest { seed: seed.to_string(), checkpoint: id.into() };
        for seed in 0..5 {
            all.change(1, &run(seed, ""), |own| own.extend([one.clone(), one.clone()]));
        }
        assert_eq!([0, 1, 4, 5].map(|seed| all.get(1, &run(seed, "a"), &env).is_some()), [false, true, true, false]);
        assert!(all.get(2, &run(4, "a"), &env).is_none() && all.get(1, &run(4, "b"), &env).is_none());
        assert!(all.get(1, &run(4, "a"), &BTreeMap::from([("A".into(), "1".into())])).is_none());
    }
}
