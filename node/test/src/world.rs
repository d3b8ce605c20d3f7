//! The simulated cluster of one run: its clock, its shards, and the delays and faults that its tasks meet.

use super::chance::{Chance, Fault};
use super::executor::{Executor, Role, lock};
use super::findings::Findings;
use super::shards::{Shards, Stored};
use super::timeline::Timeline;
use futures::channel::{mpsc, oneshot};
use guest::engine::SharedEngine;
use guest::engine::slots::Slots;
use node_egress::Permits;
use node_server::accounts::installations::Installations;
use node_server::ingress::Catalogue;
use sdk::runtime::{Due, Stamps};
use sdk::{Fetch, Fetched, Resources, Service, Time};
use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::atomic::AtomicUsize;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};
use std::time::{Duration, Instant};

/// The clock starts at 2030-01-01T00:00:00Z.
const START: Time = wire::Rfc3339(1_893_456_000 * SECOND_NS);
const SECOND_NS: i64 = 1_000_000_000;
/// After a fault, [`World::settle`] waits for the timers that are due within this time. They include the expiry of a
/// job's lease and the first retries.
const RECOVERY: Duration = Duration::from_secs(30);
/// [`World::settle`] always waits for a job retry that is due within this time, such as the retry of a job that found
/// its actor busy.
const JOB_RETRY: Duration = Duration::from_secs(2);
/// [`World::settle`] gives up after this time, because the application may never be idle.
const SETTLING_MAX: Duration = Duration::from_secs(120);
/// The longest that a call is delayed so that it races with a timer. A client's timeout is longer than this.
const MEETING_MAX: Duration = Duration::from_secs(5);
/// The endpoint of the timer that starts the embedding of texts.
const VECTOR_TIMER: &str = "UpdateVectors";
/// The endpoint of the timer that starts a job, or ends its lease.
pub(super) const JOB_TIMER: &str = "~Job";
const TIMER_POLL: Duration = Duration::from_millis(5);

/// The services and the script engine, which all runs of the tests share.
pub struct Program {
    pub services: BTreeMap<&'static str, Arc<Service>>,
    pub catalogue: Catalogue,
    pub engine: SharedEngine,
    /// The runtime on which the engine talks to its process.
    pub runtime: Arc<tokio::runtime::Runtime>,
}

/// The state from which a run starts.
#[derive(Clone)]
pub struct Snapshot {
    pub(super) stored: Stored,
    now: Time,
    code: BTreeMap<String, Arc<Vec<u8>>>,
}

impl Default for Snapshot {
    fn default() -> Snapshot {
        Snapshot { stored: Stored::default(), now: START, code: BTreeMap::new() }
    }
}

/// A request to an outside server, the name of its method, and where its answer goes.
pub type Outbound = (Fetch, String, oneshot::Sender<Result<Fetched, String>>);

#[derive(Clone)]
pub struct World(Arc<Parts>);

pub struct Parts {
    pub program: Arc<Program>,
    pub executor: Executor,
    pub shards: Mutex<Shards>,
    pub timeline: Mutex<Timeline>,
    pub resources: Mutex<Resources>,
    pub stamps: Stamps,
    /// The code of guests by its digest.
    pub code: Mutex<BTreeMap<String, Arc<Vec<u8>>>>,
    /// The number of guests that are running.
    pub guests: AtomicUsize,
    /// Where outbound requests go. It is unset while the project is being loaded.
    pub outside: OnceLock<mpsc::UnboundedSender<Outbound>>,
    /// The script engine's error, if it has failed. The result of the run is then invalid.
    pub broken: OnceLock<String>,
    /// The installed packages, unless they may have changed since they were last read.
    pub installations: Mutex<Option<Arc<Installations>>>,
    pub findings: Mutex<Findings>,
    /// The node's limits on guests and on their connections, which only a strict test applies.
    pub slots: Slots,
    pub permits: Permits,
    /// The service that has an outage, and when that ends.
    pub outage: Mutex<(String, Time)>,
    /// The next timer of the script whose requests are being polled, which may be the timeout of its fetch.
    pub script_timer: Mutex<Option<Time>>,
    chance: Mutex<Chance>,
    /// The real instant that corresponds to the start of the virtual clock. Deadlines are computed from it.
    began: Instant,
    recovered_at: Mutex<Time>,
    /// The number that was given to the most recent client call or job attempt.
    last_task: Mutex<u64>,
}

impl Deref for World {
    type Target = Parts;

    fn deref(&self) -> &Parts {
        &self.0
    }
}

impl World {
    /// Returns a cluster whose shards have not run yet.
    pub(super) fn new(program: &Arc<Program>, Snapshot { stored, now, code }: Snapshot, chance: Chance) -> World {
        World(Arc::new(Parts {
            program: program.clone(),
            executor: Executor::new(now),
            shards: Mutex::new(Shards::new(stored)),
            timeline: Mutex::default(),
            resources: Mutex::new(super::model::resources()),
            stamps: Stamps::default(),
            code: Mutex::new(code),
            guests: AtomicUsize::new(0),
            outside: OnceLock::new(),
            broken: OnceLock::new(),
            installations: Mutex::default(),
            findings: Mutex::default(),
            slots: Slots::default(),
            permits: Permits::for_scripts(),
            outage: Mutex::default(),
            script_timer: Mutex::default(),
            chance: Mutex::new(chance),
            began: Instant::now(),
            recovered_at: Mutex::new(now),
            last_task: Mutex::new(0),
        }))
    }

