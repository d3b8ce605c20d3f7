//! The handlers of `Aggregate` that can group the records.

use super::formats::need_format_5;
use super::reads;
use crate::api::{inner::*, *};
use crate::service::query::groups::{Texts, Totals, check_sum};
use crate::service::record::field;
use sdk::EndUser;
use sdk::prelude::*;

pub async fn aggregate(cx: Cx, req: AggregateV3Request) -> Result<AggregateV3Response> {
    aggregate_as(&cx, None, req).await
}

pub async fn user_aggregate(cx: Cx, user: EndUser, req: AggregateV3Request) -> Result<AggregateV3Response> {
    aggregate_as(&cx, Some(&user), req).await
}

async fn aggregate_as(cx: &Cx, user: Option<&EndUser>, req: AggregateV3Request) -> Result<AggregateV3Response> {
    let AggregateV3Request { table, query, field, params, group_by } = req;
    let is_grouped = !group_by.is_empty();
    if is_grouped {
        need_format_5(cx, "group_by")?;
    }
    let total_of = if is_grouped && field.is_empty() { field } else { field::canonical_path(&field)? };
    let fields = group_by.iter().map(|field| grouping(field)).collect::<Result<Vec<_>>>()?;
    // A node of format 5 ignores text, so the first and the last could be those of only some records.
    let has_texts = cx.is_active(sdk::Format::V6);
    let first = StepRequest { query, total_of, fields, ..Default::default() };
    let found = reads::totals(cx, user, table, params, first).await?;
    let (mut reply, mut all) = (AggregateV3Response::from(found.totals).warnings(found.warnings), Texts::default());
    for Totals { values, records, numbers, texts } in found.groups.into_totals() {
        check_sum(&numbers)?;
        all.merge(&texts);
        let AggregateResponse { count, sum, avg, min, max } = numbers;
        let key = JsonObject(group_by.iter().cloned().zip(values).collect());
        let (min_text, max_text) = texts.0.filter(|_| has_texts).unzip();
        reply.groups.extend(is_grouped.then_some(Group {
            key,
            records,
            count,
            sum,
            avg,
            min,
            max,
            min_text,
            max_text,
        }));
    }
    (reply.min_text, reply.max_text) = all.0.filter(|_| has_texts).unzip();
    Ok(reply)
}

/// Returns the canonical text of a field to group by, which is a path or `lower(path)`.
fn grouping(written: &str) -> Result<String> {
    let field = field::canonical(written)?;
    if field::lower_path(&field).is_some() { Ok(field) } else { field::canonical_path(written) }
}
