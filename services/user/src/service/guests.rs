//! Guests: users who have no email address and no password, and who can access their account only through one session.
//!
//! A guest who signs up keeps their id. That ends the guest's session, because it may have been copied, or planted in
//! somebody else's browser. A guest is never merged with an existing user.

use super::accounts::{self, Pending};
use super::{access, keys, options, passwords, sessions};
use crate::api::{entity_keys::of_token, internal::*, internal_sign_in::*, *};
use sdk::prelude::*;
use sdk::{EndUser, Format};
use service_support_common::inner;
use std::time::Duration;

/// A guest is deleted this long after the expiry time of their session.
const KEPT: Duration = Duration::from_secs(30 * 86_400);
const TIMER: &str = "guest";

pub fn is_guest(account: &Account) -> bool {
    account.email.is_empty()
}

pub async fn sign_in(cx: Cx, caller: EndUser, req: SignInAsGuestRequest) -> Result<SignInResponse> {
    options::require(options::load(&cx).await?.guests, "guests")?;
    let Drawn { id, .. } = inner::call(&cx, DrawRequest {}).await?;
    let key = keys::of_id(&id);
    inner::call(&cx, InsertGuestRequest { id }).await?;
    let LoginResponse { session } = inner::call(&cx, AdmitGuestRequest { key, device: req.device }).await?;
    access::grant_for_new(&cx, caller, session).await
}

pub fn insert(tx: &mut Tx, req: InsertGuestRequest) -> Result<Done> {
    if tx.get(&accounts::ACCOUNT)?.is_some() {
        return Err(ID_TAKEN.because("user id already exists"));
    }
    let (username, created) = (keys::generated_username(&req.id), accounts::now_secs(tx));
    let account = Account { id: req.id, username, created, updated: created, ..Account::default() };
    accounts::begin(tx, Pending::SignUp { account, hash: String::new() })?;
    // Set the deletion timer now, so that the guest is removed even if the sign-in fails before it opens a session.
    expire_after(tx, tx.now())?;
    Ok(Done {})
}

pub fn admit(tx: &mut Tx, req: AdmitGuestRequest) -> Result<LoginResponse> {
    let guest =
        tx.get(&accounts::ACCOUNT)?.filter(|user| is_guest(user) && !user.suspended).ok_or_else(sessions::ended)?;
    let session = sessions::open(tx, guest.id, req.device, String::new())?;
    expire_after(tx, sessions::time(session.expires))?;
    Ok(LoginResponse { session })
}

pub fn expire_after(tx: &mut Tx, session_end: Time) -> Result<()> {
    let key = tx.key().into();
    tx.set_timer(TIMER, session_end.plus(KEPT), ExpireGuestRequest { key })
}

pub fn expire(tx: &mut Tx, _: ExpireGuestRequest) -> Result<Done> {
    if tx.get(&accounts::ACCOUNT)?.as_ref().is_some_and(is_guest) { accounts::remove(tx) } else { Ok(Done {}) }
}

/// Signs up the guest who has this session, and returns the key of their entity. It returns `None` if the session is
/// not a guest's, and the caller then creates a user with `new_id`.
///
/// The call has a request id of its own. A handler's calls are deduplicated by their position in its sequence of calls,
/// and this optional call must not shift the others.
pub async fn try_upgrade(cx: &Cx, session_id: &str, new_id: &str, req: UpgradeGuestRequest) -> Result<Option<String>> {
    if session_id.is_empty() || !cx.is_active(Format::V5) {
        return Ok(None);
    }
    let (key, cx) = (of_token(session_id), cx.under(&format!(" upgrade {new_id}")));
    let Verdict { accepted } = inner::call(&cx, req.key(key.clone()).session(keys::digest(session_id))).await?;
    Ok(accepted.then_some(key))
}

pub fn upgrade(tx: &mut Tx, req: UpgradeGuestRequest) -> Result<Verdict> {
    let guest = tx.get(&accounts::ACCOUNT)?.filter(is_guest);
    let (Some(guest), Some(_)) = (guest, sessions::end_of(tx, &req.session)?) else {
        return Ok(Verdict { accepted: false });
    };
    let UpgradeGuestRequest { email, username, profile, hash, .. } = req;
    let mut merged = guest.profile.clone();
    merged.extend(profile.clone());
    // If the merged profile is too large, drop the provider's entries, so that a sign-in through a provider does not
    // fail because of what the guest has stored.
    let profile = match accounts::check_own_profile(&merged) {
        Err(_) if hash.is_empty() => Default::default(),
        checked => checked.map(|()| profile)?,
    };
    let username = Some(username).filter(|name| !name.is_empty() && *name != guest.username);
    accounts::begin(tx, Pending::Upgrade { change: accounts::Change { email: Some(email), username, profile }, hash })?;
    Ok(Verdict { accepted: true })
}

/// Completes a guest's sign-up once their new email address and username are reserved.
pub fn upgraded(tx: &mut Tx, change: accounts::Change, hash: String) -> Result<()> {
    let mut account = accounts::need(tx)?;
    account.email = change.email.unwrap_or_default();
    account.profile.extend(change.profile);
    if let Some(username) = change.username {
        accounts::rename(tx, &mut account, username)?;
    }
    if hash.is_empty() {
        (account.verified, account.verification_date) = (true, accounts::now_secs(tx));
    }
    sessions::end_all(tx);
    tx.cancel_timer(TIMER)?;
    passwords::store(tx, hash)?;
    accounts::save(tx, account)
}
