//! Chooses the moment at which a single node is killed.

use anyhow::Result;
use rand::Rng;
use rand::rngs::StdRng;
use std::fmt;
use std::time::Duration;
use tests::{Node, wait};

/// When the node is killed.
#[derive(Clone, Copy, Debug)]
pub enum Moment {
    /// The node is killed this long after the load began.
    UnderLoad(Duration),
    /// The node is killed right after every client has completed this many operations.
    AfterBurst(usize),
    /// The node is killed after a burst of operations and then this much idle time, during which the log writes its
    /// idle marker and the state is flushed.
    Idle(usize, Duration),
}

/// How a node is killed and restarted.
#[derive(Clone, Debug)]
pub struct Kill {
    pub moment: Moment,
    /// The node may be killed again while it starts. For each such start, this is how long the process runs before the
    /// kill.
    pub interrupted_starts: Vec<Duration>,
}

impl Kill {
    pub fn random(random: &mut StdRng) -> Kill {
        let ms = |random: &mut StdRng, range| Duration::from_micros(random.random_range::<u64, _>(range) * 100);
        let moment = match random.random_range(0..10) {
            0..6 => Moment::UnderLoad(ms(random, 20..5000)),
            6..9 => Moment::AfterBurst(random.random_range(1..30)),
            _ => Moment::Idle(random.random_range(1..10), ms(random, 1000..4000)),
        };
        let starts = random.random_range(0..5_u32).saturating_sub(2);
        let interrupted_starts = (0..starts).map(|_| ms(random, 0..2000)).collect();
        Kill { moment, interrupted_starts }
    }

    /// Starts and kills the node once for each of `interrupted_starts`, and then restarts it normally.
    pub async fn revive(&self, node: &mut Node) -> Result<()> {
        for uptime in &self.interrupted_starts {
            node.spawn()?;
            wait::pass(*uptime).await;
            node.kill()?;
        }
        node.restart().await
    }
}

impl fmt::Display for Kill {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = match self.moment {
            Moment::UnderLoad(after) => format!("under load, {} ms", after.as_millis()),
            Moment::AfterBurst(each) => format!("after {each} ops per client"),
            Moment::Idle(_, idle_time) => format!("idle, {} ms", idle_time.as_millis()),
        };
        f.pad(&match self.interrupted_starts.len() {
            0 => text,
            starts => format!("{text}, {starts} startup kills"),
        })
    }
}
