//! Frees the disk space of rows that belong to no replica any more.

use super::{Error, Generation, keys, replicas};
use crate::state::Engine;
use wire::ids::ReplicaId;

/// Compacts away the rows of abandoned snapshots, earlier generations and destroyed replicas. Unlike
/// [`Engine::reclaim`], it rewrites few live rows, so it needs little free space however large the state is.
pub fn reclaim_unused(engine: &dyn Engine) -> Result<(), Error> {
    let mut from = keys::all_rows(ReplicaId(0)).start;
    for (replica, state) in replicas(engine)? {
        let live = keys::rows(replica, state.generation);
        engine.reclaim_range(&from..&live.start);
        from = live.end;
    }
    engine.reclaim_range(&from..&keys::rows(ReplicaId(u64::MAX), Generation(0)).start);
    Ok(())
}

#[cfg(all(test, feature = "rocksdb"))]
mod tests {
    use super::*;
    use crate::replica::{Applied, ReplicaState, ReplicaStore, Round};
    use crate::state::Op;
    use crate::state::rocks::{Presence, Rocks, Settings};
    use std::sync::Arc;
    use wire::ids::{Index, Term};

    const MIB: u64 = 1 << 20;

    /// Creates a replica with 4 MiB of large values that do not compress.
    fn filled(engine: &Arc<dyn Engine>, id: u64) -> ReplicaStore {
        let store = ReplicaStore::bootstrap(engine.clone(), ReplicaId(id), ReplicaState::default()).unwrap();
        let mut noise = id;
        let mut bytes = |words: usize| -> Vec<u8> {
            let word = |_| {
                noise = noise.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
                (noise ^ (noise >> 32)).to_le_bytes()
            };
            (0..words).flat_map(word).collect()
        };
        let puts = (0..512).map(|_| Op::Put { key: bytes(8).into(), value: bytes(1024).into() });
        let mut round = Round::new();
        round.apply(&store, Applied { index: Index(1), term: Term(1), conf_state: None }, puts);
        round.write().unwrap();
        engine.flush().unwrap();
        store
    }

    #[test]
    fn the_space_of_a_destroyed_replica_is_freed_and_the_other_rows_stay() {
        for destroyed in 0..2 {
            let folder = tempfile::TempDir::new().unwrap();
            let engine: Arc<dyn Engine> =
                Arc::new(Rocks::open(folder.path(), Presence::MayCreate, &Settings::default()).unwrap());
            let mut stores = vec![filled(&engine, 1), filled(&engine, 2)];
            stores.remove(destroyed).destroy().unwrap();
            let hash = stores[0].hash().unwrap();
            assert!(engine.stats().live_bytes > 8 * MIB, "{:?}", engine.stats());
            reclaim_unused(&*engine).unwrap();
            assert!(engine.stats().live_bytes < 5 * MIB, "{:?}", engine.stats());
            assert_eq!(stores[0].hash().unwrap(), hash);
        }
    }
}
