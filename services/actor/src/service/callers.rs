//! The callers that wait for each actor on this node.
//!
//! Only the caller with the earliest message watches the actor's rows. The others sleep until a runner on this node hands
//! them a committed result, or until their message is the earliest. A lost notice only causes a delay.

use crate::api::*;
use futures::StreamExt;
use futures::channel::mpsc::{UnboundedReceiver, UnboundedSender, unbounded};
use sdk::prelude::*;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

/// What a waiting caller is told.
pub enum Notice {
    /// Its message's turn has been committed.
    Handled(Box<Outcome>),
    /// It must watch the actor's rows from now on.
    Watch,
}

/// An account and an actor's entity.
type Key = (Arc<str>, String);

#[derive(Default)]
struct Callers(Mutex<BTreeMap<Key, Vec<Waiting>>>);

struct Waiting {
    /// The message's id, once it is stored.
    id: String,
    /// The message's position. Until it is stored, that is 0 for a caller who may run ahead, and otherwise unknown.
    position: Option<u64>,
    is_watching: bool,
    notices: UnboundedSender<Notice>,
}

impl Waiting {
    fn wake(&mut self) {
        if !self.id.is_empty() && !std::mem::replace(&mut self.is_watching, true) {
            let _ = self.notices.unbounded_send(Notice::Watch);
        }
    }
}

impl Callers {
    /// Changes an actor's callers, and then wakes the one with the earliest message.
    fn change<T>(&self, key: &Key, change: impl FnOnce(&mut Vec<Waiting>) -> T) -> T {
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let callers = match all.get_mut(key) {
            Some(callers) => callers,
            None => all.entry(key.clone()).or_default(),
        };
        let result = change(callers);
        match callers.iter_mut().min_by_key(|caller| caller.position.unwrap_or(u64::MAX)) {
            Some(first) => first.wake(),
            None => drop(all.remove(key)),
        }
        result
    }
}

/// Gives the outcomes of a committed turn to their callers.
pub fn hand_out(cx: &Cx, entity: String, outcomes: Vec<Outcome>) {
    cx.node_context().resources().get_or_default::<Callers>().change(&(cx.account(), entity), |callers| {
        for outcome in outcomes.into_iter().filter(|outcome| !outcome.id.is_empty()) {
            if let Some(at) = callers.iter().position(|caller| caller.id == outcome.id) {
                let _ = callers.remove(at).notices.unbounded_send(Notice::Handled(Box::new(outcome)));
            }
        }
    });
}

/// Counts a caller as waiting until it is dropped.
pub struct Place {
    /// Whether no other caller was waiting when this one came.
    pub is_alone: bool,
    callers: Arc<Callers>,
    key: Key,
    notices: UnboundedReceiver<Notice>,
    /// Identifies the caller, and keeps its channel open.
    sender: UnboundedSender<Notice>,
}

impl Place {
    pub fn new(cx: &Cx, entity: &str) -> Place {
        let callers = cx.node_context().resources().get_or_default::<Callers>();
        let ((sender, notices), key) = (unbounded(), (cx.account(), entity.to_string()));
        let is_alone = callers.change(&key, |callers| {
            let position = callers.is_empty().then_some(0);
            callers.push(Waiting { id: String::new(), position, is_watching: false, notices: sender.clone() });
            position.is_some()
        });
        Place { is_alone, callers, key, notices, sender }
    }

    /// Records where the caller's message is stored. If it is the earliest, the caller gets [`Notice::Watch`].
    pub fn set(&self, posted: &Posted) {
        self.callers.change(&self.key, |callers| {
            if let Some(own) = callers.iter_mut().find(|caller| caller.notices.same_receiver(&self.sender)) {
                (own.id, own.position, own.is_watching) = (posted.id.clone(), Some(posted.position), false);
            }
        });
    }

    /// Wakes the callers of the messages before `position`, which another node may have handled.
    pub fn wake_before(&self, position: u64) {
        self.callers.change(&self.key, |callers| {
            callers.iter_mut().filter(|caller| caller.position < Some(position)).for_each(Waiting::wake);
        });
    }

    pub async fn next(&mut self) -> Notice {
        self.notices.next().await.unwrap_or(Notice::Watch)
    }

    /// Waits until a runner on this node has committed the message's turn.
    pub async fn outcome(&mut self) -> Outcome {
        loop {
            if let Notice::Handled(outcome) = self.next().await {
                return *outcome;
            }
        }
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        self.callers.change(&self.key, |callers| callers.retain(|caller| !caller.notices.same_receiver(&self.sender)));
    }
}
