//! The handlers that read. A request is validated even if its table does not exist.
//!
//! A `user` is the end user who reads. It is absent for an ordinary token.

use super::formats::{self, check_order, check_supported};
use crate::api::{inner::*, *};
use crate::service::access::rules::{self, hide_table};
use crate::service::database::expand;
use crate::service::query::merge::{self, Merged};
use crate::service::query::page::page_size;
use crate::service::query::{groups, order};
use crate::service::record::field;
use crate::service::table::kind::{Kind, Target};
use crate::service::unparsed::{self, bodies};
use sdk::prelude::*;
use sdk::{EndUser, Format};
use service_support_common::inner::{as_own, call};
use service_support_query::sort_key::{Direction, SortKey};

/// Returns the id of a table, and the bindings with which `user` may query it.
pub async fn bind(cx: &Cx, user: Option<&EndUser>, table: Target, bindings: Bindings) -> Result<(String, Bindings)> {
    if table.kind == Kind::Database {
        return Ok((table.name, bindings.reader(user.map(rules::database_reader))));
    }
    if user.is_none() {
        return Ok((table.find(cx).await?, bindings));
    }
    let table = table.find(cx).await.map_err(hide_table)?;
    let inspected = call(cx, InspectRequest { table: table.clone() }).await.map_err(hide_table)?;
    Ok((table, bindings.reader(rules::reader(user, inspected.rules)?)))
}

pub async fn read(cx: Cx, req: unparsed::ReadV1) -> Result<unparsed::Page> {
    let ReadRequest { table, id, query, offset, limit, order_by, order, cursor, fields } = req.body;
    let req = ReadV2Request { table, id, query, offset, limit, order_by, order, cursor, fields, ..Default::default() };
    read_v2_as(&cx, None, req).await
}

pub async fn read_v2(cx: Cx, req: unparsed::ReadV2) -> Result<unparsed::Page> {
    read_v2_as(&cx, None, req.body).await
}

pub async fn read_v2_as(cx: &Cx, user: Option<&EndUser>, req: ReadV2Request) -> Result<unparsed::Page> {
    let ReadV2Request { table, id, query, offset, limit, order_by, order, cursor, fields, params, expand } = req;
    let req = ReadV3Request { table, id, query, offset, limit, order_by, order, cursor, fields, params, expand };
    let bodies::Page { records, versions, cursor, .. } = read_text(cx, user, req).await?;
    Ok((records, versions, cursor).into())
}

pub async fn read_v3(cx: Cx, req: unparsed::ReadV3) -> Result<unparsed::PageV3> {
    Ok(read_text(&cx, None, req.body).await?.into())
}

pub async fn user_read(cx: Cx, user: EndUser, req: unparsed::ReadV3) -> Result<unparsed::PageV3> {
    Ok(read_text(&cx, Some(&user), req.body).await?.into())
}

pub async fn read_text(cx: &Cx, user: Option<&EndUser>, req: ReadV3Request) -> Result<bodies::Page> {
    let (order_by, direction, expands) = (req.order_by.clone(), Direction::named(&req.order)?, !req.expand.is_empty());
    let kind = Kind::of(&req.table);
    let ignores_query = kind == Kind::Standalone && rules::has_both(&req.id, &req.query);
    let found = kind.if_there(page(cx, user, req, Bindings::default()).await)?.unwrap_or_default();
    let mut reply = found.shown(&order_by, direction);
    reply.warnings.extend(ignores_query.then(|| rules::QUERY_IGNORED.into()));
    if expands {
        reply.warnings.extend(expand::warnings(&reply.records));
    }
    Ok(reply)
}

pub async fn explain(cx: Cx, req: ExplainRequest) -> Result<ExplainResponse> {
    let ExplainRequest { table, query, limit, order_by, order } = req;
    explain_v2(cx, ExplainV2Request { table, query, limit, order_by, order, ..Default::default() }).await
}

pub async fn explain_v2(cx: Cx, req: ExplainV2Request) -> Result<ExplainResponse> {
    let ExplainV2Request { table, query, limit, order_by, order, params } = req;
    let read = ReadV3Request { table, query, limit, order_by, order, params, ..Default::default() };
    let found = page(&cx, None, read, Bindings::default()).await?;
    Ok(ExplainResponse { returned: found.hits.len() as i32, ..found.plan })
}

