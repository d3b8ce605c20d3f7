//! Refuses the requests that need a format which is not active yet.

use crate::api::inner::{Bindings, StepRequest};
use crate::api::{BAD_ORDER, DescribeDatabaseRequest};
use crate::service::database::conditions;
use crate::service::database::schema::{Schema, Source};
use crate::service::query::merge::{self, Merged};
use crate::service::query::{order, pending, written};
use crate::service::record::{field, keys};
use crate::service::table::kind::Kind;
use sdk::{Cx, Format, Result};
use service_support_common::inner::call;

/// Rejects a canonical field or list of keys that older nodes would misinterpret, as long as the cluster may still
/// contain such nodes.
pub fn check_supported(cx: &Cx, field: &str) -> Result<()> {
    if keys::needs_format_5(field) {
        return need_format_5(cx, &format!("field {field}"));
    }
    if field::needs_format_4(field) { need_format_4(cx, &format!("field {field}")) } else { Ok(()) }
}

pub fn need_format_4(cx: &Cx, what: &str) -> Result<()> {
    if cx.is_active(Format::V4) { Ok(()) } else { Err(pending(what, 4)) }
}

pub fn need_format_5(cx: &Cx, what: &str) -> Result<()> {
    if cx.is_active(Format::V5) { Ok(()) } else { Err(pending(what, 5)) }
}

/// Refuses a canonical order that the table does not support, or that older nodes would misinterpret.
pub fn check_order(cx: &Cx, kind: Kind, order_by: &str) -> Result<()> {
    let keys = keys::of(order_by);
    if kind == Kind::Standalone && keys.iter().any(order::is_count) {
        return Err(BAD_ORDER.because(format!("invalid ordering: {order_by}: only a database has references to count")));
    }
    if !cx.is_active(Format::V6) && keys.iter().any(order::needs_format_6) {
        return Err(pending("an order with nulls, count() or unaccent()", 6));
    }
    written::check_order(order_by, |format| cx.is_active(format))?;
    check_supported(cx, order_by)
}

/// Works like [`merge::run`]. A node of format 5 takes a path through a reference for a missing field, so while such a
/// node may have answered, the request is also resolved here.
pub async fn run(cx: &Cx, first: StepRequest, bindings: &Bindings, limit: i32) -> Result<Merged> {
    let has_path = |text: &String| text.contains('.');
    let is_doubtful = !cx.is_active(Format::V6)
        && [&first.query, &first.order_by, &first.total_of].into_iter().chain(&first.fields).any(has_path);
    let Some((database, table)) = first.part.split_once('/').filter(|_| is_doubtful) else {
        return merge::run(cx, first, bindings, limit).await;
    };
    // The query runs first, because an end user must learn nothing about a table that they may not read.
    let found = merge::run(cx, first.clone(), bindings, limit).await?;
    let stored = call(cx, DescribeDatabaseRequest::default().database(database.into())).await?;
    let schema = Schema::parse(Source { lookups: stored.lookups.0, tables: stored.tables.0, ..Default::default() })?;
    conditions::check_format_5(&schema, table, &StepRequest { want: limit, ..first.clone() }, bindings).map(|()| found)
}
