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
    calls: BTreeMap<u64, CallInFlight>,
    calls_made: u64,
    running: Vec<RunningWorkload>,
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
        let running = workloads.iter().map(begin).collect();
        WorkloadRunner { runtime, at: 0, run_state, calls: BTreeMap::new(), calls_made: 0, running }
    }

    /// Signals that faults have stopped, so that the workloads finish and run their final checks.
    pub fn end_faults(&self) {
        self.run_state.rest();
    }

    /// Returns the mock through which nodes reach external servers.
    pub fn outbound(&self) -> MockOutbound {
        MockOutbound(self.run_state.clone())
    }

    /// Records that a sole node has followed a jump of its clock.
    pub(crate) fn record_clock_step(&self) {
        self.run_state.record_step();
    }

    /// Records that a node's clock has jumped ahead. See [`Run::leapt`].
    pub fn record_clock_jump(&self) {
        self.run_state.leaps();
    }

    /// Returns whether every workload has ended.
    pub fn is_finished(&self) -> bool {
        self.running.is_empty()
    }

    /// Returns the name of a workload that has exceeded its time limit, `healed_ms` after the last fault.
    pub fn overdue_workload(&self, healed_ms: u64) -> Option<&'static str> {
        self.running.iter().find(|work| work.within_ms <= healed_ms).map(|work| work.name)
    }

    /// Returns the earliest time at which a call's next event may arrive, so that its events stay in order.
    pub fn earliest_arrival(&self, visit: u64, now: u64) -> u64 {
        self.calls.get(&visit).map_or(now, |call| call.last)
    }

    pub fn set_last_arrival(&mut self, visit: u64, at: u64) {
        if let Some(call) = self.calls.get_mut(&visit) {
            call.last = at;
        }
    }

    /// Forgets a call whose connection broke.
    pub fn forget_call(&mut self, visit: u64) {
        self.calls.remove(&visit);
    }

    pub fn close_connections(&mut self, machine: usize) {
        self.calls.retain(|_, call| call.machine != machine);
    }
}

impl World {
    /// Runs the workloads up to the current time, and sends their new calls.
    pub(super) fn run_workloads(&mut self) -> Result<(), String> {
        let Some(runner) = &mut self.runner else { return Ok(()) };
        drive(&runner.runtime, Duration::from_micros(self.now - runner.at));
        runner.at = self.now;
        let mut ended = Vec::new();
        for work in std::mem::take(&mut runner.running) {
            match work.task.is_finished() {
                true => ended.push((work.name, runner.runtime.block_on(work.task))),
                false => runner.running.push(work),
            }
        }
        for (name, result) in ended {
            let result = result.map_err(|panic| format!("{name} panicked: {panic}"))?;
            result.map_err(|why| format!("{name}: {why}"))?;
            self.trace.line(self.now, format_args!("{name} is content"));
        }
        if let Some(runner) = &self.runner {
            runner.run_state.works(runner.running.iter().filter(|work| work.name != INVARIANT).count());
        }
        while let Some(visit) = self.runner.as_ref().and_then(|runner| runner.run_state.take()) {
            self.send_client_call(visit);
        }
        self.cancel_abandoned_calls();
        Ok(())
    }

    /// Sends a client's call to a random node.
    fn send_client_call(&mut self, PendingCall { asked, back }: PendingCall) {
        let machine = self.rng.below(self.machines.len() as u64) as usize;
        let delay = self.delay(self.plan.delay_us);
        let lost = self.faulty && self.rng.chance(self.plan.drop_pm);
        let Some(runner) = &mut self.runner else { return };
        runner.calls_made += 1;
        self.counts.calls += 1;
        let visit = runner.calls_made;
        let entity = (asked.endpoint.key_of)(&asked.body);
        let line = format_args!(
            "client {} {} {entity:?} at machine {machine}, call {visit}",
            asked.account,
            asked.endpoint.id()
        );
        self.trace.line(self.now, line);
        // If the call cannot be delivered, the client gets a connection error.
        if self.machines[machine].life.is_some() && !lost {
            runner.calls.insert(visit, CallInFlight { machine, back, last: 0 });
            self.at(delay, super::world::Event::Arrive(machine, Arrival::Visit { visit, asked }));
        }
    }

    /// Delivers a response or stream event to a client.
    pub(super) fn deliver_to_client(&mut self, visit: u64, event: ClientEvent) -> Result<(), String> {
        self.trace.line(self.now, format_args!("call {visit}: {}", show(&event)));
        self.counts.streams += u64::from(matches!(event, ClientEvent::Live));
        let Some(runner) = &mut self.runner else { return Ok(()) };
        let is_last = matches!(event, ClientEvent::Reply(_) | ClientEvent::End | ClientEvent::Item(Err(_)));
        let client_left = runner.calls.get(&visit).map(|call| call.back.send(event).is_err());
        if is_last || client_left == Some(true) {
            runner.calls.remove(&visit);
        }
        self.run_workloads()
    }

    /// Notifies the nodes of calls that their clients have abandoned.
    fn cancel_abandoned_calls(&mut self) {
        let Some(runner) = &mut self.runner else { return };
        let gone = runner.calls.iter().filter(|(_, call)| call.back.is_closed());
        let gone: Vec<(u64, usize)> = gone.map(|(visit, call)| (*visit, call.machine)).collect();
        for (visit, machine) in gone {
            self.runner.iter_mut().for_each(|runner| runner.forget_call(visit));
            self.at(MS, super::world::Event::Arrive(machine, Arrival::Left { visit }));
        }
    }
}

/// Formats a client event for the trace.
fn show(event: &ClientEvent) -> String {
    match event {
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
