//! Finds the reasons why today's data does not fit an earlier set-up.

use super::{adoption, declarations, outdated, survey, uncovered};
use crate::api::calls::Reader;
use crate::error::Result;
use crate::fetch::{self, conversions};
use crate::model::database::Table;
use crate::model::declared;
use crate::model::earlier::Earlier;
use crate::model::file::dotted;
use crate::model::kind::Kind;
use crate::model::package::PROJECT;
use crate::model::step::{Action, Entry, Plan, Step};
use crate::plan::{relax, triggers};
use crate::report::Report;

pub fn objections(api: &Reader, report: &Report, plan: &Plan, earlier: &Earlier) -> Result<Vec<String>> {
    Ok([changes_in_place(api, &plan.project, earlier)?, of_steps(api, report, &plan.steps, earlier)?].concat())
}

/// Describes the values that the release's migrations have changed in place, which the earlier code would misread.
pub fn changes_in_place(api: &Reader, project: &str, earlier: &Earlier) -> Result<Vec<String>> {
    let mut found = vec![];
    if earlier.migrations.is_empty() {
        return Ok(found);
    }
    for table in conversions::held(api, project)? {
        found.push(format!("an unfinished migration has changed values of {table} in place"));
    }
    for name in conversions::in_place(api, project)?.iter().filter(|name| earlier.migrations.contains(name)) {
        found.push(format!("the migration {name} has changed values in place"));
    }
    Ok(found)
}

fn of_steps(api: &Reader, report: &Report, steps: &[Step], earlier: &Earlier) -> Result<Vec<String>> {
    let mut found = outdated::readers(api, report, steps, &[]);
    found.extend(triggers::objections(steps));
    found.extend(
        steps.iter().filter(|step| step.entry.kind.is_file_rules()).flat_map(|it| uncovered::objections(api, it)),
    );
    for Step { entry, inner, .. } in steps.iter().filter(|step| step.action == Action::Update) {
        if let Some(earlier) = earlier.inside(entry) {
            let (path, inside) = (dotted(&entry.path), api.inside(&entry.name[0]));
            found.extend(changes_in_place(&inside, PROJECT, earlier)?.iter().map(|why| format!("{path}: {why}")));
            found.extend(of_steps(&inside, report, inner, earlier)?);
        }
        let reasons = match entry.kind {
            Kind::Database => {
                let mut survey = survey::database(api, &entry.name[0], entry.spec.database(), &[])?;
                if !earlier.has_more_misfits(entry, &survey.misfit_counts) {
                    survey.misfits.clear();
                }
                let broken = declarations::newly_broken(&survey, entry.old().database(), entry.spec.database());
                let (backfills, exposed) = (repeated_backfills(api, entry), exposed_fields(api, entry, earlier));
                [survey.misfits, broken, survey.duplicates, backfills, exposed].concat()
            }
            _ => Vec::from_iter(earlier.newer_state(entry)),
        };
        found.extend(reasons.iter().map(|why| format!("{}: {why}", dotted(&entry.path))));
        found.extend(adoption::tested_fields(entry));
    }
    Ok(found)
}

/// Describes the backfills that the release has ended, and that would now reach records which were left without a value.
fn repeated_backfills(api: &Reader, database: &Entry) -> Vec<String> {
    let objection = |(table, field): (&str, &str)| {
        fetch::tables::may_have(api, database, table, "not exists", field)
            .then(|| format!("tables.{table}: the earlier backfill would fill every record that lacks {field}"))
    };
    let [earlier, live] = [&database.spec, database.old()].map(|spec| spec.database().with_implied_backfills());
    declared::new_backfills(&earlier, &live).into_iter().filter_map(objection).collect()
}

/// Describes the fields that the release has added together with a read rule or its lookup, and that the earlier
/// rule could expose.
fn exposed_fields(api: &Reader, database: &Entry, earlier: &Earlier) -> Vec<String> {
    let (Some(earlier), Some(now)) = (earlier.spec(database), &database.live) else { return vec![] };
    let earlier = earlier.database();
    let objection = |(table, before): (&String, &Table)| {
        let live = now.spec.database().table(table);
        let may_admit_more = |(was, is): &(&str, &str)| {
            let is_same = was == is && !relax::uses_changed_lookup(was, earlier, now.spec.database());
            !is_same && !["", "false"].contains(was) && *is != "true"
        };
        let [were, are] = [before, live].map(|table| table.read_rules().map(str::trim));
        let (was, _) = were.into_iter().zip(are).find(may_admit_more)?;
        let mut newer = declared::newer_fields(before, live).into_iter();
        let field = newer.find(|field| fetch::tables::may_have(api, database, table, "exists", field))?;
        Some(format!(
            "tables.{table}: the earlier read rule `{was}` would apply to records with the newer field {field}"
        ))
    };
    earlier.tables.iter().filter_map(objection).collect()
}
