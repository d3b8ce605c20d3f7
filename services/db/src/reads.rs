//! The handlers that read. A request is checked whether its table is there or not.

use super::api::{inner::*, *};
use super::calls::if_there;
use super::merge::{self, Merged};
use super::{part, query};
use sdk::prelude::*;
use service_support_common::inner::{as_own, call};
use service_support_query::sort_key::{Direction, SortKey};
use std::collections::BTreeSet;

const LIMIT_DEFAULT: i32 = 25;
const LIMIT_MAX: i32 = 1000;
const REACH_MAX: i32 = 100_000;

async fn find(cx: &Cx, table: String) -> Result<String> {
    Ok(call(cx, FindRequest { table }).await?.table)
}

async fn look(cx: &Cx, table: String) -> Result<Looked> {
    call(cx, LookRequest { part: find(cx, table).await? }).await
}

pub async fn read(cx: Cx, req: ReadRequest) -> Result<ReadResponse> {
    let (order_by, direction) = (req.order_by.clone(), Direction::named(&req.order)?);
    let found = if_there(page(&cx, req).await)?.unwrap_or_default();
    let mut reply = ReadResponse::default();
    if let (Some((last, _)), Some(_)) = (found.hits.last_key_value(), &found.beyond) {
        reply.cursor = SortKey(last.0.clone()).cursor(&order_by, direction);
    }
    // A record that moved between two steps was met twice.
    let mut seen = BTreeSet::new();
    for hit in found.hits.values().filter(|hit| seen.insert(&hit.id)) {
        reply.records.push(JsonObject(part::object(&hit.json)?));
        reply.versions.push(hit.version);
    }
    Ok(reply)
}

pub async fn explain(cx: Cx, req: ExplainRequest) -> Result<ExplainResponse> {
    let ExplainRequest { table, query, limit, order_by, order } = req;
    let found = page(&cx, ReadRequest { table, query, limit, order_by, order, ..Default::default() }).await?;
    Ok(ExplainResponse { returned: found.hits.len() as i32, ..found.plan })
}

async fn page(cx: &Cx, req: ReadRequest) -> Result<Merged> {
    let ReadRequest { table, id, query, offset, limit, order_by, order, cursor, fields } = req;
    let limit = page_size(offset, limit)?;
    query::parse(&id, &query)?;
    if !order_by.is_empty() && query::check_field(&order_by).is_err() {
        return Err(BAD_ORDER.because(format!("invalid ordering: {order_by}")));
    }
    fields.iter().try_for_each(|field| query::check_field(field))?;
    let fields = query::outermost(fields);
    let after = Bytes(SortKey::behind(&cursor, &order_by, Direction::named(&order)?)?.0);
    let part = find(cx, table).await?;
    let mut first = StepRequest { part, id, query, order_by, order, fields, after, ..Default::default() };
    if offset > 0 {
        // What is left out may be gigabytes: only where it ends is asked for.
        let mut skipped = merge::run(cx, StepRequest { keys_only: true, ..first.clone() }, offset).await?;
        let Some((last, _)) = skipped.beyond.and(skipped.hits.pop_last()) else { return Ok(Merged::default()) };
        first.after = last;
    }
    merge::run(cx, first, limit).await
}

fn page_size(offset: i32, limit: i32) -> Result<i32> {
    let limit = if limit == 0 { LIMIT_DEFAULT } else { limit };
    if limit > LIMIT_MAX {
        return Err(BAD_PAGE.because(format!("limit over {LIMIT_MAX} is invalid, you specified {limit}")));
    }
    if offset > REACH_MAX - limit {
        return Err(BAD_PAGE.because(format!("offset and limit are over {REACH_MAX} together: go on with the cursor")));
    }
    Ok(limit)
}

pub async fn count(cx: Cx, req: CountRequest) -> Result<CountResponse> {
    let count = match req.query.trim() {
        "" => look(&cx, req.table).await.map(|head| head.table.count),
        _ => totals(&cx, req.table, req.query, String::new()).await.map(|totals| totals.count),
    };
    Ok(CountResponse { count: if_there(count)?.unwrap_or(0) })
}

pub async fn aggregate(cx: Cx, req: AggregateRequest) -> Result<AggregateResponse> {
    query::check_field(&req.field)?;
    let totals = if_there(totals(&cx, req.table, req.query, req.field).await)?.unwrap_or_default();
    if totals.sum.is_finite() {
        Ok(totals)
    } else {
        Err(OVERFLOW.because("field: its sum is more than a double holds"))
    }
}

async fn totals(cx: &Cx, table: String, query: String, total_of: String) -> Result<AggregateResponse> {
    query::parse("", &query)?;
    let first = StepRequest { part: find(cx, table).await?, query, total_of, ..Default::default() };
    Ok(merge::run(cx, first, 0).await?.totals)
}

pub async fn describe_table(cx: Cx, req: DescribeTableRequest) -> Result<DescribeTableResponse> {
    let Looked { mut table, others } = look(&cx, req.table).await?;
    let looks: Vec<_> = others.into_iter().map(|other| LookRequest { part: other.part }).collect();
    for other in cx.call_all(&looks).await {
        let theirs = other.map_err(as_own)?.table.indexes;
        table.indexes.iter_mut().for_each(|index| index.ready &= theirs.contains(index));
    }
    Ok(table)
}

pub async fn watch(cx: Cx, req: WatchRequest, mut out: Sink<Change>) -> Result<()> {
    let table = find(&cx, req.table).await?;
    let mut after = match req.after {
        0 => call(&cx, LookRequest { part: table.clone() }).await?.table.version,
        after => after,
    };
    // Before it is live, so that a version that is gone is the answer of the call.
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
        news = if_there(next).map_err(as_own)?;
    }
    Ok(())
}
