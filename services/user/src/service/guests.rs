//! Guests: users who have no email address and no password, and who can access their account only through one session.
//!
//! A guest who signs up keeps their id. That ends the guest's session, because it may have been copied, or planted in
//! somebody else's browser. A guest is never merged with an existing user.

use super::reservations::{self, Pending};
use super::sign_up_hook::{self, Applicant};
use super::users::{self, expire_guest_after, is_guest};
use super::{access, accounts, keys, options, sessions};
use crate::api::{internal::*, internal_sign_in::*, *};
use sdk::EndUser;
use sdk::prelude::*;
use service_support_common::inner;

pub async fn sign_in(cx: Cx, caller: EndUser, req: SignInAsGuestRequest) -> Result<SignInResponse> {
    let options = options::load(&cx).await?;
    options::require(options.guests, "guests")?;
    let Drawn { id, .. } = inner::call(&cx, DrawRequest {}).await?;
    let applicant = Applicant { method: "guest", proof: &req.proof, ..Applicant::default() };
    sign_up_hook::check(&cx, &options, &id, applicant).await?;
    let key = keys::of_id(&id);
    inner::call(&cx, InsertGuestRequest { id }).await?;
    let LoginResponse { session } = inner::call(&cx, AdmitGuestRequest { key, device: req.device }).await?;
    access::grant_for_new(&cx, caller, session).await
}

pub fn insert(tx: &mut Tx, req: InsertGuestRequest) -> Result<Done> {
    if tx.get(&users::ACCOUNT)?.is_some() {
        return Err(ID_TAKEN.because("user id already exists"));
    }
    let (username, created) = (keys::generated_username(&req.id), users::now_secs(tx));
    let account = Account { id: req.id, username, created, updated: created, ..Account::default() };
    reservations::begin(tx, Pending::SignUp { account, hash: String::new() })?;
    // Set the deletion timer now, so that the guest is removed even if the sign-in fails before it opens a session.
    expire_guest_after(tx, tx.now())?;
    Ok(Done {})
}

pub fn admit(tx: &mut Tx, req: AdmitGuestRequest) -> Result<LoginResponse> {
    let guest =
        tx.get(&users::ACCOUNT)?.filter(|user| is_guest(user) && !user.suspended).ok_or_else(sessions::ended)?;
    let session = sessions::open(tx, guest.id, req.device, String::new())?;
    expire_guest_after(tx, sessions::time(session.expires))?;
    Ok(LoginResponse { session })
}

pub fn expire(tx: &mut Tx, _: ExpireGuestRequest) -> Result<Done> {
    if tx.get(&users::ACCOUNT)?.as_ref().is_some_and(is_guest) { accounts::remove(tx) } else { Ok(Done {}) }
}

pub fn upgrade(tx: &mut Tx, req: UpgradeGuestRequest) -> Result<Verdict> {
    let guest = tx.get(&users::ACCOUNT)?.filter(is_guest);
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
    reservations::begin(
        tx,
        Pending::Upgrade { change: reservations::Change { email: Some(email), username, profile }, hash },
    )?;
    Ok(Verdict { accepted: true })
}
