//! Has the databases delete the records of a deleted user, and keeps the user's id reserved until they have.
//!
//! The user's entity owns this work, so no restore or drop of a database can lose it. It gets the list of
//! [followers](super::followers), and asks each of them again and again until it answers that no record is left.

use crate::api::{internal_erasure::*, *};
use sdk::prelude::*;
use service_support_common::user_tables::{EraseUserRequest, ErasedRequest, ErasureAttempt, Noted};
use std::time::Duration;

/// The answers for which a deleted user's entity waits, by the key of the database. [`LIST`] is one of the keys.
pub static ERASURES: Table<String, Waiting> = Table::new("erasures");

/// Stands for the list of the databases.
const LIST: &str = "";
/// Between these limits, an attempt is repeated after half of the time that has passed since the first.
const PAUSE_MIN: Duration = Duration::from_secs(1);
const PAUSE_MAX: Duration = Duration::from_secs(600);

#[derive(Serialize, Deserialize)]
pub struct Waiting {
    since: Time,
    nonce: String,
}

/// Begins the work for a user whose rows have just been deleted.
pub fn begin(tx: &mut Tx, id: &str) -> Result<()> {
    ask(tx, id, LIST)
}

/// Refuses a new user, who would inherit the records of the deleted one, or lose their own to its deletion.
pub fn check_finished(tx: &Tx) -> Result<()> {
    let Some((database, _)) = tx.scan(&ERASURES).first()? else { return Ok(()) };
    let place = database.strip_suffix('/').map(|name| format!(" from database {name}")).unwrap_or_default();
    let detail = format!("id: the records of a deleted user with this id are still being deleted{place}");
    Err(IN_FLIGHT.because(detail).retry_after_ms(1000))
}

/// Makes a new attempt, and ignores the answers to earlier ones from now on. Messages keep their order, so once the
/// latest attempt is answered, none is on its way that could delete a record of the id's next user.
pub fn ask(tx: &mut Tx, id: &str, database: &str) -> Result<()> {
    let attempt = ErasureAttempt::default().key(tx.key().into()).id(id.into()).database(database.into());
    let attempt = attempt.nonce(tx.new_id());
    send(tx, attempt)
}

fn send(tx: &mut Tx, attempt: ErasureAttempt) -> Result<()> {
    let since = tx.get_at(&ERASURES, &attempt.database)?.map_or(tx.now(), |waiting| waiting.since);
    tx.put_at(&ERASURES, &attempt.database, &Waiting { since, nonce: attempt.nonce.clone() })?;
    let pause = (since.until(tx.now()) / 2).clamp(PAUSE_MIN, PAUSE_MAX);
    tx.set_timer(&timer(&attempt), tx.now().plus(pause), RetryErasureRequest { attempt: attempt.clone() })?;
    if attempt.database == LIST {
        tx.send(ListFollowersRequest { attempt, after: String::new() })?.or_parked();
    } else {
        // A parked attempt could be resent when the id has a new user. A refusal therefore becomes an answer that
        // matches no attempt, and the timer tries again.
        let ignored = ErasedRequest::default().attempt(attempt.clone().nonce(String::new()));
        tx.send(EraseUserRequest::default().attempt(attempt))?.if_refused(ignored)?;
    }
    Ok(())
}

pub fn retry(tx: &mut Tx, RetryErasureRequest { attempt }: RetryErasureRequest) -> Result<Done> {
    if is_latest(tx, &attempt)? {
        match attempt.database.as_str() {
            // The first answer must still count, so that the id is free when `Delete` replies.
            LIST => send(tx, attempt)?,
            database => ask(tx, &attempt.id, database)?,
        }
    }
    Ok(Done {})
}

pub fn listed(tx: &mut Tx, FollowersListedRequest { attempt, databases }: FollowersListedRequest) -> Result<Done> {
    if !is_latest(tx, &attempt)? {
        return Ok(Done {});
    }
    for database in &databases {
        ask(tx, &attempt.id, database)?;
    }
    match databases.into_iter().nth(FOLLOWERS_MAX - 1) {
        Some(after) => tx.send(ListFollowersRequest { attempt, after })?.or_parked(),
        None => finish(tx, &attempt)?,
    }
    Ok(Done {})
}

pub fn erased(tx: &mut Tx, ErasedRequest { attempt, is_done, .. }: ErasedRequest) -> Result<Noted> {
    if is_latest(tx, &attempt)? {
        if is_done { finish(tx, &attempt)? } else { ask(tx, &attempt.id, &attempt.database)? }
    }
    Ok(Noted::default())
}

fn is_latest(tx: &Tx, attempt: &ErasureAttempt) -> Result<bool> {
    Ok(tx.get_at(&ERASURES, &attempt.database)?.is_some_and(|waiting| waiting.nonce == attempt.nonce))
}

fn finish(tx: &mut Tx, attempt: &ErasureAttempt) -> Result<()> {
    tx.cancel_timer(&timer(attempt))?;
    tx.delete_at(&ERASURES, &attempt.database)
}

fn timer(attempt: &ErasureAttempt) -> String {
    format!("erasure {}", attempt.database)
}
