//! The topics of functions and workflows in a release.
//!
//! | Code that gets a topic | Starts |
//! |---|---|
//! | with the `group` of earlier code | where that code stops, unless a rollback takes the topic from another group |
//! | in place of code in another group | at the topic's end. What the other leaves becomes dead letters |
//! | back, in a rollback | where it stopped |
//! | otherwise | with the events since the switch began |

use super::report::Report;
use crate::failure::Failure;
use crate::function::trigger::group_of;
use crate::project::Result;
use crate::project::api::{Api, detail, items};
use crate::project::file::dotted;
use crate::project::kinds::Entry;
use crate::project::plan::{Action, Step};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use wire::error::reasons::UPGRADE_PENDING;

/// The keys of an entry through which work starts by itself.
pub const KEYS: [&str; 2] = ["topic", "schedule"];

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

/// Returns whether a rollback brings back code that has a `group`, after another group has done its work. It must not
/// continue where it stopped.
fn was_replaced(steps: &[&Step], new: &Step) -> bool {
    let is_other = |old: &Step| old_group(old) != new_group(new);
    new.restored.is_some() && names_group(new) && predecessor(steps, new).is_some_and(is_other)
}

fn names_group(step: &Step) -> bool {
    named(step.entry.get("group")).is_some()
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
            let resumes = names_group(new) && new.restored.is_none();
            let unless = if resumes { format!(", unless {group} still has a position") } else { String::new() };
            report.warn(&format!(
                "{path} does not continue where {old} stops, but at the end of the topic {topic}{unless}. Events \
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

/// Has the topics collect events for their new consumers. If `is_after_failure`, it also ends the reservations that an
/// unfinished release has left, because the code that stayed may have done the work for those events.
pub fn reserve(api: &Api, report: &Report, steps: &[&Step], is_after_failure: bool) -> Result<()> {
    let mut reserved = vec![];
    for new in steps.iter().filter(|new| predecessor(steps, new).is_none() || was_replaced(steps, new)) {
        let Some(topic) = gained(new) else { continue };
        let resume = (new.restored.is_some() || names_group(new)) && !was_replaced(steps, new);
        match reserve_one(api, topic, new, resume) {
            Ok(()) => reserved.push(json!([topic, new_group(new)])),
            Err(why) if !is_not_offered(&why) => return Err(why),
            Err(why) if new.restored.is_some() || may_publish(api, steps, new, topic) => report.warn(&format!(
                "{} starts at the end of the topic {topic}, and can miss events, because they cannot be reserved: {}",
                dotted(&new.entry.path),
                detail(&why)
            )),
            Err(_) => {}
        }
    }
    let cancelled = if is_after_failure { cancel_reservations(api, &reserved) } else { Ok(()) };
    cancelled.or_else(|why| if is_not_offered(&why) { Ok(()) } else { Err(why) })
}

fn reserve_one(api: &Api, topic: &str, new: &Step, resume: bool) -> Result<()> {
    // Ask first, because the client would retry the cluster's own refusal until its deadline.
    if api.call("event.Groups", json!({ "topic": topic, "triggers": true }))?["triggers"] != true {
        return Err(client::Error::Answered(UPGRADE_PENDING.refuse("a node runs an older release")).into());
    }
    api.call("event.ReserveTrigger", json!({ "topic": topic, "group": new_group(new), "resume": resume })).map(drop)
}

fn cancel_reservations(api: &Api, kept: &[Value]) -> Result<()> {
    for topic in api.names("event.Topics", json!({ "include_empty": true }), "topics")? {
        let groups = api.call("event.Groups", json!({ "topic": topic, "triggers": true }))?;
        for group in items(&groups["groups"]).filter(|group| group["reserved"] == true) {
            if !kept.contains(&json!([topic, group["name"]])) {
                api.call("event.ReserveTrigger", json!({ "topic": topic, "group": group["name"], "cancel": true }))?;
            }
        }
    }
    Ok(())
}

/// Returns whether the token, the account's quota or the cluster's release does not allow a call. A push that worked
/// before there were reservations must still work then.
fn is_not_offered(why: &Failure) -> bool {
    let Failure::Call(client::Error::Answered(error)) = why else { return false };
    error.code < 500 || error.code == 507 || error.is(&UPGRADE_PENDING)
}

/// Returns whether the release may publish to a topic before its consumer `new` is deployed.
fn may_publish(api: &Api, steps: &[&Step], new: &Step, topic: &str) -> bool {
    let updated = || steps.iter().filter(|it| it.action == Action::Update && it.entry.path != new.entry.path);
    updated().any(|step| has_table_that_gains(step, topic))
        || (updated().any(|step| step.entry.kind.has_code) && is_empty(api, topic) != Some(true))
}

fn has_table_that_gains(step: &Step, topic: &str) -> bool {
    let mut tables = step.entry.canonical.get("tables").and_then(Value::as_object).into_iter().flatten();
    tables.any(|(name, table)| table["topic"] == topic && step.entry.old("tables")[name]["topic"] != topic)
}
