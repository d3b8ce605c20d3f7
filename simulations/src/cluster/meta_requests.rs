//! Answers other nodes' meta requests. A change to meta runs as the production future, which is polled after every step
//! of its node.

use super::events::{Arrival, Step};
use super::mutants::{Mutant, RecoveryMutant, retire_at_once};
use super::process::{Amending, Caller};
use super::world::{MS, World};
use crate::invariants::who_may_lead;
use cluster::consensus::Input;
use cluster::group::Group;
use cluster::meta::layouts::Layouts;
use cluster::meta::request::{MetaRequest, MetaResponse};
use cluster::meta::{DataKey, Meta, MetaError, accepts_reports, bootstrap, controller, update};
use cluster::topology::Topology;
use std::task::{Context, Poll, Waker};
use wire::ids::{ClusterId, GroupId};

const CONTROLLER_MS: u64 = 500;

/// A change to meta. `BuildResponse` builds the response to its caller.
type Change = Box<dyn FnOnce(&mut Meta) -> Result<(), String>>;
type BuildResponse = Box<dyn FnOnce(&Meta) -> MetaResponse>;

impl World {
    pub(super) fn serve_meta_request(
        &mut self,
        machine: usize,
        caller: Caller,
        request: MetaRequest,
    ) -> Result<(), String> {
        if self.machines[machine].life.is_none() {
            return Ok(());
        }
        let Some(meta) = self.machines[machine].meta.clone() else { return Ok(()) };
        let leads = self.leads_meta(machine);
        let takes_reports = self
            .meta_replica(machine)
            .is_some_and(|store| accepts_reports(&self.process_mut(machine).handles[&GroupId::META], &store));
        let now = self.clock();
        let from = self.machines[caller.0].node.filter(|_| !self.plan.has(Mutant::LetInAgain)).unwrap_or_default();
        let is_member = self.process_mut(machine).lease.admit(from, &meta, now);
        let answer = match request {
            MetaRequest::Get { newer_than } => {
                MetaResponse::Meta((meta.version() > newer_than).then(|| (*meta).clone()))
            }
            _ if !is_member => MetaResponse::removal(from, meta.active),
            MetaRequest::Clock => {
                MetaResponse::Clock { received: self.wall_ns(machine), answered: self.wall_ns(machine) }
            }
            _ if !leads && !takes_reports => {
                let leader = self.process_mut(machine).handles[&GroupId::META].leader();
                let node = leader.and_then(|replica| meta.topology.node_of(GroupId::META, replica));
                MetaResponse::Elsewhere(node.map(|node| (node, String::new())))
            }
            MetaRequest::Report(report) => {
                let directives = self.process_mut(machine).member.controller.record_report(report, &meta, now);
                who_may_lead(&meta, &directives)?;
                MetaResponse::Reported(directives)
            }
            MetaRequest::Join(formats) => {
                let change: Change = Box::new(move |meta| controller::join(meta, formats).map(drop));
                let build_response: BuildResponse = Box::new(|meta| MetaResponse::Joined {
                    cluster: ClusterId([7; 16]),
                    // The join has just allocated this id and incremented `next_node`.
                    node: wire::ids::NodeId(meta.topology.next_node.0 - 1),
                    meta: meta.clone(),
                    token: String::new(),
                });
                self.update_meta(machine, Some(caller), change, build_response);
                return Ok(());
            }
            MetaRequest::Register(row) => {
                let readmits = self.plan.has(Mutant::LetInAgain);
                let change: Change = Box::new(move |meta| {
                    meta.removed.retain(|node| !readmits || *node != row.node);
                    controller::register(meta, row)?;
                    controller::plan(meta)
                });
                self.update_meta(machine, Some(caller), change, Box::new(|m| MetaResponse::Registered(m.clone())));
                return Ok(());
            }
            MetaRequest::Lost(node) => {
                let change: Change = Box::new(move |meta| controller::lost(meta, node));
                let floor = move |meta: &Meta| {
                    let mine = meta.topology.placed.iter().filter(|p| p.node == node);
                    let here =
                        mine.filter(|p| p.stage == cluster::topology::ReplicaStage::Active).map(|p| p.replica).min();
                    MetaResponse::Lost { floor: here.unwrap_or(meta.topology.next_replica), meta: meta.clone() }
                };
                self.update_meta(machine, Some(caller), change, Box::new(floor));
                return Ok(());
            }
            _ => return Ok(()),
        };
        self.send_meta_response(machine, caller, answer);
        Ok(())
    }

    fn send_meta_response(&mut self, machine: usize, (to, life, call): Caller, answer: MetaResponse) {
        self.send(machine, to, Arrival::Answer { from: machine, life, call, answer: Box::new(answer) });
    }

