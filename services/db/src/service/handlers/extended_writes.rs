//! The handlers of the writes' extensions. Each is a transaction of a database. `user` is absent for an ordinary token.

use crate::api::*;
use crate::service::database::{submit, transact};
use crate::service::table::kind::{Kind, Target};
use crate::service::write::positions::Positions;
use sdk::prelude::*;
use sdk::{Audience, EndUser, Reason, Request, Service};
use std::collections::BTreeSet;

pub fn register(service: Service) -> Service {
    let mut service = service
        .handler(|cx, req| create(cx, None, req))
        .handler(|cx, req| update(cx, None, req))
        .handler(|cx, req| delete(cx, None, req))
        .handler(|cx, req| batch(cx, None, req))
        .command(transact::transact_v2)
        .user_handler(Audience::Anybody, |cx, user, req| create(cx, Some(user), req))
        .user_handler(Audience::Anybody, |cx, user, req| update(cx, Some(user), req))
        .user_handler(Audience::Anybody, |cx, user, req| delete(cx, Some(user), req))
        .user_handler(Audience::Anybody, |cx, user, req| batch(cx, Some(user), req))
        .user_handler(Audience::Anybody, submit::user_transact_v2);
    service = also_refuses::<CreateV2Request>(service, &[]);
    service = also_refuses::<UpdateV2Request>(service, &[CONDITION_FAILED, BAD_QUERY, LOOKUP_TOO_LARGE, BAD_PATH]);
    service = also_refuses::<DeleteV2Request>(service, &[CONDITION_FAILED, BAD_QUERY, LOOKUP_TOO_LARGE]);
    service = also_refuses::<BatchV2Request>(service, &[CONDITION_FAILED, BAD_QUERY, LOOKUP_TOO_LARGE, BAD_PATH]);
    also_refuses::<TransactV2Request>(service, &[CONDITION_FAILED, BAD_PATH])
}

/// Gives an extension the reasons of the endpoint that it extends, and `more`.
fn also_refuses<R: Request>(service: Service, more: &[Reason]) -> Service {
    let released = R::EXTENDS.and_then(|name| service.refusals(name)).unwrap_or_default();
    service.refuses::<R>([released, more].concat().leak())
}

async fn create(cx: Cx, user: Option<EndUser>, req: CreateV2Request) -> Result<CreateV2Response> {
    let CreateV2Request { table, record, id, returning } = req;
    single(cx, user, table, WriteV2 { op: Op::Create, id, record, ..Default::default() }, returning).await
}

async fn update(cx: Cx, user: Option<EndUser>, req: UpdateV2Request) -> Result<UpdateV2Response> {
    let UpdateV2Request { id, record, unset, if_version, increment, add, remove, r#where, params, on, .. } = req;
    let (op, finds_id) = (if req.upsert { Op::Upsert } else { Op::Update }, !on.is_empty());
    let write = WriteV2 { op, id, record, unset, if_version, increment, add, remove, r#where, params, on };
    let CreateV2Response { id, version, record } = single(cx, user, req.table, write, req.returning).await?;
    Ok(UpdateV2Response { version, id: finds_id.then_some(id), record })
}

async fn delete(cx: Cx, user: Option<EndUser>, req: DeleteV2Request) -> Result<DeleteV2Response> {
    let DeleteV2Request { table, id, if_version, r#where, params, returning } = req;
    let write = WriteV2 { op: Op::Delete, id, if_version, r#where, params, ..Default::default() };
    Ok(DeleteV2Response { record: single(cx, user, table, write, returning).await?.record })
}

async fn single(
    cx: Cx,
    user: Option<EndUser>,
    table: String,
    write: WriteV2,
    returning: bool,
) -> Result<CreateV2Response> {
    let mut done =
        batch(cx, user, BatchV2Request { table, writes: vec![write], returning, keep_stamps: false }).await?;
    let record = done.records.and_then(|mut records| records.pop()).flatten();
    Ok(CreateV2Response { id: done.ids.remove(0), version: done.versions[0], record })
}

async fn batch(cx: Cx, user: Option<EndUser>, req: BatchV2Request) -> Result<BatchV2Response> {
    let BatchV2Request { table, writes, returning, keep_stamps } = req;
    check(&cx, &writes)?;
    let target = Target::resolve(&cx, table)?;
    let Some((database, table)) = target.name.split_once('/').filter(|_| target.kind == Kind::Database) else {
        return Err(BAD_TABLE.because("table: this request needs a table of a database, such as shop/orders"));
    };
    let in_table = |write: WriteV2| {
        let WriteV2 { op, id, record, unset, if_version, increment, add, remove, r#where, params, on } = write;
        let table = table.into();
        TableWriteV2 { op, table, id, record, unset, if_version, increment, add, remove, r#where, params, on }
    };
    let writes = writes.into_iter().map(in_table).collect();
    let request = TransactV2Request { database: database.into(), writes, returning, keep_stamps, ..Default::default() };
    let TransactV2Response { ids, versions, records } = submit::send(&cx, user.as_ref(), request.into()).await?;
    Ok(BatchV2Response { ids, versions, records })
}

/// Refuses what a transaction allows and a batch does not: an empty new record, and two writes with one id.
fn check(cx: &Cx, writes: &[WriteV2]) -> Result<()> {
    let (mut ids, positions) = (BTreeSet::new(), Positions::in_handler(cx, writes.len()));
    for (at, write) in writes.iter().enumerate() {
        let is_empty = [&write.record, &write.increment, &write.add, &write.remove].iter().all(|it| it.0.is_empty());
        if is_empty && matches!(write.op, Op::Create | Op::Upsert) {
            return Err(positions.write(BAD_RECORD.because("missing record"), at));
        }
        let id = Some(&*write.id).filter(|id| !id.is_empty()).or_else(|| write.record.0.get("id")?.as_str());
        if let Some(id) = id.filter(|id| !ids.insert(*id)) {
            return Err(positions.write(BAD_ID.because(format!("id {id} appears twice in the batch")), at));
        }
    }
    Ok(())
}
