//! The handlers that write. Each validates its request, looks the table up in the directory, and sends a command to the
//! table's head.
//!
//! All their calls are commands, whose replies are stored. A retried handler therefore makes the same calls as before
//! (P12), even if the table has been renamed, or dropped and created again, in the meantime.

use super::formats::need_format_4;
use crate::api::{inner::*, *};
use crate::service::database::submit;
use crate::service::record::stored;
use crate::service::table::kind::{Kind, Target};
use crate::service::unparsed::{self, bodies, bodies::Write};
use crate::service::write::commit::not_found;
use crate::service::write::positions::Positions;
use crate::service::write::validation::{check_depth, complete_id};
use sdk::prelude::*;
use serde_json::{Map, Value};
use service_support_common::inner::call;
use service_support_common::versions;
use std::collections::BTreeSet;
use wire::exact;

pub fn of_create(req: unparsed::Create) -> unparsed::Batch {
    let bodies::Create { table, record, id } = req.body;
    bodies::Batch { table, writes: vec![Write { op: Op::Create, id, record, unset: vec![], if_version: 0 }] }.into()
}

pub fn of_update(req: unparsed::Update) -> unparsed::Batch {
    let bodies::Update { table, id, record, unset, upsert, if_version } = req.body;
    let op = if upsert { Op::Upsert } else { Op::Update };
    bodies::Batch { table, writes: vec![Write { op, id, record, unset, if_version }] }.into()
}

pub async fn create(cx: Cx, req: unparsed::Create) -> Result<CreateResponse> {
    let mut done = batch(cx, of_create(req)).await?;
    Ok(CreateResponse { id: done.ids.remove(0), version: done.versions[0] })
}

pub async fn update(cx: Cx, req: unparsed::Update) -> Result<UpdateResponse> {
    Ok(UpdateResponse { version: batch(cx, of_update(req)).await?.versions[0] })
}

pub async fn delete(cx: Cx, DeleteRequest { table, id, if_version }: DeleteRequest) -> Result<DeleteResponse> {
    let table = Target::resolve(&cx, table)?;
    if table.kind == Kind::Database {
        let write = Write { op: Op::Delete, id, if_version, ..Default::default() };
        return submit::batch(&cx, None, &table.name, vec![write]).await.map(|_| DeleteResponse {});
    }
    let erase = async { call(&cx, EraseRequest { table: table.pin(&cx).await?, id, if_version }).await };
    if Kind::Standalone.if_there(erase.await)?.is_none() {
        versions::check(None, false, if_version)?;
    }
    Ok(DeleteResponse {})
}

/// Validates the writes of a batch, and completes their ids.
pub fn check_all(cx: &Cx, table: &str, writes: &mut [Write]) -> Result<()> {
    let (mut ids, positions) = (BTreeSet::new(), Positions::in_handler(cx, writes.len()));
    for (at, write) in writes.iter_mut().enumerate() {
        let record = write.record.parsed()?.0;
        // The payload hash of the command must not depend on how the caller has laid out its JSON.
        write.record.0 = stored::printed(&record);
        check(Kind::of(table), write, &record).map_err(|error| positions.write(error, at))?;
        // An older node would index a big integer as an object.
        if record.values().any(has_big_integer) {
            need_format_4(cx, "an integer beyond 64 bits")?;
        }
        if !write.id.is_empty() && !ids.insert(write.id.clone()) {
            return Err(positions.write(BAD_ID.because(format!("id {} appears twice in the batch", write.id)), at));
        }
    }
    Ok(())
}

pub async fn batch(cx: Cx, req: unparsed::Batch) -> Result<BatchResponse> {
    let bodies::Batch { table, mut writes } = req.body;
    check_all(&cx, &table, &mut writes)?;
    let table = Target::resolve(&cx, table)?;
    if table.kind == Kind::Database {
        return submit::batch(&cx, None, &table.name, writes).await;
    }
    // The loop repeats only if the table is dropped between the lookup and the commit.
    loop {
        let table = match without_table(&cx, &writes) {
            None => table.clone().open(&cx).await?,
            Some(answer) => match Kind::Standalone.if_there(table.clone().pin(&cx).await)? {
                Some(table) => table,
                None => return answer,
            },
        };
        let commit = unparsed::Commit::from(bodies::Batch { table, writes: writes.clone() });
        if let Some(done) = Kind::Standalone.if_there(call(&cx, commit).await)? {
            return Ok(done);
        }
    }
}

/// The result of these writes if the table does not exist, or `None` if they create it.
fn without_table(cx: &Cx, writes: &[Write]) -> Option<Result<BatchResponse>> {
    for (at, write) in writes.iter().enumerate() {
        let held =
            if write.op == Op::Update { Err(not_found()) } else { versions::check(None, false, write.if_version) };
        if let Err(error) = held {
            return Some(Err(Positions::in_handler(cx, writes.len()).write(error, at)));
        }
    }
    let deleted = writes.iter().map(|write| (write.op == Op::Delete).then(|| write.id.clone()));
    Some(Ok(BatchResponse { ids: deleted.collect::<Option<_>>()?, versions: vec![0; writes.len()] }))
}

/// Makes the checks that need no stored rows, and takes the id from the record if the write has none.
fn check(kind: Kind, write: &mut Write, record: &Map<String, Value>) -> Result<()> {
    let needs_none = write.op == Op::Delete || (write.op == Op::Update && !write.unset.is_empty());
    if record.is_empty() && !needs_none {
        return Err(BAD_RECORD.because("missing record"));
    }
    check_depth(record)?;
    // Only the database knows whether its table has integer ids.
    if kind == Kind::Database && write.id.is_empty() && record.get("id").is_some_and(Value::is_number) {
        return Ok(());
    }
    complete_id(write.op, record, &mut write.id)
}

fn has_big_integer(value: &Value) -> bool {
    match value {
        Value::Array(items) => items.iter().any(has_big_integer),
        Value::Object(fields) => exact::digits(value).is_some() || fields.values().any(has_big_integer),
        _ => false,
    }
}

pub async fn truncate(cx: Cx, req: TruncateRequest) -> Result<TruncateResponse> {
    let table = Target::resolve(&cx, req.table)?.pin(&cx).await?;
    call(&cx, ClearRequest { table }).await.map(|_| TruncateResponse {})
}

pub async fn configure_table(cx: Cx, req: ConfigureTableRequest) -> Result<ConfigureTableResponse> {
    let ConfigureTableRequest { table, split_rows, max_rows, scan_rows } = req;
    let table = Target::resolve(&cx, table)?.open(&cx).await?;
    call(&cx, LimitRequest { table, split_rows, max_rows, scan_rows }).await?;
    Ok(ConfigureTableResponse {})
}