    pub fn snapshot(&self) -> Snapshot {
        let now = wire::Rfc3339((self.executor.now().0 / SECOND_NS + 1) * SECOND_NS);
        Snapshot { stored: lock(&self.shards).stored.clone(), now, code: lock(&self.code).clone() }
    }

    /// Stops the guests, and drops the tasks and resources that refer to the world.
    pub fn stop(&self) {
        self.executor.clear();
        *lock(&self.resources) = Resources::default();
    }

    pub fn chance(&self) -> MutexGuard<'_, Chance> {
        lock(&self.chance)
    }

    /// Returns the virtual time as an `Instant`, for use in deadlines.
    pub fn instant(&self) -> Instant {
        self.began + self.executor.elapsed()
    }

    pub fn next_task(&self) -> u64 {
        let mut last = lock(&self.last_task);
        *last += 1;
        *last
    }

    /// Adds a line to the timeline.
    pub fn note(&self, text: &str) {
        lock(&self.timeline).add(self.executor.elapsed(), &self.executor.label(), text, false);
    }

    pub fn note_fault(&self, text: &str) {
        lock(&self.timeline).add(self.executor.elapsed(), &self.executor.label(), text, true);
    }

    /// Returns whether to inject `fault` here. If so, the caller must add it to the timeline.
    pub fn strikes(&self, fault: Fault) -> bool {
        let strikes = self.chance().strikes(fault);
        use Fault::{CallerLeaves, Delay, DelayToTimer, EarlyRetry, LostReply, Redeploy};
        if strikes && !matches!(fault, LostReply | EarlyRetry | Delay | DelayToTimer | CallerLeaves | Redeploy) {
            self.recover_after(Duration::ZERO);
        }
        strikes
    }

    /// Makes [`World::settle`] wait for the recovery from a fault that lasts for `time`.
    pub fn recover_after(&self, time: Duration) {
        let mut recovered_at = lock(&self.recovered_at);
        *recovered_at = self.executor.now().plus(time + RECOVERY).max(*recovered_at);
    }

    pub fn is_strict(&self) -> bool {
        self.chance().is_strict
    }

    /// Sleeps for the duration of one network hop between nodes.
    pub async fn hop(&self) {
        if !self.executor.has_role(Role::Observer) {
            let time = self.chance().hop();
            self.executor.sleep(time).await;
        }
    }

    /// Sleeps for a random time of up to about the duration of a call.
    pub async fn jitter(&self) {
        let time = self.chance().jitter();
        self.executor.sleep(time).await;
    }

    /// May inject a fault that delays a client's call until the next timer is due, so that the two race. Random delays
    /// alone would seldom cause that race.
    pub async fn meet_timer(&self) {
        let now = self.executor.now();
        let is_ahead = |one: &Due| one.due > now.plus(TIMER_POLL) && one.timer.endpoint != JOB_TIMER;
        let next = self.first_timer(now.plus(MEETING_MAX), is_ahead);
        if let Some(due) = next.filter(|_| self.strikes(Fault::DelayToTimer)) {
            let time = now.until(due);
            self.note_fault(&format!("the call is held up for {:.1} s, until a timer is due", time.as_secs_f64()));
            self.executor.sleep(time).await;
        }
    }

    /// Sleeps for one network hop, which a fault may prolong. `what` names the delayed item in the timeline.
    pub async fn travel(&self, what: impl FnOnce() -> String) {
        if self.strikes(Fault::Delay) {
            let time = self.chance().delay();
            self.note_fault(&format!("{} is held up for {:.1} s", what(), time.as_secs_f64()));
            self.executor.sleep(time).await;
        }
        self.hop().await;
    }

    /// May inject `fault`, which kills the node of the running task. In that case this function never returns.
    pub async fn survive(&self, fault: Fault, when: impl FnOnce() -> String) {
        if self.executor.has_role(Role::OnNode) && self.strikes(fault) {
            self.note_fault(&format!("the node dies {}", when()));
            self.executor.interrupt().await;
        }
    }

    /// Waits until nothing is in flight, and the cluster has recovered from its faults.
    pub async fn settle(&self) {
        let settling = async {
            loop {
                self.executor.idle().await;
                let Some(due) = self.first_awaited_timer() else { return };
                self.executor.sleep(self.executor.now().until(due) + TIMER_POLL).await;
            }
        };
        let (mut settling, mut time) = (std::pin::pin!(settling), SETTLING_MAX);
        while self.executor.timeout(time, &mut settling).await.is_none() {
            // A stall can last as long as a step may.
            time = self.executor.now().until(*lock(&self.recovered_at));
            if time.is_zero() {
                return self.note("the test continues, although the application is still busy");
            }
        }
    }

    fn first_awaited_timer(&self) -> Option<Time> {
        let now = self.executor.now();
        let all_until = now.max(*lock(&self.recovered_at));
        let is_awaited = |one: &Due| one.due <= all_until || [JOB_TIMER, VECTOR_TIMER].contains(&&*one.timer.endpoint);
        self.first_timer(all_until.max(now.plus(JOB_RETRY)), is_awaited)
    }

    /// Returns the due time of the first timer that `is_wanted` selects, unless that is later than `until`.
    fn first_timer(&self, until: Time, is_wanted: impl Fn(&Due) -> bool) -> Option<Time> {
        let shards = lock(&self.shards);
        let timers = shards.stored.used.iter().flat_map(|address| shards.timers(*address, until));
        timers.filter(is_wanted).map(|one| one.due).min()
    }
}
