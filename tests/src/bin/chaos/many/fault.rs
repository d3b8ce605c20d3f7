//! The faults that can hit a cluster, and their timing.

use anyhow::{Context, Result, ensure};
use rand::Rng;
use rand::rngs::StdRng;
use std::fmt;
use std::time::Duration;
use tests::Exit;
use tests::cluster::Cluster;
use tests::faults::Cut;

/// Which node it happens to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Whom {
    Node(usize),
    /// Whoever leads this group just then.
    LeaderOf(u64),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum What {
    /// kill -9.
    Kill,
    /// SIGSTOP, later SIGCONT.
    Pause,
    /// SIGTERM; it ends by itself.
    Restart,
    /// kill -9 of all nodes.
    KillAll,
    Cut(Cut),
}

/// Kinds of faults, as they are asked for.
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
        found.map(|(_, kind)| *kind).with_context(|| format!("--only {name}: it is one of {}", names()))
    }

    pub fn name(self) -> &'static str {
        Kind::NAMES.iter().find(|(_, kind)| *kind == self).map_or("", |(name, _)| name)
    }

    /// With the weights of a mixed schedule: kills are what happens most.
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

/// One round's.
#[derive(Clone, Copy, Debug)]
pub struct Fault {
    pub whom: Whom,
    pub what: What,
    /// Load before it.
    pub after: Duration,
    /// From then until it is undone.
    pub lasts: Duration,
}

impl Fault {
    /// One that may happen to any of `nodes`.
    pub fn random(random: &mut StdRng, nodes: &[usize], only: Option<Kind>, cuts: bool) -> Fault {
        let ms = |random: &mut StdRng, range| Duration::from_millis(random.random_range::<u64, _>(range));
        let whom = match random.random_range(0..3) {
            0 => Whom::LeaderOf(random.random_range(0..4)),
            _ => Whom::Node(nodes[random.random_range(0..nodes.len())]),
        };
        let what = match only.unwrap_or_else(|| Kind::random(random, cuts)) {
            Kind::Kill => What::Kill,
            Kind::Pause => What::Pause,
            Kind::Restart => What::Restart,
            Kind::Power => What::KillAll,
            Kind::Cut => What::Cut([Cut::Full, Cut::In, Cut::Out, Cut::Lossy][random.random_range(0..4)]),
        };
        let after = ms(random, 50..1_500);
        let lasts = match (what, random.random_range(0..8)) {
            (What::Pause, 0) => ms(random, 8_000..40_000),
            (What::Pause, _) => ms(random, 1_000..8_000),
            (What::Restart | What::KillAll, _) => ms(random, 0..500),
            // Back before anybody has noticed, or well after.
            (_, 0..2) => ms(random, 0..300),
            _ => ms(random, 300..5_000),
        };
        Fault { whom, what, after, lasts }
    }

    /// The node it happens to now.
    pub async fn aim(&self, cluster: &Cluster) -> usize {
        let group = match self.whom {
            Whom::Node(number) => return number,
            Whom::LeaderOf(group) => group,
        };
        let members = cluster.members();
        for number in &members {
            // One that is down leads nothing.
            if cluster.led_by(*number).await.is_ok_and(|led| led.contains(&group)) {
                return *number;
            }
        }
        // Between two leaders.
        members[0]
    }

    /// Begins it. Whom it hit: nobody, if that node does not run just then.
    pub fn strike(&self, cluster: &mut Cluster, node: usize) -> Result<Vec<usize>> {
        let aimed = if self.what == What::KillAll { cluster.members() } else { vec![node] };
        let hit: Vec<usize> = aimed.into_iter().filter(|number| cluster.nodes[*number].is_running()).collect();
        for number in hit.iter().copied() {
            match self.what {
                // As close to each other as signals go: power that fails.
                What::Kill | What::KillAll => cluster.nodes[number].signal("KILL")?,
                What::Pause => cluster.nodes[number].signal("STOP")?,
                What::Restart => cluster.nodes[number].signal("TERM")?,
                What::Cut(cut) => cluster.network.as_ref().map_or(Ok(()), |network| network.cut(number, cut))?,
            }
        }
        if matches!(self.what, What::Kill | What::KillAll) {
            hit.iter().try_for_each(|number| cluster.nodes[*number].kill())?;
        }
        Ok(hit)
    }

    /// Ends it when it has lasted. The cluster may still be busy with it.
    pub async fn undo(&self, cluster: &mut Cluster, hit: &[usize]) -> Result<()> {
        for number in hit.iter().copied() {
            let node = &mut cluster.nodes[number];
            match self.what {
                // The operator was faster.
                What::Kill | What::KillAll if node.is_running() => {}
                What::Restart => {
                    let exit = node.ended(Duration::from_secs(20)).await?;
                    graceful(number, &exit)?;
                    node.spawn()?;
                }
                What::Kill | What::KillAll => node.spawn()?,
                What::Pause => node.signal("CONT")?,
                What::Cut(_) => cluster.network.as_ref().map_or(Ok(()), |network| network.heal())?,
            }
        }
        Ok(())
    }

    pub fn name(&self) -> &'static str {
        match self.what {
            What::Kill => "kill -9",
            What::KillAll => "kill -9 of all",
            What::Pause => "SIGSTOP",
            What::Restart => "restart",
            What::Cut(Cut::Full) => "cut off",
            What::Cut(Cut::In) => "cut off, hears none",
            What::Cut(Cut::Out) => "cut off, unheard",
            What::Cut(Cut::Lossy) => "lossy 20 %",
        }
    }

    /// Does it take leaders from their groups, so that it can be measured when others lead? What lasts too short may end
    /// before anybody has noticed.
    pub fn takes_leaders(&self) -> Option<&'static str> {
        match self.what {
            What::Kill => Some("kill -9"),
            What::Restart => Some("SIGTERM"),
            What::Pause => Some("SIGSTOP"),
            What::Cut(Cut::Full) => Some("a full cut"),
            What::Cut(Cut::In) => Some("a cut of what it hears"),
            What::Cut(Cut::Out) => Some("a cut of what it says"),
            What::Cut(Cut::Lossy) | What::KillAll => None,
        }
    }
}

/// After SIGTERM. A process that has said nothing had not come so far as to heed it.
pub fn graceful(number: usize, exit: &Exit) -> Result<()> {
    let number = number + 1;
    ensure!(
        exit.code() == Some(0) || exit.said.is_empty(),
        "node {number} after SIGTERM: {}\n{}",
        exit.status,
        exit.said
    );
    Ok(())
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let whom = match (self.what, self.whom) {
            (What::KillAll, _) => String::new(),
            (_, Whom::Node(number)) => format!(", node {}", number + 1),
            (_, Whom::LeaderOf(group)) => format!(", leader of g{group}"),
        };
        let what = self.name();
        f.pad(&format!("{what}{whom}, at {} for {} ms", self.after.as_millis(), self.lasts.as_millis()))
    }
}
