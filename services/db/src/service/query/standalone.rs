//! Runs one step of a query in a part of a standalone table.

use super::related::Derived;
use super::step::{execute, others};
use super::{asked, order};
use crate::api::inner::*;
use crate::service::table::head::TableState;
use crate::service::table::kind::Kind;
use sdk::prelude::*;

pub fn step(view: &View, BoundStepRequest { step, bindings }: BoundStepRequest) -> Result<Stepped> {
    let state = TableState::load(view)?;
    if state.own.mark < step.mark {
        return Ok(Stepped { behind: true, ..Default::default() });
    }
    let query = asked::of_read(Kind::Standalone, &step.id, &step.query, &bindings.params.0, None)?;
    let others = if step.way == 0 && state.is_spread() { others(view, &state, &query)? } else { vec![] };
    // In a search, `order_by` names the search index.
    let step = if bindings.text.is_empty() { order::with_nulls_last(step)? } else { step };
    let stepped = execute(view, &state.own, &step, (&query, &Derived::new()), &bindings.text)?;
    Ok(Stepped { others, scan_rows: state.head.scan_rows, ..stepped })
}
