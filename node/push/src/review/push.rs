//! The risks of a push, and what its dry run shows.

use super::{adoption, declarations, drops, outdated, pinned, results, survey, uncovered};
use crate::api::calls::Reader;
use crate::error::Result;
use crate::model::kind::Kind;
use crate::model::migration::Migration;
use crate::model::step::{Action, Step};
use crate::plan::{installation, triggers};
use crate::report::Report;
use std::collections::BTreeMap;

/// Returns how the push could lose or leak values, do work twice, or give new code records that it would misread.
pub fn risks(api: &Reader, report: &Report, steps: &[Step], migrations: &[Migration]) -> Vec<String> {
    let of_step = |step @ Step { entry, inner, migrations: own, .. }: &Step| match entry.kind {
        Kind::Database => drops::objections(api, entry, migrations)
            .into_iter()
            .chain(adoption::reopened_rules(entry))
            .chain(adoption::tested_fields(entry))
            .chain(adoption::misfits(api, entry, entry.old(), migrations))
            .chain(declarations::misfits(api, entry, entry.old(), migrations))
            .chain(declarations::shortened_histories(api, entry))
            .chain(results::objection(api, entry, migrations))
            .collect(),
        Kind::Installation => risks(&api.inside(&entry.name[0]), report, inner, own),
        Kind::Files | Kind::Images => uncovered::objections(api, step),
        _ => vec![],
    };
    let mut found: Vec<String> = steps.iter().flat_map(of_step).collect();
    found.extend(triggers::objections(steps));
    found.extend(triggers::renamed_webhooks(steps));
    found.extend(installation::renamed(steps));
    let readers = outdated::readers(api, report, steps, migrations);
    let pinned = pinned::objections(api, steps, migrations);
    // The work that waits for a held table cannot finish before this push does.
    if migrations.iter().any(Migration::holds_its_table) {
        readers.iter().chain(&pinned).for_each(|why| report.warn(why));
        return found;
    }
    found.extend(pinned);
    if !readers.is_empty() {
        found.push(format!(
            "{}. Push a rename or a backfill first, and such code once the earlier work has finished. This risk does \
                 not apply to pinned runs, or to code that accepts both forms",
            readers.join("; ")
        ));
    }
    found
}

/// Prints what a push would do, and what it would find in the real data.
pub fn preview(api: &Reader, report: &Report, steps: Vec<Step>, migrations: &[Migration]) -> Result<()> {
    let mut samples = BTreeMap::new();
    let (removals, steps): (Vec<_>, Vec<_>) = steps.into_iter().partition(|step| step.action.is_removal());
    let (code, data): (Vec<_>, Vec<_>) = steps.into_iter().partition(|step| step.entry.kind.is_after_migrations());
    for mut step in data {
        if !step.inner.is_empty() {
            let name = &step.entry.name[0];
            preview(&api.inside(name), report, std::mem::take(&mut step.inner), &step.migrations)?;
        }
        report.step(&step)?;
        let entry = &step.entry;
        if entry.kind != Kind::Database || !matches!(step.action, Action::Update | Action::Leave) {
            continue;
        }
        let found = survey::database(api, &entry.name[0], entry.canonical.database(), migrations)?;
        let broken = found.broken.into_iter().map(|it| it.line).collect();
        report.warn_of(&step, &[found.misfits, broken, found.duplicates, found.failures, found.remarks].concat());
        samples.extend(found.samples);
    }
    for migration in migrations {
        let details = [migration.details(), samples.remove(&migration.path).unwrap_or_default()].concat();
        report.change("run", &migration.path, &details, "")?;
    }
    code.into_iter().chain(removals.into_iter().rev()).try_for_each(|step| report.step(&step))
}
