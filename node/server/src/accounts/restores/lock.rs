//! The lock that keeps two restores or imports from writing the same data.
//!
//! The lock is a lease. A holder whose lease has ended keeps the lock until another command takes it, so an election
//! interrupts no restore. The holder's calls name it in their request ids, so a command that was stopped for a while
//! cannot write after it has lost the lock.

use super::api::{IMPORT, LOCKED_CALL, LockRestoreRequest, LockRestoreResponse};
use super::rows::{PART_KEPT, UNFINISHED, entity};
use crate::accounts::api::Done;
use crate::accounts::ask;
use actors::call::{Answer, Call, Dispatch};
use actors::call_id::CallId;
use actors::system::account_data::ACCOUNT_BUSY;
use sdk::prelude::*;
use std::time::{Duration, Instant};
use wire::endpoint::decode;
use wire::rpc::RequestId;
use wire::{Outcome, api_types, endpoints};

/// The locks, by holder.
static LOCKS: Table<String, Lock> = Table::new("restore_locks").expiring();

const LEASE: Duration = Duration::from_secs(6);
const RENEW_EVERY: Duration = Duration::from_secs(2);

#[derive(Clone, Serialize, Deserialize)]
struct Lock {
    account: String,
    part: String,
    until: Time,
}

endpoints! { account:
    frees Command ChangeLock(ChangeLockRequest) -> LockRestoreResponse, key(entity, "the restores");
    frees Command GiveUpRestore(GiveUpRestoreRequest) -> Done, key(entity, "the restores");
}

api_types! {
    /// Takes, renews or releases a lock.
    pub struct ChangeLockRequest {
        /// The change.
        pub change: LockRestoreRequest,
    }

    /// Records that an operator resumes an account as it is. This fails while a restore of the account is running.
    pub struct GiveUpRestoreRequest {
        /// The account.
        pub account: String,
    }
}

pub(super) fn declare(service: Service) -> Service {
    service.table(&LOCKS).command(change).command(give_up)
}

fn change(tx: &mut Tx, req: ChangeLockRequest) -> Result<LockRestoreResponse> {
    let (LockRestoreRequest { holder, account, part, release }, until) = (req.change, tx.now().plus(LEASE));
    let lock = match tx.get_at(&LOCKS, &holder)? {
        _ if release => return tx.delete_at(&LOCKS, &holder).map(|()| LockRestoreResponse::default()),
        Some(own) => Lock { until, ..own },
        None if account.is_empty() => {
            return Err(ACCOUNT_BUSY.because("this command has lost its lock to another restore, import or resume"));
        }
        None => match evict(tx, &account, |other| other.is_empty() || part.is_empty() || other == part)? {
            None => Lock { account, part, until },
            busy_until => return Ok(LockRestoreResponse { busy_until }),
        },
    };
    tx.put_at_until(&LOCKS, &holder, &lock, tx.now().plus(PART_KEPT)).map(|()| LockRestoreResponse::default())
}

/// Deletes the account's locks on the parts that `overlaps` selects. If any of them is still leased, this deletes
/// nothing, and returns when the last lease ends.
fn evict(tx: &mut Tx, account: &str, overlaps: impl Fn(&str) -> bool) -> Result<Option<Time>> {
    let mut locks = tx.scan(&LOCKS).take(usize::MAX)?;
    locks.retain(|(_, lock)| lock.account == account && overlaps(&lock.part));
    let busy_until = locks.iter().map(|(_, lock)| lock.until).max().filter(|until| *until > tx.now());
    if busy_until.is_none() {
        locks.iter().try_for_each(|(holder, _)| tx.delete_at(&LOCKS, holder))?;
    }
    Ok(busy_until)
}

fn give_up(tx: &mut Tx, GiveUpRestoreRequest { account }: GiveUpRestoreRequest) -> Result<Done> {
    let key = (account.clone(), String::new());
    let Some(restore) = tx.get_at(&UNFINISHED, &key)? else { return Ok(Done {}) };
    if evict(tx, &account, str::is_empty)?.is_some() {
        return Err(ACCOUNT_BUSY.because(format!("account {account} is being restored: wait until that has ended")));
    }
    if restore.erased && restore.unmigrated {
        let (verb, flags) = (restore.verb(), restore.flags_to_repeat());
        let why = format!("account {account} may have rows that are not migrated or not indexed");
        return Err(ACCOUNT_BUSY.because(format!("{why}: run the {verb} again with {flags}")));
    }
    if restore.command == IMPORT {
        return tx.delete_at(&UNFINISHED, &key).map(|()| Done {});
    }
    // The account may get new data now, which a repeated command must not take for its own.
    tx.put_at(&UNFINISHED, &key, &restore.command(String::new()).erased(false).copied(false)).map(|()| Done {})
}

/// Answers `_.LockRestore`.
pub(crate) async fn answer(inside: &dyn Dispatch, call: &Call) -> Result<LockRestoreResponse> {
    ask(inside, &ChangeLockRequest { change: decode(&call.body)? }, call.deadline).await
}

/// Returns the holder and the random number in the request id of a call that is made under a lock.
fn holder_of(call: &Call) -> Option<(String, u128)> {
    let RequestId::Caller(id) = &call.request_id else { return None };
    let (holder, random) = id.strip_prefix(LOCKED_CALL)?.split_once('-')?;
    Some((holder.into(), u128::from_str_radix(random, 16).ok()?))
}

async fn renew(inside: &dyn Dispatch, holder: &str, deadline: Instant) -> Result<()> {
    let change = LockRestoreRequest::default().holder(holder.into());
    ask(inside, &ChangeLockRequest { change }, deadline).await.map(drop)
}

/// Runs a call. If it is made under a lock, the lock is held for as long as it runs, even if its caller is gone.
pub(crate) async fn hold<F>(inside: &dyn Dispatch, call: Call, run: impl FnOnce(Call) -> F) -> Result<Answer>
where
    F: Future<Output = Result<Answer>>,
{
    let (deadline, holder) = (call.deadline, holder_of(&call).filter(|_| call.endpoint.name != "Outcome"));
    let Some((holder, random)) = holder else { return run(call).await };
    renew(inside, &holder, deadline).await?;
    // The command retries only until the deadline, so the call's replies need not be kept for a day.
    let mut running = Box::pin(run(Call { request_id: CallId::generated(random).into(), ..call }));
    loop {
        if let Ok(answer) = tokio::time::timeout(RENEW_EVERY, &mut running).await {
            return answer;
        }
        renew(inside, &holder, deadline).await.map_err(|error| error.with_outcome(Outcome::Unknown))?;
    }
}

/// Fails if a restore forbids this call, which suspends or resumes `account`.
pub(crate) async fn check_suspension(inside: &dyn Dispatch, call: &Call, account: &str, suspends: bool) -> Result<()> {
    match holder_of(call) {
        Some((holder, _)) => renew(inside, &holder, call.deadline).await,
        None if suspends => Ok(()),
        None => ask(inside, &GiveUpRestoreRequest { account: account.into() }, call.deadline).await.map(drop),
    }
}
