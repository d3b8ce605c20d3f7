//! The endpoints that create, read, change and delete a user's account.

use super::options::Sender;
use super::reservations::{Change, Pending, UserNames, abandon, apply, begin};
use super::sign_up_hook::{self, Applicant};
use super::users::{self, ACCOUNT, BY_ID, named, names_of, need, now_secs, save};
use super::{email, erasure, imported, keys, options, passwords, sessions, strength, unlinking};
use crate::api::{internal::*, internal_oidc::InsertVerifiedRequest, internal_sign_in::*, *};
use sdk::names;
use sdk::prelude::*;
use service_support_common::changes::{self, Event, Followed};
use service_support_common::inner;
use service_support_text::fold;
use std::collections::BTreeMap;

const OWN_PROFILE_BYTES_MAX: usize = 8 << 10;

impl Followed for Account {
    const SERVICE: &'static str = "user";
    type Frame = EventsResponse;

    fn id(&self) -> &str {
        &self.id
    }

    fn frame(self, event: String, position: String) -> EventsResponse {
        EventsResponse { event, account: self, position }
    }
}

/// Limits the size of a profile that an end user sets, because anybody can sign up and so use storage.
pub fn check_own_profile(profile: &BTreeMap<String, String>) -> Result<()> {
    let bytes: usize = profile.iter().map(|(name, value)| name.len() + value.len()).sum();
    if bytes > OWN_PROFILE_BYTES_MAX {
        return Err(
            PROFILE_TOO_LARGE.because(format!("profile: has {bytes} bytes, and the limit is {OWN_PROFILE_BYTES_MAX}"))
        );
    }
    Ok(())
}

pub async fn create(cx: Cx, req: CreateRequest) -> Result<AccountResponse> {
    let (username, email) = (keys::username(&req.username)?, email::parse_new(&req.email)?);
    passwords::check_first(&req.password, &req.password_hash)?;
    let options = options::load_for_password(&cx, Sender::Server).await?;
    if req.password_hash.is_empty() {
        strength::check(&options, "password", &req.password, &[&email, &username])?;
    }
    let Drawn { id, salt } = inner::call(&cx, DrawRequest {}).await?;
    let profile = req.profile.clone();
    let applicant = Applicant { method: "server", email: &email, username: &username, profile, ..Applicant::default() };
    sign_up_hook::check(&cx, &options, &id, applicant).await?;
    let id = if req.id.trim().is_empty() { id } else { req.id.trim().into() };
    let hash = match req.password_hash.is_empty() {
        true => passwords::hash(&cx, req.password, salt).await?,
        false => req.password_hash,
    };
    inner::call(&cx, InsertRequest { id, username, email, profile: req.profile, hash }).await
}

pub fn insert(tx: &mut Tx, req: InsertRequest) -> Result<AccountResponse> {
    if tx.get(&ACCOUNT)?.is_some() {
        return Err(ID_TAKEN.because("user id already exists"));
    }
    let InsertRequest { id, username, email, profile, hash } = req;
    let created = now_secs(tx);
    let account = Account { id, username, email, created, updated: created, profile, ..Account::default() };
    begin(tx, Pending::SignUp { account: account.clone(), hash })?;
    Ok(AccountResponse { account })
}

/// Creates a user with a verified address and an empty password hash. No password matches that hash, but the user can
/// set a password with a reset code.
pub fn insert_verified(tx: &mut Tx, req: InsertVerifiedRequest) -> Result<Done> {
    let (InsertVerifiedRequest { id, email, profile }, now) = (req, now_secs(tx));
    let (username, verified, verification_date) = (keys::generated_username(&id), true, now);
    let account = Account {
        id,
        username,
        email,
        created: now,
        updated: now,
        verified,
        verification_date,
        profile,
        ..Account::default()
    };
    begin(tx, Pending::SignUp { account, hash: String::new() })?;
    Ok(Done {})
}

