//! Runs the workloads. They are tasks on their own runtime, which shares the virtual clock, and they call nodes through
//! the simulated network.

use super::network::Arrival;
use super::tasks::{drive, runtime};
use super::world::{MS, World};
use crate::outside::MockOutbound;
use crate::run::{PendingCall, Run, RunState};
use crate::traffic::ClientEvent;
use crate::workload::{INVARIANT, Workload};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::runtime::Runtime;
use tokio::sync::mpsc::UnboundedSender;
use tokio::task::JoinHandle;

pub struct WorkloadRunner {
    runtime: Runtime,
    at: u64,
    run_state: Arc<RunState>,
    visitors: BTreeMap<u64, CallInFlight>,
    visits: u64,
    working: Vec<RunningWorkload>,
}

/// A workload that has not ended.
struct RunningWorkload {
    name: &'static str,
    within_ms: u64,
    task: JoinHandle<Result<(), String>>,
}

/// A client's call that is in flight.
struct CallInFlight {
    machine: usize,
    back: UnboundedSender<ClientEvent>,
    /// When the latest event that was sent to the client arrives.
    last: u64,
}

impl WorkloadRunner {
    pub fn new(seed: u64, workloads: &[Workload]) -> WorkloadRunner {
        let (runtime, run_state) = (runtime(), Arc::new(RunState::new(seed)));
        let begin = |workload: &Workload| {
            let run = Run::new(run_state.clone(), workload.name);
            RunningWorkload {
                name: workload.name,
                within_ms: workload.within_ms,
                task: runtime.spawn((workload.run)(run)),
            }
        };
        let working = workloads.iter().map(begin).collect();
        WorkloadRunner { runtime, at: 0, run_state, visitors: BTreeMap::new(), visits: 0, working }
    }

    /// Signals that faults have stopped, so that the workloads finish and run their final checks.
    pub fn rest(&self) {
        self.run_state.rest();
    }

    /// Returns the mock through which nodes reach external servers.
    pub fn way_out(&self) -> MockOutbound {
        MockOutbound(self.run_state.clone())
    }

    /// Records that a node's clock has jumped ahead. See [`Run::leapt`].
    pub fn leaps(&self) {
        self.run_state.leaps();
    }

    /// Returns whether every workload has ended.
    pub fn is_content(&self) -> bool {
        self.working.is_empty()
    }

    /// Returns the name of a workload that has exceeded its time limit, `healed_ms` after the last fault.
    pub fn late(&self, healed_ms: u64) -> Option<&'static str> {
        self.working.iter().find(|work| work.within_ms <= healed_ms).map(|work| work.name)
    }

    /// Returns the earliest time at which a call's next event may arrive, so that its events stay in order.
    pub fn arrives(&self, visit: u64, now: u64) -> u64 {
        self.visitors.get(&visit).map_or(now, |visitor| visitor.last)
    }

    pub fn expects(&mut self, visit: u64, at: u64) {
        if let Some(visitor) = self.visitors.get_mut(&visit) {
            visitor.last = at;
        }
    }

    /// Forgets a call whose connection broke.
    pub fn lose(&mut self, visit: u64) {
        self.visitors.remove(&visit);
    }

    pub fn hang_up(&mut self, machine: usize) {
        self.visitors.retain(|_, visitor| visitor.machine != machine);
    }
}

impl World {
    /// Runs the workloads up to the current time, and sends their new calls.
    pub(super) fn run_crowd(&mut self) -> Result<(), String> {
        let Some(crowd) = &mut self.crowd else { return Ok(()) };
        drive(&crowd.runtime, Duration::from_micros(self.now - crowd.at));
        crowd.at = self.now;
        let mut ended = Vec::new();
        for work in std::mem::take(&mut crowd.working) {
            match work.task.is_finished() {
                true => ended.push((work.name, crowd.runtime.block_on(work.task))),
                false => crowd.working.push(work),
            }
        }
        for (name, how) in ended {
            let how = how.map_err(|panic| format!("{name} panicked: {panic}"))?;
            how.map_err(|why| format!("{name}: {why}"))?;
            self.trace.line(self.now, format_args!("{name} is content"));
        }
        if let Some(crowd) = &self.crowd {
            crowd.run_state.works(crowd.working.iter().filter(|work| work.name != INVARIANT).count());
        }
        while let Some(visit) = self.crowd.as_ref().and_then(|crowd| crowd.run_state.take()) {
            self.let_in(visit);
        }
        self.see_out();
        Ok(())
    }

    /// Sends a client's call to a random node.
    fn let_in(&mut self, PendingCall { asked, back }: PendingCall) {
        let machine = self.rng.below(self.machines.len() as u64) as usize;
        let delay = self.delay(self.plan.delay_us);
        let lost = self.faulty && self.rng.chance(self.plan.drop_pm);
        let Some(crowd) = &mut self.crowd else { return };
        crowd.visits += 1;
        self.counts.calls += 1;
        let visit = crowd.visits;
        let entity = (asked.endpoint.key_of)(&asked.body);
        let line = format_args!(
            "client {} {} {entity:?} at machine {machine}, call {visit}",
            asked.account,
            asked.endpoint.id()
        );
        self.trace.line(self.now, line);
        // If the call cannot be delivered, the client gets a connection error.
        if self.machines[machine].life.is_some() && !lost {
            crowd.visitors.insert(visit, CallInFlight { machine, back, last: 0 });
            self.at(delay, super::world::Event::Arrive(machine, Arrival::Visit { visit, asked }));
        }
    }

    /// Delivers a response or stream event to a client.
    pub(super) fn back(&mut self, visit: u64, what: ClientEvent) -> Result<(), String> {
        self.trace.line(self.now, format_args!("call {visit}: {}", show(&what)));
        self.counts.streams += u64::from(matches!(what, ClientEvent::Live));
        let Some(crowd) = &mut self.crowd else { return Ok(()) };
        let over = matches!(what, ClientEvent::Reply(_) | ClientEvent::End | ClientEvent::Item(Err(_)));
        let left = crowd.visitors.get(&visit).map(|visitor| visitor.back.send(what).is_err());
        if over || left == Some(true) {
            crowd.visitors.remove(&visit);
        }
        self.run_crowd()
    }

    /// Notifies the nodes of calls that their clients have abandoned.
    fn see_out(&mut self) {
        let Some(crowd) = &mut self.crowd else { return };
        let gone = crowd.visitors.iter().filter(|(_, visitor)| visitor.back.is_closed());
        let gone: Vec<(u64, usize)> = gone.map(|(visit, visitor)| (*visit, visitor.machine)).collect();
        for (visit, machine) in gone {
            self.crowd.iter_mut().for_each(|crowd| crowd.lose(visit));
            self.at(MS, super::world::Event::Arrive(machine, Arrival::Left { visit }));
        }
    }
}

/// Formats a client event for the trace.
fn show(what: &ClientEvent) -> String {
    match what {
        ClientEvent::Reply(Ok(bytes)) => {
            format!("ok, {} bytes {:016x}", bytes.len(), crate::consensus::checksum(bytes))
        }
        ClientEvent::Reply(Err(error)) => format!("{} {:?} {:.60}", error.code, error.outcome, error.detail),
        ClientEvent::Live => "live".into(),
        ClientEvent::Item(item) => {
            format!("an item {:?}", item.as_ref().map(|bytes| crate::consensus::checksum(bytes)))
        }
        ClientEvent::End => "the end".into(),
    }
}