pub async fn page(cx: &Cx, user: Option<&EndUser>, req: ReadV3Request, bindings: Bindings) -> Result<Merged> {
    let ReadV3Request { table, id, query, offset, limit, order_by: written, order, cursor, fields, params, expand } =
        req;
    // Without `expand`, an invalid name is reported only after the request's other errors.
    let (name, table) = (table.clone(), Target::resolve(cx, table));
    if !expand.is_empty() && table.clone()?.kind == Kind::Standalone {
        return Err(BAD_PATH.because("expand: only the tables of a database have references"));
    }
    let limit = page_size(offset, limit)?;
    rules::check_asked(cx, &name, if bindings.joins_id_and_query { "" } else { &id }, &query, &params.0, user)?;
    let direction = Direction::named(&order)?;
    let (order_by, order) = order::requested(&written, &order)?;
    let fields = field::outermost_paths(&fields)?;
    fields.iter().try_for_each(|field| check_supported(cx, field))?;
    check_order(cx, Kind::of(&name), &order_by)?;
    let after = Bytes(SortKey::from_cursor(&cursor, &written, direction)?.0);
    let mut first = StepRequest { id, query, order_by, order, fields, after, ..Default::default() };
    let table = table?;
    let has_two_directions = table.kind == Kind::Database && order::is_reversed(&written, direction);
    let bindings = bindings.params(params).has_two_directions(has_two_directions);
    let is_by_id = !first.id.is_empty() && offset == 0 && cx.is_active(Format::V5) && table.kind == Kind::Standalone;
    if let Some(user) = user.filter(|_| is_by_id) {
        return by_id(cx, user, table, first, bindings, limit).await.map_err(hide_table);
    }
    let (part, bindings) = bind(cx, user, table, bindings).await?;
    let bindings = bindings.expand(expand);
    first.part = part;
    if offset > 0 {
        // The skipped records may take up gigabytes, so only their keys are read to find where the page starts.
        let mut skipped = formats::run(cx, StepRequest { keys_only: true, ..first.clone() }, &bindings, offset).await?;
        let Some((last, _)) = skipped.beyond.take().and(skipped.hits.pop_last()) else {
            skipped.hits.clear();
            return Ok(skipped);
        };
        first.after = last;
    }
    formats::run(cx, first, &bindings, limit).await
}

/// Reads one record of a standalone table for an end user. The table's first part applies the read rule that it stores,
/// which saves a query for the rule. The rule is fetched separately only if the record is in another part.
async fn by_id(
    cx: &Cx,
    user: &EndUser,
    table: Target,
    first: StepRequest,
    bindings: Bindings,
    limit: i32,
) -> Result<Merged> {
    let first = StepRequest { part: table.find(cx).await?, ..first };
    let bindings = bindings.reader(Some(Reader::default().user(user.id.clone())));
    match merge::run(cx, first.clone(), &bindings, limit).await {
        Err(error) if error.is(&RULES_CHANGED) => {
            let rules = call(cx, InspectRequest { table: first.part.clone() }).await?.rules;
            merge::run(cx, first, &bindings.reader(rules::reader(Some(user), rules)?), limit).await
        }
        found => found,
    }
}

pub async fn count(cx: Cx, req: CountRequest) -> Result<CountResponse> {
    count_v2(cx, CountV2Request { table: req.table, query: req.query, ..Default::default() }).await
}

pub async fn count_v2(cx: Cx, req: CountV2Request) -> Result<CountResponse> {
    count_v2_as(&cx, None, req).await
}

pub async fn count_v2_as(cx: &Cx, user: Option<&EndUser>, req: CountV2Request) -> Result<CountResponse> {
    let CountV2Request { table, query, params } = req;
    Ok(CountResponse { count: count_as(cx, user, CountV3Request { table, query, params }).await?.count })
}

pub async fn count_v3(cx: Cx, req: CountV3Request) -> Result<CountV3Response> {
    count_as(&cx, None, req).await
}

