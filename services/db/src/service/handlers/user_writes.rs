//! The handlers of an end user's writes, which the table [checks](crate::service::write::checked) against its rules.
//!
//! All calls of these handlers are commands, so a retried handler makes the same calls (P12).

use super::writes;
use crate::api::{inner::*, *};
use crate::service::access::rules::hide_table;
use crate::service::database::submit;
use crate::service::table::kind::{Kind, Target};
use crate::service::unparsed::{self, bodies, bodies::Write};
use crate::service::write::positions::Positions;
use sdk::EndUser;
use sdk::prelude::*;
use service_support_common::inner::{as_own, call};
use std::time::Duration;

/// The maximum number of attempts to commit the writes before the caller gets an error and must retry.
const ROUNDS_MAX: u32 = 10;

pub async fn create(cx: Cx, user: EndUser, req: unparsed::Create) -> Result<CreateResponse> {
    let mut done = batch(cx, user, writes::of_create(req)).await?;
    Ok(CreateResponse { id: done.ids.remove(0), version: done.versions[0] })
}

pub async fn update(cx: Cx, user: EndUser, req: unparsed::Update) -> Result<UpdateResponse> {
    Ok(UpdateResponse { version: batch(cx, user, writes::of_update(req)).await?.versions[0] })
}

pub async fn delete(cx: Cx, user: EndUser, req: DeleteRequest) -> Result<DeleteResponse> {
    let writes = vec![Write { op: Op::Delete, id: req.id, if_version: req.if_version, ..Default::default() }];
    batch(cx, user, bodies::Batch { table: req.table, writes }.into()).await.map(|_| DeleteResponse {})
}

pub async fn batch(cx: Cx, user: EndUser, req: unparsed::Batch) -> Result<BatchResponse> {
    let bodies::Batch { table, mut writes } = req.body;
    writes::check_all(&cx, &table, &mut writes)?;
    let table = Target::resolve(&cx, table)?;
    if table.kind == Kind::Database {
        return submit::batch(&cx, Some(&user), &table.name, writes).await;
    }
    let positions = Positions::in_handler(&cx, writes.len());
    for (at, write) in writes.iter().enumerate() {
        check_id(write).map_err(|error| positions.write(error, at))?;
    }
    let commit = async {
        let table = table.pin(&cx).await?;
        commit_judged(&cx, bodies::UserCommit { table, user: user.id, writes, ..Default::default() }).await
    };
    // A table without rules rejects the first write, and a table that does not exist must give the same error.
    commit.await.map_err(|error| if error.is(&NO_TABLE) { positions.write(hide_table(error), 0) } else { error })
}

/// Refuses a write whose `id` or `_id` field could make the record pass for another one. Readers take a record's id
/// from these fields.
fn check_id(write: &Write) -> Result<()> {
    // The text was printed by `check_all`, so it has these names without escapes.
    if !write.record.0.contains(r#"id":"#) {
        return Ok(());
    }
    let record = write.record.parsed()?.0;
    if record.contains_key("_id") || record.get("id").is_some_and(|id| id.as_str() != Some(&write.id)) {
        return Err(
            BAD_ID.because("record: an end user cannot set `_id`, or an `id` that differs from the record's id")
        );
    }
    Ok(())
}

async fn commit_judged(cx: &Cx, mut commit: bodies::UserCommit) -> Result<BatchResponse> {
    let only_deletes = commit.writes.iter().all(|write| write.op == Op::Delete);
    for round in 0..ROUNDS_MAX {
        let UserCommitted { done, remote, rules } = match only_deletes {
            true => call(cx, UserEraseRequest { commit: unparsed::recode(&commit)? }).await?,
            false => call(cx, unparsed::UserCommit::from(commit.clone())).await?,
        };
        if remote.is_empty() {
            return Ok(done);
        }
        if round > 0 {
            // tidy: sleep because the part lags behind its head, or another caller is writing the same record
            cx.sleep(Duration::from_millis(1 << round)).await;
        }
        let request = |RemoteRecords { part, ids }| {
            let writes = commit.writes.iter().filter(|write| ids.contains(&write.id)).cloned();
            let writes = writes.map(Write::parsed).collect::<Result<_>>()?;
            Ok(JudgeRequest { part, user: commit.user.clone(), rules: rules.clone(), writes })
        };
        let requests: Vec<_> = remote.into_iter().map(request).collect::<Result<_>>()?;
        commit.verdicts.clear();
        for judged in cx.call_all(&requests).await {
            commit.verdicts.extend(judged.map_err(as_own)?.verdicts);
        }
        commit.judged_by = rules;
    }
    Err(CONTENDED.because("the record kept changing while the rules were checked: send the write again"))
}
