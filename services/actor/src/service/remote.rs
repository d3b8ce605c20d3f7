//! Finds another node at which a worker is asking for turns, and passes a reserved turn to it (P42).
//!
//! A node with workers runs a *listener* for their class, which is a task with a random id. A reservation is sent once,
//! to one listener, whose node then offers the turn as if the call had arrived there.

use super::inbox::PICKUP;
use super::mutants::Mutant;
use super::ready;
use super::rows::{split, within};
use crate::api::*;
use futures::FutureExt;
use sdk::prelude::*;
use sdk::{Bus, trace};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

/// The bus to the listeners, with one topic for each class.
static REQUESTS: Bus<Note> = Bus::new("actor-turns");
/// The bus on which listeners answer with their ids, with one topic for each class and asking node.
static ANSWERS: Bus<u64> = Bus::new("actor-workers");

/// How long a node does not ask again after no listener has answered.
const NONE_FOR: Duration = Duration::from_secs(1);
/// How much longer it remembers that no listener has answered.
const FAILURE_KEPT: Duration = Duration::from_secs(60);
/// A listener also serves the calls of `Take` that end this much later than the one that started it.
const SHARED_FOR: Duration = Duration::from_secs(10);
/// How much longer a listener runs, for the reservations that are on their way to it.
const GRACE: Duration = Duration::from_secs(5);

/// A message to the listeners of a class. Add variants only at the end.
#[derive(Serialize, Deserialize)]
enum Note {
    /// Each listener with a free worker must answer on this topic.
    Find(String),
    Offer {
        listener: u64,
        entity: String,
        revision: String,
    },
}

/// What a node knows about listeners, by account and class.
#[derive(Default)]
struct Classes(Mutex<BTreeMap<(Arc<str>, String), Listeners>>);

#[derive(Default)]
struct Listeners {
    /// This node's newest listener. Older ones no longer answer.
    own: u64,
    own_until: Time,
    /// The result of the last search.
    found: Option<u64>,
    found_until: Time,
}

impl Listeners {
    /// Returns whether the last search was recent and found nobody.
    fn has_failed(&self, now: Time) -> bool {
        self.found.is_none() && now < self.found_until.plus(FAILURE_KEPT)
    }
}

fn with_listeners<T>(cx: &Cx, class: &str, change: impl FnOnce(&mut Listeners, Time) -> T) -> T {
    let classes = cx.node_context().resources().get_or_default::<Classes>();
    let (key, now) = ((cx.account(), class.to_string()), cx.node_context().now());
    let mut all = classes.0.lock().unwrap_or_else(PoisonError::into_inner);
    if !all.contains_key(&key) {
        all.retain(|_, known| now < known.own_until || now < known.found_until || known.has_failed(now));
    }
    change(all.entry(key).or_default(), now)
}

/// Returns a listener that has just reported a free worker, unless the call has too little time to look for one.
///
/// A search that finds nobody takes all of [`PICKUP`], so calls do not wait for the searches that follow it.
pub async fn find(cx: &Cx, class: &str) -> Option<u64> {
    let has_time = cx.time_left().is_some_and(|left| left > 4 * PICKUP);
    let (found, is_current, has_failed) = with_listeners(cx, class, |known, now| {
        let (is_current, has_failed) = (now < known.found_until, known.has_failed(now));
        if has_time && has_failed && !is_current {
            known.found_until = now.plus(NONE_FOR);
        }
        (known.found, is_current, has_failed)
    });
    if is_current || !has_time {
        return found.filter(|_| is_current);
    }
    if !has_failed {
        return search(cx, class).await;
    }
    let class = class.to_string();
    cx.spawn(GRACE, move |cx: Cx| async move { Ok(search(&cx, &class).await) }).now_or_never();
    None
}

/// Asks the other nodes for a free worker, and remembers the result.
async fn search(cx: &Cx, class: &str) -> Option<u64> {
    let search = async {
        let topic = format!("{class}/{}", cx.node_context().node());
        let mut answers = cx.listen(&ANSWERS, &topic).await.ok()?;
        send(cx, class.into(), Note::Find(topic));
        answers.next().await.ok()
    };
    let found = within(cx, PICKUP, search).await.flatten();
    let valid_for = if found.is_some() { PICKUP } else { NONE_FOR };
    with_listeners(cx, class, |known, now| (known.found, known.found_until) = (found, now.plus(valid_for)));
    found
}

/// Leaves the reserved turn of one message to `listener`.
pub fn offer(cx: &Cx, listener: u64, entity: String, revision: String) {
    send(cx, split(&entity).0.into(), Note::Offer { listener, entity, revision });
}

/// Publishes in a task of its own, because publishing waits for the slowest node.
fn send(cx: &Cx, class: String, note: Note) {
    cx.spawn(GRACE, move |cx: Cx| async move { cx.publish(&REQUESTS, &class, &note).await }).now_or_never();
}

/// Makes sure that this node has a listener for as long as the current call of `Take` can last.
pub fn start_listener(cx: &Cx, class: &str) {
    let Some(left) = cx.time_left() else { return };
    let is_needed = with_listeners(cx, class, |known, now| {
        let is_needed = known.own_until < now.plus(left);
        if is_needed {
            known.own_until = now.plus(left + SHARED_FOR);
        }
        is_needed
    });
    if is_needed {
        let class = class.to_string();
        let task = move |cx: Cx| trace::within(trace::NONE, listen(cx, class).boxed());
        cx.spawn(SHARED_FOR + GRACE, task).now_or_never();
    }
}

/// Serves other nodes until the task's deadline.
async fn listen(cx: Cx, class: String) -> Result<()> {
    let id = u64::from_le_bytes(cx.node_context().random::<8>());
    let mut requests = cx.listen(&REQUESTS, &class).await?;
    with_listeners(&cx, &class, |known, _| known.own = id);
    let is_free = || with_listeners(&cx, &class, |known, _| known.own == id) && ready::has_workers(&cx, &class);
    loop {
        match requests.next().await? {
            Note::Find(topic) if is_free() => {
                cx.spawn(GRACE, move |cx: Cx| async move { cx.publish(&ANSWERS, &topic, &id).await }).now_or_never();
            }
            Note::Offer { listener, entity, revision } if listener == id || Mutant::OfferOnEveryNode.is_on() => {
                ready::offer_in_task(&cx, entity, Reserved { revision, messages: 1 });
            }
            _ => {}
        }
    }
}
