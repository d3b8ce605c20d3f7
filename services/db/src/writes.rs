//! The handlers that write: they check, ask the directory for the table, and give its head the command.
//!
//! All their calls are commands, whose replies are kept: a retried handler takes the way that it took before (P12), though the
//! table has been renamed, or dropped and made again, since.

use super::api::{inner::*, *};
use super::calls::if_there;
use super::commit::{not_found, of_write};
use super::query::check_field;
use sdk::prelude::*;
use serde_json::Value;
use service_support_common::inner::call;
use service_support_common::versions;
use std::collections::BTreeSet;

const DEPTH_MAX: usize = 32;

async fn open(cx: &Cx, table: String) -> Result<String> {
    Ok(call(cx, OpenRequest { table }).await?.table)
}

async fn pin(cx: &Cx, table: String) -> Result<String> {
    Ok(call(cx, PinRequest { table }).await?.table)
}

pub async fn create(cx: Cx, CreateRequest { table, record, id }: CreateRequest) -> Result<CreateResponse> {
    let writes = vec![Write { op: Op::Create, id, record, ..Default::default() }];
    let mut done = batch(cx, BatchRequest { table, writes }).await?;
    Ok(CreateResponse { id: done.ids.remove(0), version: done.versions[0] })
}

pub async fn update(cx: Cx, req: UpdateRequest) -> Result<UpdateResponse> {
    let UpdateRequest { table, id, record, unset, upsert, if_version } = req;
    let writes = vec![Write { op: if upsert { Op::Upsert } else { Op::Update }, id, record, unset, if_version }];
    Ok(UpdateResponse { version: batch(cx, BatchRequest { table, writes }).await?.versions[0] })
}

pub async fn delete(cx: Cx, DeleteRequest { table, id, if_version }: DeleteRequest) -> Result<DeleteResponse> {
    let erase = async { call(&cx, EraseRequest { table: pin(&cx, table).await?, id, if_version }).await };
    if if_there(erase.await)?.is_none() {
        versions::check(None, false, if_version)?;
    }
    Ok(DeleteResponse {})
}

pub async fn batch(cx: Cx, BatchRequest { table, mut writes }: BatchRequest) -> Result<BatchResponse> {
    let (mut ids, count) = (BTreeSet::new(), writes.len());
    for (at, write) in writes.iter_mut().enumerate() {
        check(write).map_err(|error| of_write(error, at, count))?;
        if !write.id.is_empty() && !ids.insert(write.id.clone()) {
            return Err(of_write(BAD_ID.because(format!("id {} is there twice", write.id)), at, count));
        }
    }
    // A second round only if the table is dropped between the two calls.
    loop {
        let table = match without_table(&writes) {
            None => open(&cx, table.clone()).await?,
            Some(answer) => match if_there(pin(&cx, table.clone()).await)? {
                Some(table) => table,
                None => return answer,
            },
        };
        if let Some(done) = if_there(call(&cx, CommitRequest { table, writes: writes.clone() }).await)? {
            return Ok(done);
        }
    }
}

/// What these writes come to where there is no table; `None`: they make one.
fn without_table(writes: &[Write]) -> Option<Result<BatchResponse>> {
    for (at, write) in writes.iter().enumerate() {
        let held =
            if write.op == Op::Update { Err(not_found()) } else { versions::check(None, false, write.if_version) };
        if let Err(error) = held {
            return Some(Err(of_write(error, at, writes.len())));
        }
    }
    let deleted = writes.iter().map(|write| (write.op == Op::Delete).then(|| write.id.clone()));
    Some(Ok(BatchResponse { ids: deleted.collect::<Option<_>>()?, versions: vec![0; writes.len()] }))
}

/// All that can be said without rows. Fills in the id, if the record has it.
fn check(write: &mut Write) -> Result<()> {
    let record = &write.record.0;
    let needs_none = write.op == Op::Delete || (write.op == Op::Update && !write.unset.is_empty());
    if record.is_empty() && !needs_none {
        return Err(BAD_RECORD.because("missing record"));
    }
    if record.values().any(|value| depth(value) >= DEPTH_MAX) {
        return Err(BAD_RECORD.because(format!("record: nested deeper than {DEPTH_MAX}")));
    }
    if let Some(id) = record.get("id").filter(|_| write.id.is_empty()) {
        write.id = id.as_str().ok_or_else(|| BAD_ID.because("id must be a string"))?.into();
    }
    match (write.id.len(), write.op) {
        (0, Op::Update | Op::Upsert) => Err(BAD_ID.because("update failed: missing id")),
        (0, Op::Delete) => Err(BAD_ID.because("missing id")),
        (0..=ID_BYTES_MAX, _) => Ok(()),
        _ => Err(BAD_ID.because(format!("id: must be at most {ID_BYTES_MAX} bytes"))),
    }
}

fn depth(value: &Value) -> usize {
    match value {
        Value::Array(items) => 1 + items.iter().map(depth).max().unwrap_or(0),
        Value::Object(fields) => 1 + fields.values().map(depth).max().unwrap_or(0),
        _ => 0,
    }
}

pub async fn truncate(cx: Cx, req: TruncateRequest) -> Result<TruncateResponse> {
    call(&cx, ClearRequest { table: pin(&cx, req.table).await? }).await.map(|_| TruncateResponse {})
}

pub async fn create_index(cx: Cx, req: CreateIndexRequest) -> Result<CreateIndexResponse> {
    let CreateIndexRequest { table, field, unique } = req;
    check_field(&field)?;
    if field == "id" {
        return Err(ALREADY_EXISTS.because("field id has an index in every table"));
    }
    call(&cx, AddIndexRequest { table: open(&cx, table).await?, field, unique }).await
}

pub async fn drop_index(cx: Cx, DropIndexRequest { table, field }: DropIndexRequest) -> Result<DropIndexResponse> {
    call(&cx, EndIndexRequest { table: pin(&cx, table).await?, field }).await.map(|_| DropIndexResponse {})
}

pub async fn configure_table(cx: Cx, req: ConfigureTableRequest) -> Result<ConfigureTableResponse> {
    let ConfigureTableRequest { table, split_rows, max_rows, scan_rows } = req;
    call(&cx, LimitRequest { table: open(&cx, table).await?, split_rows, max_rows, scan_rows }).await?;
    Ok(ConfigureTableResponse {})
}
