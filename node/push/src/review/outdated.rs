//! Finds new code that could get records in their old form. A release changes the records in a table, but not their
//! copies in workflow runs. Published events follow renames and backfills, but no migration.

use super::waiting::{self, may_use};
use crate::api::calls::Reader;
use crate::fetch::work;
use crate::model::database::Table;
use crate::model::declared;
use crate::model::file::dotted;
use crate::model::kind::Kind;
use crate::model::migration::Migration;
use crate::model::step::{Action, Entry, Step};
use crate::report::Report;

/// How a release changes the records of one table.
struct Change<'a> {
    /// The topics to which the table may have published so far.
    topics: [String; 2],
    /// The fields that earlier copies lack.
    added: Vec<&'a str>,
    /// Those of them that waiting events get on delivery.
    in_events: Vec<&'a str>,
    is_in_place: bool,
}

/// Describes each changed function or workflow that could misread the copies in events.
pub fn readers(api: &Reader, report: &Report, steps: &[Step], migrations: &[Migration]) -> Vec<String> {
    let mut found = waiting::readers(api, report, steps);
    for Step { entry: database, .. } in steps.iter().filter(|step| step.entry.kind == Kind::Database) {
        for (name, new) in database.canonical.database().tables.iter() {
            let (Some(live), Some(old)) = (&database.live, database.old().database().tables.get(name)) else {
                continue;
            };
            let table = database.table_name(name);
            let topics = old.topics(&database.name[0], name);
            let added = declared::added_names(old, new, live.database.retired.get(name));
            let in_events = added.clone();
            let mut change = Change { topics, added, in_events, is_in_place: false };
            for converter in migrations.iter().filter(|it| it.converts(&table)).filter_map(Migration::converter) {
                change.added.extend(converter.fills.iter().map(String::as_str));
                change.in_events.retain(|field| converter.fills.iter().all(|filled| filled != field));
                change.is_in_place |= converter.holds();
            }
            warn_of_old_names(report, steps, &table, [old, new]);
            for Step { entry, .. } in steps.iter().filter(|step| change.concerns(step)) {
                let describe = |copies| format!("{} changes together with {table}, but {copies}", dotted(&entry.path));
                found.extend(change.copies_for(api, entry).map(describe));
            }
        }
    }
    found
}

/// Warns of the code that may still use an old name whose declaration the release deletes.
fn warn_of_old_names(report: &Report, steps: &[Step], table: &str, [old, new]: [&Table; 2]) {
    for name in old.renamed.keys().filter(|name| new.names(name).len() == 1) {
        let code = steps.iter().filter(|step| step.entry.kind.has_script());
        let users = code.filter(|step| matches!(step.action, Action::Create | Action::Update | Action::Leave));
        for Step { entry, .. } in users.filter(|step| waiting::may_use_field(&step.entry, name)) {
            report.warn(&format!(
                "{} may still use `{name}`, which the records of {table} no longer have",
                dotted(&entry.path)
            ));
        }
    }
}

impl Change<'_> {
    fn concerns(&self, Step { action, entry, is_renewal, .. }: &Step) -> bool {
        *action == Action::Update
            && !is_renewal
            && matches!(entry.kind, Kind::Function | Kind::Workflow)
            && (self.is_in_place || self.added.iter().any(|field| may_use(entry, field)))
    }

    fn copies_for(&self, api: &Reader, code: &Entry) -> Option<String> {
        let is_missing = |field: &&str| !self.in_events.contains(field) && may_use(code, field);
        // An event can still become a run before the release, and the run's input then stays as it is.
        let is_affected = self.is_in_place || code.kind == Kind::Workflow || self.added.iter().any(is_missing);
        let topic = self
            .topics
            .iter()
            .find(|topic| is_affected && waiting::keeps_topic(code) && *code.spec.code().topic == **topic);
        // An empty backlog proves nothing, because the table publishes until the release changes it.
        let topic = topic.filter(|topic| work::is_empty(api, topic) != Some(true))?;
        Some(format!("events that wait in the topic {topic} keep their old form"))
    }
}
