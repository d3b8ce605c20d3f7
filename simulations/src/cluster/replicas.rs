//! Creates, opens and destroys a node's replicas to match its assignment, as `cluster::member` does.

use super::mutants::Mutant;
use super::world::World;
use cluster::consensus::LogHealth;
use cluster::meta::Meta;
use cluster::meta::eviction::rebuild_on;
use cluster::meta::reconciler::has_dropped;
use cluster::runtime;
use cluster::topology::ReplicaStage;
use std::sync::Arc;
use storage::replica::Error;
use storage::state::Engine;
use wire::ids::{GroupId, ReplicaId};

impl World {
    pub(super) fn reconcile_replicas(&mut self, machine: usize, meta: &Meta) -> Result<(), String> {
        let me = self.row(machine).node;
        let destroys_early = self.plan.has(Mutant::DestroyAtOnce);
        for group in meta.topology.all() {
            let local =
                self.process_mut(machine).slots.get(&group).and_then(|slot| slot.get()).map(|store| store.replica());
            let stays = |stage| !destroys_early || stage == ReplicaStage::Active;
            let mut mine = meta.topology.of(group).filter(|placed| placed.node == me && stays(placed.stage));
            let leaves = |replica| !mine.clone().any(|placed| placed.replica == replica);
            let rebuild = self.machines[machine].floor.and_then(|floor| rebuild_on(meta, group, me, floor));
            if let Some(rebuild) = rebuild.filter(|rebuild| local.is_none() || local == rebuild.from) {
                self.rebuild(machine, meta, group, rebuild)?;
                continue;
            }
            match local {
                Some(replica) if has_dropped(meta, group, replica) || destroys_early && leaves(replica) => {
                    self.trace.line(self.now, format_args!("machine {machine} destroys {replica} of {group}"));
                    self.process_mut(machine).asks.put(runtime::LoopRequest::Destroy { group, replica });
                }
                Some(_) => {}
                None => {
                    let floor = self.machines[machine].floor;
                    let mine =
                        mine.find(|p| p.stage == ReplicaStage::Active && floor.is_some_and(|floor| p.replica >= floor));
                    if let Some(replica) = mine.map(|placed| placed.replica) {
                        self.open_replica(machine, group, replica)?;
                    }
                }
            }
        }
        self.settle_copy(machine, meta);
        Ok(())
    }

    fn open_replica(&mut self, machine: usize, group: GroupId, replica: ReplicaId) -> Result<(), String> {
        let host = &self.machines[machine];
        let engine: Arc<dyn Engine> = host.engine.clone();
        match runtime::join(&engine, group, replica) {
            Ok((mut seed, store)) => {
                if self.may_have_forgotten(machine, replica) {
                    seed.health = LogHealth::Copied;
                }
                if !self.plan.has(Mutant::OldIds) {
                    self.checkers.ids.opened(replica, (machine, host.disks))?;
                }
                self.trace.line(self.now, format_args!("machine {machine} gets {replica} of {group}"));
                self.process_mut(machine).asks.put(runtime::LoopRequest::Open { seed, store });
                Ok(())
            }
            // Either an earlier round created the replica and the ready loop has not opened it yet, or it was
            // permanently destroyed on this node.
            Err(Error::Used(_)) => Ok(()),
            Err(error) => Err(format!("machine {machine}: {replica} of {group} cannot be made: {error}")),
        }
    }
}
