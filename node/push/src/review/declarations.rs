//! Holds the new files, numbers and `same` of a database against its stored records, and a shorter history against its
//! entries.

use super::survey::{self, Survey};
use crate::api::calls::Reader;
use crate::fetch::tables::may_have_history_before;
use crate::model::database::{Database, Table};
use crate::model::features::{same, target};
use crate::model::file::dotted;
use crate::model::migration::Migration;
use crate::model::spec::Spec;
use crate::model::step::Entry;
use jiff::Timestamp;

/// Describes the records that break a declaration which the `old` database lacks, after the `pending` migrations. What a
/// script does cannot be predicted, so nothing is found until the scripts have run.
pub fn misfits(api: &Reader, entry: &Entry, old: &Spec, pending: &[Migration]) -> Option<String> {
    let (old, new) = (old.database(), entry.canonical.database());
    let is_changed = |name: &&String| {
        let (before, after) = (old.table(name), new.table(name));
        old.tables.contains_key(*name) && (!new_fields(before, after).is_empty() || has_new_numbers(before, after))
    };
    let changed = Vec::from_iter(new.tables.keys().filter(is_changed));
    if changed.is_empty() || pending.iter().any(|migration| migration.converter().is_none()) {
        return None;
    }
    let path = dotted(&entry.path);
    let survey = match survey::including(api, &entry.name[0], new, pending, &changed) {
        Ok(survey) => survey,
        Err(why) => return Some(format!("{path} could not be checked against its new declarations: {}", why.detail())),
    };
    let mut found = newly_broken(&survey, old, new);
    for name in changed.into_iter().filter(|name| has_new_numbers(old.table(name), new.table(name))) {
        found.extend(survey.duplicates.iter().filter(|line| line.starts_with(&survey::place(name))).cloned());
    }
    (!found.is_empty()).then(|| format!("{path}: {}. Correct them by hand or in a migration", found.join("; ")))
}

/// Returns the findings about the file fields and references that ask more of a record in `new` than in `old`.
pub fn newly_broken(survey: &Survey, old: &Database, new: &Database) -> Vec<String> {
    let is_new = |table: &str, field: &str| new_fields(old.table(table), new.table(table)).contains(&field);
    survey.broken.iter().filter(|it| is_new(&it.table, &it.field)).map(|it| it.line.clone()).collect()
}

/// Returns the current names of the file fields that are new or have another shape, and of the references with a new
/// `same`.
fn new_fields<'a>(old: &Table, new: &'a Table) -> Vec<&'a str> {
    let old = old.with_current_names();
    let (files, references) = (new.with_current_keys(&old.files), new.with_current_keys(&old.references));
    let mut found = vec![];
    for (field, declaration) in new.files.iter() {
        let is_known = files.get(new.current(field)).is_some_and(|was| was.is_list() == declaration.is_list());
        found.extend((!is_known).then(|| new.current(field)));
    }
    for (field, reference) in new.references.iter() {
        let was = references.get(new.current(field)).filter(|was| target(was) == target(reference));
        let known = was.map(same).unwrap_or_default();
        let is_known = |name: &String| known.iter().any(|was| new.current(old.current(was)) == new.current(name));
        found.extend((!same(reference).iter().all(is_known)).then(|| new.current(field)));
    }
    found
}

fn has_new_numbers(old: &Table, new: &Table) -> bool {
    let known = old.number_indexes();
    new.number_indexes().iter().any(|index| !known.contains(index))
}

/// Describes each history of which the push may delete entries. Nothing undoes that.
pub fn shortened_histories(api: &Reader, entry: &Entry) -> Vec<String> {
    let mut found = vec![];
    for (name, new) in entry.canonical.database().tables.iter() {
        let (Some(old), Some(period)) = (entry.old().database().tables.get(name), new.history.period()) else {
            continue;
        };
        let (table, keep) = (entry.table_name(name), &*new.history.keep);
        let (before, advice) = match old.history.period() {
            Some(longer) if longer > period => (Timestamp::MAX, format!("They are now kept for {}", *old.history.keep)),
            Some(_) => continue,
            // The entries of a history that has been removed stay for a period which the account does not tell.
            None => {
                let before = Timestamp::now().checked_sub(period).unwrap_or(Timestamp::MIN);
                (before, "They are left from an earlier history".into())
            }
        };
        if may_have_history_before(api, &table, before) {
            found.push(format!(
                "this push would delete the entries in the history of {table} that are older than {keep}. {advice}"
            ));
        }
    }
    found
}
