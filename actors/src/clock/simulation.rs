//! A seeded simulation of the nodes' clocks alone, with sleeps, wrong clocks, restarts and slow or lost votes (P13).
//!
//! It runs the production [`Clock`] and [`StoredGrace`], with one group whose entries reach all nodes at once. A run is
//! a series of faults, after each of which these invariants are checked:
//!
//! - No node is ahead of the true time by more than gradual catching up explains.
//! - No serving node is behind, unless the jump needs a confirmation. After ten seconds all nodes with a right clock
//!   serve.
//! - No node's retention time passes a row that had a few minutes to live before the fault.

use super::grace::{STEP, StoredGrace};
use super::lag::{Mutant, Reading, Vote};
use super::recorded::RecordedTimes;
use super::{Clock, lock};
use crate::env::Env;
use crate::peers::{NoPeers, PeerError, Peers};
use bytes::Bytes;
use cluster::contact::CutOff;
use cluster::skew::RefusedJump;
use futures::future::BoxFuture;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{Rng, SeedableRng};
use sdk::Time;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use wire::ids::{GroupId, NodeId};

const TICK: Duration = Duration::from_millis(250);
const MINUTE: Duration = Duration::from_secs(60);
const WEEKEND: Duration = Duration::from_secs(60 * 3600);
/// More than a clock gains on a wrong wall clock during one run, and less than any jump.
const AHEAD_MAX: Duration = Duration::from_secs(15);

#[derive(Clone, Copy, Debug)]
enum Fault {
    AllSleep,
    /// The wall clocks jump to the right time, as when virtual machines are resumed.
    ShortStep,
    SynchronisedStep,
    ConfirmedStep,
    /// A node starts without a record of the refusal, as after a restore.
    StepEndedByRestart,
    /// At most half of the clocks are wrong, and their kernels vouch for them.
    MinorityWrong,
    AllWrongBriefly,
    AllWrongByDays,
}

#[derive(Default)]
struct Machine {
    true_time: Time,
    error: Duration,
    slept: Duration,
    is_synchronised: bool,
    refused: Option<RefusedJump>,
}

impl Peers for Mutex<Machine> {
    fn me(&self) -> NodeId {
        NodeId(1)
    }

    fn call(&self, to: NodeId, body: Bytes, deadline: Instant) -> BoxFuture<'static, Result<Bytes, PeerError>> {
        NoPeers::new(self.me()).call(to, body, deadline)
    }

    fn cut_off(&self, _: GroupId) -> Option<CutOff> {
        None
    }

    fn refused_jump(&self) -> Option<RefusedJump> {
        lock(self).refused
    }

    fn set_refused_jump(&self, jump: Option<RefusedJump>) {
        lock(self).refused = jump;
    }
}

impl Env for Mutex<Machine> {
    fn wall_ns(&self) -> i64 {
        let machine = lock(self);
        machine.true_time.plus(machine.error).0
    }

    fn time_slept(&self) -> Duration {
        lock(self).slept
    }

    fn is_clock_synchronised(&self) -> bool {
        lock(self).is_synchronised
    }

    fn random(&self) -> StdRng {
        StdRng::seed_from_u64(0)
    }
}

struct Node {
    machine: Arc<Mutex<Machine>>,
    clock: Clock,
    /// A round whose votes are still on their way.
    round: Option<(Reading, Vec<Option<Vote>>)>,
}

impl Node {
    fn start(machine: Arc<Mutex<Machine>>, mutant: Option<Mutant>) -> Node {
        if mutant == Some(Mutant::ForgetRefusal) {
            machine.set_refused_jump(None);
        }
        let clock = Clock::new(machine.clone(), machine.clone(), RecordedTimes::new(vec![], [].into()));
        lock(&clock.state).stepper.mutant = mutant;
        clock.begin_round(true);
        Node { machine, clock, round: None }
    }
}

struct World {
    random: StdRng,
    mutant: Option<Mutant>,
    nodes: Vec<Node>,
    stored: StoredGrace,
    /// When a row expires that was written just before the latest fault.
    protected_until: Time,
}

