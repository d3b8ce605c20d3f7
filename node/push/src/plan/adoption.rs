//! Says what changes for an entry that gets another edition.

use crate::error::{Result, invalid};
use crate::model::database::Database;
use crate::model::declared;
use crate::model::kind::Kind as EntryKind;
use crate::model::step::{Action, Step};
use service_support_query::field_types::{Kind, Openness};
use std::cmp::Ordering;

const DATABASE: [&str; 3] = [
    "every caller is refused for an unknown request field, an empty id, a null parameter or a value of the wrong type",
    "a query beside an id applies, and only imports supply stamped times",
    "records without a value sort last, and the minimum, maximum and average of nothing are null",
];
const SIGN_IN: [&str; 3] = [
    "by default, common new passwords are refused, waits grow after wrong ones, and sessions end within 30 days",
    "a magic link lasts 10 minutes and asks before it removes a password",
    "a second factor needs a proved address, and Refresh replaces the id of a sliding session",
];
const CODE: &str = "its calls are refused for an unknown field, or for a table outside a database";

/// Refuses to lower the edition of a database whose tables could then no longer be written.
pub fn check(step: &Step) -> Result<()> {
    let (old, new) = (step.entry.old().database(), step.entry.spec.database());
    if !old.policy().has_integer_ids || new.policy().has_integer_ids {
        return Ok(());
    }
    let Some((table, _)) = new.field_types().into_iter().find(|(_, types)| types.has_integer_ids()) else {
        return Ok(());
    };
    invalid(format!(
        "{table} has integer ids, so every write would fail without the edition. Write `edition = {}` at the top of \
         commons.toml, or declare ids and references as strings",
        *old.edition
    ))
}

pub fn describe(Step { action, entry, details, .. }: &mut Step) {
    let (old, new) = (entry.old().edition(), entry.spec.edition());
    match new.cmp(&old) {
        Ordering::Less => entry.warnings.push(format!(
            "it goes back from edition {old} to {new}, which refuses fewer mistakes. To keep the edition, write \
             `edition = {old}` at the top of commons.toml"
        )),
        Ordering::Greater if *action == Action::Update => {
            let effects = match entry.kind {
                EntryKind::SignIn => SIGN_IN.map(String::from).into(),
                kind if kind.has_code() => effects_on_code(kind),
                _ => effects(entry.old().database(), entry.canonical.database()),
            };
            details.extend(effects.iter().map(|effect| format!("edition {new}: {effect}")));
        }
        _ => {}
    }
}

fn effects_on_code(kind: EntryKind) -> Vec<String> {
    let own: &[&str] = match kind {
        EntryKind::Actor => &[
            "a message fails if it stores a value that JSON changes, such as a Date, or leaves a setTimeout pending",
            "a message fails if it deletes a field of the initial state, or changes a field outside the state",
        ],
        EntryKind::Workflow => &["in new runs, a step fails if it returns a value that JSON changes, such as a Date"],
        _ => &[
            "a call fails if it leaves a timer pending that has work to do, or a rejected promise unhandled",
            "a visitor who sends a cookie or a token is refused for an Idempotency-Key without a UUID",
        ],
    };
    [CODE].iter().chain(own).map(|effect| effect.to_string()).collect()
}

fn effects(old: &Database, new: &Database) -> Vec<String> {
    let mut found = Vec::from(DATABASE.map(String::from));
    for (table, types) in new.field_types().iter().filter(|(name, _)| old.tables.contains_key(*name)) {
        if types.openness == Openness::Unstated {
            let names = Vec::from_iter(types.fields().map(|(name, _)| name)).join(", ");
            found.push(format!("{table} admits only the fields {names}"));
        }
        for (name, field) in types.fields() {
            if let Some(object) = field.closed_object() {
                let names = Vec::from_iter(object.fields().map(|(name, _)| name)).join(", ");
                found.push(format!("{table}.{name} admits only the fields {names}"));
            }
            match field.kind() {
                Kind::Time | Kind::Date => found.push(format!("{table}.{name} is validated and compared as a time")),
                Kind::IntegerId => found.push(format!("{table}.{name} is compared as a number")),
                _ => {}
            }
        }
    }
    for (table, field) in declared::new_backfills(&new.with_implied_backfills(), new) {
        found.push(format!("records of {table} that lack {field} get its default, and keep it after a rollback"));
    }
    found
}
