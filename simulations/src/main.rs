//! The program behind `cargo xtask simulate`, which runs seeds through a deterministic world.
//!
//! - `--seeds N [--from S]` runs many seeds and reports what they covered.
//! - `--hours N` runs fresh seeds for that long.
//! - `--slice [--from S]` runs about a minute's worth of seeds in each world.
//! - `--seed S [--trace]` runs one seed and ends with `trace-hash HEX`.
//! - `--scale` measures how large a cluster can become.
//!
//! A failure immediately prints the seed, its whole configuration and the command that replays it. The run continues
//! for up to 20 failures and exits with status 1.

use simulations::worlds::{Coverage, RunSummary, WORLDS, World};
use std::process::ExitCode;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

struct Args {
    world: &'static World,
    mode: Mode,
    /// How many seeds run at a time.
    threads: usize,
}

enum Mode {
    One { seed: u64, trace: bool },
    Many { from: u64, count: u64 },
    Hours(u64),
    Slice { from: u64 },
    Scale,
}

const USAGE: &str = "usage: simulations [--world consensus|node|cluster|services|apps|actors|workflows|regroup|storm] \
                     (--seeds N [--from S] | --hours N | --seed S [--trace]) [--threads N] \
                     | --slice [--from S] [--threads N] | --scale";

fn parse(args: impl Iterator<Item = String>) -> Result<Args, String> {
    let (mut world, mut seed, mut trace, mut from, mut count, mut slice) = (&WORLDS[0], None, false, 0, 200, false);
    let (mut mode_override, mut threads) = (None, std::thread::available_parallelism().map_or(1, |cores| cores.get()));
    let mut args = args;
    while let Some(arg) = args.next() {
        let mut number = || {
            let value = args.next().ok_or(format!("{arg} needs a number"))?;
            value.parse::<u64>().map_err(|_| format!("{arg}: {value} is not a number"))
        };
        match arg.as_str() {
            "--seed" => seed = Some(number()?),
            "--seeds" => count = number()?,
            "--from" => from = number()?,
            "--hours" => mode_override = Some(Mode::Hours(number()?)),
            "--slice" => slice = true,
            "--scale" => mode_override = Some(Mode::Scale),
            "--threads" => threads = number()?.max(1) as usize,
            "--trace" => trace = true,
            "--world" => {
                let name = args.next().ok_or("--world needs a name")?;
                let known = WORLDS.iter().find(|world| world.name == name);
                world = known.ok_or_else(|| format!("no world named {name}; there are: {}", names()))?;
            }
            other => return Err(format!("unknown argument {other}")),
        }
    }
    let many = if slice { Mode::Slice { from } } else { Mode::Many { from, count } };
    let seeds = || seed.map_or(many, |seed| Mode::One { seed, trace });
    Ok(Args { world, mode: mode_override.unwrap_or_else(seeds), threads })
}

fn names() -> String {
    WORLDS.iter().map(|world| world.name).collect::<Vec<_>>().join(", ")
}

fn main() -> ExitCode {
    let args = match parse(std::env::args().skip(1)) {
        Ok(args) => args,
        Err(why) => {
            eprintln!("{why}\n{USAGE}");
            return ExitCode::from(2);
        }
    };
    // A panic is reported as the seed's failure, with its text.
    std::panic::set_hook(Box::new(|_| {}));
    match args.mode {
        Mode::One { seed, trace } => match (args.world.run)(seed, trace) {
            Ok(RunSummary { covered, trace_hash, virtual_ms }) => {
                println!("seed {seed}: {covered} in {virtual_ms} ms");
                println!("trace-hash {trace_hash:016x}");
                ExitCode::SUCCESS
            }
            Err(why) => {
                report_failure(args.world, seed, &why);
                ExitCode::FAILURE
            }
        },
        Mode::Many { from, count } => run_many(args.world, args.threads, from, count, None),
        Mode::Slice { from } => {
            let worlds = WORLDS.iter().filter(|world| world.slice > 0);
            let ended = worlds.map(|world| run_many(world, args.threads, from, world.slice, None));
            // Every world runs, even if an earlier one fails.
            ended.fold(ExitCode::SUCCESS, |all, one| if one == ExitCode::SUCCESS { all } else { one })
        }
        Mode::Hours(hours) => {
            let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
            let time = Duration::from_secs(hours * 3600);
            run_many(args.world, args.threads, since.as_secs() << 20, u64::MAX >> 1, Some(time))
        }
        Mode::Scale => match simulations::scale::run("simulations/scale".as_ref()) {
            Ok(()) => ExitCode::SUCCESS,
            Err(error) => {
                eprintln!("simulations/scale: {error}");
                ExitCode::FAILURE
            }
        },
    }
}

