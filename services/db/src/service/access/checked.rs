//! Checks an end user's writes against the table's [rules](super::rules). The table's first part (the head) does this
//! in the command that makes the writes.
//!
//! The head does not have the content of records in other parts. For a write to such a record, it writes nothing and
//! replies with the key of that part. The handler asks that part whether the rules allow the write, and sends the
//! writes again with this *verdict*. A verdict holds for one version of the record and one set of rules, so the head
//! asks again if either has changed in the meantime.
//!
//! All calls of these handlers are commands, so a retried handler makes the same calls (P12).

use super::rules::{self, RULES, hide_table, not_allowed};
use crate::api::{inner::*, *};
use crate::service::database::transaction;
use crate::service::handlers::calls::{in_database, pin};
use crate::service::handlers::writes;
use crate::service::query::{self, NEVER, Query};
use crate::service::table::commit::{self, of_write};
use crate::service::table::head::{STUBS, TableState};
use crate::service::table::part::{self, Part, Record};
use sdk::EndUser;
use sdk::prelude::*;
use service_support_common::inner::{as_own, call};
use service_support_query::sort_key::SortKey;
use std::collections::BTreeMap;
use std::time::Duration;

/// The maximum number of attempts to commit the writes before the caller gets an error and must retry.
const ROUNDS_MAX: u32 = 10;

pub async fn create(cx: Cx, user: EndUser, req: CreateRequest) -> Result<CreateResponse> {
    let mut done = batch(cx, user, writes::of_create(req)).await?;
    Ok(CreateResponse { id: done.ids.remove(0), version: done.versions[0] })
}

pub async fn update(cx: Cx, user: EndUser, req: UpdateRequest) -> Result<UpdateResponse> {
    Ok(UpdateResponse { version: batch(cx, user, writes::of_update(req)).await?.versions[0] })
}

pub async fn delete(cx: Cx, user: EndUser, req: DeleteRequest) -> Result<DeleteResponse> {
    let writes = vec![Write { op: Op::Delete, id: req.id, if_version: req.if_version, ..Default::default() }];
    batch(cx, user, BatchRequest { table: req.table, writes }).await.map(|_| DeleteResponse {})
}

pub async fn batch(cx: Cx, user: EndUser, BatchRequest { table, mut writes }: BatchRequest) -> Result<BatchResponse> {
    writes::check_all(&cx, &mut writes)?;
    if let Some(table) = in_database(&cx, &table)? {
        return transaction::batch(&cx, Some(&user), &table, writes).await;
    }
    let count = writes.len();
    for (at, write) in writes.iter().enumerate() {
        check_id(write).map_err(|error| of_write(error, at, count))?;
    }
    let commit = async {
        let table = pin(&cx, table).await?;
        commit_judged(&cx, UserCommitRequest { table, user: user.id, writes, ..Default::default() }).await
    };
    // A table without rules rejects the first write, and a table that does not exist must give the same error.
    commit.await.map_err(|error| if error.is(&NO_TABLE) { of_write(hide_table(error), 0, count) } else { error })
}

/// Refuses a write whose `id` or `_id` field could make the record pass for another one. Readers take a record's id
/// from these fields.
fn check_id(write: &Write) -> Result<()> {
    let record = &write.record.0;
    if record.contains_key("_id") || record.get("id").is_some_and(|id| id.as_str() != Some(&write.id)) {
        return Err(
            BAD_ID.because("record: an end user cannot set `_id`, or an `id` that differs from the record's id")
        );
    }
    Ok(())
}

async fn commit_judged(cx: &Cx, mut commit: UserCommitRequest) -> Result<BatchResponse> {
    let only_deletes = commit.writes.iter().all(|write| write.op == Op::Delete);
    for round in 0..ROUNDS_MAX {
        let UserCommitted { done, remote, rules } = match only_deletes {
            true => call(cx, UserEraseRequest { commit: commit.clone() }).await?,
            false => call(cx, commit.clone()).await?,
        };
        if remote.is_empty() {
            return Ok(done);
        }
        if round > 0 {
            // tidy: sleep because the part lags behind its head, or another caller is writing the same record
            cx.sleep(Duration::from_millis(1 << round)).await;
        }
        let request = |RemoteRecords { part, ids }| {
            let writes = commit.writes.iter().filter(|write| ids.contains(&write.id)).cloned().collect();
            JudgeRequest { part, user: commit.user.clone(), rules: rules.clone(), writes }
        };
        let requests: Vec<_> = remote.into_iter().map(request).collect();
        commit.verdicts.clear();
        for judged in cx.call_all(&requests).await {
            commit.verdicts.extend(judged.map_err(as_own)?.verdicts);
        }
        commit.judged_by = rules;
    }
    Err(CONTENDED.because("the record kept changing while the rules were checked: send the write again"))
}

