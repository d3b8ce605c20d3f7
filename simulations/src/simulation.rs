//! Tests a service on a simulated cluster. The author supplies the clients and an invariant, the simulator injects
//! faults, and a seed reproduces any failure.

use crate::cluster::{Plan, Services, run_with};
use crate::consensus::Trace;
use crate::run::Run;
use crate::workload::{INVARIANT, Workload};
use std::sync::Arc;
use std::time::Duration;

/// Tests a service on a cluster that runs in one process on a virtual clock. While your clients call the service, the
/// nodes crash, lose packets, pause, fill their disks, join and leave. Everything except the clock, randomness, network
/// and disk is production code.
///
/// ```no_run
/// # fn service() -> sdk::Service { todo!() }
/// use simulations::Simulation;
///
/// Simulation::of(|| vec![service()])
///     .clients(3, |run| async move {
///         let client = run.client("acme");
///         while run.goes_on() {
///             // Call the service here. `client.call(…).await` retries until the outcome is known.
///             run.pause(50).await;
///         }
///         Ok(())
///     })
///     .invariant(|run| async move {
///         // This runs during the faults, and once more after the clients end. Err(why) fails the test.
///         Ok(())
///     })
///     .seeds(20)
///     .check();
/// ```
#[must_use = "a simulation does nothing until `check` is called"]
pub struct Simulation {
    services: Services,
    workloads: Vec<Workload>,
    seeds: u64,
    plan: fn(Plan) -> Plan,
}

/// The longest pause between two checks of an invariant.
const CHECK_INTERVAL_MS: u64 = 500;

impl Simulation {
    /// Creates a simulation in which every node runs these services.
    pub fn of(services: impl Fn() -> Vec<sdk::Service> + Send + Sync + 'static) -> Simulation {
        Simulation { services: Arc::new(services), workloads: Vec::new(), seeds: 20, plan: |plan| plan }
    }

    /// Adds `count` client tasks. Each should call the service until [`Run::goes_on`] returns false. An error fails the
    /// test.
    pub fn clients<F>(mut self, count: usize, work: impl Fn(Run) -> F + Clone + Send + Sync + 'static) -> Simulation
    where
        F: Future<Output = Result<(), String>> + Send + 'static,
    {
        self.workloads.extend((0..count).map(|_| Workload::new("clients", work.clone())));
        self
    }

    /// Adds an invariant. It is checked repeatedly during the faults, and once more after every client has ended.
    pub fn invariant<F>(mut self, holds: impl Fn(Run) -> F + Clone + Send + Sync + 'static) -> Simulation
    where
        F: Future<Output = Result<(), String>> + Send + 'static,
    {
        self.workloads.push(Workload::new(INVARIANT, move |run: Run| {
            let holds = holds.clone();
            async move {
                while run.goes_on() {
                    holds(run.clone()).await?;
                    run.pause(CHECK_INTERVAL_MS).await;
                }
                run.quiet().await;
                holds(run).await
            }
        }));
        self
    }

    /// Sets how many seeds to run. The default is 20.
    pub fn seeds(mut self, seeds: u64) -> Simulation {
        self.seeds = seeds;
        self
    }

    /// Sets a function that adjusts each seed's plan, for example to use more nodes or fewer faults.
    pub fn plan(mut self, plan: fn(Plan) -> Plan) -> Simulation {
        self.plan = plan;
        self
    }

    /// Runs all seeds, and panics at the first that fails. With `SEED=n` in the environment, it runs only that seed and
    /// prints its trace.
    pub fn check(self) {
        let asked = std::env::var("SEED").ok();
        let only = asked.map(|seed| seed.parse::<u64>().unwrap_or_else(|_| panic!("SEED={seed} is not a number")));
        let (from, to) = only.map_or((0, self.seeds), |seed| (seed, seed + 1));
        let (mut calls, mut virtual_time) = (0, Duration::ZERO);
        for seed in from..to {
            let trace = if only.is_some() { Trace::echoed() } else { Trace::default() };
            let plan = (self.plan)(Plan::of(seed));
            match run_with(plan.clone(), trace, &self.services, &self.workloads) {
                Ok(report) => {
                    calls += report.counts.calls;
                    virtual_time += Duration::from_millis(report.virtual_ms);
                }
                Err(why) => {
                    panic!("seed {seed}: {why}\n{plan:?}\nSet SEED={seed} to run only this seed and print its trace")
                }
            }
        }
        println!("{} seeds passed: {calls} calls in {} virtual seconds", to - from, virtual_time.as_secs());
    }
}
