//! Checks an end user's writes against the table's rules. The table's first part (the head) does this
//! in the command that makes the writes.
//!
//! The head does not have the content of records in other parts. For a write to such a record, it writes nothing and
//! replies with the key of that part. The handler asks that part whether the rules allow the write, and sends the
//! writes again with this *verdict*. A verdict holds for one version of the record and one set of rules, so the head
//! asks again if either has changed in the meantime.

use super::commit;
use crate::api::{inner::*, *};
use crate::service::access::guard::Guard;
use crate::service::query::NEVER;
use crate::service::table::head::{STUBS, TableState};
use crate::service::table::part::{self, Part};
use crate::service::table::rules::RULES;
use crate::service::unparsed::{self, bodies};
use sdk::prelude::*;
use service_support_query::sort_key::SortKey;
use std::collections::BTreeMap;

pub fn user_commit(tx: &mut Tx, req: unparsed::UserCommit) -> Result<UserCommitted> {
    let req = req.body;
    let (state, rules) = (TableState::load(tx)?, tx.get_or_default(&RULES)?.rules);
    let guard = Guard::new(&rules, &req.user, if req.judged_by == rules { req.verdicts } else { vec![] })?;
    let (mut remote, mut is_judged) = (BTreeMap::<u8, Vec<String>>::new(), true);
    let needs_verdict = |write: &&bodies::Write| write.op != Op::Create && *guard.rule_for_existing(write.op) != NEVER;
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
    user_commit(tx, unparsed::recode(&req.commit)?)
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
