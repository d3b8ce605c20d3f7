//! Creates, opens and destroys this node's replicas so that they match the placement in meta.

use super::MemberState;
use crate::consensus::LogHealth;
use crate::meta::Meta;
use crate::meta::eviction::{Rebuild, rebuild_on};
use crate::meta::reconciler::has_dropped;
use crate::runtime;
use crate::topology::ReplicaStage;
use std::sync::PoisonError;
use storage::replica::Error;
use tokio::sync::oneshot;
use wire::ids::{GroupId, ReplicaId};

impl MemberState {
    /// Makes one pass over the groups, opening or destroying the local replica where meta requires it.
    pub(super) async fn reconcile_replicas(&self, meta: &Meta) {
        for group in meta.topology.all() {
            let local = self.slots.get(&group).and_then(|slot| slot.get()).map(|store| store.replica());
            let mine = meta.topology.of(group).filter(|placed| placed.node == self.me());
            let rebuild = rebuild_on(meta, group, self.me(), self.parts.floor);
            if let Some(rebuild) = rebuild.filter(|rebuild| local.is_none() || local == rebuild.from) {
                self.rebuild(meta, group, rebuild).await;
                continue;
            }
            match local {
                Some(replica) if has_dropped(meta, group, replica) => self.destroy(group, replica),
                Some(_) => {}
                None => {
                    let mut coming = mine.filter(|placed| placed.stage == ReplicaStage::Active);
                    if let Some(placed) = coming.find(|placed| placed.replica >= self.parts.floor) {
                        self.open(group, placed.replica).await;
                    }
                }
            }
        }
    }

    async fn open(&self, group: GroupId, replica: ReplicaId) {
        let engine = self.parts.engine.clone();
        let made = tokio::task::spawn_blocking(move || runtime::join(&engine, group, replica)).await;
        match made {
            Ok(Ok((mut seed, store))) => {
                tracing::debug!(%group, %replica, "created a replica on this node");
                if self.may_have_forgotten(replica) {
                    seed.health = LogHealth::Copied;
                }
                // The request fails only if the node is stopping.
                let _ = (self.send_request)(runtime::LoopRequest::Open { seed, store });
            }
            // The replica id is already used. Either an earlier pass created the replica and the ready loop has not
            // opened it yet, or the replica was destroyed for good.
            Ok(Err(Error::Used(_))) => {}
            Ok(Err(error)) => tracing::error!(%group, %replica, %error, "could not create a replica"),
            Err(panic) => tracing::error!(%group, %replica, %panic, "could not create a replica"),
        }
    }

    /// Creates the first replica of a rebuilt group, and replaces the surviving replica with it.
    async fn rebuild(&self, meta: &Meta, group: GroupId, rebuild: Rebuild) {
        let rebuilt = || self.rebuilt.lock().unwrap_or_else(PoisonError::into_inner);
        if rebuilt().contains(&rebuild.into) {
            return;
        }
        let survivor = match rebuild.from {
            Some(replica) => self.survivor(group, replica).await,
            None => None,
        };
        if survivor.is_none() && rebuild.from.is_some() {
            return;
        }
        let (engine, meta) = (self.parts.engine.clone(), meta.clone());
        let work = move || runtime::rebuild(&engine, &meta, group, rebuild, survivor, super::now_ns());
        match tokio::task::spawn_blocking(work).await {
            Ok(Ok((seed, store))) => {
                tracing::warn!(%group, last = %seed.state.applied, "rebuilt a group that had lost its quorum");
                rebuilt().insert(rebuild.into);
                rebuild.from.into_iter().for_each(|replica| self.destroy(group, replica));
                // The request fails only if the node is stopping.
                let _ = (self.send_request)(runtime::LoopRequest::Open { seed, store });
            }
            Ok(Err(error)) => tracing::error!(%group, %error, "could not rebuild a group; will retry"),
            Err(panic) => tracing::error!(%group, %panic, "could not rebuild a group; will retry"),
        }
    }

    async fn survivor(&self, group: GroupId, replica: ReplicaId) -> Option<runtime::Survivor> {
        let (done, tail) = oneshot::channel();
        let done = Box::new(move |tail| drop(done.send(tail)));
        // If the node is stopping, the request is dropped and the channel closes.
        drop((self.send_request)(runtime::LoopRequest::Tail { group, replica, done }));
        let tail = tail.await.ok()??;
        Some(runtime::Survivor { store: self.slots.get(&group)?.get()?, tail })
    }

    /// Deletes interrupted snapshots that were not resumed.
    pub(super) async fn sweep(&self) {
        let receiver = self.receiver.clone();
        // This deletes rows, so it must not run on an async thread.
        if let Err(panic) = tokio::task::spawn_blocking(move || receiver.sweep()).await {
            tracing::error!(%panic, "could not clean up interrupted snapshots");
        }
    }

    fn destroy(&self, group: GroupId, replica: ReplicaId) {
        tracing::debug!(%group, %replica, "deleting a replica that has left its group");
        let _ = (self.send_request)(runtime::LoopRequest::Destroy { group, replica });
    }
}
