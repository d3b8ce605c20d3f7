//! The state and event loop of the cluster world: one event queue in virtual time, one random number generator, the
//! machines, the network, the clients and the checkers.

use super::checkers::Checkers;
use super::client_state::{Client, WorkloadRunner};
use super::events::{Event, Step};
use super::machine::Machine;
use super::plan::Plan;
use super::streams::Stream;
use super::wall::Wall;
use crate::consensus::network::Network;
use crate::consensus::{Rng, Trace};
use crate::workload::Workload;
use actors::peers::PeerError;
use cluster::meta::Meta;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use wire::ids::NodeId;

pub const MS: u64 = 1000;

/// The holder of a worker number: the machine and its incarnation, and the lease's end on its monotonic clock.
pub type Holder = ((usize, u64), u64);

/// The current network partitions.
pub type Partitions = Network;

/// How often each kind of event happened in a run.
#[derive(Clone, Debug, Default, PartialEq, Eq, serde::Serialize)]
pub struct Counts {
    pub lives: u64,
    pub crashes: u64,
    pub powers: u64,
    pub pauses: u64,
    pub cuts: u64,
    pub wipes: u64,
    pub flipped_bits: u64,
    pub restored_copies: u64,
    pub misdirected_reads: u64,
    /// Logs that did not open after a flipped bit or a misdirected read. Each is also counted in `wipes`.
    pub damaged_logs: u64,
    /// Failed fsyncs that ended a process.
    pub failed_fsyncs: u64,
    pub moves: u64,
    pub resizes: u64,
    /// Switches to more groups that were decided while faults were injected, and afterwards.
    pub regroupings: u64,
    pub late_regroupings: u64,
    /// Drains that began.
    pub drains: u64,
    /// Drains that completed, so that the node held no replica.
    pub drained: u64,
    /// Nodes that were returned to service.
    pub undrains: u64,
    /// Nodes that were removed from the cluster.
    pub removes: u64,
    /// Changes of a node's placement weight.
    pub weighs: u64,
    /// The number of times that a disk became full.
    pub fulls: u64,
    /// Proposals that were limited to deletes, because the leader or a quorum of its group had no disk space.
    pub no_rooms: u64,
    /// Nodes that were excluded from leadership because their disks were slow.
    pub slows: u64,
    /// Completed graceful shutdowns.
    pub stops: u64,
    /// Graceful shutdowns in which the node had transferred all of its leaderships.
    pub handed_over: u64,
    /// Clocks that were set wrong.
    pub clocks: u64,
    /// Nodes that were excluded from leadership because their clocks were off.
    pub clock_offs: u64,
    /// Leases of worker numbers that were granted or renewed.
    pub leases: u64,
    pub joins: u64,
    pub changes: u64,
    pub transfers: u64,
    pub snapshots: u64,
    pub broken_snapshots: u64,
    /// Snapshot transfers that resumed where an earlier one broke off.
    pub resumed_snapshots: u64,
    pub flips: u64,
    pub destroyed: u64,
    pub acknowledged: u64,
    pub not_run: u64,
    pub unknown: u64,
    pub reads: u64,
    pub purges: u64,
    /// Calls from clients to services, including retries.
    pub calls: u64,
    /// The number of client streams that went live, including resumed streams.
    pub streams: u64,
    /// Changes of a group's leader to another replica, including transfers. This is set only in the report of a run.
    pub failovers: u64,
    /// Messages between nodes that were dropped, at random or by a partition.
    pub drops: u64,
    /// Messages between nodes that were delivered twice.
    pub duplicates: u64,
}

/// Creates the services that every node runs.
pub type Services = Arc<dyn Fn() -> Vec<sdk::Service> + Send + Sync>;

