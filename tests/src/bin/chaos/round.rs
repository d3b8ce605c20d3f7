//! One round on a single node: apply load, kill the node, restart it, and check the data.

use crate::kill::{Kill, Moment};
use anyhow::{Result, ensure};
use rand::rngs::StdRng;
use rand::{Rng, SeedableRng};
use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use tests::load::check::{self, FinalValue};
use tests::load::{Entry, Listeners, OpResult, Record, Until, WALLETS, collect, start};
use tests::{Node, Setup, Verb, place, wait};

/// The number of rounds in an *era*, a run of rounds that use the same wallets. Each era has new wallets, which keeps
/// their transaction lists short enough to read in full in every round.
pub const ERA: u64 = 5;
/// The number of earlier calls that each round repeats, to check that they get the same reply.
pub const REPEATED_CALLS: usize = 12;

/// A node, its clients, and the replies that they received.
pub struct Chaos {
    random: StdRng,
    node: Node,
    /// Each client's connections to the node.
    listeners: Vec<Listeners>,
    records: Vec<Record>,
    before: [Vec<Entry>; WALLETS],
    final_values: Vec<FinalValue>,
    seed: u64,
    sabotage: bool,
}

/// The number of operations with each outcome.
#[derive(Clone, Copy, Debug, Default)]
pub struct Counts {
    done: u64,
    refused: u64,
    not_run: u64,
    unknown: u64,
    faults: u64,
}

impl Chaos {
    pub async fn begin(seed: u64, clients: usize, sabotage: bool) -> Result<Chaos> {
        let node = Setup::new(Verb::Start)?.arg("--groups").arg("4").start().await?;
        let mut listeners = vec![];
        for _ in 0..clients {
            listeners.push(Listeners::of(&node).await?);
        }
        let random = StdRng::seed_from_u64(seed);
        Ok(Chaos {
            random,
            node,
            listeners,
            records: vec![],
            before: Default::default(),
            final_values: vec![],
            seed,
            sabotage,
        })
    }

    pub async fn round(&mut self, round: u64) -> Result<(Kill, Counts)> {
        let era = (round - 1) / ERA;
        if (round - 1).is_multiple_of(ERA) {
            self.begin_era(era).await?;
        }
        let kill = Kill::random(&mut self.random);
        let mut records = self.load(round, &kill).await?;
        let counts = Counts::of(&records, 1 + kill.interrupted_starts.len() as u64);
        self.records.append(&mut records);
        let final_values = check::era(&self.listeners[0], &self.records, &mut self.before).await?;
        self.repeat_calls().await?;
        if round.is_multiple_of(ERA) {
            self.final_values.extend(final_values);
        }
        if !self.final_values.is_empty() {
            let one = &self.final_values[self.random.random_range(0..self.final_values.len())];
            check::unchanged(&self.listeners[0].client, one).await?;
        }
        self.node.check_no_panic()?;
        Ok((kill, counts))
    }

    async fn begin_era(&mut self, era: u64) -> Result<()> {
        self.records.clear();
        self.before = Default::default();
        for listeners in &mut self.listeners {
            listeners.era = era;
        }
        check::create(&self.listeners[0]).await
    }

    /// Runs the clients through the kill and the restart, and collects all their replies.
    async fn load(&mut self, round: u64, kill: &Kill) -> Result<Vec<Record>> {
        let before = self.node.setup.folder().join("before");
        if self.sabotage {
            let _ = std::fs::remove_dir_all(&before);
            place::copy(&self.node.data(), &before)?;
        }
        let stop = Arc::new(AtomicBool::new(false));
        let until = match kill.moment {
            Moment::UnderLoad(_) => Until::Stopped(stop.clone()),
            Moment::AfterBurst(each) | Moment::Idle(each, _) => Until::Done(each),
        };
        let clients = start(&format!("r{round}"), &self.listeners, &mut self.random, &until);
        let (clients, records) = match kill.moment {
            Moment::UnderLoad(after) => {
                wait::pass(after).await;
                (Some(clients), vec![])
            }
            Moment::AfterBurst(_) => (None, collect(clients).await?),
            Moment::Idle(_, idle_time) => {
                let records = collect(clients).await?;
                wait::pass(idle_time).await;
                (None, records)
            }
        };
        self.node.kill()?;
        stop.store(true, Ordering::Relaxed);
        if self.sabotage {
            std::fs::remove_dir_all(self.node.data())?;
            place::copy(&before, &self.node.data())?;
        }
        kill.revive(&mut self.node).await?;
        match clients {
            Some(clients) => collect(clients).await,
            None => Ok(records),
        }
    }

    async fn repeat_calls(&mut self) -> Result<()> {
        let answered: Vec<&Record> = self.records.iter().filter(|record| record.op.has_id()).collect();
        for _ in 0..REPEATED_CALLS.min(answered.len()) {
            let record = answered[self.random.random_range(0..answered.len())];
            let client = self.random.random_range(0..self.listeners.len());
            check::idempotent_retry(&self.listeners[client], record).await?;
        }
        Ok(())
    }

    /// Checks that the data of all earlier eras (runs of rounds that share wallets) is still there.
    pub async fn end(&mut self) -> Result<String> {
        for one in &self.final_values {
            check::unchanged(&self.listeners[0].client, one).await?;
        }
        let entries: usize = self.final_values.iter().filter_map(|value| value.entries).sum();
        let exit = self.node.stop().await?;
        ensure!(exit.code() == Some(0), "SIGTERM: {}\n{}", exit.status, exit.stderr);
        let log = self.node.path("log");
        let segments = std::fs::read_dir(&log)?
            .filter(|entry| entry.as_ref().is_ok_and(|e| e.file_name().to_string_lossy().ends_with(".seg")));
        Ok(format!(
            "{} wallets and counters from earlier rounds are intact ({entries} transactions), {} log segments",
            self.final_values.len(),
            segments.count()
        ))
    }

    /// Copies the node's directory to a place where the next run does not remove it.
    pub fn save_files(&mut self) -> Result<PathBuf> {
        self.node.kill()?;
        let path = std::env::temp_dir().join(format!("commons-chaos-{}", self.seed));
        place::copy(self.node.setup.folder(), &path)?;
        Ok(path)
    }
}

impl Counts {
    pub fn of(records: &[Record], faults: u64) -> Counts {
        let mut counts = Counts { faults, ..Counts::default() };
        for record in records {
            *match record.result {
                OpResult::Done(_) => &mut counts.done,
                OpResult::Refused(_) => &mut counts.refused,
                OpResult::NotRun => &mut counts.not_run,
                OpResult::Unknown => &mut counts.unknown,
            } += 1;
        }
        counts
    }

    pub fn add(&mut self, other: &Counts) {
        self.done += other.done;
        self.refused += other.refused;
        self.not_run += other.not_run;
        self.unknown += other.unknown;
        self.faults += other.faults;
    }
}

impl fmt::Display for Counts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Counts { done, refused, not_run, unknown, faults } = self;
        write!(
            f,
            "done {done:>5}  refused {refused:>4}  not run {not_run:>3}  unanswered {unknown:>3}  faults {faults}"
        )
    }
}