/// What a serving node's clock must show.
#[derive(Clone, Copy, PartialEq)]
enum Expect {
    TrueTime,
    MayLag,
}

impl World {
    fn change_all(&self, change: impl Fn(&mut Machine)) {
        self.nodes.iter().for_each(|node| change(&mut lock(&node.machine)));
    }

    fn pass(&self, time: Duration) {
        self.change_all(|machine| machine.true_time = machine.true_time.plus(time));
    }

    fn begin_round(&mut self, me: usize, loss: f64) -> Option<(Reading, Vec<Option<Vote>>)> {
        let began = self.nodes[me].clock.begin_round(true)?;
        let others = self.nodes.iter().enumerate().filter(|(other, _)| *other != me);
        Some((began, others.map(|(_, node)| (!self.random.random_bool(loss)).then(|| node.clock.vote())).collect()))
    }

    /// Lets a random node lead the group for a moment.
    fn record(&mut self) {
        let clock = &self.nodes.choose(&mut self.random).unwrap().clock;
        let Some(entry) = self.stored.next_entry(clock.last_step(), clock.lag().is_some(), clock.now(), || 0) else {
            return;
        };
        self.stored.apply(&entry.fence.writer, entry.fence.epoch, Time(entry.now_ns));
        if entry.fence.writer == STEP {
            self.nodes.iter().for_each(|node| node.clock.follow(|recorded| recorded.latest_ns = entry.now_ns));
        }
    }

    async fn run(&mut self, seconds: f64, expect: Expect) -> Result<(), String> {
        for _ in 0..(seconds / TICK.as_secs_f64()) as u32 {
            self.check(expect)?;
            tokio::time::advance(TICK).await;
            self.pass(TICK);
            for me in 0..self.nodes.len() {
                if let Some((began, votes)) = self.nodes[me].round.take() {
                    self.nodes[me].clock.end_round(began, &votes, false);
                }
                self.nodes[me].clock.report_refusal();
                self.nodes[me].round = self.begin_round(me, 0.1);
            }
            self.record();
        }
        self.check(expect)
    }

    fn check(&self, expect: Expect) -> Result<(), String> {
        for Node { machine, clock, .. } in &self.nodes {
            let true_time = lock(machine).true_time;
            let now = clock.now();
            if true_time.until(now) > AHEAD_MAX {
                return Err(format!("a node is ahead by {:?}", true_time.until(now)));
            }
            if expect == Expect::TrueTime && clock.check_step().is_ok() && now < true_time {
                return Err(format!("a serving node is behind by {:?}", now.until(true_time)));
            }
            if now >= self.protected_until.plus(self.stored.skipped_at(clock.last_step(), now)) {
                return Err("a protected row has expired".into());
            }
        }
        Ok(())
    }

