//! Limits on the work that actors do on this node. The limits exist only for fairness, and safety never depends on
//! them.

use crate::api::runs::workflow_name;
use sdk::prelude::*;
use service_support_guest::gateway::{Gateway, GuestCall, SharedGateway};
use service_support_guest::reasons::{ENGINE_DOWN, TOO_BUSY};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// How many jobs of one kind an account may run on a node. All accounts and services share the node's 256 jobs.
const JOBS_MAX: u32 = 40;

/// A kind of work, which is counted separately for each account.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Work {
    /// A job that runs an actor's code to handle its messages.
    Run,
    /// A job that calls a service.
    Call,
    /// A job that runs a step of a workflow.
    Step,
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
    let (counts, key) = (cx.node_context().resources().get_or_default::<Counts>(), (cx.account(), work));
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
