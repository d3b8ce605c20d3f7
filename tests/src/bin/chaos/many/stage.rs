//! Wraps the cluster for one round, and injects the round's fault on schedule while the round waits for other things.

use super::fault::{Fault, FaultAction, check_graceful_exit};
use super::sabotage;
use anyhow::{Context, Error, Result, anyhow, bail, ensure};
use std::time::{Duration, Instant};
use tests::cluster::{Cluster, Leaders, OperatorReply, Probe};
use tests::wait;
use tokio::time::timeout;

/// The interval between polls.
const POLL_INTERVAL: Duration = Duration::from_millis(20);
const POLL_TIMEOUT: Duration = Duration::from_secs(4);
/// The time limit for anything that the operator waits for, counted from the end of the fault.
const OPERATOR_TIMEOUT: Duration = Duration::from_secs(90);

pub struct Stage<'a> {
    pub cluster: &'a mut Cluster,
    pub leaders: &'a mut Leaders,
    pub began: Instant,
    fault: &'a Fault,
    groups: u16,
    sabotage: bool,
    state: State,
    /// The node that the operator is stopping. A second SIGTERM would make it exit at once.
    stopping: Option<usize>,
    probe: Option<Probe>,
}

#[derive(Debug)]
enum State {
    Pending,
    Active { hit: Vec<usize>, since: Instant },
    Over { hit: Vec<usize>, since: Instant },
}

