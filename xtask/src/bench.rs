//! `cargo xtask bench`: builds node and load generator, sees to the peers, and lets them run.

use crate::{cargo, house, needs, passing};
use anyhow::Result;

pub fn run(args: &[String]) -> Result<()> {
    needs::install(&needs::PEERS)?;
    let node = passing::build()?;
    let mut command = passing::black_box("benchmarks", &node)?;
    command.args(args);
    if !args.iter().any(|arg| arg == "--data") {
        // On the disk that builds go to: /tmp is memory on some systems.
        command.arg("--data").arg(house::target().join("bench"));
    }
    cargo::run(&mut command)
}