pub struct World {
    pub plan: Plan,
    pub rng: Rng,
    pub trace: Trace,
    /// The virtual time in microseconds since the run began.
    pub now: u64,
    queue: BTreeMap<(u64, u64), Event>,
    events: u64,
    pub machines: Vec<Machine>,
    /// The machine that each node runs on.
    pub book: BTreeMap<NodeId, usize>,
    pub wires: Partitions,
    pub streams: BTreeMap<u64, Stream>,
    pub streams_made: u64,
    pub epochs: u64,
    pub clients: Vec<Client>,
    /// The services that the nodes run. `runner` holds the workloads that call them; without it a world has no routers.
    pub(super) services: Services,
    pub(super) runner: Option<WorkloadRunner>,
    /// How nodes take part in backups, if they do.
    pub(super) backups: Option<super::backups::Mode>,
    pub(super) archiver: Option<super::backups::ArchiveTask>,
    pub checkers: Checkers,
    /// The holder of each worker number.
    pub(super) holders: BTreeMap<u16, Holder>,
    /// The number of clock requests sent so far.
    pub(super) clock_requests: u64,
    /// Whether any node has started with its clock far ahead.
    pub(super) started_ahead: bool,
    pub(super) counted_meta: Option<Arc<Meta>>,
    pub counts: Counts,
    /// Whether faults are still being injected.
    pub faulty: bool,
    /// Whether the clients have stopped making calls.
    clients_stopped: bool,
    pub(super) recovery_mutant: Option<super::RecoveryMutant>,
    /// How long a node is down before its replicas are rebuilt on other nodes.
    pub(super) replace_after: Duration,
    /// The probability per mille that a node dies permanently at each membership tick while it waits for its first
    /// snapshots.
    pub(super) death_pm: u64,
    /// How many nodes have died for good.
    pub(super) deaths: u64,
}

impl World {
    pub fn new(plan: Plan, trace: Trace) -> World {
        World {
            rng: Rng::new(plan.seed),
            trace,
            now: 0,
            queue: BTreeMap::new(),
            events: 0,
            machines: (0..plan.nodes).map(|at| Machine::new(at, plan.seed)).collect(),
            book: BTreeMap::new(),
            wires: Partitions::default(),
            streams: BTreeMap::new(),
            streams_made: 0,
            epochs: 0,
            clients: Vec::new(),
            services: Arc::new(Vec::new),
            runner: None,
            backups: None,
            archiver: None,
            checkers: Checkers::default(),
            holders: BTreeMap::new(),
            clock_requests: 0,
            started_ahead: false,
            counted_meta: None,
            counts: Counts::default(),
            faulty: plan.faulty_ms > 0,
            clients_stopped: false,
            recovery_mutant: None,
            // In a third of the random runs, the delay is so short that nodes are replaced during the fault phase.
            replace_after: Duration::from_secs(if plan.faulty_ms > 0 && plan.seed % 3 == 1 { 3 } else { 600 }),
            death_pm: if plan.seed % 4 == 2 { 200 } else { 0 },
            deaths: 0,
            plan,
        }
    }

    /// Sets the services that the nodes run, and the workloads that call them.
    pub fn populate(&mut self, services: Services, workloads: &[Workload]) {
        self.services = services;
        self.runner = Some(WorkloadRunner::new(self.plan.seed, workloads));
    }

    pub(super) fn stop_clients(&mut self) {
        self.clients_stopped = true;
    }

    /// Starts the founder, and schedules the joins of the other nodes, the clients and the faults.
    pub fn start(&mut self) {
        self.machines[0].node = Some(NodeId(1));
        self.book.insert(NodeId(1), 0);
        self.at(0, Event::Start(0));
        for machine in 1..self.machines.len() {
            self.at(machine as u64 * self.plan.join_every_ms * MS, Event::Join(machine));
        }
        for machine in 0..self.machines.len() {
            let (ms, ppm) = (self.plan.clock_ms_max as i64, self.plan.drift_ppm_max as i64);
            let mut random_offset = |most: i64| self.rng.below(2 * most as u64 + 1) as i64 - most;
            self.machines[machine].wall =
                Wall { ahead_ns: random_offset(ms) * 1_000_000, drift_ppm: random_offset(ppm), ..Wall::default() };
        }
        self.start_clients();
        self.start_faults();
    }

    pub fn at(&mut self, delay_us: u64, event: Event) {
        self.events += 1;
        self.queue.insert((self.now + delay_us, self.events), event);
    }

    /// Schedules a step for the machine's current incarnation.
    pub fn later(&mut self, machine: usize, delay_us: u64, step: Step) {
        let life = self.machines[machine].lives;
        self.at(delay_us, Event::Of(machine, life, step));
    }

    pub fn delay(&mut self, range: (u64, u64)) -> u64 {
        self.rng.between(range.0, range.1)
    }

