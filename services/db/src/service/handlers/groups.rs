//! The handlers of `Aggregate` that can group the records.

use super::formats::need_format_5;
use super::reads;
use crate::api::{inner::*, *};
use crate::service::query::groups::{Texts, Totals, check_sum};
use crate::service::record::field;
use crate::service::unparsed::recode;
use sdk::EndUser;
use sdk::prelude::*;

pub async fn aggregate(cx: Cx, req: AggregateV3Request) -> Result<AggregateV3Response> {
    aggregate_as(&cx, None, recode(&req)?).await.map(with_zeros)
}

pub async fn user_aggregate(cx: Cx, user: EndUser, req: AggregateV3Request) -> Result<AggregateV3Response> {
    aggregate_as(&cx, Some(&user), recode(&req)?).await.map(with_zeros)
}

pub async fn aggregate_v4(cx: Cx, req: AggregateV4Request) -> Result<AggregateV4Response> {
    aggregate_as(&cx, None, req).await
}

pub async fn user_aggregate_v4(cx: Cx, user: EndUser, req: AggregateV4Request) -> Result<AggregateV4Response> {
    aggregate_as(&cx, Some(&user), req).await
}

/// Converts a reply to the earlier version, whose numbers cannot be null.
fn with_zeros(reply: AggregateV4Response) -> AggregateV3Response {
    let group = |GroupV2 { key, records, count, sum, avg, min, max, min_text, max_text }| {
        let [avg, min, max] = [avg, min, max].map(Option::unwrap_or_default);
        Group { key, records, count, sum, avg, min, max, min_text, max_text }
    };
    let AggregateV4Response { count, sum, avg, min, max, groups, min_text, max_text, warnings } = reply;
    let [avg, min, max] = [avg, min, max].map(Option::unwrap_or_default);
    let groups = groups.into_iter().map(group).collect();
    AggregateV3Response { count, sum, avg, min, max, groups, min_text, max_text, warnings }
}

async fn aggregate_as(cx: &Cx, user: Option<&EndUser>, req: AggregateV4Request) -> Result<AggregateV4Response> {
    let AggregateV4Request { table, query, field, params, group_by } = req;
    let is_grouped = !group_by.is_empty();
    if is_grouped {
        need_format_5(cx, "group_by")?;
    }
    let total_of = if is_grouped && field.is_empty() { field } else { field::canonical_path(&field)? };
    let fields = group_by.iter().map(|field| grouping(field)).collect::<Result<Vec<_>>>()?;
    // A node of format 5 ignores text, so the first and the last could be those of only some records.
    let has_texts = cx.is_active(sdk::Format::V6);
    let has_field = !total_of.is_empty();
    let first = StepRequest { query, total_of, fields, ..Default::default() };
    let found = reads::totals(cx, user, table, params, first).await?;
    let shown = |of: &AggregateResponse| {
        let is_number = !found.null_totals || (has_field && of.count > 0);
        [of.avg, of.min, of.max].map(|number| is_number.then_some(number))
    };
    let (mut groups, mut all) = (vec![], Texts::default());
    let by_key = if found.nulls_last { found.groups.with_nulls_last() } else { found.groups };
    let mut are_instants = false;
    for Totals { values, records, numbers, texts, has_instants } in by_key.into_totals() {
        check_sum(&numbers)?;
        all.merge(&texts);
        are_instants |= has_instants;
        let AggregateResponse { count, sum, .. } = numbers;
        let [avg, min, max] = shown(&numbers);
        let key = JsonObject(group_by.iter().cloned().zip(values).collect());
        let (min_text, max_text) = texts.shown(has_instants).filter(|_| has_texts).unzip();
        groups.extend(is_grouped.then_some(GroupV2 { key, records, count, sum, avg, min, max, min_text, max_text }));
    }
    let AggregateResponse { count, sum, .. } = found.totals;
    let [avg, min, max] = shown(&found.totals);
    let (min_text, max_text) = all.shown(are_instants).filter(|_| has_texts).unzip();
    Ok(AggregateV4Response { count, sum, avg, min, max, groups, min_text, max_text, warnings: found.warnings })
}

/// Returns the canonical text of a field to group by, which is a path or `lower(path)`.
fn grouping(written: &str) -> Result<String> {
    let field = field::canonical(written)?;
    if field::lower_path(&field).is_some() { Ok(field) } else { field::canonical_path(written) }
}
