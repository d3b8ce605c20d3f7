//! Finds new code that could get records in their old form. A release changes the records in a table, but not their
//! copies in published events, workflow runs and the journals of retries.

use super::report::Report;
use super::triggers;
use crate::project::api::Api;
use crate::project::file::dotted;
use crate::project::kinds::{Entry, databases::normal, declared};
use crate::project::migrations::Migration;
use crate::project::plan::{Action, Step};
use serde_json::Value;

/// How a release changes the records of one table.
struct Change<'a> {
    name: &'a str,
    /// The topic to which the table has published so far.
    topic: Option<&'a str>,
    /// The fields that earlier copies lack.
    added: Vec<&'a str>,
    is_in_place: bool,
}

/// Describes each changed function or workflow that could misread the copies in events or runs. Nothing tells
/// whether a retry will come, so that gets only a warning.
pub fn readers(api: &Api, report: &Report, steps: &[Step], migrations: &[Migration]) -> Vec<String> {
    let mut found = vec![];
    for Step { entry: database, .. } in steps.iter().filter(|step| step.entry.kind.id == "database") {
        for (name, new) in database.canonical.get("tables").and_then(Value::as_object).into_iter().flatten() {
            let (Some(live), Some(old)) = (&database.live, database.old("tables").get(name)) else { continue };
            let table = normal(&format!("{}/{name}", database.name[0]));
            let (topic, added) =
                (triggers::named(&old["topic"]), declared::added_names(old, new, &live.reply["retired"][name]));
            let mut change = Change { name, topic, added, is_in_place: false };
            for converter in migrations.iter().filter(|it| it.converts(&table)).flat_map(|it| &it.converter) {
                change.added.extend(converter.fills.iter().map(String::as_str));
                change.is_in_place |= converter.holds();
            }
            let mut retried = vec![];
            for Step { entry, .. } in steps.iter().filter(|step| change.concerns(step)) {
                let path = dotted(&entry.path);
                match change.copies_for(api, entry) {
                    Some(copies) => found.push(format!("{path} changes together with {table}, but {copies}")),
                    None => retried.extend(may_use(entry, name).then_some(path)),
                }
            }
            if !retried.is_empty() {
                let effect = format!(
                    "a retry of work that failed before this release can get records of {table} in their old form"
                );
                report.warn(&format!("{}: {effect}", retried.join(", ")));
            }
        }
    }
    found
}

impl Change<'_> {
    fn concerns(&self, Step { action, entry, .. }: &Step) -> bool {
        *action == Action::Update
            && ["function", "workflow"].contains(&entry.kind.id)
            && (self.is_in_place || self.added.iter().any(|field| may_use(entry, field)))
    }

    fn copies_for(&self, api: &Api, code: &Entry) -> Option<String> {
        let topic = self.topic.filter(|topic| code.old("topic") == topic && code.get("topic") == topic);
        // No endpoint tells how many of a topic's events a consumer has yet to handle.
        if let Some(topic) = topic.filter(|topic| triggers::is_empty(api, topic) != Some(true)) {
            return Some(format!("events that wait in the topic {topic} keep their old form"));
        }
        let has_runs = code.kind.id == "workflow" && code.live.as_ref()?.in_use.is_some();
        (has_runs && (topic.is_some() || may_use(code, self.name)))
            .then(|| "records that its unfinished runs have read keep their old form".into())
    }
}

/// Returns whether a script has a name as a whole word. Other code may use any name.
fn may_use(code: &Entry, name: &str) -> bool {
    let is_script = code.get("runtime") == "js" || code.get("runtime") == "ts";
    let Some(source) = code.get("source").as_str().filter(|it| is_script && !it.is_empty()) else { return true };
    let is_letter = |letter: char| letter.is_alphanumeric() || letter == '_';
    let is_word = |at: usize| !source[..at].ends_with(is_letter) && !source[at + name.len()..].starts_with(is_letter);
    source.match_indices(name).any(|(at, _)| is_word(at))
}
