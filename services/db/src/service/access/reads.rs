//! Runs one step of a query in a part of a standalone table, under the read rule.

use super::rules;
use crate::api::{inner::*, *};
use crate::service::query::NEVER;
use crate::service::query::related::Derived;
use crate::service::query::step::{execute, others};
use crate::service::table::head::TableState;
use sdk::prelude::*;

pub fn step(view: &View, req: StepRequest) -> Result<Stepped> {
    run(view, req, Bindings::default())
}

pub fn bound_step(view: &View, req: BoundStepRequest) -> Result<Stepped> {
    run(view, req.step, req.bindings)
}

fn run(view: &View, req: StepRequest, mut bindings: Bindings) -> Result<Stepped> {
    let state = TableState::load(view)?;
    if state.own.mark < req.mark {
        return Ok(Stepped { behind: true, ..Default::default() });
    }
    let is_own_rule = rules::fill_in(view, bindings.reader.as_mut())?;
    let query = rules::condition(&req.id, &req.query, &bindings)?;
    if !is_own_rule {
        rules::check_current(view, bindings.reader.as_ref())?;
    }
    let has_others = req.way == 0 && state.is_spread() && query != NEVER;
    let others = if has_others { others(view, &state, &query)? } else { vec![] };
    if is_own_rule && !others.is_empty() {
        return Err(RULES_CHANGED.because("the query spans several parts: resend it with the table's read rule"));
    }
    let stepped = execute(view, &state.own, &req, (&query, &Derived::new()), &bindings.text)?;
    Ok(Stepped { others, scan_rows: state.head.scan_rows, ..stepped })
}
