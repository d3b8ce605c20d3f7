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

/// Sorts code so that the consumers of a new topic are deployed before the changed code that may publish to it. Other
/// new scripts come first, because the consumers may call them. The consumer of a topic in use keeps its place, because
/// it starts at once, and would call code that has not been switched.
pub fn consumers_first(api: &Api, code: &mut [Step]) {
    let is_in_use = |topic: &str| {
        api.call("event.Read", json!({ "topic": topic, "limit": 1 })).is_ok_and(|page| page["events"][0].is_object())
    };
    let new: BTreeSet<String> = code.iter().filter_map(gained).filter(|it| !is_in_use(it)).map(String::from).collect();
    if !new.is_empty() {
        code.sort_by_key(|step| match (gained(step), step.action, step.entry.kind.id) {
            (None, Action::Create, "function" | "actor" | "workflow") => 0,
            (Some(topic), ..) if new.contains(topic) => 1,
            _ => 2,
        });
    }
}

/// Warns of each topic that passes from one entry to another.
pub fn warn_of_handovers(report: &Report, steps: &[Step]) {
    let warning = |new: &Step| {
        let topic = gained(new)?;
        let old = steps.iter().find(|old| lost(old) == Some(topic))?;
        let [new, old] = [new, old].map(|step| dotted(&step.entry.path));
        Some(format!(
            "{new} does not continue where {old} stops in the topic {topic}: events during the switch can reach both or neither, and \
             those that still wait for {old} are skipped"
        ))
    };
    steps.iter().filter_map(warning).for_each(|warning| report.warn(&warning));
}
