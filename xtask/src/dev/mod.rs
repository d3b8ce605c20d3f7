//! `cargo xtask dev`: builds the node, starts a local cluster and makes the manual's first calls.

mod calls;
mod nodes;
mod stages;

use crate::cargo::{self, Profile};
use crate::{apt, paths};
use anyhow::{Context, Result, bail};
use calls::{BY_STAGE, CALLS, Folder};
use nodes::Nodes;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Instant;

/// The arguments of `cargo xtask dev`. `http` and `listen` can be changed for machines on which a default port is
/// taken.
pub struct Options {
    profile: Profile,
    nodes: u16,
    data: Option<PathBuf>,
    once: bool,
    /// Only make the README's calls, on nodes that already run.
    calls: bool,
    http: SocketAddr,
    listen: SocketAddr,
}

const USAGE: &str =
    "cargo xtask dev [--release] [--nodes N] [--data DIR] [--once] [--calls] [--http ADDR] [--listen ADDR]";

/// Tells the process that makes the calls to build the second stage too. Its value is the pid of `commons dev`.
const FIRST_STAGE_PID: &str = "XTASK_FIRST_STAGE_PID";

impl Options {
    /// The data directory of a cluster that keeps running.
    fn lasting_data(&self) -> PathBuf {
        self.data.clone().unwrap_or_else(|| paths::cache().join("dev"))
    }

    fn parse(args: &[String]) -> Result<Options> {
        let (http, listen) = ("127.0.0.1:8080".parse()?, "127.0.0.1:7070".parse()?);
        let mut options =
            Options { profile: Profile::Dev, nodes: 3, data: None, once: false, calls: false, http, listen };
        let mut args = args.iter();
        while let Some(arg) = args.next() {
            let mut value = || args.next().with_context(|| format!("{arg} needs a value: {USAGE}"));
            match arg.as_str() {
                "--nodes" => options.nodes = value()?.parse().context("--nodes takes a number")?,
                "--data" => options.data = Some(std::path::absolute(value()?)?),
                "--http" => options.http = value()?.parse().context("--http takes ADDRESS:PORT")?,
                "--listen" => options.listen = value()?.parse().context("--listen takes ADDRESS:PORT")?,
                "--release" => options.profile = Profile::LocalRelease,
                "--once" => options.once = true,
                "--calls" => options.calls = true,
                _ => bail!("`{arg}` is not an option: {USAGE}"),
            }
        }
        if options.nodes == 0 {
            bail!("--nodes takes 1 or more");
        }
        Ok(options)
    }
}

pub fn run(args: &[String]) -> Result<()> {
    let options = Options::parse(args)?;
    apt::install(apt::BUILD)?;
    if options.calls {
        return call_and_finish(&options);
    }
    let started = Instant::now();
    let is_staged = options.profile == Profile::Dev
        && !options.once
        && stages::is_first_build(&Profile::Dev.dir(), &options.lasting_data());
    let node = if is_staged { stages::build_first()? } else { cargo::build(options.profile, "commons")? };
    eprintln!("built {} in {} s", node.display(), started.elapsed().as_secs());
    if options.profile == Profile::Dev {
        eprintln!("this binary is unoptimised and several times slower than `cargo xtask dev --release`");
    }
    if options.once { once(options, node, started) } else { stay(options, node, is_staged) }
}

/// Makes the calls on running nodes. If these run the first stage, it then builds the whole binary and swaps it in.
fn call_and_finish(options: &Options) -> Result<()> {
    let make = |calls| calls::make(options.profile, options.http, options.listen, Folder::Used, calls);
    nodes::wait_until_ready(options.http, options.nodes, None)?;
    let Ok(dev) = std::env::var(FIRST_STAGE_PID) else { return make(CALLS) };
    let called = make(BY_STAGE.0);
    stages::build_second(dev.parse()?)?;
    stages::restart_nodes(&options.lasting_data(), options.http, options.nodes)?;
    eprintln!("all services are ready");
    called.and(make(BY_STAGE.1))
}

/// Starts the nodes, makes the calls and stops. Without `--data` the directory is new, so the answers are checked too.
fn once(options: Options, node: PathBuf, started: Instant) -> Result<()> {
    let scratch = tempfile::Builder::new().prefix("commons-dev-").tempdir()?;
    let data = options.data.clone().unwrap_or_else(|| scratch.path().join("data"));
    let folder = if data.exists() { Folder::Used } else { Folder::Fresh };
    let nodes = Nodes::start(&node, options.nodes, &data, options.http, options.listen)?;
    let called = nodes.ready().and_then(|()| calls::make(options.profile, options.http, options.listen, folder, CALLS));
    let stopped = nodes.stop();
    for error in [called.as_ref().err(), stopped.as_ref().err()].into_iter().flatten() {
        eprintln!("xtask: {error:#}");
    }
    if called.is_err() || stopped.is_err() {
        let _ = scratch.keep();
        bail!("the calls did not give the documented results (see above); the nodes' data is in {}", data.display());
    }
    eprintln!("all calls gave the documented results, and the nodes have stopped ({} s)", started.elapsed().as_secs());
    Ok(())
}

/// Replaces this process with `commons dev`, so that Ctrl-C and SIGTERM reach it. A second process makes the calls.
fn stay(options: Options, node: PathBuf, is_staged: bool) -> Result<()> {
    use std::os::unix::process::CommandExt;
    let data = options.lasting_data();
    eprintln!("data in {}", data.display());
    let mut dev = nodes::command(&node, options.nodes, &data, options.http, options.listen)?;
    let mut caller = crate::process::xtask()?;
    caller.args(["dev", "--calls", "--data"]).arg(&data);
    caller.envs(is_staged.then(|| (FIRST_STAGE_PID, std::process::id().to_string())));
    caller.args((options.profile == Profile::LocalRelease).then_some("--release"));
    caller.arg("--nodes").arg(options.nodes.to_string());
    caller.arg("--http").arg(options.http.to_string()).arg("--listen").arg(options.listen.to_string());
    caller.spawn().context("cannot start a second xtask")?;
    Err(dev.exec()).with_context(|| format!("cannot start {}", node.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(line: &str) -> Result<Options> {
        Options::parse(&line.split_whitespace().map(String::from).collect::<Vec<_>>())
    }

    #[test]
    fn options_are_parsed() {
        let options = parse("--nodes 3 --data /x --once").unwrap();
        assert!(options.nodes == 3 && options.once && options.data == Some("/x".into()) && !options.calls);
        assert_eq!((options.profile, parse("--release").unwrap().profile), (Profile::Dev, Profile::LocalRelease));
        assert_eq!(parse("").unwrap().http.port(), 8080);
    }

    #[test]
    fn a_wrong_argument_shows_the_usage() {
        for (line, says) in [("--node 3", "--nodes N"), ("--nodes", "needs a value"), ("--nodes 0", "1 or more")] {
            assert!(parse(line).err().unwrap().to_string().contains(says), "{line}");
        }
    }
}
