//! The cluster of one round. It injects the round's fault while the round is waiting for something else.

use super::fault::{Fault, What, graceful};
use super::sabotage;
use anyhow::{Context, Error, Result, anyhow, bail, ensure};
use std::time::{Duration, Instant};
use tests::cluster::{Asked, Cluster, Leaders, Probe};
use tests::wait;
use tokio::time::timeout;

/// Between two looks.
const LOOK: Duration = Duration::from_millis(20);
const ASK_WITHIN: Duration = Duration::from_secs(4);
/// Whatever an operator waits for comes within this, once nothing is in the way.
const WITHIN: Duration = Duration::from_secs(90);

pub struct Stage<'a> {
    pub cluster: &'a mut Cluster,
    pub leaders: &'a mut Leaders,
    pub began: Instant,
    fault: &'a Fault,
    groups: u16,
    sabotage: bool,
    state: State,
    /// A node that the operator stops: a second SIGTERM would end it at once.
    stopping: Option<usize>,
    probe: Option<Probe>,
}

#[derive(Debug)]
enum State {
    Ahead,
    On { hit: Vec<usize>, since: Instant },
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
        let (state, began) = (State::Ahead, Instant::now());
        Stage { cluster, leaders, began, fault, groups, sabotage, state, stopping: None, probe: None }
    }

    /// Waits until there is something, or says why there is not; the fault happens meanwhile, if its time has come.
    pub async fn until<T>(
        &mut self,
        what: &str,
        mut ask: impl AsyncFnMut(&mut Cluster) -> Result<T, Error>,
    ) -> Result<T> {
        let began = Instant::now();
        loop {
            self.step().await.with_context(|| format!("the fault, while waiting for {what}"))?;
            // Whoever is asked may stand still, until the fault ends: that must not wait for the answer.
            let asked = timeout(ASK_WITHIN, ask(self.cluster)).await;
            let why = match asked.unwrap_or_else(|_| Err(anyhow!("no answer within {ASK_WITHIN:?}"))) {
                Ok(found) => return Ok(found),
                Err(why) => why,
            };
            let clear = match self.state {
                State::Ahead | State::On { .. } => None,
                State::Over { since, .. } => Some(since.max(began)),
            };
            if clear.is_some_and(|clear| clear.elapsed() > WITHIN) {
                return Err(why.context(format!("{WITHIN:?} after the fault's end there was still no {what}")));
            }
            wait::pass(LOOK).await;
        }
    }

    /// Begins or ends the fault when it is time.
    async fn step(&mut self) -> Result<()> {
        match &self.state {
            State::Ahead if self.began.elapsed() >= self.fault.after => self.strike().await,
            State::On { since, hit } if since.elapsed() >= self.fault.lasts => {
                if !self.sabotage {
                    self.fault.undo(self.cluster, hit).await?;
                }
                self.state = State::Over { hit: hit.clone(), since: Instant::now() };
                Ok(())
            }
            _ => Ok(()),
        }
    }

    async fn strike(&mut self) -> Result<()> {
        let node = self.fault.aim(self.cluster).await;
        // It is still to join, or ends already.
        if node >= self.cluster.nodes.len() || (self.fault.what == What::Restart && self.stopping == Some(node)) {
            return Ok(());
        }
        let led = self.cluster.led_by(node).await.unwrap_or_default();
        let since = Instant::now();
        let hit = match self.sabotage {
            true => sabotage::strike(self.cluster)?,
            false => self.fault.strike(self.cluster, node)?,
        };
        if self.fault.takes_leaders().is_some() && !hit.is_empty() {
            let others: Vec<_> = self.cluster.members().into_iter().filter(|n| *n != node).collect();
            let listeners: Vec<_> = others.into_iter().map(|n| self.cluster.http(n)).collect();
            self.probe = (!listeners.is_empty()).then(|| Probe::start(&led, self.groups, &listeners, since));
        }
        self.state = State::On { hit, since };
        Ok(())
    }

    /// Did the fault happen to this node?
    pub fn was_hit(&self, number: usize) -> bool {
        match &self.state {
            State::Ahead => false,
            State::On { hit, .. } | State::Over { hit, .. } => hit.contains(&number),
        }
    }

    /// Waits for the fault's end, and for how long groups had no answer.
    pub async fn end(mut self) -> Result<Option<Vec<Duration>>> {
        while !matches!(self.state, State::Over { .. }) {
            self.step().await?;
            wait::pass(LOOK).await;
        }
        match self.probe.take() {
            Some(probe) => Ok(Some(probe.gaps().await?)),
            None => Ok(None),
        }
    }

    /// Until then only the fault happens.
    pub async fn pass(&mut self, after: Duration) -> Result<()> {
        while self.began.elapsed() < after {
            self.step().await?;
            wait::pass(LOOK).await;
        }
        Ok(())
    }

    /// Waits for the end of a fault that is at work on this node, or on any.
    pub async fn clear(&mut self, of: Option<usize>) -> Result<()> {
        let at_work = |stage: &Self| match &stage.state {
            State::On { hit, .. } => of.is_none_or(|number| hit.contains(&number)),
            _ => false,
        };
        while at_work(self) {
            self.step().await?;
            wait::pass(LOOK).await;
        }
        Ok(())
    }

    /// Asks the cluster until it has an answer.
    pub async fn ask(&mut self, endpoint: &str, body: serde_json::Value) -> Result<()> {
        let what = format!("answer to {endpoint} {body}");
        let asked = self.until(&what, async |cluster| match cluster.ask(endpoint, &body).await {
            Ok(Asked::NotNow(why)) => bail!("{why}"),
            done_or_refused => Ok(done_or_refused),
        });
        asked.await??;
        Ok(())
    }

    /// SIGTERM; it ends by itself, unless the fault ends it.
    pub async fn stop(&mut self, number: usize) -> Result<()> {
        // Nobody stops what is down, stands still or cannot be heard.
        self.clear(Some(number)).await?;
        let before = self.was_hit(number);
        self.stopping = Some(number);
        ensure!(self.cluster.nodes[number].is_running(), "node {} ended and nobody wanted that", number + 1);
        self.cluster.nodes[number].signal("TERM")?;
        self.ended(number).await?;
        self.stopping = None;
        if self.was_hit(number) && !before {
            return self.cluster.nodes[number].kill();
        }
        let exit = self.cluster.nodes[number].ended(LOOK).await?;
        graceful(number, &exit)
    }

    /// Waits until its process is no more.
    pub async fn ended(&mut self, number: usize) -> Result<()> {
        let what = format!("end of node {}", number + 1);
        self.until(&what, async |cluster| {
            ensure!(!cluster.nodes[number].is_running(), "it runs");
            Ok(())
        })
        .await
    }

    /// Starts it, and waits until it is ready.
    pub async fn start(&mut self, number: usize) -> Result<()> {
        if !self.cluster.nodes[number].is_running() {
            self.cluster.nodes[number].spawn()?;
        }
        self.ready(number).await
    }

    pub async fn ready(&mut self, number: usize) -> Result<()> {
        let what = format!("ready node {}", number + 1);
        self.until(&what, async |cluster| {
            let ready = cluster.http(number).get("/readyz").await?;
            ensure!(ready.code == 200, "{}", ready.text());
            Ok(())
        })
        .await
    }
}
