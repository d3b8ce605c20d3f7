//! The handlers that write records. `Create`, `Update` and `Delete` are batches of one write. A `user` is the end user
//! who writes. It is absent for an ordinary token.
//!
//! All their calls are commands, whose replies are stored. A retried handler therefore makes the same calls as before
//! (P12), even if the table has been renamed, or dropped and created again, in the meantime.

use crate::api::inner::*;
use crate::api::*;
use crate::service::access;
use crate::service::database::transaction::submit;
use crate::service::record::stored;
use crate::service::table::kind::{Kind, Target};
use crate::service::unparsed::bodies::{Apply, Batch, Transact, Write};
use crate::service::unparsed::{self, bodies};
use crate::service::write::commit::not_found;
use crate::service::write::positions::Positions;
use crate::service::write::validation::{check_depth, complete_id};
use sdk::EndUser;
use sdk::prelude::*;
use serde_json::Value;
use service_support_common::inner::call;
use service_support_common::versions;
use std::collections::BTreeSet;

pub async fn create(cx: Cx, user: Option<EndUser>, req: unparsed::Create) -> Result<CreateResponse> {
    let bodies::Create { table, record, id, returning, on_behalf_of } = req.body;
    let writes = vec![Write { op: Op::Create, id, record, ..Default::default() }];
    single(cx, user, Batch { table, writes, returning, on_behalf_of, ..Default::default() }).await
}

