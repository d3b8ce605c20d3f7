//! The chaos test: `chaos --nodes N --rounds N [--seed S] [--clients C] [--only KIND] [--moves]`. It injects faults
//! into real nodes, and compares their replies with the data that they hold afterwards. [`many`] handles clusters of
//! several nodes.
//!
//! In a round with one node, clients credit, debit and count concurrently, over the Rust client and HTTP, with and
//! without request ids. The node gets `kill -9` at a random moment: under load, right after a burst, or while it
//! starts. After the restart, every call that has a request id is retried until it is answered. Then all wallets,
//! transactions and counters are read and compared with the replies.
//!
//! `--sabotage` restores the data directory from before the load after a kill. The run must then fail, which proves
//! that the checks can detect lost writes.
//!
//! The program exits with status 1 at the first violation, describes it, and keeps the node's data directory. The seed
//! decides the operations and the moments of the kills, but not how threads and disk writes interleave.

mod kill;
mod many;
mod round;

use anyhow::{Context, Result, bail};
use round::{Chaos, Counts};
use std::process::ExitCode;
use std::time::Instant;

/// The command-line options.
struct Options {
    nodes: usize,
    rounds: u64,
    seed: u64,
    clients: usize,
    sabotage: bool,
    /// Restricts the run to one kind of fault.
    only: Option<many::Kind>,
    /// Whether operator actions run alongside the faults.
    moves: bool,
}

fn main() -> ExitCode {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let options = match parse(&args) {
        Ok(options) => options,
        Err(why) => {
            eprintln!(
                "chaos: {why:#}; usage: chaos --nodes N --rounds N [--seed S] [--clients C] [--only KIND] [--moves]"
            );
            return ExitCode::from(2);
        }
    };
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build();
    let done = runtime.map_err(anyhow::Error::from).and_then(|runtime| {
        runtime.block_on(async { if options.nodes == 1 { run(&options).await } else { many::run(&options).await } })
    });
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(why) => {
            println!("VIOLATION {why:#}");
            let only = options.only.map_or(String::new(), |kind| format!(" --only {}", kind.name()));
            let moves = if options.moves { " --moves" } else { "" };
            println!(
                "to repeat: cargo xtask chaos --nodes {} --rounds {} --seed {} --clients {}{only}{moves}",
                options.nodes, options.rounds, options.seed, options.clients
            );
            ExitCode::FAILURE
        }
    }
}

async fn run(options: &Options) -> Result<()> {
    let started = Instant::now();
    let mut chaos = Chaos::begin(options.seed, options.clients, options.sabotage).await?;
    let mut total = Counts::default();
    for round in 1..=options.rounds {
        let began = Instant::now();
        match chaos.round(round).await {
            Ok((kill, counts)) => {
                println!("round {round:>4}  {kill:<34} {counts}  {:.2} s", began.elapsed().as_secs_f32());
                total.add(&counts);
            }
            Err(why) => {
                let saved = chaos
                    .save_files()
                    .map_or_else(|error| format!("could not be kept ({error:#})"), |path| path.display().to_string());
                return Err(why.context(format!("round {round}; the node's folder: {saved}")));
            }
        }
    }
    let summary = chaos.end().await.context("after the last round")?;
    println!(
        "{} rounds, seed {}, {} clients, {} s: {total}",
        options.rounds,
        options.seed,
        options.clients,
        started.elapsed().as_secs()
    );
    println!("{summary}; no violation");
    Ok(())
}

fn parse(args: &[String]) -> Result<Options> {
    let seed = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH)?.as_nanos() as u64 % 1_000_000;
    let mut options = Options { nodes: 1, rounds: 15, seed, clients: 12, sabotage: false, only: None, moves: false };
    let mut args = args.iter();
    while let Some(flag) = args.next() {
        match flag.as_str() {
            "--sabotage" => options.sabotage = true,
            "--moves" => options.moves = true,
            _ => {}
        }
        if ["--sabotage", "--moves"].contains(&flag.as_str()) {
            continue;
        }
        let value = args.next().with_context(|| format!("{flag} needs a value"))?;
        if flag == "--only" {
            options.only = Some(many::Kind::named(value)?);
            continue;
        }
        let number: u64 = value.parse().with_context(|| format!("{flag} {value}: not a number"))?;
        match flag.as_str() {
            "--nodes" if !(1..=9).contains(&number) => bail!("--nodes must be from 1 to 9, not {number}"),
            "--nodes" => options.nodes = usize::try_from(number)?,
            "--rounds" => options.rounds = number,
            "--seed" => options.seed = number,
            "--clients" => options.clients = usize::try_from(number)?.max(1),
            _ => bail!("unknown flag {flag}"),
        }
    }
    if options.moves && (options.nodes < 3 || options.sabotage) {
        bail!("--moves needs --nodes 3 or more, and cannot be combined with --sabotage");
    }
    Ok(options)
}
