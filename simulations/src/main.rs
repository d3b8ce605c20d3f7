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
    what: Mode,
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

const USAGE: &str = "usage: simulations [--world consensus|node|cluster|services|apps|actors|workflows|storm] \
                     (--seeds N [--from S] | --hours N | --seed S [--trace]) [--threads N] \
                     | --slice [--from S] [--threads N] | --scale";

fn parse(args: impl Iterator<Item = String>) -> Result<Args, String> {
    let (mut world, mut seed, mut trace, mut from, mut count, mut slice) = (&WORLDS[0], None, false, 0, 200, false);
    let (mut instead, mut threads) = (None, std::thread::available_parallelism().map_or(1, |cores| cores.get()));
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
            "--hours" => instead = Some(Mode::Hours(number()?)),
            "--slice" => slice = true,
            "--scale" => instead = Some(Mode::Scale),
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
    Ok(Args { world, what: instead.unwrap_or_else(seeds), threads })
}

fn names() -> String {
    WORLDS.iter().map(|world| world.name).collect::<Vec<_>>().join(", ")
}

fn main() -> ExitCode {
    let asked = match parse(std::env::args().skip(1)) {
        Ok(asked) => asked,
        Err(why) => {
            eprintln!("{why}\n{USAGE}");
            return ExitCode::from(2);
        }
    };
    // A panic is reported as the seed's failure, with its text.
    std::panic::set_hook(Box::new(|_| {}));
    match asked.what {
        Mode::One { seed, trace } => match (asked.world.run)(seed, trace) {
            Ok(RunSummary { covered, trace_hash, virtual_ms }) => {
                println!("seed {seed}: {covered} in {virtual_ms} ms");
                println!("trace-hash {trace_hash:016x}");
                ExitCode::SUCCESS
            }
            Err(why) => {
                tell_failure(asked.world, seed, &why);
                ExitCode::FAILURE
            }
        },
        Mode::Many { from, count } => many(asked.world, asked.threads, from, count, None),
        Mode::Slice { from } => {
            let worlds = WORLDS.iter().filter(|world| world.slice > 0);
            let ended = worlds.map(|world| many(world, asked.threads, from, world.slice, None));
            // Every world runs, even if an earlier one fails.
            ended.fold(ExitCode::SUCCESS, |all, one| if one == ExitCode::SUCCESS { all } else { one })
        }
        Mode::Hours(hours) => {
            let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
            let time = Duration::from_secs(hours * 3600);
            many(asked.world, asked.threads, since.as_secs() << 20, u64::MAX >> 1, Some(time))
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
fn many(world: &World, threads: usize, from: u64, count: u64, time: Option<Duration>) -> ExitCode {
    let (next, sum, began) = (AtomicU64::new(from), Mutex::new(Totals::default()), Instant::now());
    let (next, sum) = (&next, &sum);
    let work = || {
        loop {
            let seed = next.fetch_add(1, Ordering::Relaxed);
            let over = time.is_some_and(|time| began.elapsed() >= time);
            if over || seed - from >= count || sum.lock().expect("lock not poisoned").failed.len() >= FAILURES_MAX {
                return;
            }
            let ran = (world.run)(seed, false);
            let mut sum = sum.lock().expect("lock not poisoned");
            match ran {
                Ok(ran) => sum.count(seed, ran),
                Err(why) => {
                    tell_failure(world, seed, &why);
                    sum.failed.push(seed);
                }
            }
            let minute = began.elapsed().as_secs() / 60;
            if minute > sum.minute {
                sum.minute = minute;
                println!("{} so far: {}", world.name, sum.progress(from, began.elapsed()));
            }
        }
    };
    std::thread::scope(|scope| {
        (0..threads).for_each(|_| drop(scope.spawn(work)));
    });
    let mut sum = std::mem::take(&mut *sum.lock().expect("lock not poisoned"));
    println!("{}: {}, hash of all traces {:016x}", world.name, sum.progress(from, began.elapsed()), sum.hash);
    println!("{} covered: {}", world.name, sum.covered);
    if sum.failed.is_empty() {
        return ExitCode::SUCCESS;
    }
    sum.failed.sort_unstable();
    println!("{} FAILED at seeds {:?}", world.name, sum.failed);
    ExitCode::FAILURE
}

fn tell_failure(world: &World, seed: u64, why: &str) {
    println!("seed {seed} FAILED: {why}");
    println!("{}", (world.explain)(seed));
    println!("replay: cargo xtask simulate --world {} --seed {seed} --trace", world.name);
}
