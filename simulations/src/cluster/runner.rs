//! Runs the workloads. They are tasks on their own runtime, which shares the virtual clock, and they call nodes through
//! the simulated network.

use super::client_state::CallInFlight;
use super::events::Arrival;
use super::tasks::drive;
use super::world::{MS, World};
use crate::run::PendingCall;
use crate::traffic::ClientEvent;
use crate::workload::INVARIANT;
use std::time::Duration;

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

    /// Sends a client's call to a random node. After the faults it skips the machines that are gone, or the time limits
    /// of the workloads would measure how often a client guesses wrong.
    fn send_client_call(&mut self, PendingCall { asked, back }: PendingCall) {
        let drawn = self.rng.below(self.machines.len() as u64) as usize;
        let mut in_turn = (drawn..self.machines.len()).chain(0..drawn);
        let is_faulty = self.runner.as_ref().is_some_and(|runner| runner.run_state.is_faulty());
        let machine = in_turn.find(|machine| is_faulty || self.machines[*machine].life.is_some()).unwrap_or(drawn);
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
            self.at(delay, super::events::Event::Arrive(machine, Arrival::Visit { visit, asked }));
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
            self.at(MS, super::events::Event::Arrive(machine, Arrival::Left { visit }));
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