    /// Starts a change to meta, which succeeds only if this node leads the meta group.
    pub(super) fn update_meta(
        &mut self,
        machine: usize,
        caller: Option<Caller>,
        change: Change,
        build_response: BuildResponse,
    ) {
        let Some(store) = self.meta_replica(machine) else { return };
        let (epoch, now_ns) = (self.epoch(), self.wall_ns(machine));
        let life = self.process_mut(machine);
        let handle = life.handles[&GroupId::META].clone();
        let future = Box::pin(async move {
            let ((), meta) = update(&handle, &store, epoch, now_ns, change).await?;
            Ok((build_response(&meta), meta))
        });
        life.amends.push(Amending { future, caller });
    }

    /// Writes the first version of meta on the founding node. No meta exists until this succeeds, so it is retried
    /// until then.
    pub(super) fn bootstrap_meta(&mut self, machine: usize) {
        let Some(store) = self.meta_replica(machine).filter(|_| machine == 0) else { return };
        let (epoch, now_ns, row, groups) = (self.epoch(), self.wall_ns(machine), self.row(machine), self.plan.groups);
        let layouts = (!self.plan.layouts.is_empty()).then(|| Layouts::new(self.plan.layouts.clone()));
        let life = self.process_mut(machine);
        if life.member.founding || life.handles[&GroupId::META].leading().is_none() {
            return;
        }
        life.member.founding = true;
        let handle = life.handles[&GroupId::META].clone();
        let future = Box::pin(async move {
            let topology = Topology::founded(row.node, groups);
            let founding = Meta { layouts, ..Meta::founding(row, topology, DataKey::Plain([3; 32])) };
            let meta = bootstrap(&handle, &store, &founding, epoch, now_ns).await?;
            Ok((MetaResponse::Meta(None), meta))
        });
        life.amends.push(Amending { future, caller: None });
    }

    pub(super) fn poll_meta_updates(&mut self, machine: usize) -> Result<(), String> {
        let Some(life) = &mut self.machines[machine].life else { return Ok(()) };
        let mut done = Vec::new();
        for mut pending in std::mem::take(&mut life.amends) {
            match pending.future.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
                Poll::Pending => life.amends.push(pending),
                Poll::Ready(result) => done.push((pending.caller, result)),
            }
        }
        for (caller, result) in done {
            let answer = match result {
                Ok((answer, meta)) => {
                    // The leader already has the change in its rows, and would adopt it at its next tick at the latest.
                    self.adopt_meta(machine, &meta)?;
                    answer
                }
                Err(MetaError::Refused(why)) => MetaResponse::Refused(why),
                Err(error) => {
                    if let Some(life) = &mut self.machines[machine].life {
                        life.member.founding = false;
                    }
                    MetaResponse::NotYet(error.to_string())
                }
            };
            if let Some(caller) = caller {
                self.send_meta_response(machine, caller, answer);
            }
        }
        Ok(())
    }

    /// Runs one round of the placement controller, if this node leads the meta group.
    pub(super) fn run_controller(&mut self, machine: usize) -> Result<(), String> {
        self.later(machine, CONTROLLER_MS * MS, Step::Controller);
        let Some(meta) = self.machines[machine].meta.clone().filter(|_| self.leads_meta(machine)) else {
            return Ok(());
        };
        let (now, replace_after) = (self.clock(), self.replace_after);
        let mut observed = self.process_mut(machine).member.controller.observe(&meta, now, replace_after);
        observed.absent.retain(|_, _| !self.has_mutant(RecoveryMutant::IgnoreAbsence));
        let retires_early = self.plan.has(Mutant::RetireAtOnce);
        let ends_leases_early = self.has_mutant(RecoveryMutant::EndLeasesEarly);
        let round = move |meta: &mut Meta| {
            if ends_leases_early {
                // In this format, the factor alone decides whether a new electorate uses leases. The round restores the
                // newest format at its end.
                meta.active = wire::Format::V6;
            }
            if retires_early {
                retire_at_once(meta);
            }
            let applied = observed.apply(meta);
            // The format was never really lower, so there is nothing to migrate.
            meta.migration.take_if(|_| ends_leases_early);
            applied
        };
        let mut after = (*meta).clone();
        let changed = round(&mut after);
        if changed.is_ok() && after != *meta {
            let change: Change = Box::new(round);
            self.update_meta(machine, None, change, Box::new(|_| MetaResponse::Meta(None)));
        }
        Ok(())
    }

    /// Makes an operator's change directly at the meta leader, without the network.
    pub fn script(&mut self, change: impl FnOnce(&mut Meta) -> Result<(), String> + 'static) -> bool {
        let leader = (0..self.machines.len()).find(|at| self.leads_meta(*at) && !self.machines[*at].paused);
        let Some(machine) = leader else { return false };
        self.update_meta(machine, None, Box::new(change), Box::new(|_| MetaResponse::Meta(None)));
        // Poll the future for the first time here, because no event on this node would do that.
        self.poll_meta_updates(machine).expect("starting a change violates no invariant");
        self.schedule_components(machine);
        true
    }

    /// Makes a machine give up its leadership of a group.
    pub fn step_down(&mut self, machine: usize, group: GroupId) {
        if let Some(life) = &self.machines[machine].life {
            life.asks.put(cluster::runtime::LoopRequest::Input(Input::StepDown { group }));
            self.schedule_components(machine);
        }
    }
}
