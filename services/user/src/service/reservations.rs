//! The reservation of a user's unique email address and username (P11), and the changes that wait for it.
//!
//! A sign-up or a change of names waits in [`PENDING`], which no reader sees, until its names are granted. It is then
//! applied in one commit. The email address is always reserved before the username, so that two calls that want the
//! same pair cannot each hold one half and both fail.

use super::users::{self, ACCOUNT, GUEST_TIMER, names_of, need, save};
use super::{announcements, credentials, email, erasure, identity_rows, imported, keys, proof_state, sessions, tokens};
use crate::api::*;
use sdk::names::{self, Claimed, Names};
use sdk::prelude::*;
use service_support_common::changes::{self, Event};
use std::collections::BTreeMap;

pub static PENDING: Row<Pending> = Row::new("pending").large();

#[derive(Clone, Serialize, Deserialize)]
pub enum Pending {
    SignUp {
        account: Account,
        hash: String,
    },
    Change(Change),
    /// A guest signs up.
    Upgrade {
        change: Change,
        hash: String,
    },
    Import {
        account: Account,
        hash: String,
    },
}

/// The fields that change. Other changes that happen to the account in the meantime are kept.
#[derive(Clone, Serialize, Deserialize)]
pub struct Change {
    pub email: Option<String>,
    pub username: Option<String>,
    pub profile: BTreeMap<String, String>,
}

impl Pending {
    fn names(&self) -> Vec<String> {
        match self {
            Pending::SignUp { account, .. } | Pending::Import { account, .. } => names_of(account),
            Pending::Change(Change { email, username, .. })
            | Pending::Upgrade { change: Change { email, username, .. }, .. } => {
                let (email, username) = (email.as_deref().map(email::key), username.as_deref().map(keys::of_username));
                email.into_iter().chain(username).collect()
            }
        }
    }
}

/// The unique names of this service: email addresses, usernames and identities at providers.
#[derive(Clone, Default)]
pub struct UserNames;

impl Names for UserNames {
    const SERVICE: &'static str = "user";
    const TAKEN: Reason = USERNAME_TAKEN;

    fn taken(name: &str) -> Error {
        match name {
            _ if name.starts_with(email::KEY_PREFIX) => EMAIL_TAKEN.because("email already exists"),
            _ if name.starts_with(identity_rows::KEY_PREFIX) => identity_rows::in_flight(),
            _ => USERNAME_TAKEN.because("username already exists"),
        }
    }

    fn granted(tx: &mut Tx, _: &str) -> Result<()> {
        tx.get(&PENDING)?.map_or(Ok(()), |pending| advance(tx, pending))
    }

    fn denied(tx: &mut Tx, name: &str) -> Result<()> {
        if name.starts_with(identity_rows::KEY_PREFIX) { identity_rows::forget(tx, name) } else { abandon(tx) }
    }
}

/// Reports the user's names that somebody else has got after a loss of writes.
pub fn report_shared_names(tx: &mut Tx) -> Result<Vec<String>> {
    let Some(account) = tx.get(&ACCOUNT)? else { return Ok(vec![]) };
    let mut problems = vec![];
    for name in names_of(&account) {
        if names::claimed(tx, &name)?.is_none() {
            let field = if name.starts_with(email::KEY_PREFIX) { "email address" } else { "username" };
            let id = &account.id;
            problems.push(format!("the {field} of user {id:?} now leads to another user: change it with user.Update"));
        }
    }
    Ok(problems)
}

pub fn begin(tx: &mut Tx, pending: Pending) -> Result<()> {
    if tx.get(&PENDING)?.is_some() {
        return Err(IN_FLIGHT.because("another call is setting this user's email or username").retry_after_ms(100));
    }
    erasure::check_finished(tx)?;
    tx.put(&PENDING, &pending)?;
    advance(tx, pending)
}

/// Reserves the email address or username that the pending change needs next. Once all are reserved, it applies the
/// change.
fn advance(tx: &mut Tx, pending: Pending) -> Result<()> {
    for name in pending.names() {
        if names::take::<UserNames>(tx, &name)? == Claimed::Asked {
            return Ok(());
        }
    }
    tx.delete(&PENDING)?;
    match pending {
        Pending::SignUp { account, hash } => {
            created(tx, &account, hash).and_then(|()| announcements::signed_up(tx, &account))
        }
        Pending::Change(change) => apply(tx, change),
        Pending::Upgrade { change, hash } => upgraded(tx, change, hash),
        Pending::Import { account, hash } => imported::mark(tx, &account).and_then(|()| created(tx, &account, hash)),
    }
}

fn created(tx: &mut Tx, account: &Account, hash: String) -> Result<()> {
    credentials::store(tx, hash)?;
    tx.put(&ACCOUNT, account)?;
    changes::publish(tx, Event::Create, account)
}

fn rename(tx: &mut Tx, account: &mut Account, username: String) -> Result<()> {
    let old = std::mem::replace(&mut account.username, username);
    names::give_up::<UserNames>(tx, &keys::of_username(&old))
}

pub fn apply(tx: &mut Tx, change: Change) -> Result<()> {
    let mut account = need(tx)?;
    if let Some(email) = change.email {
        names::give_up::<UserNames>(tx, &email::key(&account.email))?;
        // A token that was mailed to the old address proves nothing about the new one.
        tokens::void_all(tx)?;
        proof_state::address_changed(tx)?;
        (account.email, account.verified, account.verification_date) = (email, false, 0);
    }
    if let Some(username) = change.username {
        rename(tx, &mut account, username)?;
    }
    if !change.profile.is_empty() {
        account.profile = change.profile;
    }
    save(tx, account)
}

pub fn abandon(tx: &mut Tx) -> Result<()> {
    for name in tx.get(&PENDING)?.iter().flat_map(Pending::names) {
        names::give_up::<UserNames>(tx, &name)?;
    }
    tx.delete(&PENDING)
}

/// Completes a guest's sign-up once their new email address and username are reserved.
fn upgraded(tx: &mut Tx, change: Change, hash: String) -> Result<()> {
    let mut account = need(tx)?;
    account.email = change.email.unwrap_or_default();
    account.profile.extend(change.profile);
    if let Some(username) = change.username {
        rename(tx, &mut account, username)?;
    }
    if hash.is_empty() {
        (account.verified, account.verification_date) = (true, users::now_secs(tx));
    }
    sessions::end_all(tx);
    tx.cancel_timer(GUEST_TIMER)?;
    credentials::store(tx, hash)?;
    announcements::signed_up(tx, &account)?;
    save(tx, account)
}
