//! Creates the first replica of a rebuilt group, as a copy of the replica that survived on this node (P29).
//!
//! The copy is a *draft* until its stored membership lists its own replica id. A draft is never opened, and the
//! surviving replica is destroyed only after the draft is complete and on disk. After a crash the work continues where
//! it stopped.

use super::Fatal;
use super::applier::encode_members;
use super::fence::{self, Mark};
use super::history::begin_history;
use super::rebuild_mark::{WRITER, is_unused};
use super::recovery::{apply_tail, copy_rows};
use crate::consensus::{Conf, LogHealth, LogSeed, ReplicaSeed, StateSeed};
use crate::meta::eviction::{Rebuild, SKIPPED};
use crate::meta::{self, Meta};
use std::sync::Arc;
use storage::log::Entry;
use storage::replica::{Applied, Error, ReplicaState, ReplicaStore, Round};
use storage::state::Engine;
use wire::ids::{GroupId, Index, Term};

/// The replica that a group is rebuilt from.
pub struct Survivor {
    pub store: ReplicaStore,
    /// Its unapplied entries, committed or not.
    pub tail: Vec<Entry>,
}

/// Creates the replica `rebuild.into` as the only member of its group, and returns it ready to be opened. A rebuilt meta
/// group gets `meta` as its rows.
pub fn rebuild(
    engine: &Arc<dyn Engine>,
    meta: &Meta,
    group: GroupId,
    rebuild: Rebuild,
    survivor: Option<Survivor>,
    now_ns: i64,
) -> Result<(ReplicaSeed, ReplicaStore), Fatal> {
    let store = match ReplicaStore::open(engine.clone(), rebuild.into)? {
        Some(store) => store,
        None => ReplicaStore::bootstrap(engine.clone(), rebuild.into, ReplicaState::default())?,
    };
    let conf = Conf::of_voters([rebuild.into]);
    if !is_unused(&store)? {
        if let Some(survivor) = survivor {
            if survivor.store.state().applied > store.state().applied {
                copy_rows(group, &survivor.store, &store)?;
            }
            let applied = store.state().applied;
            apply_tail(group, &store, survivor.tail.iter().filter(|entry| entry.index > applied))?;
        }
        let before = store.state();
        let index = Index(before.applied.0 + 1);
        let term = Term((before.applied_term.0 + 1).max(rebuild.number * SKIPPED));
        let mut ops = vec![fence::put(WRITER, Mark { epoch: rebuild.number, n: index.0, now_ns: 0 })];
        ops.push(begin_history(&store, now_ns)?);
        if group == GroupId::META {
            let malformed = |_| Error::Malformed { what: "meta".into(), why: "it could not be encoded" };
            ops.extend(meta::recover::rows(meta).map_err(malformed)?);
        }
        let mut round = Round::new();
        round.apply(&store, Applied { index, term, conf_state: Some(encode_members(group, &conf)) }, ops);
        round.write()?;
    }
    engine.flush()?;
    let ReplicaState { applied, applied_term, .. } = store.state();
    let state = StateSeed { applied, applied_term, conf };
    let seed = ReplicaSeed { group, replica: rebuild.into, log: LogSeed::default(), state, health: LogHealth::Whole };
    Ok((seed, store))
}
