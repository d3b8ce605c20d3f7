//! A user's stored password hash, and the count of failed logins.

use super::limits::Rate;
use super::{sessions, tokens, waits};
use crate::api::{internal::*, *};
use sdk::prelude::*;
use std::time::Duration;

pub static PASSWORD: Row<Password> = Row::new("password");
/// The handle of the session whose magic link removed the password.
pub static REMOVED_BY: Row<String> = Row::new("password_removed_by").expiring();
/// The limit on failed logins. It also applies to unknown names, because it would otherwise reveal which users exist.
pub static FAILURES: Rate = Rate {
    row: Row::new("failures").expiring(),
    most: 5,
    window: Duration::from_secs(60),
    refusal: (TOO_MANY_LOGINS, "too many failed logins: at most 5 a minute"),
};

#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Password {
    pub hash: String,
    /// A value that changes whenever the password does. Rehashing the same password does not change it.
    pub stamp: String,
}

/// Sets a new password, ends all sessions and cancels every token that allows a login.
pub fn replace(tx: &mut Tx, hash: String) -> Result<Verdict> {
    sessions::end_all(tx);
    tokens::void_logins(tx)?;
    tx.delete(&FAILURES.row)?;
    waits::password_replaced(tx)?;
    store(tx, hash)?;
    Ok(Verdict { accepted: true })
}

/// Returns whether the user has a password. A user who signed up through a provider has none.
pub fn exists(rows: &impl Read) -> Result<bool> {
    Ok(rows.get(&PASSWORD)?.is_some_and(|password| !password.hash.is_empty()))
}

pub fn store(tx: &mut Tx, hash: String) -> Result<()> {
    let stamp = tx.new_id();
    tx.put(&PASSWORD, &Password { hash, stamp })
}