/// No further seed is started after this many failures.
const FAILURES_MAX: usize = 20;

/// The totals of the seeds that have run so far.
#[derive(Default)]
struct Totals {
    ran: u64,
    virtual_ms: u64,
    hash: u64,
    covered: Coverage,
    failed: Vec<u64>,
    /// The minute in which progress was last printed.
    minute: u64,
}

impl Totals {
    fn count(&mut self, seed: u64, ran: RunSummary) {
        self.ran += 1;
        self.virtual_ms += ran.virtual_ms;
        // The combined hash does not depend on the order in which the seeds finish.
        self.hash ^= ran.trace_hash.rotate_left((seed % 64) as u32);
        self.covered.merge(ran.covered);
    }

    fn progress(&self, from: u64, took: Duration) -> String {
        let (ran, failed, virtual_s, took) = (self.ran, self.failed.len(), self.virtual_ms / 1000, took.as_secs_f64());
        let rate = virtual_s as f64 / took.max(0.001);
        format!(
            "{ran} seeds from {from} clean, {failed} failed, {virtual_s} virtual seconds in {took:.1} s ({rate:.0} a second)"
        )
    }
}

/// Runs seeds in parallel until all have run, too many have failed, or the time is up.
fn run_many(world: &World, threads: usize, from: u64, count: u64, time: Option<Duration>) -> ExitCode {
    let (next, totals, began) = (AtomicU64::new(from), Mutex::new(Totals::default()), Instant::now());
    let (next, totals) = (&next, &totals);
    let work = || {
        loop {
            let seed = next.fetch_add(1, Ordering::Relaxed);
            let over = time.is_some_and(|time| began.elapsed() >= time);
            if over || seed - from >= count || totals.lock().expect("lock not poisoned").failed.len() >= FAILURES_MAX {
                return;
            }
            let ran = (world.run)(seed, false);
            let mut totals = totals.lock().expect("lock not poisoned");
            match ran {
                Ok(ran) => totals.count(seed, ran),
                Err(why) => {
                    report_failure(world, seed, &why);
                    totals.failed.push(seed);
                }
            }
            let minute = began.elapsed().as_secs() / 60;
            if minute > totals.minute {
                totals.minute = minute;
                println!("{} so far: {}", world.name, totals.progress(from, began.elapsed()));
            }
        }
    };
    std::thread::scope(|scope| {
        (0..threads).for_each(|_| drop(scope.spawn(work)));
    });
    let mut totals = std::mem::take(&mut *totals.lock().expect("lock not poisoned"));
    println!("{}: {}, hash of all traces {:016x}", world.name, totals.progress(from, began.elapsed()), totals.hash);
    println!("{} covered: {}", world.name, totals.covered);
    if totals.failed.is_empty() {
        return ExitCode::SUCCESS;
    }
    totals.failed.sort_unstable();
    println!("{} FAILED at seeds {:?}", world.name, totals.failed);
    ExitCode::FAILURE
}

fn report_failure(world: &World, seed: u64, why: &str) {
    println!("seed {seed} FAILED: {why}");
    println!("{}", (world.explain)(seed));
    println!("replay: cargo xtask simulate --world {} --seed {seed} --trace", world.name);
}
