//! `History`, which reads the history of a record or a table from its latest entry backwards.

use crate::api::inner::*;
use crate::api::*;
use crate::service::access::{self, hide_table, not_allowed};
use crate::service::database::integrity::history_rows::{
    DELETED, ENTRIES, Entry, Incarnation, ORDER, STATE, State, Via,
};
use crate::service::database::rules::{history_access, permissions};
use crate::service::database::schema::{Schema, catalog};
use crate::service::query::budget::Budget;
use sdk::EndUser;
use sdk::prelude::*;
use service_support_common::inner::call;
use std::collections::BTreeMap;

const LIMIT_DEFAULT: usize = 100;
const OPS: [&str; 5] = ["", "create", "update", "delete", "undelete"];
/// A page ends once it has looked at this many entries or bytes, whether or not it returns them.
const PAGE: Budget = Budget { rows: 2000, bytes: 2 << 20 };
/// What the rule may read for one page. The page ends when half of that is used.
const RULE_BUDGET: Budget = Budget { rows: 20_000, bytes: 16 << 20 };

/// The place of an entry: the `created` version of its incarnation, and its own version.
type Place = (i64, i64);

pub async fn read_as_user(cx: Cx, user: EndUser, history: HistoryRequest) -> Result<HistoryResponse> {
    access::table(Some(&user), history.table.clone())?;
    call(&cx, ReadHistoryRequest { history, reader: access::reader(&user) }).await.map_err(hide_table)
}

pub fn read(view: &View, req: HistoryRequest, reader: Option<&Reader>) -> Result<HistoryResponse> {
    if !OPS.contains(&req.op.as_str()) {
        return Err(BAD_QUERY.because("op: must be create, update, delete or undelete"));
    }
    let schema = catalog::load_for(view, &req.table)?;
    let name = catalog::existing(view, &schema, &req.table)?;
    let is_open = schema.tables.get(&name).and_then(|it| it.history.as_ref()).is_some_and(|it| !it.read.is_empty());
    if reader.is_some() && !is_open {
        return Err(not_allowed());
    }
    let section = view.read_section(&name);
    let state = section.get(&STATE)?.ok_or_else(|| NO_HISTORY.because(format!("table {name} has no history")))?;
    let limit = if req.limit > 0 { req.limit as usize } else { LIMIT_DEFAULT };
    let (mut page, mut left, mut place) = (HistoryResponse::default(), PAGE, parse_cursor(&req.cursor)?);
    let mut admission =
        Admission { schema: &schema, table: &name, reader, known: BTreeMap::new(), budget: RULE_BUDGET };
    while let Some(((incarnation, version), entry)) = before(&section, &req, place)? {
        let is_full = left.spend(1, entry.old.len() + entry.new.len()).is_err() || page.changes.len() == limit;
        if is_full || !admission.has_room() {
            return Ok(page.cursor(format!("{}.{}", place.0, place.1)));
        }
        place = (incarnation.1, version);
        if !admission.allows(view, &incarnation)? {
            // The length of a record's history is hidden too.
            place.1 = if req.id.is_empty() { version } else { 0 };
        } else if req.op.is_empty() || req.op == entry.action.name() {
            page.changes.push(shown(&schema, &name, &state, (incarnation.0, version), entry)?);
        }
    }
    Ok(page)
}

fn parse_cursor(cursor: &str) -> Result<Place> {
    if cursor.is_empty() {
        return Ok((i64::MAX, i64::MAX));
    }
    let place = cursor.split_once('.').and_then(|(created, version)| created.parse().ok().zip(version.parse().ok()));
    place.ok_or_else(|| BAD_CURSOR.because("cursor: not a cursor that this endpoint returned"))
}

/// Returns the entry before a place, in the history of the requested record or table.
fn before(
    section: &View,
    HistoryRequest { id, op, .. }: &HistoryRequest,
    (created, version): Place,
) -> Result<Option<((Incarnation, i64), Entry)>> {
    if !id.is_empty() {
        let (first, end) = (((id.to_string(), 0), 0), ((id.to_string(), created), version));
        return if end <= first {
            Ok(None)
        } else {
            section.scan(&ENTRIES).from(&first).before(&end).backwards().first()
        };
    }
    let versions = if op == "delete" { &DELETED } else { &ORDER };
    let Some((version, incarnation)) = section.scan(versions).before(&version).backwards().first()? else {
        return Ok(None);
    };
    let key = (incarnation, version);
    Ok(section.get_at(&ENTRIES, &key)?.map(|entry| (key, entry)))
}

/// The incarnations whose history the caller may read.
struct Admission<'a> {
    schema: &'a Schema,
    table: &'a str,
    reader: Option<&'a Reader>,
    known: BTreeMap<Incarnation, bool>,
    budget: Budget,
}

impl Admission<'_> {
    fn has_room(&self) -> bool {
        self.budget.rows > RULE_BUDGET.rows / 2 && self.budget.bytes > RULE_BUDGET.bytes / 2
    }

    fn allows(&mut self, view: &View, incarnation: &Incarnation) -> Result<bool> {
        let Some(reader) = self.reader else { return Ok(true) };
        if let Some(is_allowed) = self.known.get(incarnation) {
            return Ok(*is_allowed);
        }
        let (user, table) = (permissions::user_of(reader), &self.schema.tables[self.table]);
        let is_allowed = history_access::allows(view, self.schema, &user, (table, incarnation), &mut self.budget)?;
        self.known.insert(incarnation.clone(), is_allowed);
        Ok(is_allowed)
    }
}

fn shown(
    schema: &Schema,
    table: &str,
    state: &State,
    (id, version): (String, i64),
    entry: Entry,
) -> Result<RecordChange> {
    let fields = |json: &str| -> Result<JsonObject> {
        let mut data = state.fields(&entry, version, json)?;
        data.retain(|name, _| !schema.tables.get(table).is_some_and(|table| table.is_vector(name)));
        schema.declared(table).add_old_names(&mut data);
        Ok(JsonObject(data))
    };
    let (old, new) = (fields(&entry.old)?, fields(&entry.new)?);
    let via = match entry.author.via {
        Via::User => "user",
        Via::Server => "server",
        Via::Migration => "migration",
    };
    let (at, user, op) = (entry.at, entry.author.user, entry.action.name().into());
    Ok(RecordChange { id, version, at, user, via: via.into(), op, old, new })
}
