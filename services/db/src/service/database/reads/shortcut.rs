//! The [shortcuts](sdk::shortcut) of `Read` and `Get`. Most reads take one step, so a single query can make their reply.

use super::by_id;
use crate::api::inner::*;
use crate::api::{GetRequest, ReadRequest};
use crate::service::access;
use crate::service::database::reads;
use crate::service::query::{asked, merge, order, page};
use crate::service::record::field;
use crate::service::table::kind::{Kind, is_name};
use crate::service::unparsed::bodies::Page;
use crate::service::unparsed::{self, FinishRead, Get};
use sdk::shortcut::Attempt;
use sdk::{Bytes, Cx, EndUser, Result, View};
use service_support_query::sort_key::{Direction, SortKey};
use std::mem::take;
use wire::endpoint::{decode, encode};

pub fn rewrite(user: Option<&EndUser>, req: unparsed::Read) -> Option<BeginReadRequest> {
    let mut read = req.body;
    if read.offset != 0 || read.total || !read.expand.is_empty() || read.order_by.contains('$') {
        return None;
    }
    read.table = table_id(&read.table)?;
    Some(BeginReadRequest { read, reader: user.map(access::reader) })
}

pub fn rewrite_get(user: Option<&EndUser>, req: Get) -> Option<GetByIdRequest> {
    let mut get = req.body;
    let (table, id) = (take(&mut get.table), take(&mut get.id));
    if get != GetRequest::default() {
        return None;
    }
    Some(GetByIdRequest { table: table_id(&table)?, id, reader: user.map(access::reader) })
}

/// Returns the id of a database's table, or `None` for any other name.
fn table_id(name: &str) -> Option<String> {
    name.split_once('/').filter(|(database, table)| is_name(database) && is_name(table))?;
    sdk::trace::note_table(name);
    Some(normalized(name))
}

/// This query always finishes its call.
pub fn get(view: &View, req: GetByIdRequest) -> Result<Attempt> {
    let record = by_id::only_record(by_id::read(view, &req.table, &req.id, req.reader.as_ref())?)?;
    Ok(Attempt::default().body(Bytes(encode(&record)?)).rows(1))
}

pub fn begin(view: &View, mut req: BeginReadRequest) -> Result<Attempt> {
    let (table, id) = (take(&mut req.read.table), take(&mut req.read.id));
    if !id.is_empty() && req.read == ReadRequest::default() {
        return Ok(finished(&by_id::read(view, &table, &id, req.reader.as_ref())?, 1));
    }
    (req.read.table, req.read.id) = (table, id);
    let direction = Direction::named(&req.read.order)?;
    let limit = page::page_size(0, req.read.limit)?;
    let first = first_step(&req, limit).and_then(|step| reads::step(view, step)).map_err(|error| {
        // The handler reports a mistake in the query before any of these errors.
        let (read, user) = (&req.read, req.reader.as_ref().map(|reader| &*reader.user));
        asked::check(Kind::Database, &read.query, &read.params.0, user).err().unwrap_or(error)
    })?;
    let Some(length) = merge::whole_page(&first, limit as usize) else {
        let result = Some(encode(&first)?).filter(|result| result.len() <= FIRST_STEP_BYTES_MAX);
        let rest = FinishReadRequest { begun: req, first_step: Bytes(result.unwrap_or_default()) };
        return Ok(Attempt::default().body(Bytes(encode(&rest)?)).is_unfinished(true));
    };
    let Stepped { mut hits, plan, warnings, .. } = first;
    let mut page = Page::default().warnings(warnings);
    if (1..hits.len()).contains(&length) {
        let last = SortKey(take(&mut hits[length - 1].key.0));
        page.cursor = last.cursor(&req.read.order_by, direction);
    }
    page.versions = hits[..length].iter().map(|hit| hit.version).collect();
    page.records = hits.drain(..length).map(|hit| wire::exact::print(hit.json)).collect();
    Ok(finished(&page, plan.examined.unsigned_abs()))
}

pub async fn finish(cx: Cx, req: FinishRead) -> Result<unparsed::Page> {
    let FinishReadRequest { begun, first_step: result } = req.body;
    let limit = page::page_size(0, begun.read.limit)?;
    let BoundStepRequest { step, bindings } = first_step(&begun, limit)?;
    let found = if result.0.is_empty() {
        merge::run(&cx, step, &bindings, limit).await?
    } else {
        let head = decode(&result.0)?;
        merge::run_after(&cx, step, head, &bindings, limit).await?
    };
    Ok(found.shown(&begun.read.order_by, Direction::named(&begun.read.order)?).into())
}

fn first_step(BeginReadRequest { read, reader }: &BeginReadRequest, limit: i32) -> Result<BoundStepRequest> {
    let (order_by, order) = order::requested(&read.order_by, &read.order)?;
    let fields = field::outermost_paths(&read.fields)?;
    let direction = Direction::named(&read.order)?;
    let after = Bytes(SortKey::from_cursor(&read.cursor, &read.order_by, direction)?.0);
    let bindings = Bindings::default().params(read.params.clone()).reader(reader.clone()).links(read.links.clone());
    let (part, id, query) = (read.table.clone(), read.id.clone(), read.query.clone());
    let step = StepRequest { part, id, query, order_by, order, fields, after, want: limit + 1, ..Default::default() };
    Ok(BoundStepRequest { step, bindings })
}

fn finished(page: &Page, rows: u32) -> Attempt {
    let mut body = Vec::with_capacity(128 + page.records.iter().map(|record| record.len() + 12).sum::<usize>());
    wire::codec::encode_into(page, &mut body).expect("strings and numbers can always be encoded");
    Attempt::default().body(Bytes(body)).rows(rows)
}
