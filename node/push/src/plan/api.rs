//! Plans the interface of a project's own endpoints. Their code has already been planned as a function.

use super::installation::check_callers;
use super::planner::Planner;
use crate::error::Result;
use crate::model::diff;
use crate::model::kind::Kind;
use crate::model::step::{Action, Step};
use service_package::main_function;

pub(super) fn compare(planner: &mut Planner, step: &mut Step) -> Result<()> {
    let entry = &mut step.entry;
    let name = entry.name[0].clone();
    // The takeover is the one reason to give, although it may break callers too.
    match planner.other_owner(entry).filter(|_| step.stored.is_none() && !planner.options.force) {
        Some(other) => planner.plan.objections.push(format!(
            "the project {other:?} has the endpoints {name}, which this push would replace. Choose another name in [api]"
        )),
        None => check_callers(planner, entry)?,
    }
    entry.canonical = entry.spec.clone();
    step.details = entry.live.iter().flat_map(|live| diff::lines(entry.kind, &live.spec, &entry.spec)).collect();
    step.action = match entry.live {
        None => Action::Create,
        Some(_) if step.details.is_empty() => Action::Leave,
        Some(_) => Action::Update,
    };
    // If the code waits for the address of a new app, so does its interface.
    let is_main = |other: &Step| other.entry.kind == Kind::Function && other.entry.name[0] == main_function(&name);
    step.is_provisional |= planner.plan.steps.iter().any(|other| is_main(other) && other.is_provisional);
    Ok(())
}
