//! `cargo xtask bench`: builds node and load generator, sees to the peers, and lets them run.

use crate::{cargo, house, needs, passing, pgo};
use anyhow::Result;

pub fn run(args: &[String]) -> Result<()> {
    needs::install(&needs::PEERS)?;
    measure(args)
}

/// `cargo xtask profile`: the same load on our nodes alone, under `perf`.
pub fn profile(args: &[String]) -> Result<()> {
    needs::install(&[needs::PERF])?;
    let folder = ["--profile".to_string(), house::target().join("profile").display().to_string()];
    measure(&[args, folder.as_slice()].concat())
}

fn measure(args: &[String]) -> Result<()> {
    let node = passing::build()?;
    if let Some(amiss) = pgo::amiss(&node)? {
        eprintln!("this node is slower than it could be, for {amiss}");
    }
    let mut command = passing::black_box("benchmarks", &node)?;
    command.args(args);
    if !args.iter().any(|arg| arg == "--data") {
        // On the disk that builds go to: /tmp is memory on some systems.
        command.arg("--data").arg(house::target().join("bench"));
    }
    cargo::run(&mut command)
}
