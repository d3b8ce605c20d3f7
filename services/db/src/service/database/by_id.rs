//! Reads one record by its id in a single query, to which the ingress sends the call without running its handler.

use super::permissions::Visibility;
use super::reads;
use crate::api::{inner::*, *};
use crate::service::access::rules;
use crate::service::query::related::{Relations, STEP_BUDGET};
use crate::service::query::unparsed::Equalities;
use crate::service::record::outline;
use crate::service::record::stored::OwnId;
use crate::service::table::kind::is_name;
use crate::service::table::part;
use crate::service::unparsed::{PageV3, ReadOne, ReadV3, bodies};
use sdk::EndUser;
use sdk::prelude::*;
use std::mem::take;

/// Returns the query for a read that names a table of a database, an id and nothing else.
pub fn shortcut(user: Option<&EndUser>, mut req: ReadV3) -> Option<ReadOne> {
    let (table, id) = (take(&mut req.body.table), take(&mut req.body.id));
    let is_in_database = table.split_once('/').is_some_and(|(database, table)| is_name(database) && is_name(table));
    if id.is_empty() || !is_in_database || req.body != ReadV3Request::default() {
        return None;
    }
    sdk::trace::note_table(&table);
    sdk::trace::note_rows(1);
    Some(ReadOneRequest { table: normalized(&table), id, reader: user.map(rules::database_reader) }.into())
}

pub fn read(view: &View, req: ReadOne) -> Result<PageV3> {
    let ReadOneRequest { table, id, reader } = req.body;
    let (schema, table) = reads::open(view, &table, reader.as_ref())?;
    let rule = Visibility::new(&schema, reader.as_ref()).need_rule(view, &table)?;
    let Some(mut record) = part::record(&view.read_section(&table), &id)? else { return Ok(PageV3::default()) };
    let fields = outline::fields(&record.json);
    let is_visible = match fields.as_ref().and_then(|fields| Equalities::of(&rule)?.matches(&record.id, fields)) {
        Some(is_visible) => is_visible,
        None => Relations::new(view, STEP_BUDGET).matches(&rule, &record.document()?)?,
    };
    if !is_visible {
        return Ok(PageV3::default());
    }
    let own_id = fields.map_or(OwnId::Unusual, |fields| record.own_id(&fields));
    let mut json = record.take_shown(own_id, &[])?;
    schema.declared(&table).show(&record.id, &mut json, &[])?;
    Ok(bodies::Page::default().records(vec![wire::exact::print(json)]).versions(vec![record.version]).into())
}
