//! The handler of `Aggregate`.

use super::reads;
use crate::api::{inner::*, *};
use crate::service::query::groups::{Texts, Totals, check_sum};
use crate::service::record::field;
use sdk::EndUser;
use sdk::prelude::*;

pub async fn aggregate(cx: Cx, user: Option<EndUser>, req: AggregateRequest) -> Result<AggregateResponse> {
    let AggregateRequest { table, query, field, params, group_by } = req;
    let is_grouped = !group_by.is_empty();
    let total_of = if is_grouped && field.is_empty() { field } else { field::canonical_path(&field)? };
    let fields = group_by.iter().map(|field| grouping(field)).collect::<Result<Vec<_>>>()?;
    let has_field = !total_of.is_empty();
    let first = StepRequest { query, total_of, fields, ..Default::default() };
    let found = reads::totals(&cx, user.as_ref(), table, params, first).await?;
    let shown = |of: &Numbers| {
        let is_number = has_field && of.count > 0;
        [of.avg, of.min, of.max].map(|number| is_number.then_some(number))
    };
    let (mut groups, mut all) = (vec![], Texts::default());
    let mut are_instants = false;
    for Totals { values, records, numbers, texts, has_instants } in found.groups.with_nulls_last().into_totals() {
        check_sum(&numbers)?;
        all.merge(&texts);
        are_instants |= has_instants;
        let Numbers { count, sum, .. } = numbers;
        let [avg, min, max] = shown(&numbers);
        let key = JsonObject(group_by.iter().cloned().zip(values).collect());
        let (min_text, max_text) = texts.shown(has_instants).unzip();
        groups.extend(is_grouped.then_some(Group { key, records, count, sum, avg, min, max, min_text, max_text }));
    }
    let Numbers { count, sum, .. } = found.totals;
    let [avg, min, max] = shown(&found.totals);
    let (min_text, max_text) = all.shown(are_instants).unzip();
    Ok(AggregateResponse { count, sum, avg, min, max, groups, min_text, max_text, warnings: found.warnings })
}

/// Returns the canonical text of a field to group by, which is a path or `lower(path)`.
fn grouping(written: &str) -> Result<String> {
    let field = field::canonical(written)?;
    if field::lower_path(&field).is_some() { Ok(field) } else { field::canonical_path(written) }
}
