//! The topics of functions and workflows in a release.
//!
//! | Code that gets a topic | Starts |
//! |---|---|
//! | in place of code in another group | at the topic's end. What the other leaves becomes dead letters |
//! | with the `group` of earlier code, in a rollback, or after a rollback took it | where its group stopped |
//! | otherwise | with the events since the switch began |

use crate::model::file::dotted;
use crate::model::history::Reservation;
use crate::model::kind::Kind;
use crate::model::spec::Spec;
use crate::model::step::{Action, Step};
use std::collections::BTreeSet;

/// Returns the topic that a step's code gets.
pub fn gained(step: &Step) -> Option<&str> {
    only_in(&step.entry.spec, step.entry.old()).filter(|_| step.is_change())
}

pub fn lost(step: &Step) -> Option<&str> {
    only_in(step.entry.old(), &step.entry.spec).filter(|_| step.is_change())
}

fn only_in<'a>(one: &'a Spec, other: &Spec) -> Option<&'a str> {
    one.code().topic.nonzero().map(String::as_str).filter(|topic| *other.code().topic != *topic)
}

pub fn new_group(Step { entry, .. }: &Step) -> String {
    entry.group(&entry.spec)
}

pub fn old_group(Step { entry, .. }: &Step) -> String {
    entry.group(entry.old())
}

/// Sorts code so that the consumers of a new topic are deployed before the changed code that may publish to it. Other
/// new scripts come first, because the consumers may call them. The consumer of a topic in use keeps its place, because
/// it starts at once, and would call code that has not been switched.
pub fn consumers_first(code: &mut [Step], new: &BTreeSet<String>) {
    if !new.is_empty() {
        code.sort_by_key(|step| match (gained(step), step.action, step.entry.kind) {
            (None, Action::Create, Kind::Function | Kind::Actor | Kind::Workflow) => 0,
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

/// Returns the code that `new` replaces. All declared triggers of a table have one topic, whatever work they do, so one
/// replaces another only by taking its group.
pub fn predecessor<'a>(steps: &[&'a Step], new: &Step) -> Option<&'a Step> {
    former_reader(steps, new)
        .filter(|old| !new.entry.spec.code().is_declared_trigger() || old_group(old) == new_group(new))
}

/// Returns the code that loses the topic which `new` gets, unless other code takes over its group.
fn former_reader<'a>(steps: &[&'a Step], new: &Step) -> Option<&'a Step> {
    let topic = Some(gained(new)?);
    let may_be_replaced = |old: &&Step| {
        old_group(old) == new_group(new) || !old.entry.old().code().has_other_operations_than(new.entry.spec.code())
    };
    let losers = || steps.iter().copied().filter(|old| lost(old) == topic).filter(may_be_replaced);
    let has_heir = |old: &Step| steps.iter().any(|it| gained(it) == topic && new_group(it) == old_group(old));
    losers().find(|old| old_group(old) == new_group(new)).or_else(|| losers().find(|old| !has_heir(old)))
}

/// Returns whether a consumer without a predecessor continues where its group has stopped, whatever removed the last one.
pub fn resumes(new: &Step) -> bool {
    new.restored.is_some() || !new.entry.spec.code().group.is_empty()
}

/// Returns whether other code takes over the topic that `old` loses.
pub fn has_successor(steps: &[&Step], old: &Step) -> bool {
    steps.iter().filter_map(|new| predecessor(steps, new)).any(|step| step.entry.path == old.entry.path)
}

/// Describes each consumer that replaces another without taking over its group, or that takes the group of one that stays.
pub fn objections(steps: &[Step]) -> Vec<String> {
    let mut found = vec![];
    let steps = Vec::from_iter(steps);
    for new in &steps {
        let Some(topic) = gained(new) else { continue };
        let (path, group) = (dotted(&new.entry.path), new_group(new));
        if let Some(old) = former_reader(&steps, new).filter(|old| old_group(old) != group) {
            let (kind, name, from) = (new.entry.kind.id(), &new.entry.name[0], old_group(old));
            let key = from.strip_prefix(&format!("{kind}:")).filter(|_| new.restored.is_none());
            let advice = key.map(|key| format!(". A rename with group = \"{key}\" avoids this")).unwrap_or_default();
            let old = dotted(&old.entry.path);
            found.push(format!(
                "{path} does not continue where {old} stops, but at the end of the topic {topic}. Events \
                 during the switch can reach both. Those that {old} leaves become dead letters: see `commons {kind} \
                 dead-letters {name} --from {from}`{advice}"
            ));
        }
        let is_rival = |it: &Step| it.entry.path != new.entry.path && *it.entry.spec.code().topic == topic;
        if let Some(other) = steps.iter().find(|it| is_rival(it) && new_group(it) == group) {
            let other = dotted(&other.entry.path);
            found.push(format!("{path} and {other} share the group {group}, so only one of them gets its events"));
        }
    }
    found
}

/// Describes each webhook that moves to another group of its topic. For a while, both groups would deliver each event.
pub fn renamed_webhooks(steps: &[Step]) -> Vec<String> {
    let groups = || steps.iter().filter(|step| step.entry.kind == Kind::Group && step.is_change());
    let mut found = vec![];
    for Step { entry: new, .. } in groups().filter(|step| !step.action.is_removal()) {
        let url = &new.spec.group().webhook_url;
        let is_gained = !url.is_empty() && **url != *new.old().group().webhook_url;
        let loses_it = |Step { entry: old, action, .. }: &&Step| {
            let is_kept = !action.is_removal() && *old.spec.group().webhook_url == **url;
            old.name[0] == new.name[0] && *old.old().group().webhook_url == **url && !is_kept
        };
        if let Some(old) = groups().find(loses_it).filter(|_| is_gained) {
            let [old, new] = [&old.entry, new].map(|entry| dotted(&entry.path));
            found.push(format!(
                "{new} has the URL of {old}, but does not continue where that group stops, so events during the switch \
                 reach the URL twice. Keep the group's name"
            ));
        }
    }
    found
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
