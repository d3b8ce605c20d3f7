//! What may be typed.

use crate::cases::CASES;
use crate::figures;
use clap::builder::{PossibleValuesParser, RangedU64ValueParser as Ranged};
use std::path::PathBuf;
use std::time::Duration;

/// Commons beside Redis, etcd, PostgreSQL and NATS JetStream, on this machine
#[derive(Debug, clap::Parser)]
#[command(bin_name = "cargo xtask bench")]
pub struct Wanted {
    /// What to measure; by default all but `curves`
    #[arg(value_parser = PossibleValuesParser::new(CASES.iter().map(|case| case.id).chain(figures::NAMES.iter().copied()).chain(["curves"])))]
    pub ids: Vec<String>,
    /// Three rounds of one second, and a million keys for `flat` and `curves`
    #[arg(long)]
    quick: bool,
    /// A round's length, without its beginning
    #[arg(long = "seconds", value_parser = seconds, default_value = "2", default_value_if("quick", "true", "1"))]
    pub round: Duration,
    /// Of each side
    #[arg(long, value_parser = Ranged::<usize>::from(1..=1000), default_value = "5", default_value_if("quick", "true", "3"))]
    pub rounds: usize,
    /// Of the large node of `flat` and `curves`; `size` takes half as many, a million at most
    #[arg(long, value_parser = Ranged::<u64>::from(1000..), default_value = "10000000", default_value_if("quick", "true", "1000000"))]
    pub keys: u64,
    /// Numbers of workers, in place of each case's own: 1,16,64
    #[arg(long, value_delimiter = ',', value_parser = Ranged::<usize>::from(1..=1024))]
    pub writers: Option<Vec<usize>>,
    /// Open loop: so many commands a second are due, and latency counts from when each was due
    #[arg(long, value_parser = |text: &str| text.parse::<std::num::NonZeroU32>().map(|rate| f64::from(rate.get())))]
    pub rate: Option<f64>,
    /// Write the results there too
    #[arg(long, value_name = "FILE")]
    pub json: Option<PathBuf>,
    /// Draw the ratios there
    #[arg(long, value_name = "FILE")]
    pub svg: Option<PathBuf>,
    /// Where the stores' folders are made and removed again; not in memory
    #[arg(long, value_name = "DIR", default_value = std::env::temp_dir().into_os_string())]
    pub data: PathBuf,
    /// Of our clusters, if not the usual
    #[arg(long)]
    pub groups: Option<u16>,
    /// Another build of the node, in place of each peer: what a change is worth
    #[arg(long, value_name = "BINARY")]
    pub before: Option<PathBuf>,
    /// Others work on this machine: neither wait until they stop nor run a round again because of them
    #[arg(long)]
    pub busy: bool,
    /// Compare nothing: profile our side of the cases named (w1), and draw their flame graphs there
    #[arg(long, value_name = "DIR", conflicts_with_all = ["before", "rate", "json", "svg"])]
    pub profile: Option<PathBuf>,
}

impl Wanted {
    pub fn has(&self, id: &str) -> bool {
        self.ids.is_empty() || self.names(id)
    }

    pub fn names(&self, id: &str) -> bool {
        self.ids.iter().any(|wanted| wanted == id)
    }
}

fn seconds(text: &str) -> Result<Duration, &'static str> {
    text.parse()
        .ok()
        .filter(|seconds| (0.2..=600.0).contains(seconds))
        .map(Duration::from_secs_f64)
        .ok_or("from 0.2 to 600")
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::Parser;

    #[test]
    fn what_is_typed_is_understood_or_refused() {
        let parsed = |line: &str| Wanted::try_parse_from(["bench"].into_iter().chain(line.split(' ')));
        let wanted = parsed("w1 --quick --seconds 0.5 --writers 1,64").unwrap();
        assert!(wanted.has("w1") && !wanted.has("w3"));
        assert_eq!((wanted.round.as_millis(), wanted.rounds, wanted.writers), (500, 3, Some(vec![1, 64])));
        for wrong in ["reads", "--seconds", "--seconds 0", "--writers 0", "--rate 0"] {
            assert!(parsed(wrong).is_err(), "{wrong}");
        }
    }
}
