//! One round on a cluster: apply load, inject a fault, wait for recovery, and check the data.

use super::stage::Stage;
use super::{Plan, sabotage};
use crate::Options;
use crate::round::{Counts, ERA, REPEATED_CALLS};
use anyhow::{Context, Result, ensure};
use rand::Rng;
use rand::rngs::StdRng;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tests::cluster::{Cluster, Gaps, Leaders, Size};
use tests::faults::Network;
use tests::history::{self, Checked, Recorder};
use tests::load::check::{self, FinalValue};
use tests::load::{Entry, Keys, Listeners, Record, Until, WALLETS, collect, read_all, start};
use tests::wait;

/// The number of groups besides meta. It is enough for each node to lead some.
const GROUPS: u16 = 8;
/// The time limit for settling after a round's fault and action. A node that was away for long needs snapshots.
pub const SETTLE_TIMEOUT: Duration = Duration::from_secs(60);
/// How long the load continues after the cluster has recovered.
const TAIL: Duration = Duration::from_millis(300);

pub struct ClusterChaos {
    random: StdRng,
    cluster: Cluster,
    /// Each client's connections to the nodes. The clients are spread over all nodes.
    listeners: Vec<Listeners>,
    leaders: Leaders,
    recorder: Recorder,
    records: Vec<Record>,
    before: [Vec<Entry>; WALLETS],
    final_values: Vec<FinalValue>,
    checked: Checked,
    counts: Counts,
    gaps: Gaps,
    seed: u64,
    sabotage: bool,
}

impl ClusterChaos {
    pub async fn begin(options: &Options, network: Option<Network>, random: StdRng) -> Result<ClusterChaos> {
        let cluster = Cluster::start(Size { nodes: options.nodes, groups: GROUPS }, network).await?;
        if let Err(why) = cluster.wait_until_idle(SETTLE_TIMEOUT).await {
            let mut cluster = cluster;
            let saved = cluster.save_files(&format!("commons-chaos-{}-{}", options.nodes, options.seed)).await?;
            return Err(why.context(format!("the nodes' folders: {}", saved.display())));
        }
        let mut listeners = vec![];
        for client in 0..options.clients {
            listeners.push(cluster.listeners(client).await?);
        }
        let leaders = Leaders::watch(cluster.http_clients(0));
        Ok(ClusterChaos {
            random,
            cluster,
            listeners,
            leaders,
            recorder: Recorder::default(),
            records: vec![],
            before: Default::default(),
            final_values: vec![],
            checked: Checked::default(),
            counts: Counts::default(),
            gaps: Gaps::default(),
            seed: options.seed,
            sabotage: options.sabotage,
        })
    }

    /// Runs one round. Returns the outcomes of its calls, and how long the cluster took to settle at the end.
    pub async fn round(&mut self, round: u64, plan: &Plan) -> Result<(Counts, Duration)> {
        if (round - 1).is_multiple_of(ERA) {
            self.begin_era((round - 1) / ERA).await?;
        }
        let (counts, settle_time) = self.load(round, plan).await?;
        self.point_clients_at_members();
        self.counts.add(&counts);
        let final_values = check::era(&self.listeners[0], &self.records, &mut self.before).await?;
        self.repeat_calls().await?;
        if round.is_multiple_of(ERA) {
            self.final_values.extend(final_values);
        }
        if !self.final_values.is_empty() {
            let one = &self.final_values[self.random.random_range(0..self.final_values.len())];
            check::unchanged(&self.listeners[0].client, one).await?;
        }
        self.leaders.check()?;
        self.cluster.check_no_panic()?;
        Ok((counts, settle_time))
    }

    /// Points the HTTP clients at the current members. The Rust clients got the initial nodes, and discover the others
    /// by themselves.
    fn point_clients_at_members(&mut self) {
        for (n, listeners) in self.listeners.iter_mut().enumerate() {
            let mut http_clients = self.cluster.http_clients(n);
            listeners.http = http_clients.remove(0);
            listeners.others = http_clients;
        }
    }

    async fn begin_era(&mut self, era: u64) -> Result<()> {
        self.records.clear();
        self.before = Default::default();
        for listeners in &mut self.listeners {
            listeners.era = era;
        }
        check::create(&self.listeners[0]).await
    }

    /// Runs the clients during the fault and the operator's action, until the cluster has settled, and collects all
    /// their replies.
    async fn load(&mut self, round: u64, plan: &Plan) -> Result<(Counts, Duration)> {
        if self.sabotage {
            sabotage::prepare(&self.cluster)?;
        }
        let stop = Arc::new(AtomicBool::new(false));
        let until = Until::Stopped(stop.clone());
        let name = format!("r{round}");
        let wallet_clients = start(&name, &self.listeners, &mut self.random, &until);
        let keys = Keys::new(&name, self.recorder.clone());
        let key_clients = keys.start(&self.listeners, &mut self.random, &until);
        let mut stage = Stage::new(&mut self.cluster, &mut self.leaders, &plan.fault, GROUPS, self.sabotage);
        if let Some(operator_move) = &plan.operator_move {
            operator_move.run(&mut stage).await.with_context(|| format!("{operator_move}"))?;
        }
        let gaps = stage.end().await?;
        let settle_time = self.cluster.wait_until_idle(SETTLE_TIMEOUT).await?;
        if let (Some(kind), Some(gaps)) = (plan.fault.failover_label(), gaps) {
            let suffix = if plan.operator_move.is_some() { " during an operator action" } else { "" };
            self.gaps.add(&format!("{kind}{suffix}"), gaps);
        }
        wait::pass(TAIL).await;
        stop.store(true, Ordering::Relaxed);
        let mut records = collect(wallet_clients).await?;
        let mut events = collect(key_clients).await?;
        let reads = read_all(&self.listeners, &self.recorder, &events).await?;
        events.extend(reads);
        // The linearizability check may take a while, so it runs on a blocking thread while the nodes continue.
        let checked = tokio::task::spawn_blocking(move || history::check(&events)).await??;
        self.checked.add(checked);
        let counts = Counts::of(&records, 1);
        self.records.append(&mut records);
        Ok((counts, settle_time))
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

    /// Checks that the data of all earlier eras (runs of rounds that share wallets) is still there, and that every node
    /// stops cleanly.
    pub async fn end(&mut self) -> Result<String> {
        for one in &self.final_values {
            check::unchanged(&self.listeners[0].client, one).await?;
        }
        let terms = self.leaders.check()?;
        for number in self.cluster.members() {
            let exit = self.cluster.nodes[number].stop().await?;
            ensure!(exit.code() == Some(0), "SIGTERM: {}\n{}", exit.status, exit.stderr);
        }
        let led = match terms {
            0 => "NOT CHECKED: one leader per term, because no node reported a leadership".into(),
            n => format!("{n} Raft terms were observed, each with at most one leader"),
        };
        let intact = self.final_values.len();
        Ok(format!("{}\n{led}\n{intact} wallets and counters from earlier rounds are intact", self.checked))
    }

    pub fn total(&self) -> &Counts {
        &self.counts
    }

    pub fn gaps(&self) -> &Gaps {
        &self.gaps
    }

    pub async fn save_files(&mut self) -> Result<PathBuf> {
        self.cluster.save_files(&format!("commons-chaos-{}-{}", self.cluster.size.nodes, self.seed)).await
    }
}