/// The rules for writes, as they apply to one user.
pub struct Guard {
    create: Query,
    update: Query,
    delete: Query,
    verdicts: Vec<Verdict>,
}

impl Guard {
    fn new(rules: &Rules, user: &str, verdicts: Vec<Verdict>) -> Result<Guard> {
        let parse = |rule: &str| rules::parse(rule, user);
        Ok(Guard {
            create: parse(&rules.create)?,
            update: parse(&rules.update)?,
            delete: parse(&rules.delete)?,
            verdicts,
        })
    }

    /// The rule for a write to a record that exists.
    fn rule_for_existing(&self, op: Op) -> &Query {
        match op {
            Op::Create => &self.create,
            Op::Update | Op::Upsert => &self.update,
            Op::Delete => &self.delete,
        }
    }

    /// Returns whether the user may make `write`, given the record that has its id.
    fn allows(&self, old: Option<&Record>, write: &Write) -> Result<bool> {
        let matches = |rule, record: &Record| Ok::<_, Error>(query::matches(rule, &record.document()?));
        let new = |old| {
            let patch =
                Patch { id: write.id.clone(), version: 0, set: write.record.clone(), unset: write.unset.clone() };
            Record::patched(old, patch)
        };
        Ok(match (write.op, old) {
            // Only a user who may create the record learns that its id is taken.
            (Op::Create, _) | (Op::Upsert, None) => matches(&self.create, &new(None)?)?,
            (Op::Update | Op::Delete, None) => false,
            (Op::Delete, Some(old)) => matches(&self.delete, old)?,
            (Op::Update | Op::Upsert, Some(old)) => {
                matches(&self.update, old)? && matches(&self.update, &new(Some(old))?)?
            }
        })
    }

    /// Checks a write to a record that is stored in the table's first part, or that does not exist.
    pub fn check_local(&self, old: Option<&Record>, write: &Write) -> Result<()> {
        if self.allows(old, write)? { Ok(()) } else { Err(not_allowed()) }
    }

    /// Checks a write to a record that another part of the table stores. `version` is the record's current version.
    pub fn check_remote(&self, version: i64, write: &Write) -> Result<()> {
        match (write.op, self.verdict(version)) {
            (Op::Create, _) => self.check_local(None, write),
            (_, Some(true)) => Ok(()),
            _ => Err(not_allowed()),
        }
    }

    fn verdict(&self, version: i64) -> Option<bool> {
        self.verdicts.iter().find(|verdict| verdict.version == version).map(|verdict| verdict.allowed)
    }
}

pub fn user_commit(tx: &mut Tx, req: UserCommitRequest) -> Result<UserCommitted> {
    let (state, rules) = (TableState::load(tx)?, tx.get_or_default(&RULES)?.rules);
    let guard = Guard::new(&rules, &req.user, if req.judged_by == rules { req.verdicts } else { vec![] })?;
    let (mut remote, mut is_judged) = (BTreeMap::<u8, Vec<String>>::new(), true);
    let needs_verdict = |write: &&Write| write.op != Op::Create && *guard.rule_for_existing(write.op) != NEVER;
    for write in req.writes.iter().filter(|_| state.is_spread()).filter(needs_verdict) {
        if let Some(stub) = tx.get_at(&STUBS, &SortKey::text(&write.id))? {
            is_judged &= guard.verdict(stub.version).is_some();
            remote.entry(stub.part).or_default().push(write.id.clone());
        }
    }
    if !is_judged {
        let remote = remote.into_iter().map(|(part, ids)| RemoteRecords { part: state.other(part).part, ids });
        return Ok(UserCommitted { remote: remote.collect(), rules, ..Default::default() });
    }
    Ok(UserCommitted { done: commit::apply(tx, state, req.writes, Some(&guard))?, ..Default::default() })
}

pub fn user_erase(tx: &mut Tx, req: UserEraseRequest) -> Result<UserCommitted> {
    user_commit(tx, req.commit)
}

pub fn judge(tx: &mut Tx, req: JudgeRequest) -> Result<Judged> {
    Part::load(tx)?;
    let (guard, mut verdicts) = (Guard::new(&req.rules, &req.user, vec![])?, vec![]);
    for write in &req.writes {
        if let Some(old) = part::record(tx, &write.id)? {
            verdicts.push(Verdict { version: old.version, allowed: guard.allows(Some(&old), write)? });
        }
    }
    Ok(Judged { verdicts })
}
