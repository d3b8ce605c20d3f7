//! The limits and the log of one running guest, whatever its language.

use super::link::Link;
use super::scheduler::Running;
use super::simulated::Simulated;
use super::tape::Clock;
use super::task::cpu_time;
use crate::lock;
use guest::engine::{CALL_BYTES_MAX, Failure, Limits, MEMORY_IN_USE, STEP_WAIT_MAX};
use guest::http::{HEADERS_MAX, Header};
use rand::RngCore;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use wasmtime::{Engine, Error, ResourceLimiter, Result, Store, Trap, UpdateDeadline};

/// How often a waiting guest checks whether it was cancelled.
pub const CANCEL_CHECKED_EVERY: Duration = Duration::from_millis(100);
/// The maximum size in bytes of an HTTP message's URL and headers.
const HEAD_BYTES_MAX: usize = 32 << 10;
/// The maximum length of a failure message, in characters.
const FAILURE_CHARS_MAX: usize = 4000;
/// The maximum number of instances, memories and tables in a component.
const PARTS_MAX: usize = 64;

/// Tracks the resources that one guest uses. It counts the CPU time of the [task](super::task) in which it runs.
pub struct Call {
    pub link: Arc<Link>,
    pub limits: Limits,
    pub log: Log,
    pub started: Instant,
    /// The virtual clock and randomness that replace the real ones while the guest is being tested.
    pub simulated: Option<Simulated>,
    /// About how much memory the node has for all guests together.
    pub shared_memory_bytes: u64,
    /// The memory that the engine needs for itself, which the guest gets on top of its limit.
    pub engine_bytes: usize,
    /// Whether the guest is a step of a workflow, whose clock stops while it waits for memory.
    pub is_step: bool,
    /// The call's registration with the scheduler. It is `None` once the call has ended.
    running: Option<Running>,
    /// The CPU time at the last tick.
    cpu: Duration,
    memory_bytes: usize,
    /// The part of `memory_bytes` that is for [held](super::held) requests and replies.
    held_bytes: usize,
}

impl Call {
    pub fn new(link: Arc<Link>, limits: Limits, running: Running) -> Call {
        let log = Log(Arc::new(Mutex::new(Lines { left: limits.log_bytes, ..Lines::default() })));
        Call {
            link,
            limits,
            log,
            started: Instant::now(),
            simulated: None,
            shared_memory_bytes: u64::MAX,
            engine_bytes: 0,
            is_step: false,
            running: Some(running),
            cpu: Duration::ZERO,
            memory_bytes: 0,
            held_bytes: 0,
        }
    }

    /// Returns the time since the start, as the guest sees it.
    pub fn elapsed(&self) -> Duration {
        self.link.read_clock(Clock::Elapsed, self.running_time())
    }

    /// Returns the time since the start, without recording or replaying it.
    pub fn running_time(&self) -> Duration {
        self.simulated.as_ref().map_or_else(|| self.started.elapsed(), Simulated::elapsed)
    }

    /// Returns the time since 1970, as the guest sees it.
    pub fn now(&self) -> Duration {
        let real = self.simulated.as_ref().map_or_else(|| self.link.wall_time(), Simulated::now);
        // A script sees only milliseconds, and equal readings take no room on the tape.
        self.link.tape().map_or(real, |mut tape| tape.read(Clock::Wall, Duration::from_millis(real.as_millis() as u64)))
    }

    pub fn fill_random(&mut self, bytes: &mut [u8]) {
        let mut draw = |bytes: &mut [u8]| match &mut self.simulated {
            Some(simulated) => simulated.fill(bytes),
            None => rand::rng().fill_bytes(bytes),
        };
        match self.link.tape() {
            Some(mut tape) => tape.fill(bytes, draw),
            None => draw(bytes),
        }
    }

    /// Returns the wall time that is left, or the failure if there is none.
    pub fn time_left(&self) -> Result<Duration, Failure> {
        time_left(&self.link, self.started, self.limits)
    }

    /// Waits for `time`, unless the call ends first.
    pub fn sleep(&self, time: Duration) -> Result<(), Failure> {
        let start = Instant::now();
        while let Some(left) = time.checked_sub(start.elapsed()) {
            // tidy: sleep because the guest asks for it, or has used its share of the cores
            std::thread::sleep(left.min(self.time_left()?).min(CANCEL_CHECKED_EVERY));
        }
        Ok(())
    }

