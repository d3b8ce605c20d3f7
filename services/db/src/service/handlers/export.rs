//! `ExportRecord`, which follows the `cascade` references to a record with ordinary reads.

use super::reads;
use crate::api::inner::*;
use crate::api::*;
use crate::service::record::stored;
use sdk::prelude::*;
use serde_json::{Map, Value};
use service_support_common::inner::call;
use std::collections::{BTreeSet, VecDeque};

/// The most records of one read, whose referring records are then read together.
const PAGE: i32 = 100;

pub fn register(service: Service) -> Service {
    let errors = &[BAD_TABLE, BAD_ID, NO_DATABASE, NO_TABLE, NOT_FOUND, RESTORING, NEEDS_INDEX, INDEX_DROPPED];
    service.stream(export).refuses::<ExportRecordRequest>(errors)
}

async fn export(cx: Cx, req: ExportRecordRequest, mut out: Sink<ExportedRecord>) -> Result<()> {
    let tables = call(&cx, ReadCascadesRequest { table: req.table.clone() }).await?.tables;
    let database = req.table.split('/').next().unwrap_or_default();
    let read_of = |table: &CascadingTable| {
        ReadRequest::default().table(format!("{database}/{}", table.name)).links(table.files.clone()).limit(PAGE)
    };
    let (mut waiting, mut seen) = (VecDeque::from([(&tables[0], read_of(&tables[0]).id(req.id))]), BTreeSet::new());
    while let Some((table, read)) = waiting.pop_front() {
        let (page, mut ids) = (reads::read_text(&cx, None, read.clone()).await?, vec![]);
        for text in page.records {
            let record = stored::object(&text)?;
            let id = record.get("_id").or(record.get("id")).and_then(Value::as_str).unwrap_or_default().to_string();
            if seen.insert((&table.name, id.clone())) {
                ids.push(id);
                if out.send(ExportedRecord { table: table.name.clone(), record: JsonObject(record) }).await.is_err() {
                    return Ok(());
                }
            }
        }
        if !page.cursor.is_empty() {
            waiting.push_front((table, read.cursor(page.cursor)));
        }
        for (child, field) in table.referrers.iter().filter(|_| !ids.is_empty()) {
            let child = tables.iter().find(|table| table.name == *child).expect("a cascade lists all of its tables");
            let params = JsonObject(Map::from_iter([("ids".into(), ids.clone().into())]));
            waiting.push_back((child, read_of(child).query(format!("{field} in $ids")).params(params)));
        }
    }
    if seen.is_empty() { Err(NOT_FOUND.because("there is no record with this id")) } else { Ok(()) }
}
