//! Finds code that starts to use a field too soon: an earlier release has renamed or filled the field, but the code
//! still has work from before that release, whose records lack it.

use crate::api::calls::Reader;
use crate::api::code::{RunStatus, WorkflowRun};
use crate::error::{Error, Result};
use crate::fetch::{self, stored, work};
use crate::model::file::dotted;
use crate::model::kind::Kind;
use crate::model::migration::{database_of, name_of};
use crate::model::notes::{AddedField, Versioned};
use crate::model::spec::Code;
use crate::model::step::{Action, Entry, Step};
use crate::report::Report;
use jiff::Timestamp;

/// Describes each changed function or workflow that would get such records.
pub fn readers(api: &Reader, report: &Report, steps: &[Step]) -> Vec<String> {
    let changed = steps.iter().filter(|step| step.action == Action::Update && !step.is_renewal).map(|step| &step.entry);
    let describe = |code: &Entry| {
        let unknown = |why: Error| Some(format!("could not be checked for work with older records: {}", why.detail()));
        objection(api, report, code).unwrap_or_else(unknown).map(|why| format!("{} {why}", dotted(&code.path)))
    };
    let has_work = |code: &&Entry| code.kind == Kind::Workflow || (code.kind == Kind::Function && keeps_topic(code));
    changed.filter(has_work).filter_map(describe).collect()
}

pub fn keeps_topic(code: &Entry) -> bool {
    !code.spec.code().topic.is_empty() && code.spec.code().topic == code.old().code().topic
}

fn objection(api: &Reader, report: &Report, code: &Entry) -> Result<Option<String>> {
    let notes = stored::versioned::<AddedField>(api)?;
    for Versioned { note: added, time: since, .. } in notes.into_iter().filter(|it| changes_use(code, &it.note)) {
        let change = format!("changes a line that may use `{}` of {}", added.field, added.table);
        // A workflow's events become runs, so they are read first.
        if !added.is_in_events && has_older_event(api, code, &added.table, since)? {
            return Ok(Some(format!(
                "{change}, but an event that may lack it still waits (see {}.Backlog)",
                code.kind.id()
            )));
        }
        if !added.is_in_events && has_older_dead_letter(api, code, since) {
            return Ok(Some(format!(
                "{change}, but a dead letter may lack it. Replay or delete its dead letters first"
            )));
        }
        if let Some(id) = older_run(api, code, RunStatus::Failed, since)? {
            return Ok(Some(format!("{change}, but its failed run {id} may lack it. Retry or cancel that run first")));
        }
        if let Some(id) = older_run(api, code, RunStatus::Running, since)? {
            report.warn(&format!(
                "{} {change}, so its run {id} may misread records if it is upgraded",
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
    let [old, new] = [code.old(), &code.spec].map(|spec| spec.code().source.as_str());
    let [before, after] = [old, new].map(|source| source.lines().filter(names).map(str::trim));
    may_use(code, &added.field) && (old.is_empty() || new.is_empty() || !before.eq(after))
}

fn has_older_event(api: &Reader, code: &Entry, table: &str, since: Timestamp) -> Result<bool> {
    if !keeps_topic(code) || work::oldest_event(api, code)?.is_none_or(|time| time > since) {
        return Ok(false);
    }
    let live = fetch::tables::database(api, database_of(table))?.unwrap_or_default();
    let topics = live.spec.database().table(name_of(table)).topics(database_of(table), name_of(table));
    Ok(topics.contains(&code.old().code().topic))
}

fn has_older_dead_letter(api: &Reader, code: &Entry, since: Timestamp) -> bool {
    keeps_topic(code) && work::oldest_dead_letter(api, code).is_some_and(|time| time <= since)
}

/// Returns the id of a run that began by this time. Any run can have a record, in its input or from a step.
fn older_run(api: &Reader, code: &Entry, status: RunStatus, since: Timestamp) -> Result<Option<String>> {
    if code.kind != Kind::Workflow {
        return Ok(None);
    }
    let runs = work::runs(api, &code.name[0], status)?;
    Ok(runs.iter().find(|run| origin(run).is_none_or(|time| time <= since)).map(|run| run.id.clone()))
}

/// Returns the time of the event that started a run, or else that of the run. An event's id is a version 7 UUID, which
/// begins with its time in milliseconds.
fn origin(run: &WorkflowRun) -> Option<Timestamp> {
    let event = run.id.strip_prefix("event-").map(|id| id.replace('-', ""));
    let uuid = event.and_then(|id| u128::from_str_radix(&id, 16).ok()).filter(|id| (id >> 76) & 15 == 7);
    let published = uuid.and_then(|id| Timestamp::from_millisecond((id >> 80) as i64).ok());
    published.into_iter().chain(run.created.parse().ok()).min()
}

/// Returns whether a script has a name as a whole word. Other code may use any name.
pub fn may_use(code: &Entry, name: &str) -> bool {
    let Code { runtime, source, .. } = code.spec.code();
    !["js", "ts"].contains(&runtime.as_str()) || source.is_empty() || has_word(source, name)
}

/// Works like [`may_use`], but ignores the fields of requests, as in `commons.email.send({ subject: … })`.
pub fn may_use_field(code: &Entry, name: &str) -> bool {
    let source = &code.spec.code().source;
    let found = positions(source, name);
    if found.is_empty() { may_use(code, name) } else { !found.iter().all(|at| is_at_key_of_request(&source[..*at])) }
}

/// Returns whether the code `before` ends where a top-level key of a request to a service begins.
fn is_at_key_of_request(before: &str) -> bool {
    if !before.trim_end().ends_with(['{', ',']) {
        return false;
    }
    let mut depth = 0;
    let is_unclosed = |letter: char| {
        depth += i32::from(")]}".contains(letter)) - i32::from("([{".contains(letter));
        depth < 0
    };
    let callee = before.rfind(is_unclosed).and_then(|at| before[..=at].strip_suffix("({"));
    callee.and_then(|code| code.split_whitespace().next_back()).is_some_and(|callee| callee.starts_with("commons."))
}

fn has_word(source: &str, name: &str) -> bool {
    !positions(source, name).is_empty()
}

/// Returns where a name appears as a whole word.
pub fn positions(source: &str, name: &str) -> Vec<usize> {
    let is_letter = |letter: char| letter.is_alphanumeric() || letter == '_';
    let is_word = |at: usize| !source[..at].ends_with(is_letter) && !source[at + name.len()..].starts_with(is_letter);
    source.match_indices(name).map(|(at, _)| at).filter(|at| is_word(*at)).collect()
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
            assert_eq!(
                origin(&WorkflowRun { id: id.into(), created: created.into() }),
                Some(expected.parse().unwrap()),
                "{id}"
            );
        }
    }
}
