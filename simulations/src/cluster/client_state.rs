//! What the clients and the workloads of the cluster world keep between their steps.

use super::plan::Plan;
use super::tasks::runtime;
use crate::outside::MockOutbound;
use crate::run::{Run, RunState};
use crate::traffic::ClientEvent;
use crate::workload::Workload;
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::runtime::Runtime;
use tokio::sync::mpsc::UnboundedSender;
use tokio::task::JoinHandle;
use wire::ids::{GroupId, Term};

/// A client's view of its group.
#[derive(Clone, Copy)]
pub(super) struct GroupView {
    pub(super) machine: usize,
    pub(super) life: u64,
    pub(super) term: Term,
    pub(super) epoch: u64,
    pub(super) n: u64,
    /// The group's clock when this view was opened. New entries must not have an earlier time.
    pub(super) floor_ns: i64,
}

/// Returns the names of all writers that may have stored a high-water mark.
pub(super) fn writers(plan: &Plan) -> impl Iterator<Item = String> {
    let clients = plan.clients * usize::from(plan.groups) + 1;
    (0..clients).map(writer)
}

pub(super) fn writer(number: usize) -> String {
    format!("client-{number}")
}

/// One writer of one group.
pub struct Client {
    pub group: GroupId,
    pub(super) view: Option<GroupView>,
    pub(super) sent: u64,
    /// Entries acknowledged and reads answered since faults stopped.
    pub healed: (u64, u64),
}

pub struct WorkloadRunner {
    pub(super) runtime: Runtime,
    pub(super) at: u64,
    pub(super) run_state: Arc<RunState>,
    pub(super) calls: BTreeMap<u64, CallInFlight>,
    pub(super) calls_made: u64,
    pub(super) running: Vec<RunningWorkload>,
}

/// A workload that has not ended.
pub(super) struct RunningWorkload {
    pub(super) name: &'static str,
    within_ms: u64,
    pub(super) task: JoinHandle<Result<(), String>>,
}

/// A client's call that is in flight.
pub(super) struct CallInFlight {
    pub(super) machine: usize,
    pub(super) back: UnboundedSender<ClientEvent>,
    /// When the latest event that was sent to the client arrives.
    pub(super) last: u64,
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
