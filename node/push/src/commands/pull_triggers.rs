//! Turns the functions of [declared triggers](crate::model::trigger) back into `[endpoints.NAME]`.

use crate::document::{Document, Map};
use crate::model::archive::Files;
use crate::model::spec::Spec;
use crate::model::step::Entry;
use crate::model::trigger::{On, Trigger};
use service_event::changes;
use service_package::MAIN_EXPORTS_VARIABLE;
use std::path::Path;

/// The name and the declaration of each trigger, by the name of its function.
pub(super) type Pulled = Map<(String, Trigger)>;

/// Removes the triggers from `entries`, and their copies of `main` from `files`. It returns those that a table or a
/// schedule wakes.
pub(super) fn take(entries: &mut Vec<Entry>, files: &mut Files) -> Pulled {
    let mut pulled = Pulled::new();
    for function in Vec::from_iter(entries.extract_if(.., |entry| entry.spec.code().is_declared_trigger())) {
        files.remove(Path::new(function.spec.code().file.as_str()));
        pulled.extend(declaration(&function, entries).map(|found| (function.name[0].clone(), found)));
    }
    for entry in entries {
        if let Spec::Database(database) = &mut entry.spec {
            database.tables_mut().for_each(|(_, table)| drop(table.triggers.unset()));
        }
    }
    pulled
}

fn declaration(function: &Entry, entries: &[Entry]) -> Option<(String, Trigger)> {
    let code = function.spec.code();
    let name = code.env.get(MAIN_EXPORTS_VARIABLE)?.cloned();
    if !code.schedule.is_empty() {
        return Some((name, Trigger { schedule: code.schedule.clone(), ..Trigger::default() }));
    }
    let mut trigger = Trigger {
        group: code.group.clone(),
        max_attempts: code.max_attempts.clone(),
        backoff_ms: code.backoff_ms.clone(),
        max_backoff_ms: code.max_backoff_ms.clone(),
        concurrency: code.concurrency.clone(),
        ..Trigger::default()
    };
    let (database, table) = changes::table_of(&code.topic)?;
    let group = trigger.group_of(&function.name[0]);
    let mut named = entries.iter().filter(|entry| entry.name == [database]);
    let filter = On::parse(named.find_map(|entry| entry.spec.database().table(table).triggers.get(&group))?.clone());
    let table = format!("{database}/{table}").into();
    trigger.on.set(On { table, ops: filter.ops, changed: filter.changed, ..On::default() });
    Some((name, trigger))
}