    async fn inject(&mut self, fault: Fault) -> Result<(), String> {
        self.protected_until = self.nodes[0].clock.now().plus(2 * MINUTE);
        self.change_all(|machine| machine.is_synchronised = false);
        let one = self.random.random_range(0..self.nodes.len());
        let under_an_hour = MINUTE * self.random.random_range(1..60);
        match fault {
            Fault::AllSleep => {
                self.pass(WEEKEND);
                self.change_all(|machine| machine.slept += WEEKEND);
                // One clock may go wrong while the votes for the true time are on their way.
                if self.nodes.len() > 2 && self.random.random() {
                    self.run(TICK.as_secs_f64(), Expect::TrueTime).await?;
                    lock(&self.nodes[one].machine).error = WEEKEND;
                    lock(&self.nodes[one].machine).slept += WEEKEND;
                    self.run(3.0, Expect::MayLag).await?;
                }
            }
            Fault::ShortStep => self.pass(under_an_hour),
            Fault::SynchronisedStep => {
                self.pass(WEEKEND);
                self.change_all(|machine| machine.is_synchronised = true);
            }
            Fault::ConfirmedStep | Fault::StepEndedByRestart => {
                self.pass(WEEKEND);
                self.run(12.0, Expect::MayLag).await?;
                self.check_all_serve()?;
                if matches!(fault, Fault::StepEndedByRestart) {
                    self.nodes[one].machine.set_refused_jump(None);
                    self.nodes[one] = Node::start(self.nodes[one].machine.clone(), self.mutant);
                } else if let Some((began, votes)) = self.begin_round(one, 0.0) {
                    self.nodes[one].clock.end_round(began, &votes, true);
                }
                self.run(3.0, Expect::MayLag).await?;
            }
            Fault::MinorityWrong => {
                self.change_all(|machine| machine.is_synchronised = true);
                self.nodes[..self.nodes.len() / 2].iter().for_each(|node| lock(&node.machine).error = under_an_hour);
                self.run(12.0, Expect::TrueTime).await?;
                self.check_all_serve()?;
            }
            Fault::AllWrongBriefly => {
                self.change_all(|machine| machine.error = under_an_hour);
                self.run(4.5, Expect::TrueTime).await?;
            }
            Fault::AllWrongByDays => {
                self.change_all(|machine| machine.error = WEEKEND);
                self.run(6.0, Expect::TrueTime).await?;
                self.nodes[one] = Node::start(self.nodes[one].machine.clone(), self.mutant);
                self.run(6.0, Expect::TrueTime).await?;
            }
        }
        self.change_all(|machine| machine.error = Duration::ZERO);
        self.run(10.0, Expect::TrueTime).await?;
        self.check_all_serve()?;
        // The grace must also hold on a node that has forgotten the step.
        if self.random.random() {
            self.nodes[one] = Node::start(self.nodes[one].machine.clone(), self.mutant);
        }
        self.check(Expect::TrueTime)
    }

    fn check_all_serve(&self) -> Result<(), String> {
        self.nodes.iter().try_for_each(|node| node.clock.check_step()).map_err(|error| error.detail)
    }
}

async fn run_seed(seed: u64, mutant: Option<Mutant>) -> Result<(), String> {
    let machine = || Machine { true_time: Time(0).plus(1000 * WEEKEND), ..Machine::default() };
    let nodes = (0..=seed % 5).map(|_| Node::start(Arc::new(Mutex::new(machine())), mutant)).collect();
    let random = StdRng::seed_from_u64(seed);
    let mut world = World { random, mutant, nodes, stored: StoredGrace::default(), protected_until: Time(0) };
    let faults = [
        Fault::AllSleep,
        Fault::ShortStep,
        Fault::SynchronisedStep,
        Fault::ConfirmedStep,
        Fault::StepEndedByRestart,
        Fault::MinorityWrong,
        Fault::AllWrongBriefly,
        Fault::AllWrongByDays,
    ];
    for _ in 0..6 {
        let fault = *faults.choose(&mut world.random).unwrap();
        world.inject(fault).await.map_err(|why| format!("seed {seed}, {fault:?}: {why}"))?;
    }
    Ok(())
}

async fn run_seeds(mutant: Option<Mutant>) -> Result<(), String> {
    for seed in 0..200 {
        run_seed(seed, mutant).await?;
    }
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn p13_clocks_follow_the_true_time_and_no_wrong_one() {
    run_seeds(None).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn p13_the_simulation_detects_every_mutant() {
    for (mutant, violation) in [
        (Mutant::StepAlone, "is ahead"),
        (Mutant::StepOnOldVotes, "is ahead"),
        (Mutant::StepAtOnce, "is ahead"),
        (Mutant::StepUnconfirmed, "is ahead"),
        (Mutant::ReuseSleep, "is ahead"),
        (Mutant::ForgetRefusal, "is ahead"),
        (Mutant::IgnoreSleep, "is behind"),
        (Mutant::ServeOldTime, "is behind"),
    ] {
        let result = run_seeds(Some(mutant)).await;
        assert!(result.as_ref().is_err_and(|why| why.contains(violation)), "{mutant:?}: {result:?}");
    }
}