impl<'a> Stage<'a> {
    pub fn new(
        cluster: &'a mut Cluster,
        leaders: &'a mut Leaders,
        fault: &'a Fault,
        groups: u16,
        sabotage: bool,
    ) -> Stage<'a> {
        let (state, began) = (State::Pending, Instant::now());
        Stage { cluster, leaders, began, fault, groups, sabotage, state, stopping: None, probe: None }
    }

    /// Calls `poll` until it succeeds, and returns its last error after the time limit. Meanwhile the fault begins and
    /// ends on schedule.
    pub async fn until<T>(
        &mut self,
        what: &str,
        mut poll: impl AsyncFnMut(&mut Cluster) -> Result<T, Error>,
    ) -> Result<T> {
        let began = Instant::now();
        loop {
            self.step().await.with_context(|| format!("injecting or undoing the fault while waiting for {what}"))?;
            // The polled node may be paused until the fault ends, so ending the fault must not wait for its reply.
            let result = timeout(POLL_TIMEOUT, poll(self.cluster)).await;
            let why = match result.unwrap_or_else(|_| Err(anyhow!("no answer within {POLL_TIMEOUT:?}"))) {
                Ok(found) => return Ok(found),
                Err(why) => why,
            };
            let fault_ended = match self.state {
                State::Pending | State::Active { .. } => None,
                State::Over { since, .. } => Some(since.max(began)),
            };
            if fault_ended.is_some_and(|at| at.elapsed() > OPERATOR_TIMEOUT) {
                return Err(
                    why.context(format!("{OPERATOR_TIMEOUT:?} after the fault's end there was still no {what}"))
                );
            }
            wait::pass(POLL_INTERVAL).await;
        }
    }

    /// Begins or ends the fault when it is time.
    async fn step(&mut self) -> Result<()> {
        match &self.state {
            State::Pending if self.began.elapsed() >= self.fault.after => self.inject().await,
            State::Active { since, hit } if since.elapsed() >= self.fault.lasts => {
                if !self.sabotage {
                    self.fault.undo(self.cluster, hit).await?;
                }
                self.state = State::Over { hit: hit.clone(), since: Instant::now() };
                Ok(())
            }
            _ => Ok(()),
        }
    }

    async fn inject(&mut self) -> Result<()> {
        let node = self.fault.target_node(self.cluster).await;
        // The node has not joined yet, or is already stopping.
        if node >= self.cluster.nodes.len()
            || (self.fault.action == FaultAction::Restart && self.stopping == Some(node))
        {
            return Ok(());
        }
        let led = self.cluster.led_by(node).await.unwrap_or_default();
        let since = Instant::now();
        let hit = match self.sabotage {
            true => sabotage::inject(self.cluster)?,
            false => self.fault.inject(self.cluster, node)?,
        };
        if self.fault.failover_label().is_some() && !hit.is_empty() {
            let others: Vec<_> = self.cluster.members().into_iter().filter(|n| *n != node).collect();
            let listeners: Vec<_> = others.into_iter().map(|n| self.cluster.http(n)).collect();
            self.probe = (!listeners.is_empty()).then(|| Probe::start(&led, self.groups, &listeners, since));
        }
        self.state = State::Active { hit, since };
        Ok(())
    }

    /// Returns whether the fault hit this node.
    pub fn was_hit(&self, number: usize) -> bool {
        match &self.state {
            State::Pending => false,
            State::Active { hit, .. } | State::Over { hit, .. } => hit.contains(&number),
        }
    }

    /// Waits for the fault to end, and returns how long each affected group did not answer.
    pub async fn end(mut self) -> Result<Option<Vec<Duration>>> {
        while !matches!(self.state, State::Over { .. }) {
            self.step().await?;
            wait::pass(POLL_INTERVAL).await;
        }
        match self.probe.take() {
            Some(probe) => Ok(Some(probe.gaps().await?)),
            None => Ok(None),
        }
    }

    /// Waits until `after` has passed since the round began, while the fault runs on schedule.
    pub async fn pass(&mut self, after: Duration) -> Result<()> {
        while self.began.elapsed() < after {
            self.step().await?;
            wait::pass(POLL_INTERVAL).await;
        }
        Ok(())
    }

    /// Waits for the end of a fault that is active on the given node or, with `None`, on any node.
    pub async fn wait_for_fault_end(&mut self, of: Option<usize>) -> Result<()> {
        let is_active = |stage: &Self| match &stage.state {
            State::Active { hit, .. } => of.is_none_or(|number| hit.contains(&number)),
            _ => false,
        };
        while is_active(self) {
            self.step().await?;
            wait::pass(POLL_INTERVAL).await;
        }
        Ok(())
    }

    /// Calls an operator endpoint, and retries until the cluster gives a final answer.
    pub async fn operator_call(&mut self, endpoint: &str, body: serde_json::Value) -> Result<()> {
        let what = format!("answer to {endpoint} {body}");
        let reply = self.until(&what, async |cluster| match cluster.operator_call(endpoint, &body).await {
            Ok(OperatorReply::Unavailable(why)) => bail!("{why}"),
            done_or_refused => Ok(done_or_refused),
        });
        reply.await??;
        Ok(())
    }

    /// Sends SIGTERM and waits for the node to exit, by itself or because the fault kills it.
    pub async fn stop(&mut self, number: usize) -> Result<()> {
        // An operator would not stop a node that is down, paused or partitioned.
        self.wait_for_fault_end(Some(number)).await?;
        let before = self.was_hit(number);
        self.stopping = Some(number);
        ensure!(self.cluster.nodes[number].is_running(), "node {} exited unexpectedly", number + 1);
        self.cluster.nodes[number].signal("TERM")?;
        self.ended(number).await?;
        self.stopping = None;
        if self.was_hit(number) && !before {
            return self.cluster.nodes[number].kill();
        }
        let exit = self.cluster.nodes[number].ended(POLL_INTERVAL).await?;
        check_graceful_exit(number, &exit)
    }

    /// Waits until the node's process has exited.
    pub async fn ended(&mut self, number: usize) -> Result<()> {
        let what = format!("exit of node {}", number + 1);
        self.until(&what, async |cluster| {
            ensure!(!cluster.nodes[number].is_running(), "the node is still running");
            Ok(())
        })
        .await
    }

    /// Starts the node, and waits until it is ready.
    pub async fn start(&mut self, number: usize) -> Result<()> {
        if !self.cluster.nodes[number].is_running() {
            self.cluster.nodes[number].spawn()?;
        }
        self.ready(number).await
    }

    pub async fn ready(&mut self, number: usize) -> Result<()> {
        let what = format!("ready signal from node {}", number + 1);
        self.until(&what, async |cluster| {
            let ready = cluster.http(number).get("/readyz").await?;
            ensure!(ready.code == 200, "{}", ready.text());
            Ok(())
        })
        .await
    }
}
