//! The command-line arguments of the benchmark.

use crate::cases::CASES;
use crate::{figures, scale, vectors};
use clap::builder::{PossibleValuesParser, RangedU64ValueParser as Ranged};
use std::path::PathBuf;
use std::time::Duration;

const ONLY_WHEN_NAMED: &[&str] =
    &["dbimport", "dbref", "dbsize", "many", "features", "declarations", "regroup", "actorsize", "vectorhnsw"];

/// Compares Commons with Redis, etcd, PostgreSQL, NATS JetStream, Restate, workerd, PocketBase, SQLite and nginx on this machine
#[derive(Debug, clap::Parser)]
#[command(bin_name = "cargo xtask bench")]
pub struct Args {
    /// The cases to measure; by default all except `curves`, `dbimport`, `dbref`, `dbsize`, `many`, `features`, `declarations`,
    /// `regroup`, `actorsize` and `vectorhnsw`
    #[arg(value_parser = PossibleValuesParser::new(CASES.iter().map(|case| case.id).chain(scale::NAMES.iter().chain(vectors::NAMES).chain(figures::NAMES).copied()).chain(["curves"])))]
    pub ids: Vec<String>,
    /// Run three rounds of one second, shorten `long`, and use a million keys for `flat` and `curves`
    #[arg(long)]
    pub quick: bool,
    /// The length of a round, not counting its warm-up
    #[arg(long = "seconds", value_parser = seconds, default_value = "2", default_value_if("quick", "true", "1"))]
    pub round: Duration,
    /// The number of rounds for each side
    #[arg(long, value_parser = Ranged::<usize>::from(1..=1000), default_value = "5", default_value_if("quick", "true", "3"))]
    pub rounds: usize,
    /// The number of keys on the large node of `flat`, `curves`, `dbimport` and `dbsize`; `size` uses half as many, at most a million, and
    /// `tenfold` a tenth; `restore` scales its data by the same factor; `actorsize` creates as many actors, at most a million;
    /// the record and vector cases store as many records, at most 100,000; `many` stores up to a million, `features` up to
    /// 100,000 items in each service, and `watchref` up to 50,000
    #[arg(long, value_parser = Ranged::<u64>::from(1000..), default_value = "10000000", default_value_if("quick", "true", "1000000"))]
    pub keys: u64,
    /// Worker counts to use instead of each case's own, such as 1,16,64
    #[arg(long, value_delimiter = ',', value_parser = Ranged::<usize>::from(1..=1024))]
    pub writers: Option<Vec<usize>>,
    /// Run an open loop at this many commands per second, and measure latency from when each was due
    #[arg(long, value_parser = |text: &str| text.parse::<std::num::NonZeroU32>().map(|rate| f64::from(rate.get())))]
    pub rate: Option<f64>,
    /// Also write the results to this file as JSON
    #[arg(long, value_name = "FILE")]
    pub json: Option<PathBuf>,
    /// Draw the ratios in this SVG file
    #[arg(long, value_name = "FILE")]
    pub svg: Option<PathBuf>,
    /// The directory for the stores' temporary data; it must be on a disk, not in memory
    #[arg(long, value_name = "DIR", default_value = std::env::temp_dir().into_os_string())]
    pub data: PathBuf,
    /// The number of Raft groups in a Commons cluster, instead of the default; 0 stands for `auto`
    #[arg(long)]
    pub groups: Option<u16>,
    /// Compare with another build of Commons instead of the other stores, to measure a change
    #[arg(long, value_name = "BINARY")]
    pub before: Option<PathBuf>,
    /// Declare that the `--before` build is release 0.1.2, so that the cases are checked against their targets for it
    #[arg(long, requires = "before")]
    pub released: bool,
    /// The vectors of the cases `vector`, `vectorfilter` and `vectorhnsw`, which `cargo xtask bench` makes and passes.
    /// Without them, these cases are left out
    #[arg(long, value_name = "FILE")]
    pub embeddings: Option<PathBuf>,
    /// Start the comparisons of writes on empty stores, which saves the time to write every key once
    #[arg(long = "no-preload", action = clap::ArgAction::SetFalse)]
    pub preload: bool,
    /// Do not cap the nodes' CPU in the scaling cases, and compare the work of the busiest nodes instead
    #[arg(long = "no-caps", action = clap::ArgAction::SetFalse)]
    pub caps: bool,
    /// The machine is shared: do not wait for it to be idle, and do not repeat disturbed rounds
    #[arg(long)]
    pub busy: bool,
    /// Profile Commons in the named cases (default w1) instead of comparing, and write the flame graphs to this
    /// directory
    #[arg(long, value_name = "DIR", conflicts_with_all = ["before", "rate", "json", "svg"])]
    pub profile: Option<PathBuf>,
}

impl Args {
    pub fn has(&self, id: &str) -> bool {
        (self.ids.is_empty() && !ONLY_WHEN_NAMED.contains(&id)) || self.names(id)
    }

    pub fn names(&self, id: &str) -> bool {
        self.ids.iter().any(|args| args == id)
    }
}

fn seconds(text: &str) -> Result<Duration, &'static str> {
    text.parse()
        .ok()
        .filter(|seconds| (0.2..=600.0).contains(seconds))
        .map(Duration::from_secs_f64)
        .ok_or("expected a number from 0.2 to 600")
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::Parser;

    #[test]
    fn valid_arguments_are_parsed_and_invalid_ones_are_rejected() {
        let parsed = |line: &str| Args::try_parse_from(["bench"].into_iter().chain(line.split(' ')));
        let args = parsed("w1 --quick --seconds 0.5 --writers 1,64").unwrap();
        assert!(args.has("w1") && !args.has("w3") && args.preload && args.caps);
        assert_eq!((args.round.as_millis(), args.rounds, args.writers), (500, 3, Some(vec![1, 64])));
        for wrong in ["reads", "--seconds", "--seconds 0", "--writers 0", "--rate 0"] {
            assert!(parsed(wrong).is_err(), "{wrong}");
        }
    }
}
