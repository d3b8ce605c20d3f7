//! Finds code that starts to use a field too soon: an earlier release has renamed or filled the field, but the code
//! still has work from before that release, whose records lack it.

use super::report::Report;
use super::triggers;
use crate::function::text;
use crate::project::Result;
use crate::project::added_fields::AddedField;
use crate::project::api::{Api, detail};
use crate::project::file::dotted;
use crate::project::kinds::Entry;
use crate::project::plan::{Action, Step};
use jiff::Timestamp;
use serde_json::{Value, json};

/// Describes each changed function or workflow that would get such records.
pub fn readers(api: &Api, report: &Report, steps: &[Step]) -> Vec<String> {
    let changed = steps.iter().filter(|step| step.action == Action::Update).map(|step| &step.entry);
    let describe = |code: &Entry| {
        let unknown = |why| Some(format!("could not be checked for work with older records: {}", detail(&why)));
        objection(api, report, code).unwrap_or_else(unknown).map(|why| format!("{} {why}", dotted(&code.path)))
    };
    let has_work = |code: &&Entry| code.kind.id == "workflow" || (code.kind.id == "function" && keeps_topic(code));
    changed.filter(has_work).filter_map(describe).collect()
}

fn keeps_topic(code: &Entry) -> bool {
    triggers::named(code.old("topic")).is_some_and(|topic| code.get("topic") == topic)
}

fn objection(api: &Api, report: &Report, code: &Entry) -> Result<Option<String>> {
    for added in AddedField::all(api)?.iter().filter(|added| changes_use(code, added)) {
        let (change, since) =
            (format!("changes a line that may use `{}` of {}", added.field, added.table), added.time(api)?);
        // A workflow's events become runs, so they are read first.
        if !added.is_in_events && has_older_event(api, code, &added.table, since)? {
            return Ok(Some(format!(
                "{change}, but an event that may lack it still waits (see {}.Backlog)",
                code.kind.id
            )));
        }
        if let Some(id) = older_run(api, code, "running", since)? {
            return Ok(Some(format!("{change}, but its unfinished run {id} may have records that lack it")));
        }
        if !added.is_in_events && has_older_dead_letter(api, code, since) {
            report
                .warn(&format!("{} {change}, so a replay of its dead letters may misread records", dotted(&code.path)));
        }
        if let Some(id) = older_run(api, code, "failed", since)? {
            report.warn(&format!(
                "{} {change}, so a retry of its failed run {id} may misread records",
                dotted(&code.path)
            ));
        }
    }
    Ok(None)
}

/// Returns whether code may use a field in a new way. Whole lines are compared, because the old script can have the
/// same word for something else, or a fallback that the new one removes.
fn changes_use(code: &Entry, added: &AddedField) -> bool {
    let names = |line: &&str| added.aliases.iter().chain([&added.field]).any(|name| has_word(line, name));
    let [old, new] = [code.old("source"), code.get("source")].map(|source| source.as_str().unwrap_or_default());
    let [before, after] = [old, new].map(|source| source.lines().filter(names).map(str::trim));
    may_use(code, &added.field) && (old.is_empty() || new.is_empty() || !before.eq(after))
}

fn has_older_event(api: &Api, code: &Entry, table: &str, since: Timestamp) -> Result<bool> {
    if !keeps_topic(code) {
        return Ok(false);
    }
    let backlog = api.call(&format!("{}.Backlog", code.kind.id), json!({ "name": code.name[0] }))?;
    if !text(&backlog, "oldest").parse().is_ok_and(|time: Timestamp| time <= since) {
        return Ok(false);
    }
    let (database, table) = table.split_once('/').unwrap_or_default();
    let database = api.find("db.DescribeDatabase", json!({ "database": database }))?.unwrap_or_default();
    Ok(database["tables"][table]["topic"] == *code.old("topic"))
}

fn has_older_dead_letter(api: &Api, code: &Entry, since: Timestamp) -> bool {
    let is_older = |letter: &Value| text(letter, "timestamp").parse().is_ok_and(|time: Timestamp| time <= since);
    keeps_topic(code) && triggers::dead_letters(api, code).iter().any(is_older)
}

/// Returns the id of a run that began by this time. Any run can have a record, in its input or from a step.
fn older_run(api: &Api, code: &Entry, status: &str, since: Timestamp) -> Result<Option<String>> {
    if code.kind.id != "workflow" {
        return Ok(None);
    }
    let runs = api.list("workflow.List", json!({ "name": code.name[0], "status": status, "limit": 1000 }), "runs")?;
    Ok(runs.iter().find(|run| origin(run).is_none_or(|time| time <= since)).map(|run| text(run, "id")))
}

/// Returns the time of the event that started a run, or else that of the run. An event's id is a version 7 UUID, which
/// begins with its time in milliseconds.
fn origin(run: &Value) -> Option<Timestamp> {
    let event = text(run, "id").strip_prefix("event-").map(|id| id.replace('-', ""));
    let uuid = event.and_then(|id| u128::from_str_radix(&id, 16).ok()).filter(|id| (id >> 76) & 15 == 7);
    let published = uuid.and_then(|id| Timestamp::from_millisecond((id >> 80) as i64).ok());
    published.into_iter().chain(text(run, "created").parse().ok()).min()
}

/// Returns whether a script has a name as a whole word. Other code may use any name.
pub fn may_use(code: &Entry, name: &str) -> bool {
    let is_script = code.get("runtime") == "js" || code.get("runtime") == "ts";
    code.get("source").as_str().filter(|it| is_script && !it.is_empty()).is_none_or(|source| has_word(source, name))
}

fn has_word(source: &str, name: &str) -> bool {
    let is_letter = |letter: char| letter.is_alphanumeric() || letter == '_';
    let is_word = |at: usize| !source[..at].ends_with(is_letter) && !source[at + name.len()..].starts_with(is_letter);
    source.match_indices(name).any(|(at, _)| is_word(at))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_run_is_as_old_as_its_event() {
        let created = "2027-01-01T00:00:00Z";
        // The first id is the example of RFC 9562.
        for (id, expected) in [
            ("event-017f22e2-79b0-7cc3-98c4-dc0c0c07398f", "2022-02-22T19:22:22Z"),
            ("event-017f22e2-79b0-4cc3-98c4-dc0c0c07398f", created),
            ("event-7", created),
            ("order-1", created),
        ] {
            assert_eq!(origin(&json!({ "id": id, "created": created })), Some(expected.parse().unwrap()), "{id}");
        }
    }
}