    fn tick(&mut self) -> Result<(), Failure> {
        let now = cpu_time();
        if now > self.limits.cpu {
            return Err(Failure::Time(format!("the function used more than {:?} of CPU time", self.limits.cpu)));
        }
        let used = now - std::mem::replace(&mut self.cpu, now);
        self.sleep(self.running.as_ref().map_or(Duration::ZERO, |running| running.charge(used, Instant::now())))?;
        self.time_left().map(drop)
    }

    /// Counts the requests and replies that wait outside the guest's memory against the limits.
    pub fn charge_held(&mut self) -> Result<()> {
        let more = self.link.held.bytes().saturating_sub(self.held_bytes);
        self.held_bytes += more;
        if more == 0 { Ok(()) } else { self.grow(more).map(drop) }
    }

    /// Releases the call's share of the cores. This is needed when its wasmtime store is kept for reuse.
    pub fn end(&mut self) {
        self.running = None;
    }

    /// Counts more memory against the limits.
    pub fn grow(&mut self, bytes: usize) -> Result<bool> {
        self.memory_bytes = self.memory_bytes.saturating_add(bytes);
        if self.memory_bytes > self.limits.memory_bytes + self.engine_bytes {
            let mib = self.limits.memory_bytes >> 20;
            return Err(Failure::Limit(format!("the function needs more than its {mib} MiB of memory")).into());
        }
        let total = self.memory_bytes as u64;
        if total > self.shared_memory_bytes / 2 {
            let why = "the function needs more memory than this node has for one call";
            return Err(Failure::Limit(why.into()).into());
        }
        if !self.link.grant.try_use(total) {
            self.wait_for_memory(total)?;
        }
        Ok(true)
    }

    /// Waits until the node has granted `total`. A call gives up after half of its remaining time, so that guests which
    /// wait for each other end soon, and its caller learns why.
    fn wait_for_memory(&self, total: u64) -> Result<(), Failure> {
        let (link, began, wait_max) = (&self.link, Instant::now(), self.time_left()? / 2);
        // Memory grows in small steps, and the surplus saves most of the requests.
        link.ask_for_memory(total + total / 16);
        while !link.grant.try_use(total) {
            let is_late = if self.is_step { link.time_waited() >= STEP_WAIT_MAX } else { began.elapsed() >= wait_max };
            if is_late || link.is_cancelled() {
                return Err(Failure::Limit(MEMORY_IN_USE.into()));
            }
            let start = Instant::now();
            if !link.grant.wait(total, CANCEL_CHECKED_EVERY) {
                return Err(Failure::Limit("the function needs more memory than this node has".into()));
            }
            if self.is_step {
                lock(&link.waits).for_memory += start.elapsed();
            }
        }
        Ok(())
    }
}

impl ResourceLimiter for Call {
    fn memory_growing(&mut self, current: usize, desired: usize, _: Option<usize>) -> Result<bool> {
        self.grow(desired - current)
    }

    fn table_growing(&mut self, current: usize, desired: usize, _: Option<usize>) -> Result<bool> {
        self.grow((desired - current).saturating_mul(size_of::<usize>()))
    }

    fn instances(&self) -> usize {
        PARTS_MAX
    }

    fn tables(&self) -> usize {
        PARTS_MAX
    }

    fn memories(&self) -> usize {
        PARTS_MAX / 8
    }
}

/// Returns a new store that enforces the limits of its [`Call`].
pub fn store<T: AsMut<Call> + 'static>(engine: &Engine, data: T) -> Store<T> {
    let mut store = Store::new(engine, data);
    store.limiter(|data| data.as_mut());
    store.set_epoch_deadline(1);
    store.epoch_deadline_callback(|mut store| {
        store.data_mut().as_mut().tick()?;
        store.data_mut().as_mut().charge_held()?;
        Ok(UpdateDeadline::Continue(1))
    });
    store
}

/// See [`Call::time_left`].
pub fn time_left(link: &Link, started: Instant, limits: Limits) -> Result<Duration, Failure> {
    (limits.wall + link.time_waited()).checked_sub(started.elapsed()).filter(|_| !link.is_cancelled()).ok_or_else(
        || {
            Failure::Time(format!(
                "the function did not finish within its time limit of {:.1} s",
                limits.wall.as_secs_f64()
            ))
        },
    )
}

