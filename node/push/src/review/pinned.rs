//! Finds the runs that stay on an older version of their workflow, although a push takes away what that version may use.
//! A version's scopes decide what it may use, and its text is never searched.

use crate::api::calls::Reader;
use crate::api::code::PinnedVersion;
use crate::error::Result;
use crate::fetch::work;
use crate::model::edition::Policy;
use crate::model::file::dotted;
use crate::model::kind::Kind;
use crate::model::migration::Migration;
use crate::model::step::{Action, Step};

pub fn objections(api: &Reader, steps: &[Step], migrations: &[Migration]) -> Vec<String> {
    if !steps.iter().any(|step| Policy::of(step.entry.spec.edition()).checks_pinned_runs) {
        return vec![];
    }
    let changes = changes_of_fields(steps, migrations);
    let mut found = vec![];
    for step in steps.iter().filter(|step| step.entry.kind == Kind::Workflow && step.action != Action::Remove) {
        let reasons = of_workflow(api, step, &changes)
            .unwrap_or_else(|why| vec![format!("could not be checked for pinned runs: {}", why.detail())]);
        found.extend(reasons.iter().map(|why| format!("{} {why}", dotted(&step.entry.path))));
    }
    found
}

fn changes_of_fields(steps: &[Step], migrations: &[Migration]) -> Vec<String> {
    let in_place = migrations.iter().filter_map(Migration::converter).filter(|converter| converter.holds());
    let mut changes = Vec::from_iter(in_place.map(|converter| format!("converts {}", converter.table)));
    for Step { entry, .. } in steps.iter().filter(|step| step.sets(Kind::Database)) {
        changes.extend(entry.drops().map(|(table, field)| format!("drops {field} of {}", entry.table_name(table))));
        for (table, new) in entry.canonical.database().tables.iter() {
            let retired = entry.old().database().table(table).renamed.keys().filter(|name| new.names(name).len() == 1);
            changes.extend(retired.map(|name| format!("retires the name {name} of {}", entry.table_name(table))));
        }
    }
    changes
}

fn of_workflow(api: &Reader, step: &Step, changes: &[String]) -> Result<Vec<String>> {
    let (entry, is_deployed) = (&step.entry, step.action == Action::Update);
    let is_withdrawn = |scope: &&String| {
        let wanted = std::slice::from_ref(*scope);
        is_deployed && *scope != "none" && api.tools.check_scopes(&entry.canonical.code().scopes, wanted).is_err()
    };
    let withdraws = entry.old().code().scopes.iter().any(|scope| is_withdrawn(&scope));
    let Some(live) = entry.live.as_ref().filter(|_| withdraws || !changes.is_empty()) else { return Ok(vec![]) };
    let mut found = vec![];
    for PinnedVersion { version, scopes, runs, more } in work::pinned(api, entry)? {
        let reaches_records = scopes.iter().any(|scope| matches!(scope.split(':').next(), Some("*" | "db")));
        let is_older = step.action != Action::Leave || version != live.deployment.version;
        let mut reasons = if reaches_records && is_older { changes.to_vec() } else { vec![] };
        reasons.extend(scopes.iter().filter(is_withdrawn).map(|scope| format!("withdraws the scope {scope}")));
        if !reasons.is_empty() {
            let runs = runs.join(", ") + if more { " and more" } else { "" };
            found.push(format!(
                "has runs that are pinned to version {version} ({runs}), and this push {}. Let them finish or \
                 cancel them first. A failed run can be retried with --upgrade, also after the push",
                reasons.join(" and ")
            ));
        }
    }
    Ok(found)
}
