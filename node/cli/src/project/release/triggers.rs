//! The topics of functions and workflows in a release.
//!
//! | Code that gets a topic | Starts |
//! |---|---|
//! | in place of code in another group | at the topic's end. What the other leaves becomes dead letters |
//! | with the `group` of earlier code, in a rollback, or after a rollback took it | where its group stopped |
//! | otherwise | with the events since the switch began |

use super::report::Report;
use crate::failure::Failure;
use crate::function::trigger::group_of;
use crate::project::Result;
use crate::project::api::{Api, detail};
use crate::project::file::dotted;
use crate::project::kinds::Entry;
use crate::project::plan::{Action, Step};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::time::Duration;
use wire::error::reasons::UPGRADE_PENDING;

/// The keys of an entry through which work starts by itself.
pub const KEYS: [&str; 2] = ["topic", "schedule"];
/// A reservation is tried briefly at first, because the client repeats it until its deadline during an upgrade.
const FIRST_DEADLINE: Duration = Duration::from_secs(3);

pub fn named(value: &Value) -> Option<&str> {
    value.as_str().filter(|name| !name.is_empty())
}

/// Returns the topic that a step's code gets.
pub fn gained(step: &Step) -> Option<&str> {
    named(step.entry.get("topic")).filter(|topic| step.is_change() && step.entry.old("topic") != topic)
}

fn lost(step: &Step) -> Option<&str> {
    named(step.entry.old("topic")).filter(|topic| step.is_change() && step.entry.get("topic") != topic)
}

fn new_group(Step { entry, .. }: &Step) -> String {
    group_of(entry.kind.id, &entry.name[0], entry.get("group"))
}

fn old_group(Step { entry, .. }: &Step) -> String {
    group_of(entry.kind.id, &entry.name[0], entry.old("group"))
}

/// Returns the dead letters of the group that an entry's code will have, or none if the token may not read them.
pub fn dead_letters(api: &Api, code: &Entry) -> Vec<Value> {
    let group = group_of(code.kind.id, &code.name[0], code.get("group"));
    let request = json!({ "topic": code.get("topic"), "group": group });
    api.list("event.DeadLetters", request, "dead_letters").unwrap_or_default()
}

/// Returns whether a topic has no events, or `None` if it cannot be read.
pub fn is_empty(api: &Api, topic: &str) -> Option<bool> {
    let page = api.find("event.Read", json!({ "topic": topic, "limit": 1 }));
    Some(page.ok()?.unwrap_or_default()["events"][0].is_null())
}

/// Sorts code so that the consumers of a new topic are deployed before the changed code that may publish to it. Other
/// new scripts come first, because the consumers may call them. The consumer of a topic in use keeps its place, because
/// it starts at once, and would call code that has not been switched.
pub fn consumers_first(api: &Api, code: &mut [Step]) {
    let new: BTreeSet<String> =
        code.iter().filter_map(gained).filter(|it| is_empty(api, it) != Some(false)).map(String::from).collect();
    if !new.is_empty() {
        code.sort_by_key(|step| match (gained(step), step.action, step.entry.kind.id) {
            (None, Action::Create, "function" | "actor" | "workflow") => 0,
            (Some(topic), ..) if new.contains(topic) => 1,
            _ => 2,
        });
    }
    successors_first(code);
}

/// Lets code keep its topic until the code that takes it over has it, so that no event reaches neither.
pub fn successors_first(steps: &mut [Step]) {
    let topics: BTreeSet<String> = steps.iter().filter_map(gained).map(String::from).collect();
    steps.sort_by_key(|step| lost(step).is_some_and(|topic| topics.contains(topic)));
}

/// Returns the code that loses the topic which `new` gets, unless other code takes over its group.
fn predecessor<'a>(steps: &[&'a Step], new: &Step) -> Option<&'a Step> {
    let topic = Some(gained(new)?);
    let losers = || steps.iter().copied().filter(|old| lost(old) == topic);
    let has_heir = |old: &Step| steps.iter().any(|it| gained(it) == topic && new_group(it) == old_group(old));
    losers().find(|old| old_group(old) == new_group(new)).or_else(|| losers().find(|old| !has_heir(old)))
}

