//! The faults that can hit a cluster, and their timing.

use anyhow::{Context, Result, ensure};
use rand::Rng;
use rand::rngs::StdRng;
use std::fmt;
use std::time::Duration;
use tests::Exit;
use tests::cluster::Cluster;
use tests::faults::Cut;

/// The node that a fault hits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Target {
    Node(usize),
    /// The node that leads this group when the fault is injected.
    LeaderOf(u64),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FaultAction {
    /// Sends `kill -9`.
    Kill,
    /// Sends SIGSTOP, and later SIGCONT.
    Pause,
    /// Sends SIGTERM and lets the node exit by itself.
    Restart,
    /// Sends `kill -9` to all nodes.
    KillAll,
    Cut(Cut),
}

/// The kinds of fault that `--only` can select.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Kill,
    Pause,
    Restart,
    Power,
    Cut,
}

impl Kind {
    const NAMES: [(&str, Kind); 5] = [
        ("kill", Kind::Kill),
        ("pause", Kind::Pause),
        ("restart", Kind::Restart),
        ("power", Kind::Power),
        ("cut", Kind::Cut),
    ];

    pub fn named(name: &str) -> Result<Kind> {
        let found = Kind::NAMES.iter().find(|(known, _)| *known == name);
        let names = || Kind::NAMES.map(|(name, _)| name).join(", ");
        found.map(|(_, kind)| *kind).with_context(|| format!("--only must be one of {}, not {name}", names()))
    }

    pub fn name(self) -> &'static str {
        Kind::NAMES.iter().find(|(_, kind)| *kind == self).map_or("", |(name, _)| name)
    }

    /// Picks a kind for a mixed schedule, in which kills are the most frequent.
    fn random(random: &mut StdRng, cuts: bool) -> Kind {
        match random.random_range(0..if cuts { 12 } else { 8 }) {
            0..4 => Kind::Kill,
            4..6 => Kind::Pause,
            6 => Kind::Restart,
            7 => Kind::Power,
            _ => Kind::Cut,
        }
    }
}

/// The fault of one round.
#[derive(Clone, Copy, Debug)]
pub struct Fault {
    pub target: Target,
    pub action: FaultAction,
    /// How long the load runs before the fault.
    pub after: Duration,
    /// How long the fault lasts before it is undone.
    pub lasts: Duration,
}

impl Fault {
    /// Returns a random fault that may hit any of `nodes`.
    pub fn random(random: &mut StdRng, nodes: &[usize], only: Option<Kind>, cuts: bool) -> Fault {
        let ms = |random: &mut StdRng, range| Duration::from_millis(random.random_range::<u64, _>(range));
        let target = match random.random_range(0..3) {
            0 => Target::LeaderOf(random.random_range(0..4)),
            _ => Target::Node(nodes[random.random_range(0..nodes.len())]),
        };
        let action = match only.unwrap_or_else(|| Kind::random(random, cuts)) {
            Kind::Kill => FaultAction::Kill,
            Kind::Pause => FaultAction::Pause,
            Kind::Restart => FaultAction::Restart,
            Kind::Power => FaultAction::KillAll,
            Kind::Cut => FaultAction::Cut([Cut::Full, Cut::In, Cut::Out, Cut::Lossy][random.random_range(0..4)]),
        };
        let after = ms(random, 50..1_500);
        let lasts = match (action, random.random_range(0..8)) {
            (FaultAction::Pause, 0) => ms(random, 8_000..40_000),
            (FaultAction::Pause, _) => ms(random, 1_000..8_000),
            (FaultAction::Restart | FaultAction::KillAll, _) => ms(random, 0..500),
            // The fault ends either before the other nodes have noticed it, or well after.
            (_, 0..2) => ms(random, 0..300),
            _ => ms(random, 300..5_000),
        };
        Fault { target, action, after, lasts }
    }

    /// Returns the node that the fault would hit now.
    pub async fn target_node(&self, cluster: &Cluster) -> usize {
        let group = match self.target {
            Target::Node(number) => return number,
            Target::LeaderOf(group) => group,
        };
        let members = cluster.members();
        for number in &members {
            // A node that is down leads no group.
            if cluster.led_by(*number).await.is_ok_and(|led| led.contains(&group)) {
                return *number;
            }
        }
        // The group has no leader at the moment.
        members[0]
    }

