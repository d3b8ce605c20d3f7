//! Finds the runs that stay on an older version of their workflow, and objects if a push takes away what that version may
//! use. A version's scopes decide what it may use, and its text is never searched.

use crate::api::calls::Reader;
use crate::api::code::PinnedVersion;
use crate::error::Result;
use crate::fetch::work;
use crate::model::file::dotted;
use crate::model::kind::Kind;
use crate::model::migration::Migration;
use crate::model::step::{Action, Step};
use crate::report::Report;

const VERSIONS_SHOWN: usize = 3;

/// Says what becomes of the unfinished runs of each workflow that changes.
pub fn warn_of_runs(api: &Reader, report: &Report, steps: &[Step]) {
    for step in steps {
        let entry = &step.entry;
        if entry.kind == Kind::Installation {
            warn_of_runs(&api.inside(&entry.name[0]), report, &step.inner);
        }
        if entry.kind != Kind::Workflow || step.action != Action::Update {
            continue;
        }
        // A push must not fail for the sake of a warning.
        let Ok(pinned) = work::pinned(api, entry) else { continue };
        let warnings = Vec::from_iter(left_behind(&pinned, &upgrade_command(&entry.name[0], api.installation())));
        report.warn_of(step, &warnings);
    }
}

/// Returns one warning for all versions, because each push can add a version for as long as runs wait.
fn left_behind(pinned: &[PinnedVersion], command: &str) -> Option<String> {
    let shown = pinned.iter().take(VERSIONS_SHOWN).map(|one| format!("version {} ({})", one.version, listed(one)));
    let versions = Vec::from_iter(shown).join(", ");
    let others = match pinned.len().saturating_sub(VERSIONS_SHOWN) {
        0 => String::new(),
        count => format!(" and {count} more"),
    };
    (!pinned.is_empty()).then(|| format!("runs stay on {versions}{others}. {command} moves them"))
}

fn upgrade_command(workflow: &str, installation: Option<&str>) -> String {
    let option = installation.map(|name| format!(" --installation {name}")).unwrap_or_default();
    format!("`commons workflow upgrade {workflow}{option}`")
}

fn listed(pinned: &PinnedVersion) -> String {
    pinned.runs.join(", ") + if pinned.more { " and more" } else { "" }
}

pub fn objections(api: &Reader, steps: &[Step], migrations: &[Migration]) -> Vec<String> {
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
    let converters = migrations.iter().filter_map(Migration::converter);
    let mut changes = Vec::from_iter(converters.map(|converter| format!("converts {}", converter.table)));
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
    for pinned in work::pinned(api, entry)? {
        let runs = listed(&pinned);
        let PinnedVersion { version, scopes, .. } = pinned;
        let reaches_records = scopes.iter().any(|scope| matches!(scope.split(':').next(), Some("*" | "db")));
        let is_older = step.action != Action::Leave || version != live.deployment.version;
        let mut reasons = if reaches_records && is_older { changes.to_vec() } else { vec![] };
        reasons.extend(scopes.iter().filter(is_withdrawn).map(|scope| format!("withdraws the scope {scope}")));
        if !reasons.is_empty() {
            found.push(format!(
                "has runs that are pinned to version {version} ({runs}), and this push {}. Let them finish or \
                 cancel them. If they can continue with the new code, push with --force and then move them with {}",
                reasons.join(" and "),
                upgrade_command(&entry.name[0], api.installation())
            ));
        }
    }
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_warning_names_the_newest_versions_and_the_installation() {
        let pin = |version| PinnedVersion { version, scopes: vec![], runs: vec![format!("r{version}")], more: false };
        let command = upgrade_command("deliver", Some("my-mail"));
        assert_eq!(left_behind(&[], &command), None);
        assert_eq!(
            left_behind(&[5, 4, 3, 2, 1].map(pin), &command).unwrap(),
            "runs stay on version 5 (r5), version 4 (r4), version 3 (r3) and 2 more. \
             `commons workflow upgrade deliver --installation my-mail` moves them"
        );
    }
}