/// Warns of each consumer that replaces another without taking over its group, or that takes the group of one that stays.
pub fn warn(report: &Report, steps: &[Step]) {
    let steps = Vec::from_iter(steps);
    for new in &steps {
        let Some(topic) = gained(new) else { continue };
        let (path, group) = (dotted(&new.entry.path), new_group(new));
        if let Some(old) = predecessor(&steps, new).filter(|old| old_group(old) != group) {
            let (kind, name, from) = (new.entry.kind.id, &new.entry.name[0], old_group(old));
            let key = from.strip_prefix(&format!("{kind}:")).filter(|_| new.restored.is_none());
            let advice = key.map(|key| format!(". A rename with group = \"{key}\" avoids this")).unwrap_or_default();
            let old = dotted(&old.entry.path);
            report.warn(&format!(
                "{path} does not continue where {old} stops, but at the end of the topic {topic}. Events \
                 during the switch can reach both. Those that {old} leaves become dead letters: see `commons {kind} \
                 dead-letters {name} --from {from}`{advice}"
            ));
        }
        let is_rival = |it: &Step| it.entry.path != new.entry.path && it.entry.get("topic") == topic;
        if let Some(other) = steps.iter().find(|it| is_rival(it) && new_group(it) == group) {
            let other = dotted(&other.entry.path);
            report.warn(&format!("{path} and {other} share the group {group}, so only one of them gets its events"));
        }
    }
}

/// A group that a release prepares for new code. The release lists it until it is complete or undone.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub struct Reservation {
    installation: Option<String>,
    topic: String,
    group: String,
}

/// Returns the reservations that steps may make, including those inside installations.
pub fn reservations(steps: &[Step]) -> Vec<Reservation> {
    let mut found = vec![];
    for step in steps {
        if let Some(topic) = gained(step) {
            found.push(Reservation { installation: None, topic: topic.into(), group: new_group(step) });
        }
        for inner in reservations(&step.inner) {
            found.push(Reservation { installation: Some(step.entry.name[0].clone()), ..inner });
        }
    }
    found
}

/// Ends the reservations that are not `wanted`, because the code that stays may do the work for their events.
pub fn cancel(api: &Api, reservations: &[Reservation], wanted: &[Reservation]) -> Result<()> {
    for Reservation { installation, topic, group } in reservations.iter().filter(|it| !wanted.contains(it)) {
        let inside = installation.as_ref().map(|name| api.inside(name));
        try_reserve(inside.as_ref().unwrap_or(api), json!({ "topic": topic, "group": group, "cancel": true }))?;
    }
    Ok(())
}

/// Tells the topics where their new consumers start.
pub fn reserve(api: &Api, report: &Report, steps: &[&Step]) -> Result<()> {
    for new in steps {
        let Some(topic) = gained(new) else { continue };
        let mut request = json!({ "topic": topic, "group": new_group(new) });
        match predecessor(steps, new).map(old_group) {
            Some(old) if old == new_group(new) => continue,
            Some(old) => request["replaces"] = old.into(),
            None => request["resume"] = (new.restored.is_some() || named(new.entry.get("group")).is_some()).into(),
        }
        if let Some(why) = try_reserve(api, request)? {
            let path = dotted(&new.entry.path);
            report.warn(&format!("{path} can miss events of the topic {topic}, which cannot be reserved: {why}"));
        }
    }
    Ok(())
}

/// Lets the consumers that a rollback or a failed push takes away continue when they are pushed again.
pub fn keep_positions(api: &Api, report: &Report, steps: &[&Step]) -> Result<()> {
    for old in steps {
        let Some(topic) = lost(old) else { continue };
        let request = json!({ "topic": topic, "group": old_group(old), "cancel": true, "resume": true });
        if let Some(why) = try_reserve(api, request)? {
            report.warn(&format!("{} loses its position in the topic {topic}: {why}", dotted(&old.entry.path)));
        }
    }
    Ok(())
}

/// Calls `event.ReserveTrigger`, and returns the reason if it is not offered.
fn try_reserve(api: &Api, request: Value) -> Result<Option<String>> {
    let call = |api: &Api| match api.call("event.ReserveTrigger", request.clone()) {
        Err(why) if is_not_offered(&why) => Ok(Some(detail(&why))),
        result => result.map(|_| None),
    };
    call(&api.with_deadline(FIRST_DEADLINE)).or_else(|_| call(api))
}

/// Returns whether the token, the account's quota or the cluster's release does not allow a call. A push that worked
/// before there were reservations must still work then.
fn is_not_offered(why: &Failure) -> bool {
    let Failure::Call(client::Error::Answered(error)) = why else { return false };
    error.code < 500 || error.code == 507 || error.is(&UPGRADE_PENDING)
}
