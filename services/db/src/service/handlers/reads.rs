//! The handlers that read. A request is validated even if its table does not exist.
//!
//! A `user` is the end user who reads. It is absent for an ordinary token.

use crate::api::inner::*;
use crate::api::*;
use crate::service::access;
use crate::service::database::reads::expand;
use crate::service::query::merge::{self, Merged};
use crate::service::query::page::page_size;
use crate::service::query::{asked, distance, groups, order};
use crate::service::record::{field, keys};
use crate::service::table::kind::{Kind, Target};
use crate::service::unparsed::{self, bodies};
use sdk::EndUser;
use sdk::prelude::*;
use service_support_common::inner::{as_own, call};
use service_support_query::sort_key::{Direction, SortKey};

/// Validates the query of a request, and returns the bindings with which `user` runs it.
pub fn bind(user: Option<&EndUser>, table: &Target, query: &str, params: JsonObject) -> Result<Bindings> {
    asked::check(table.kind, query, &params.0, user.map(|user| &*user.id))?;
    Ok(Bindings::default().params(params).reader(user.map(access::reader)))
}

/// Adds a request's `expand` and `links` to its bindings.
pub fn with_additions(bindings: Bindings, table: &Target, expand: Vec<String>, links: Vec<String>) -> Result<Bindings> {
    if table.kind == Kind::Standalone {
        if !expand.is_empty() {
            return Err(BAD_PATH.because("expand: only the tables of a database have references"));
        }
        if let Some(name) = links.first() {
            let why = format!("links: {name} is not a file field, because only the tables of a database have those");
            return Err(BAD_PATH.because(why));
        }
    }
    Ok(bindings.expand(expand).links(links))
}

pub async fn read(cx: Cx, user: Option<EndUser>, req: unparsed::Read) -> Result<unparsed::Page> {
    Ok(read_text(&cx, user.as_ref(), req.body).await?.into())
}

pub async fn read_text(cx: &Cx, user: Option<&EndUser>, mut req: ReadRequest) -> Result<bodies::Page> {
    // The cursor and the count need the bound request too.
    distance::bind_order(&mut req)?;
    let (order_by, direction, expands) = (req.order_by.clone(), Direction::named(&req.order)?, !req.expand.is_empty());
    let counted = req.total.then(|| req.clone());
    let found = Kind::of(&req.table).if_there(page(cx, user, req).await)?.unwrap_or_default();
    let mut reply = found.shown(&order_by, direction);
    if expands {
        reply.warnings.extend(expand::warnings(&reply.records));
    }
    if let Some(req) = counted {
        reply.total = Some(total(cx, user, req, &reply).await?);
    }
    Ok(reply)
}

/// Counts the matches of a request, unless its page has them all.
async fn total(cx: &Cx, user: Option<&EndUser>, req: ReadRequest, page: &bodies::Page) -> Result<i32> {
    if req.offset == 0 && req.cursor.is_empty() && page.cursor.is_empty() {
        return Ok(page.records.len() as i32);
    }
    let first = StepRequest { id: req.id, query: req.query, ..Default::default() };
    Ok(Box::pin(totals(cx, user, req.table, req.params, first)).await?.totals.count)
}

pub async fn explain(cx: Cx, req: ExplainRequest) -> Result<ExplainResponse> {
    let ExplainRequest { table, query, limit, order_by, order, params } = req;
    let read = ReadRequest { table, query, limit, order_by, order, params, ..Default::default() };
    let found = page(&cx, None, read).await?;
    Ok(ExplainResponse { returned: found.hits.len() as i32, ..found.plan })
}

pub async fn page(cx: &Cx, user: Option<&EndUser>, mut req: ReadRequest) -> Result<Merged> {
    distance::bind_order(&mut req)?;
    let ReadRequest { table, id, query, offset, limit, order_by: written, order, cursor, fields, params, .. } = req;
    let table = access::table(user, table)?;
    let limit = page_size(offset, limit)?;
    let bindings = with_additions(bind(user, &table, &query, params)?, &table, req.expand, req.links)?;
    let direction = Direction::named(&order)?;
    let (order_by, order) = order::requested(&written, &order)?;
    let fields = field::outermost_paths(&fields)?;
    if table.kind == Kind::Standalone && keys::of(&order_by).iter().any(order::is_count) {
        return Err(BAD_ORDER.because(format!("invalid ordering: {order_by}: only a database has references to count")));
    }
    if table.kind == Kind::Standalone && keys::of(&order_by).iter().any(|key| order::is_computed(order::source(key))) {
        return Err(BAD_ORDER.because("invalid ordering: only the tables of a database have distance()"));
    }
    let after = Bytes(SortKey::from_cursor(&cursor, &written, direction)?.0);
    let part = table.find(cx).await?;
    let mut first = StepRequest { part, id, query, order_by, order, fields, after, ..Default::default() };
    if offset > 0 {
        // The skipped records may take up gigabytes, so only their keys are read to find where the page starts.
        let mut skipped = merge::run(cx, StepRequest { keys_only: true, ..first.clone() }, &bindings, offset).await?;
        let Some((last, _)) = skipped.beyond.take().and(skipped.hits.pop_last()) else {
            skipped.hits.clear();
            return Ok(skipped);
        };
        first.after = last;
    }
    merge::run(cx, first, &bindings, limit).await
}

pub async fn count(cx: Cx, user: Option<EndUser>, req: CountRequest) -> Result<CountResponse> {
    let first = StepRequest { query: req.query, ..Default::default() };
    let found = totals(&cx, user.as_ref(), req.table, req.params, first).await?;
    Ok(CountResponse { count: found.totals.count, warnings: found.warnings })
}

/// Computes the totals and groups that `first` asks for.
pub async fn totals(
    cx: &Cx,
    user: Option<&EndUser>,
    table: String,
    params: JsonObject,
    first: StepRequest,
) -> Result<Merged> {
    let table = access::table(user, table)?;
    let (kind, bindings) = (table.kind, bind(user, &table, &first.query, params)?);
    let run = async {
        let part = table.find(cx).await?;
        let counts_all = first.total_of.is_empty() && first.fields.is_empty() && first.query.trim().is_empty();
        if counts_all && first.id.is_empty() && user.is_none() {
            let mut found = Merged::default();
            found.totals.count = call(cx, LookRequest { part }).await?.table.count;
            return Ok(found);
        }
        merge::run(cx, StepRequest { part, ..first }, &bindings, 0).await
    };
    let found = kind.if_there(run.await)?.unwrap_or_default();
    groups::check_sum(&found.totals).map(|()| found)
}

pub async fn describe_table(cx: Cx, req: DescribeTableRequest) -> Result<DescribeTableResponse> {
    let part = Target::resolve(req.table)?.find(&cx).await?;
    let Looked { mut table, others } = call(&cx, LookRequest { part }).await?;
    let looks: Vec<_> = others.into_iter().map(|other| LookRequest { part: other.part }).collect();
    for other in cx.call_all(&looks).await {
        let theirs = other.map_err(as_own)?.table.indexes;
        table.indexes.iter_mut().for_each(|index| index.ready &= theirs.contains(index));
    }
    Ok(table)
}