    pub fn clock(&self) -> Duration {
        Duration::from_micros(self.now)
    }

    /// Returns a new epoch that was never used before.
    pub fn epoch(&mut self) -> u64 {
        self.epochs += 1;
        self.epochs
    }

    /// Runs all events up to the time `until`, or stops earlier once `condition` returns true.
    pub fn run_until(&mut self, until: u64, condition: impl Fn(&World) -> bool) -> Result<(), String> {
        while !condition(self) {
            let next = self.queue.first_key_value().map_or(until, |((when, _), _)| (*when).min(until));
            // The timers of async tasks also fire between events.
            let next_millisecond = (self.now / MS + 1) * MS;
            if self.runner.is_some() && next_millisecond <= next {
                self.now = next_millisecond;
                self.run_all_tasks()?;
                continue;
            }
            let Some(entry) = self.queue.first_entry().filter(|entry| entry.key().0 <= until) else {
                self.now = until;
                return Ok(());
            };
            let ((when, _), event) = entry.remove_entry();
            self.now = when;
            self.step(event)?;
        }
        Ok(())
    }

    fn step(&mut self, event: Event) -> Result<(), String> {
        match event {
            Event::Start(machine) => self.restart(machine)?,
            Event::Join(machine) => self.request_join(machine),
            Event::Wake(machine) => self.wake(machine),
            Event::Of(machine, life, step) => {
                let host = &mut self.machines[machine];
                if host.life.is_none() || host.lives != life {
                    return Ok(());
                }
                if host.paused {
                    host.backlog.push(Event::Of(machine, life, step));
                    return Ok(());
                }
                let tasks = self.machines[machine].life.as_ref().and_then(|life| life.tasks.as_ref());
                let tasks = tasks.map(|tasks| tasks.handle());
                let inside = tasks.as_ref().map(|tasks| tasks.enter());
                self.take_step(machine, step)?;
                drop(inside);
                self.pick_up(machine)?;
            }
            Event::Arrive(machine, arrival) => {
                if self.machines[machine].paused {
                    self.machines[machine].backlog.push(Event::Arrive(machine, arrival));
                    return Ok(());
                }
                self.arrive(machine, arrival)?;
                self.pick_up(machine)?;
            }
            Event::Chunk(stream) => self.send_chunk(stream)?,
            Event::Client(_) if self.clients_stopped => {}
            Event::Client(client) => self.client_step(client)?,
            Event::Back(visit, event) => self.deliver_to_client(visit, event)?,
            Event::Fault(fault) => self.inject_fault(fault)?,
            Event::RemoveDead(node) => self.remove_dead(node),
        }
        Ok(())
    }

    fn take_step(&mut self, machine: usize, step: Step) -> Result<(), String> {
        match step {
            Step::Turn => self.turn(machine),
            Step::Tick => self.tick_turn(machine),
            Step::Written => self.finish_write(machine),
            Step::Applied => self.finish_apply(machine),
            Step::Flush => {
                self.later(machine, self.plan.flush_every_ms * MS, Step::Flush);
                self.flush(machine)
            }
            Step::Flushed(applied) => self.finish_flush(machine, applied),
            Step::Seal => self.write_idle_marker(machine),
            Step::Beat => self.reconcile_tick(machine),
            Step::Report => self.report_tick(machine),
            Step::Register => self.register_tick(machine),
            Step::Controller => self.run_controller(machine),
            Step::Clocks => {
                self.compare_clocks(machine);
                Ok(())
            }
            Step::Judge => {
                self.finish_clock_comparison(machine);
                Ok(())
            }
            Step::Leave => {
                self.try_exit(machine);
                Ok(())
            }
            Step::Lease => {
                self.lease_tick(machine);
                Ok(())
            }
            Step::Broken(call) => {
                let lost = PeerError::Lost("the connection broke".into());
                self.handle_peer_response(machine, self.machines[machine].lives, call, Err(lost));
                Ok(())
            }
        }
    }

    /// Dispatches the output of a process's last step.
    pub fn pick_up(&mut self, machine: usize) -> Result<(), String> {
        self.run_tasks(machine)?;
        self.handle_group_views(machine);
        self.poll_meta_updates(machine)?;
        self.poll_leases(machine);
        self.handle_client_outcomes(machine)?;
        self.schedule_components(machine);
        Ok(())
    }
}