pub async fn user_count(cx: Cx, user: EndUser, req: CountV3Request) -> Result<CountV3Response> {
    count_as(&cx, Some(&user), req).await
}

async fn count_as(cx: &Cx, user: Option<&EndUser>, req: CountV3Request) -> Result<CountV3Response> {
    let found = totals(cx, user, req.table, req.params, StepRequest { query: req.query, ..Default::default() }).await?;
    Ok(CountV3Response { count: found.totals.count, warnings: found.warnings })
}

pub async fn aggregate(cx: Cx, req: AggregateRequest) -> Result<AggregateResponse> {
    let AggregateRequest { table, query, field } = req;
    aggregate_v2(cx, AggregateV2Request { table, query, field, ..Default::default() }).await
}

pub async fn aggregate_v2(cx: Cx, req: AggregateV2Request) -> Result<AggregateResponse> {
    aggregate_as(&cx, None, req).await
}

pub async fn aggregate_as(cx: &Cx, user: Option<&EndUser>, req: AggregateV2Request) -> Result<AggregateResponse> {
    let first = StepRequest { query: req.query, total_of: field::canonical_path(&req.field)?, ..Default::default() };
    Ok(totals(cx, user, req.table, req.params, first).await?.totals)
}

/// Computes the totals and groups that `first` asks for.
pub async fn totals(
    cx: &Cx,
    user: Option<&EndUser>,
    table: String,
    params: JsonObject,
    first: StepRequest,
) -> Result<Merged> {
    check_supported(cx, &first.total_of)?;
    rules::check_asked(cx, &table, "", &first.query, &params.0, user)?;
    let kind = Kind::of(&table);
    let run = async {
        let (part, bindings) = bind(cx, user, Target::resolve(cx, table)?, Bindings::default().params(params)).await?;
        let counts_all = first.total_of.is_empty() && first.fields.is_empty() && first.query.trim().is_empty();
        if counts_all && rules::reads_all(bindings.reader.as_ref())? {
            let mut found = Merged::default();
            if kind == Kind::Database && !bindings.params.0.is_empty() {
                // Only the database knows whether it refuses unused parameters.
                let check = AccessRequest::default().table(part.clone()).params(bindings.params);
                found.warnings = call(cx, check).await?.warnings;
            }
            found.totals.count = call(cx, LookRequest { part }).await?.table.count;
            return Ok(found);
        }
        formats::run(cx, StepRequest { part, ..first }, &bindings, 0).await
    };
    let found = kind.if_there(run.await)?.unwrap_or_default();
    groups::check_sum(&found.totals).map(|()| found)
}

pub async fn describe_table(cx: Cx, req: DescribeTableRequest) -> Result<DescribeTableResponse> {
    let part = Target::resolve(&cx, req.table)?.find(&cx).await?;
    let Looked { mut table, others } = call(&cx, LookRequest { part }).await?;
    let looks: Vec<_> = others.into_iter().map(|other| LookRequest { part: other.part }).collect();
    for other in cx.call_all(&looks).await {
        let theirs = other.map_err(as_own)?.table.indexes;
        table.indexes.iter_mut().for_each(|index| index.ready &= theirs.contains(index));
    }
    Ok(table)
}

pub async fn watch(cx: Cx, req: WatchRequest, mut out: Sink<Change>) -> Result<()> {
    let table = Target::resolve(&cx, req.table)?.find(&cx).await?;
    let mut after = match req.after {
        0 => call(&cx, LookRequest { part: table.clone() }).await?.table.version,
        after => after,
    };
    // Read the first changes before the stream goes live, so that an expired version fails the call itself.
    let mut news = Some(call(&cx, ChangesRequest { table: table.clone(), after }).await?);
    out.live();
    let nothing = Changes::default();
    while let Some(Changes { changes }) = news {
        for change in changes {
            after = change.version;
            let Ok(()) = out.send(change).await else { return Ok(()) };
        }
        let next = cx.follow(ChangesRequest { table: table.clone(), after }, &nothing);
        let Ok(next) = out.unless_closed(next).await else { return Ok(()) };
        news = Kind::of(&table).if_there(next).map_err(as_own)?;
    }
    Ok(())
}
