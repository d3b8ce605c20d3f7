//! The checks of a transaction. Each runs a read again, under the caller's read rule, and compares the result.
//!
//! No two records of a table have the same version, so the versions of a page identify its records and their content.

use crate::api::inner::*;
use crate::api::*;
use crate::service::database::limits;
use crate::service::database::rules::conditions;
use crate::service::database::rules::conditions::Asked;
use crate::service::database::rules::permissions::Visibility;
use crate::service::database::schema::{Schema, catalog};
use crate::service::query::budget::Budget;
use crate::service::query::page::page_size;
use crate::service::query::{ALWAYS, NEVER, merge, order, relations};
use crate::service::table::part::{self, Part};
use crate::service::write::positions::of_check;
use sdk::prelude::*;
use service_support_query::sort_key::{Direction, SortKey};

pub fn run(tx: &Tx, schema: &Schema, reader: Option<&Reader>, checks: &[Check], budget: &mut Budget) -> Result<()> {
    let mut visibility = Visibility::new(schema, reader);
    for (at, check) in checks.iter().enumerate() {
        let mut verify = || {
            let table = catalog::existing(tx, schema, &check.table)?;
            let bindings = Bindings::default().params(check.params.clone()).reader(reader.cloned());
            visibility.need_rule(tx, &table)?;
            let request = schema.request(&table, request(check)?);
            let asked = conditions::of_read(tx, &table, &request, &bindings, &mut visibility)?;
            if holds(&tx.read_section(&table), check, order::with_nulls_last(request)?, &asked, budget)? {
                return Ok(());
            }
            Err(CONFLICT.because(format!("what was read from {table} has changed")))
        };
        verify().map_err(|error| of_check(limits::explained(error, reader.is_some()), at))?;
    }
    Ok(())
}

/// Returns the first step of the read that a check repeats.
fn request(check: &Check) -> Result<StepRequest> {
    let request = StepRequest { id: check.id.clone(), query: check.query.clone(), ..Default::default() };
    if !check.id.is_empty() || check.count.is_some() {
        return Ok(request);
    }
    let (order_by, order) = order::requested(&check.order_by, &check.order)?;
    let after = SortKey::from_cursor(&check.cursor, &check.order_by, Direction::named(&check.order)?)?;
    Ok(StepRequest { order_by, order, after: Bytes(after.0), keys_only: true, ..request })
}

fn holds(rows: &View, check: &Check, request: StepRequest, asked: &Asked, budget: &mut Budget) -> Result<bool> {
    // A step would charge the length of the query's text for each record.
    let (query, request) = (&asked.query, StepRequest { query: String::new(), ..request });
    if !check.id.is_empty() {
        let Some(record) = part::record(rows, &check.id)? else { return Ok(check.version == 0) };
        // A record that the caller may not read is not charged to the budget, because exceeding the budget would reveal
        // that the record exists.
        if !relations::matches(rows, query, &record.document()?)? {
            return Ok(check.version == 0);
        }
        return limits::charge(budget, &record).map(|()| check.version == record.version);
    }
    let part = Part::load(rows)?;
    let mut run = |request, limit| match *query == NEVER {
        true => Ok(merge::Merged::default()),
        false => merge::here(rows, &part, request, (query, &asked.derived), "", limit, budget),
    };
    match check.count {
        Some(count) if *query == ALWAYS => Ok(i64::from(count) == part.count),
        Some(count) => Ok(count == run(request, 0)?.totals.count),
        None => {
            let limit = page_size(check.offset, check.limit)?;
            let found = run(request, check.offset + limit)?;
            let versions = found.hits.values().skip(check.offset as usize).map(|hit| &hit.version);
            Ok(versions.eq(&check.versions) && check.more.is_none_or(|more| more == found.beyond.is_some()))
        }
    }
}