    /// Injects the fault and returns the nodes that it hit. A node that is not running is not hit.
    pub fn inject(&self, cluster: &mut Cluster, node: usize) -> Result<Vec<usize>> {
        let targets = if self.action == FaultAction::KillAll { cluster.members() } else { vec![node] };
        let hit: Vec<usize> = targets.into_iter().filter(|number| cluster.nodes[*number].is_running()).collect();
        for number in hit.iter().copied() {
            match self.action {
                // Signal all nodes before waiting for any, so that they die almost at once, as in a power failure.
                FaultAction::Kill | FaultAction::KillAll => cluster.nodes[number].signal("KILL")?,
                FaultAction::Pause => cluster.nodes[number].signal("STOP")?,
                FaultAction::Restart => cluster.nodes[number].signal("TERM")?,
                FaultAction::Cut(cut) => cluster.network.as_ref().map_or(Ok(()), |network| network.cut(number, cut))?,
            }
        }
        if matches!(self.action, FaultAction::Kill | FaultAction::KillAll) {
            hit.iter().try_for_each(|number| cluster.nodes[*number].kill())?;
        }
        Ok(hit)
    }

    /// Undoes the fault. The cluster may still be recovering when this returns.
    pub async fn undo(&self, cluster: &mut Cluster, hit: &[usize]) -> Result<()> {
        for number in hit.iter().copied() {
            let node = &mut cluster.nodes[number];
            match self.action {
                // The operator has already restarted the node.
                FaultAction::Kill | FaultAction::KillAll if node.is_running() => {}
                FaultAction::Restart => {
                    let exit = node.ended(Duration::from_secs(20)).await?;
                    check_graceful_exit(number, &exit)?;
                    node.spawn()?;
                }
                FaultAction::Kill | FaultAction::KillAll => node.spawn()?,
                FaultAction::Pause => node.signal("CONT")?,
                FaultAction::Cut(_) => cluster.network.as_ref().map_or(Ok(()), |network| network.heal())?,
            }
        }
        Ok(())
    }

    pub fn name(&self) -> &'static str {
        match self.action {
            FaultAction::Kill => "kill -9",
            FaultAction::KillAll => "kill -9 of all",
            FaultAction::Pause => "SIGSTOP",
            FaultAction::Restart => "restart",
            FaultAction::Cut(Cut::Full) => "full partition",
            FaultAction::Cut(Cut::In) => "inbound partition",
            FaultAction::Cut(Cut::Out) => "outbound partition",
            FaultAction::Cut(Cut::Lossy) => "lossy 20 %",
        }
    }

    /// Returns a label if the fault makes groups lose their leaders, so that the failover time can be measured. A very
    /// short fault may end before other nodes notice it.
    pub fn failover_label(&self) -> Option<&'static str> {
        match self.action {
            FaultAction::Kill => Some("kill -9"),
            FaultAction::Restart => Some("SIGTERM"),
            FaultAction::Pause => Some("SIGSTOP"),
            FaultAction::Cut(Cut::Full) => Some("a full partition"),
            FaultAction::Cut(Cut::In) => Some("an inbound partition"),
            FaultAction::Cut(Cut::Out) => Some("an outbound partition"),
            FaultAction::Cut(Cut::Lossy) | FaultAction::KillAll => None,
        }
    }
}

/// Checks a node's exit after SIGTERM. A process without any output was stopped before it could handle the signal.
pub fn check_graceful_exit(number: usize, exit: &Exit) -> Result<()> {
    let number = number + 1;
    ensure!(
        exit.code() == Some(0) || exit.stderr.is_empty(),
        "node {number} after SIGTERM: {}\n{}",
        exit.status,
        exit.stderr
    );
    Ok(())
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let target = match (self.action, self.target) {
            (FaultAction::KillAll, _) => String::new(),
            (_, Target::Node(number)) => format!(", node {}", number + 1),
            (_, Target::LeaderOf(group)) => format!(", leader of g{group}"),
        };
        let name = self.name();
        f.pad(&format!("{name}{target}, at {} for {} ms", self.after.as_millis(), self.lasts.as_millis()))
    }
}
