//! Limits on the work that actors do on this node. The limits exist only for fairness, and safety never depends on
//! them.

use super::rows::within;
use crate::api::runs::workflow_name;
use guest::engine::slots::{Place, Pool};
use guest::gateway::{Gateway, GuestCall, SharedGateway};
use guest::reasons::{ENGINE_DOWN, TOO_BUSY};
use sdk::memory::WorkMemory;
use sdk::prelude::*;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;

/// How many jobs of one kind an account may run on a node. All accounts share the node's 2,048 jobs of actors.
const JOBS_MAX: u32 = 40;
/// How many steps of an account, and of all accounts, wait on a node for a place, and for how long. The jobs of further
/// steps are postponed.
const WAITING_STEPS_MAX: (usize, usize) = (64, 512);
const STEP_WAIT: Duration = Duration::from_secs(300);
/// The node holds several copies of a history, so this much of one counts like a small script.
const HISTORY_PLACE_BYTES: usize = 640 << 10;

/// A kind of work, which is counted separately for each account.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Work {
    /// A job that runs an actor's code to handle its messages.
    Run,
    /// A job that calls a service.
    Call,
    /// A task that goes on if its caller leaves.
    Caller,
    /// A runner of the actor with this entity key.
    Turn(String),
}

type Key = (Arc<str>, Work);

/// The work in progress on a node.
#[derive(Default)]
struct Counts(Mutex<BTreeMap<Key, u32>>);

/// A guard that counts one piece of work as in progress until the guard is dropped.
pub struct Running(Arc<Counts>, Key);

impl Counts {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<Key, u32>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        let mut counts = self.0.lock();
        if let Some(count) = counts.remove(&self.1).filter(|count| *count > 1) {
            counts.insert(self.1.clone(), count - 1);
        }
    }
}

/// Counts `work` as in progress. Returns `None` if the account already has `max` such tasks in progress on this node.
pub fn enter(cx: &Cx, work: Work, max: u32) -> Option<Running> {
    let mut account = cx.account();
    // Installations share the limits of their host, but have their own actors.
    if let Some((host, _)) = wire::installation::split(&account).filter(|_| !matches!(work, Work::Turn(_))) {
        account = host.into();
    }
    let (counts, key) = (cx.node_context().resources().get_or_default::<Counts>(), (account, work));
    {
        let mut all = counts.lock();
        let count = all.entry(key.clone()).or_default();
        if *count >= max {
            return None;
        }
        *count += 1;
    }
    Some(Running(counts, key))
}

/// Counts a job as in progress. If the account is at its limit, this fails so that the job is retried later.
pub fn enter_job(cx: &Cx, work: Work) -> Result<Running> {
    enter(cx, work, JOBS_MAX).ok_or_else(|| TOO_BUSY.refuse("too many of the account's actors are busy on this node"))
}

/// The places of the steps that are in progress on a node, and of those that wait for one.
#[derive(Default)]
struct Steps(OnceLock<(Pool, Pool)>);

/// Waits until a step may begin on this node. Returns `None` if it should try again later.
pub async fn enter_step(cx: &Cx) -> Option<Place> {
    let (steps, account) = (cx.node_context().resources().get_or_default::<Steps>(), cx.account());
    let (places, queue) = steps.0.get_or_init(|| {
        (Pool::for_steps(WorkMemory::of(cx).work_bytes()), Pool::new(WAITING_STEPS_MAX.0, WAITING_STEPS_MAX.1))
    });
    if let Some(place) = places.try_take(&account) {
        return Some(place);
    }
    let _waiting = queue.try_take(&account)?;
    within(cx, STEP_WAIT, places.take(&account)).await
}

/// Bounds the memory of the long histories that running steps hold on a node.
#[derive(Default)]
struct Histories(OnceLock<Pool>);

/// Counts the history of a step as held. If there is no room, this fails so that the step is tried later.
pub fn hold_history(cx: &Cx, bytes: usize) -> Result<Vec<Place>> {
    let (histories, account) = (cx.node_context().resources().get_or_default::<Histories>(), cx.account());
    let pool = histories.0.get_or_init(|| Pool::for_steps(WorkMemory::of(cx).work_bytes()));
    let places: Option<_> = (0..bytes / HISTORY_PLACE_BYTES).map(|_| pool.try_take(&account)).collect();
    places.ok_or_else(|| TOO_BUSY.refuse("too many steps with long histories are running on this node"))
}

/// Charges the account's quotas for a turn that a job runs, as if it were a call of `actor.Send`.
pub async fn admit_turn(cx: &Cx, class: &str) -> Result<()> {
    let call = GuestCall { service: "actor".into(), endpoint: "Send".into(), ..guest_call(cx, class) };
    gateway(cx)?.admit(call).await
}

pub fn label(class: &str) -> String {
    if workflow_name(class).is_some() { class.into() } else { format!("actor:{class}") }
}

pub fn guest_call(cx: &Cx, class: &str) -> GuestCall {
    let (account, time) = (cx.account().to_string(), Duration::from_secs(5));
    GuestCall { account, guest: label(class), depth: 1, time, ..GuestCall::default() }
}

pub fn gateway(cx: &Cx) -> Result<Arc<dyn Gateway>> {
    let shared = cx.node_context().resource::<SharedGateway>();
    shared.map(|shared| shared.0.clone()).ok_or_else(|| ENGINE_DOWN.refuse("this node cannot run actors"))
}
