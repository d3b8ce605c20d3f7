//! Finds the properties that leave a table's schema without `renamed` or `dropped`, although records hold them. That
//! happens with a plain rename, or when an account skips the release that declared the change, and the new code then misses their values.

use crate::api::calls::Reader;
use crate::fetch::tables::may_have;
use crate::model::database::Table;
use crate::model::file::dotted;
use crate::model::json_schema::{normalised, properties};
use crate::model::kind::Kind;
use crate::model::migration::Migration;
use crate::model::step::{Action, Plan, Step};
use crate::report::Report;

/// Returns the findings that need `--force`. The project's own script may move the values, so it gets only a warning.
pub fn risks(api: &Reader, report: &Report, plan: &Plan) -> Vec<String> {
    let mut own = find(api, &plan.steps, &plan.pending.migrations);
    if plan.pending.migrations.iter().any(|migration| migration.converter().is_none()) {
        own.drain(..).for_each(|why| report.warn(&why));
    }
    let mut risks = Vec::from_iter(own.iter().map(|why| format!("{why}. Declare which of the two it is")));
    for step in plan.steps.iter().filter(|step| step.entry.is_installation()) {
        let found = find(&api.inside(&step.entry.name[0]), &step.inner, &step.migrations);
        risks.extend(found.iter().map(|why| format!("{why}. First push the version of the package that declares it")));
    }
    risks
}

fn find(api: &Reader, steps: &[Step], migrations: &[Migration]) -> Vec<String> {
    let mut found = vec![];
    let databases = steps.iter().filter(|step| step.entry.kind == Kind::Database && step.action == Action::Update);
    for Step { entry, .. } in databases {
        for (name, new) in entry.canonical.database().tables.iter() {
            let Some(old) = entry.old().database().find(name) else { continue };
            // A conversion may move the values.
            if migrations.iter().any(|migration| migration.converts(&entry.table_name(name))) {
                continue;
            }
            for field in removed(old, new).iter().filter(|field| may_have(api, entry, name, "exists", field)) {
                found.push(format!(
                    "{}: records of tables.{name} may hold {field}, which leaves the schema without `renamed` or `dropped`",
                    dotted(&entry.path)
                ));
            }
        }
    }
    found
}

/// Returns the properties, file fields and numbers of `old` that `new` does not account for. A schema without properties
/// names no fields at all.
fn removed(old: &Table, new: &Table) -> Vec<String> {
    let (before, after) = (normalised(&old.schema, old), normalised(&new.schema, new));
    let kept: Vec<&str> = properties(&after).collect();
    let declared = new.fields.keys().chain(new.references.keys()).chain(new.files.keys()).chain(new.numbers.keys());
    let declared: Vec<&str> = declared.map(|name| new.current(name)).collect();
    let is_declared = |name: &str| kept.contains(&name) || declared.contains(&name);
    let is_removed = |name: &&str| {
        let is_vector = new.vector_field() == Some(new.current(name));
        *name != "id" && !is_vector && !is_declared(new.current(name)) && !old.is_dropped(name) && !new.is_dropped(name)
    };
    let others = old.files.keys().chain(old.numbers.keys()).map(|name| old.current(name));
    let all = properties(&before).chain(others.filter(|name| before["properties"].get(name).is_none()));
    all.filter(is_removed).filter(|_| !kept.is_empty()).map(String::from).collect()
}
