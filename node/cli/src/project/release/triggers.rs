//! The topics of functions and workflows in a release. Code that gets a topic starts at that topic's end, and code that
//! loses one forgets its position.

use super::report::Report;
use crate::project::api::Api;
use crate::project::file::dotted;
use crate::project::plan::{Action, Step};
use serde_json::{Value, json};
use std::collections::BTreeSet;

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
}

/// Warns of each consumer that can miss events of the switch.
pub fn warn(api: &Api, report: &Report, steps: &[Step]) {
    for new in steps {
        let (Some(topic), path) = (gained(new), dotted(&new.entry.path)) else { continue };
        let updated = || steps.iter().filter(|it| it.action == Action::Update && it.entry.path != new.entry.path);
        if let Some(old) = steps.iter().find(|old| lost(old) == Some(topic)).map(|old| dotted(&old.entry.path)) {
            report.warn(&format!(
                "{path} does not continue where {old} stops in the topic {topic}: events during the switch can reach both or \
                 neither, and those that still wait for {old} are skipped"
            ));
        } else if updated().any(|step| has_table_that_gains(step, topic))
            || (updated().any(|step| step.entry.kind.has_code) && is_empty(api, topic) != Some(true))
        {
            report.warn(&format!(
                "{path} starts at the end of the topic {topic}, so it can miss what this release publishes during the switch. \
                 A consumer misses nothing if it is pushed before the change that publishes for it"
            ));
        }
    }
}

fn has_table_that_gains(step: &Step, topic: &str) -> bool {
    let mut tables = step.entry.canonical.get("tables").and_then(Value::as_object).into_iter().flatten();
    tables.any(|(name, table)| table["topic"] == topic && step.entry.old("tables")[name]["topic"] != topic)
}