/// Refuses a request or response that is over the size limits. `what` is its name in the error message.
pub fn check_size(what: &str, limits: Limits, url: &str, headers: &[Header], body: &[u8]) -> Result<(), Failure> {
    let head = url.len() + headers.iter().map(|header| header.name.len() + header.value.len()).sum::<usize>();
    if headers.len() > HEADERS_MAX || head > HEAD_BYTES_MAX {
        return Err(Failure::Limit(format!(
            "{what} may have at most {HEADERS_MAX} headers, and {HEAD_BYTES_MAX} bytes of URL and headers together"
        )));
    }
    if body.len() > limits.body_bytes {
        return Err(too_long(what, limits));
    }
    Ok(())
}

/// Returns the JSON of a call of the catalogue, unless the call is over the size limits. `names` are its other texts.
pub fn json_of_call(limits: Limits, names: &str, body: &[u8]) -> Result<String, Failure> {
    let json = String::from_utf8_lossy(body);
    check_size(
        "the JSON of a call, in which bytes take a third more,",
        for_calls(limits),
        names,
        &[],
        json.as_bytes(),
    )?;
    Ok(json.into_owned())
}

/// Returns the limits that apply to a call of the catalogue.
pub fn for_calls(limits: Limits) -> Limits {
    Limits { body_bytes: CALL_BYTES_MAX, ..limits }
}

pub fn too_long(what: &str, limits: Limits) -> Failure {
    Failure::Limit(format!("{what} is longer than {} bytes", limits.body_bytes))
}

/// Explains why a guest stopped.
pub fn failure(error: Error) -> Failure {
    let cut = |text: &str| text.chars().take(FAILURE_CHARS_MAX).collect();
    match (error.downcast_ref::<Failure>(), error.downcast_ref::<Trap>()) {
        (Some(Failure::Threw(why)), _) => Failure::Threw(cut(why)),
        (Some(Failure::Invalid(why)), _) => Failure::Invalid(cut(why)),
        (Some(failure), _) => failure.clone(),
        (_, Some(Trap::StackOverflow)) => Failure::Limit("the function overflowed its stack".into()),
        _ => Failure::Threw(cut(&error.root_cause().to_string())),
    }
}

/// What a guest has logged.
#[derive(Clone)]
pub struct Log(Arc<Mutex<Lines>>);

#[derive(Default)]
struct Lines {
    entries: Vec<(String, Vec<u8>)>,
    /// Whether the last entry is an unfinished line of a stream.
    is_open: bool,
    left: usize,
    used: usize,
}

impl Log {
    /// Adds one entry, which may span lines.
    pub fn entry(&self, level: &str, text: &[u8]) -> Result<(), Failure> {
        let mut lines = lock(&self.0);
        lines.is_open = false;
        lines.push(level, text)
    }

    /// Adds the output of a stream, with one entry for each line.
    pub fn write(&self, level: &str, bytes: &[u8]) -> Result<(), Failure> {
        let mut lines = lock(&self.0);
        for line in bytes.split_inclusive(|&byte| byte == b'\n') {
            lines.push(level, line.strip_suffix(b"\n").unwrap_or(line))?;
            lines.is_open = !line.ends_with(b"\n");
        }
        Ok(())
    }

    pub fn take(&self) -> Vec<(String, String)> {
        let entries = std::mem::take(&mut lock(&self.0).entries);
        entries.into_iter().map(|(level, text)| (level, String::from_utf8_lossy(&text).into_owned())).collect()
    }
}

impl Lines {
    fn push(&mut self, level: &str, text: &[u8]) -> Result<(), Failure> {
        let (bytes, max) = (text.len() + 1, self.used + self.left);
        if bytes > self.left {
            return Err(Failure::Limit(format!("the function logged more than {} KiB in one call", max >> 10)));
        }
        (self.left, self.used) = (self.left - bytes, self.used + bytes);
        match self.entries.last_mut() {
            Some((last, line)) if self.is_open && last == level => line.extend(text),
            _ => self.entries.push((level.into(), text.into())),
        }
        Ok(())
    }
}
