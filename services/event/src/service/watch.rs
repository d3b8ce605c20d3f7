//! Notifies a function or a workflow when its topic has a new event, so that it need not poll or keep a stream open.

use super::log::TOPIC;
use super::positions::JUMPS;
use crate::api::*;
use sdk::prelude::*;
use std::time::Duration;

/// The functions that wait for the topic's next event. Each is woken once, and registers again when it has caught up.
pub static WATCHERS: Row<Vec<String>> = Row::new("watchers").large().expiring();
const TRIGGERS_REMEMBERED: Duration = Duration::from_secs(3600);

/// A copy of the `function` service's `Wake` request, which cannot be imported because that service depends on this
/// one. Messages are JSON, so the copy is compatible.
mod function {
    wire::endpoints! { function:
        internal Command Wake(WakeRequest) -> super::LeaveResponse, key name;
    }

    wire::api_types! {
        pub struct WakeRequest {
            pub name: String,
        }
    }

    // Only the request type is needed here. This line marks the generated `endpoints` function as used.
    const _: fn() -> Vec<wire::Endpoint> = endpoints;
}

/// A copy of the `workflow` service's `Wake` request, which cannot be imported because that service depends on this
/// one.
mod workflow {
    wire::endpoints! { workflow:
        internal Command Wake(WakeRequest) -> super::LeaveResponse, key name;
    }

    wire::api_types! {
        pub struct WakeRequest {
            pub name: String,
        }
    }

    const _: fn() -> Vec<wire::Endpoint> = endpoints;
}

pub fn watch(tx: &mut Tx, req: WatchRequest) -> Result<LeaveResponse> {
    let log = tx.get_or_default(&TOPIC)?;
    let has_events = log.first < log.next && tx.get_or_default(&JUMPS)?.seq(req.after) + 1 < log.next;
    wake_or_register(tx, req.function, has_events).map(|()| LeaveResponse {})
}

/// Returns the name that the consumer of a trigger has among the watchers.
pub fn watcher_of(consumer: &str) -> String {
    consumer.strip_prefix("function:").unwrap_or(consumer).into()
}

/// Wakes a watcher now if it has events, and otherwise at the next one.
pub fn wake_or_register(tx: &mut Tx, watcher: String, has_events: bool) -> Result<()> {
    let mut watchers = tx.get_or_default(&WATCHERS)?;
    if has_events {
        if watchers.is_empty() {
            remember_triggers(tx)?;
        }
        wake(tx, watcher)?;
    } else if !watchers.contains(&watcher) {
        watchers.push(watcher);
        tx.put(&WATCHERS, &watchers)?;
    }
    Ok(())
}

pub fn unregister(tx: &mut Tx, watcher: &str) -> Result<()> {
    let mut watchers = tx.get_or_default(&WATCHERS)?;
    watchers.retain(|other| other != watcher);
    if watchers.is_empty() { remember_triggers(tx) } else { tx.put(&WATCHERS, &watchers) }
}

/// Wakes the functions that watch this topic, and clears the list of watchers. Returns whether the topic has had any
/// lately, because a trigger that is busy is not on the list.
pub fn wake_all(tx: &mut Tx) -> Result<bool> {
    let Some(watchers) = tx.get(&WATCHERS)? else { return Ok(false) };
    if !watchers.is_empty() {
        remember_triggers(tx)?;
    }
    watchers.into_iter().try_for_each(|name| wake(tx, name)).map(|()| true)
}

/// Stores an empty list of watchers for a while.
fn remember_triggers(tx: &mut Tx) -> Result<()> {
    tx.put_until(&WATCHERS, &vec![], tx.now().plus(TRIGGERS_REMEMBERED))
}

pub fn wake(tx: &mut Tx, name: String) -> Result<()> {
    match name.strip_prefix(WORKFLOW_WATCHER) {
        Some(name) => tx.send(workflow::WakeRequest::default().name(name.into()))?.or_parked(),
        None => tx.send(function::WakeRequest::default().name(name))?.or_parked(),
    }
    Ok(())
}
