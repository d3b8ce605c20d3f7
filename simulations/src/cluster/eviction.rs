//! Simulates what `cluster::member` does in an eviction: a node maintains its lease, rejects evicted nodes, and
//! rebuilds groups (P29). The operator's steps are in the tests.

use super::mutants::RecoveryMutant;
use super::world::World;
use cluster::consensus::Input;
use cluster::meta::Meta;
use cluster::meta::eviction::Rebuild;
use cluster::runtime::{self, LoopRequest, Survivor};
use std::sync::Arc;
use storage::state::Engine;
use wire::ids::{GroupId, Index};

impl World {
    /// Disables one rule of recovery in this world, so that a test can check that its absence is detected.
    pub fn remove_rule(&mut self, mutant: RecoveryMutant) {
        self.recovery_mutant = Some(mutant);
    }

    pub(super) fn has_mutant(&self, mutant: RecoveryMutant) -> bool {
        self.recovery_mutant == Some(mutant)
    }

    pub(super) fn renew_lease(&mut self, machine: usize) {
        let Some(mut meta) = self.machines[machine].meta.clone() else {
            return;
        };
        if self.has_mutant(RecoveryMutant::CountLearners) {
            Arc::make_mut(&mut meta).voters = None;
        }
        let (me, now) = (self.row(machine).node, self.clock());
        let has_rule = !self.has_mutant(RecoveryMutant::NoLease);
        let life = self.process_mut(machine);
        let until = life.lease.renew(&meta, me, now).filter(|_| has_rule);
        if std::mem::replace(&mut life.active_until, until) != until {
            life.asks.put(LoopRequest::Input(Input::ActiveUntil(until)));
        }
    }

    /// Whether `machine` refuses all traffic from the node on `other`.
    pub(super) fn has_evicted(&self, machine: usize, other: usize) -> bool {
        let life = self.machines[machine].life.as_ref();
        life.zip(self.machines[other].node).is_some_and(|(life, node)| life.lease.evicted().contains(&node))
    }

    pub(super) fn rebuild(
        &mut self,
        machine: usize,
        meta: &Meta,
        group: GroupId,
        rebuild: Rebuild,
    ) -> Result<(), String> {
        let engine: Arc<dyn Engine> = self.machines[machine].engine.clone();
        let life = self.process_mut(machine);
        let tail = rebuild.from.and_then(|replica| life.ready_loop.core().tail(group, replica));
        let mut survivor = life.slots[&group].get().zip(tail).map(|(store, tail)| Survivor { store, tail });
        if survivor.is_some() != rebuild.from.is_some() || !life.member.rebuilt.insert(rebuild.into) {
            return Ok(());
        }
        let (applied, tail) =
            survivor.as_ref().map_or((Index(0), vec![]), |it| (it.store.state().applied, it.tail.clone()));
        if self.has_mutant(RecoveryMutant::DropTail) {
            survivor.iter_mut().for_each(|survivor| survivor.tail.clear());
        }
        let number = if self.has_mutant(RecoveryMutant::ReuseMessageNumbers) { 0 } else { rebuild.number };
        let built = runtime::rebuild(&engine, meta, group, Rebuild { number, ..rebuild }, survivor, 0);
        let (seed, store) = built.map_err(|fatal| format!("machine {machine} cannot rebuild {group}: {fatal}"))?;
        self.trace.line(self.now, format_args!("machine {machine} REBUILDS {group} as {}", rebuild.into));
        self.checkers.rebuilt(&seed, applied, &tail)?;
        let life = self.process_mut(machine);
        rebuild.from.into_iter().for_each(|replica| life.asks.put(LoopRequest::Destroy { group, replica }));
        life.asks.put(LoopRequest::Open { seed, store });
        Ok(())
    }
}