pub fn update(tx: &mut Tx, req: UpdateRequest) -> Result<Done> {
    let username = (!req.username.is_empty()).then(|| keys::username(&req.username)).transpose()?;
    let email = (!req.email.is_empty()).then(|| email::parse_existing(&req.email)).transpose()?;
    let account = need(tx)?;
    // Apply the stricter validation of `parse_new` only if the address changes.
    let email = email.filter(|email| email::key(email) != email::key(&account.email));
    let email = email.as_deref().map(email::parse_new).transpose()?;
    let change =
        Change { email, username: username.filter(|username| *username != account.username), profile: req.profile };
    match change {
        Change { email: None, username: None, .. } => apply(tx, change)?,
        _ => begin(tx, Pending::Change(change))?,
    }
    Ok(Done {})
}

/// Deletes the calling user, who must have signed in recently. A guest cannot sign in again, so for a guest any valid
/// session is enough.
pub fn delete_self(tx: &mut Tx, req: DeleteSelfRequest) -> Result<Done> {
    if !users::is_guest(&need(tx)?) || sessions::end_of(tx, &req.session)?.is_none() {
        sessions::check_recent(tx, &req.session)?;
    }
    remove(tx)
}

pub fn delete(tx: &mut Tx, _: DeleteRequest) -> Result<Done> {
    remove(tx)
}

pub fn remove(tx: &mut Tx) -> Result<Done> {
    let account = need(tx)?;
    abandon(tx)?;
    for name in names_of(&account) {
        names::give_up::<UserNames>(tx, &name)?;
    }
    unlinking::unlink_all(tx)?;
    tx.send(UserDeletedRequest { id: account.id.clone() })?.or_parked();
    imported::delete_rows(tx)?;
    erasure::begin(tx, &account.id)?;
    changes::publish(tx, Event::Delete, &account)?;
    Ok(Done {})
}

pub fn suspend(tx: &mut Tx, req: SuspendRequest) -> Result<Done> {
    let account = Account { suspended: !req.lift, ..need(tx)? };
    if account.suspended {
        sessions::end_all(tx);
    }
    save(tx, account)?;
    Ok(Done {})
}

pub async fn read(cx: Cx, req: ReadRequest) -> Result<AccountResponse> {
    if !req.id.trim().is_empty() {
        return inner::call(&cx, ShowRequest { key: keys::of_id(&req.id), name: String::new() }).await;
    }
    let name = users::name_key(&req.username, &req.email);
    let name = name.ok_or_else(|| MISSING_FIELD.because("missing user id, username or email"))?;
    let Found { key } = inner::call(&cx, FindRequest { name: name.clone() }).await?;
    inner::call(&cx, ShowRequest { key, name }).await
}

pub fn find(view: &View, req: FindRequest) -> Result<Found> {
    Ok(Found { key: names::holder(view)?.unwrap_or(req.name) })
}

pub fn show(view: &View, req: ShowRequest) -> Result<AccountResponse> {
    Ok(AccountResponse { account: named(view, &req.name)?.ok_or_else(|| NOT_FOUND.because("user not found"))? })
}

pub fn list() -> Listing<ListRequest, Account> {
    let item = |_: &str, account: Account, req: &ListRequest| {
        let has_key = req.profile_key.is_empty() || account.profile.contains_key(&req.profile_key);
        (has_key && has_email_prefix(&account, &req.email_prefix)).then_some(account)
    };
    Listing::of(&ACCOUNT, item).by(&BY_ID)
}

/// Whether the user's address begins with `prefix`, ignoring case and accents. An international domain matches both in
/// Unicode and in Punycode.
fn has_email_prefix(account: &Account, prefix: &str) -> bool {
    let prefix = fold(prefix.trim());
    let matches = |address: &str| fold(address).starts_with(&prefix);
    let address = &account.email;
    // Converting a domain is slow, and changes only an international one.
    let is_international = !address.is_ascii() || address.to_ascii_lowercase().contains("xn--");
    matches(address) || (is_international && (matches(&email::ascii(address)) || matches(&email::unicode(address))))
}

pub async fn events(cx: Cx, req: EventsRequest, out: Sink<EventsResponse>) -> Result<()> {
    changes::follow::<Account>(cx, req.id.trim().into(), req.after, out).await
}