pub async fn update(cx: Cx, user: Option<EndUser>, req: unparsed::Update) -> Result<UpdateResponse> {
    let req = req.body;
    let bodies::Update { id, record, unset, if_version, increment, add, remove, r#where, params, on, .. } = req;
    let op = if req.upsert { Op::Upsert } else { Op::Update };
    let finds_id = !on.is_empty();
    let table = String::new();
    let write = Write { op, table, id, record, unset, if_version, increment, add, remove, r#where, params, on };
    let bodies::Update { table, returning, on_behalf_of, .. } = req;
    let request = Batch { table, writes: vec![write], returning, on_behalf_of, ..Default::default() };
    let CreateResponse { id, version, record } = single(cx, user, request).await?;
    Ok(UpdateResponse { version, id: finds_id.then_some(id), record })
}

pub async fn delete(cx: Cx, user: Option<EndUser>, req: DeleteRequest) -> Result<DeleteResponse> {
    let DeleteRequest { table, id, if_version, r#where, params, returning, on_behalf_of } = req;
    let write = Write { op: Op::Delete, id, if_version, r#where, params, ..Default::default() };
    if Kind::of(&table) == Kind::Standalone && write.is_plain() && !returning {
        return erase(&cx, access::table(user.as_ref(), table)?, write).await.map(|()| DeleteResponse::default());
    }
    let request = Batch { table, writes: vec![write], returning, on_behalf_of, ..Default::default() };
    Ok(DeleteResponse { record: single(cx, user, request).await?.record })
}

async fn single(cx: Cx, user: Option<EndUser>, request: Batch) -> Result<CreateResponse> {
    let mut done = batch(cx, user, request.into()).await?;
    let record = done.records.and_then(|mut records| records.pop()).flatten();
    Ok(CreateResponse { id: done.ids.remove(0), version: done.versions[0], record })
}

pub async fn batch(cx: Cx, user: Option<EndUser>, req: unparsed::Batch) -> Result<BatchResponse> {
    let mut batch = req.body;
    let is_plain = batch.is_plain();
    check_all(&mut batch)?;
    let Batch { table, mut writes, returning, keep_stamps, on_behalf_of } = batch;
    let target = access::table(user.as_ref(), table)?;
    let Some((database, table)) = target.name.split_once('/') else {
        if !is_plain {
            return Err(BAD_TABLE.because("table: this request needs a table of a database, such as shop/orders"));
        }
        let Committed { ids, versions } = commit(&cx, target, writes).await?;
        return Ok(BatchResponse { ids, versions, records: None });
    };
    writes.iter_mut().for_each(|write| write.table = table.into());
    let database = database.into();
    let transaction = Transact { database, writes, returning, keep_stamps, on_behalf_of, ..Default::default() };
    let TransactResponse { ids, versions, records } =
        submit::send(&cx, user.as_ref(), Apply::new(transaction, !is_plain)).await?;
    Ok(BatchResponse { ids, versions, records })
}

/// Validates the writes of a batch. Unlike a transaction, it has no empty new record, and no two writes with one id.
fn check_all(batch: &mut Batch) -> Result<()> {
    let (kind, is_plain) = (Kind::of(&batch.table), batch.is_plain());
    let (mut ids, positions) = (BTreeSet::new(), Positions::among(batch.writes.len()));
    for (at, write) in batch.writes.iter_mut().enumerate() {
        let record = write.record.parsed()?;
        // The payload hash of the command must not depend on how the caller has laid out its JSON.
        write.record.0 = stored::printed(&record.0);
        let id = check(kind, write, &record).map_err(|error| positions.write(error, at))?;
        if !id.is_empty() && !ids.insert(id.clone()) {
            return Err(positions.write(BAD_ID.because(format!("id {id} appears twice in the batch")), at));
        }
        // The payload hashes of stored batches include the record's id only in this case.
        if is_plain {
            write.id = id;
        }
    }
    Ok(())
}

/// Makes the checks that need no stored rows, and returns the write's id, which may come from its record.
fn check(kind: Kind, write: &Write, JsonObject(record): &JsonObject) -> Result<String> {
    if !write.table.is_empty() {
        return Err(BAD_TABLE.because("table: a batch has one table. To write to several, use Transact"));
    }
    let needs_none = write.op == Op::Delete || (write.op == Op::Update && !write.unset.is_empty());
    if record.is_empty() && !needs_none && !write.has_operators() {
        return Err(BAD_RECORD.because("missing record"));
    }
    check_depth(record)?;
    let mut id = write.id.clone();
    // Only the database knows whether its table has integer ids.
    if kind == Kind::Standalone || !id.is_empty() || !record.get("id").is_some_and(Value::is_number) {
        complete_id(if write.on.is_empty() { write.op } else { Op::Create }, record, &mut id)?;
    }
    Ok(id)
}

/// Sends writes to the head of a standalone table.
async fn commit(cx: &Cx, target: Target, writes: Vec<Write>) -> Result<Committed> {
    let entry =
        |Write { op, id, record, unset, if_version, .. }| CommitEntry { op, id, record: record.0, unset, if_version };
    let writes: Vec<CommitEntry> = writes.into_iter().map(entry).collect();
    // The loop repeats only if the table is dropped between the lookup and the commit.
    loop {
        let table = match without_table(&writes) {
            None => target.clone().open(cx).await?,
            Some(answer) => match Kind::Standalone.if_there(target.clone().pin(cx).await)? {
                Some(table) => table,
                None => return answer,
            },
        };
        let committed = call(cx, CommitRequest { table, writes: writes.clone() }).await;
        if let Some(done) = Kind::Standalone.if_there(committed)? {
            return Ok(done);
        }
    }
}

/// The result of these writes if the table does not exist, or `None` if they create it.
fn without_table(writes: &[CommitEntry]) -> Option<Result<Committed>> {
    for (at, write) in writes.iter().enumerate() {
        let held =
            if write.op == Op::Update { Err(not_found()) } else { versions::check(None, false, write.if_version) };
        if let Err(error) = held {
            return Some(Err(Positions::among(writes.len()).write(error, at)));
        }
    }
    let deleted = writes.iter().map(|write| (write.op == Op::Delete).then(|| write.id.clone()));
    Some(Ok(Committed { ids: deleted.collect::<Option<_>>()?, versions: vec![0; writes.len()] }))
}

/// Deletes a record of a standalone table with the command that also runs when the disk is full.
async fn erase(cx: &Cx, target: Target, Write { id, if_version, .. }: Write) -> Result<()> {
    let erase = async { call(cx, DeleteRecordRequest { table: target.pin(cx).await?, id, if_version }).await };
    match Kind::Standalone.if_there(erase.await)? {
        Some(Done {}) => Ok(()),
        None => versions::check(None, false, if_version),
    }
}

pub async fn truncate(cx: Cx, req: TruncateRequest) -> Result<TruncateResponse> {
    let table = Target::resolve(req.table)?.pin(&cx).await?;
    call(&cx, ClearRequest { table }).await.map(|_| TruncateResponse {})
}

pub async fn configure_table(cx: Cx, req: ConfigureTableRequest) -> Result<ConfigureTableResponse> {
    let ConfigureTableRequest { table, split_rows, max_rows, scan_rows } = req;
    let table = Target::resolve(table)?.open(&cx).await?;
    call(&cx, LimitRequest { table, split_rows, max_rows, scan_rows }).await?;
    Ok(ConfigureTableResponse {})
}
