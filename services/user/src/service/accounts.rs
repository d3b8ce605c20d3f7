//! A user's account, and the reservation of its unique email address and username (P11).
//!
//! A sign-up or a change of names waits in [`PENDING`], which no reader sees, until its names are granted. It is then
//! applied in one commit. The email address is always reserved before the username, so that two calls that want the
//! same pair cannot each hold one half and both fail.

use super::keys;
use super::oidc::identities;
use super::{email, guests, import, passwords, proof, sessions, tokens};
use crate::api::{internal::*, internal_oidc::InsertVerifiedRequest, internal_sign_in::*, *};
use sdk::names::{self, Claimed, Names};
use sdk::prelude::*;
use service_support_common::changes::{self, Event, Followed};
use service_support_common::inner;
use service_support_text::fold;
use std::collections::BTreeMap;

const OWN_PROFILE_BYTES_MAX: usize = 8 << 10;

pub static ACCOUNT: Row<Account> = Row::new("account").large().index(&BY_ID);
static BY_ID: Index<Account, String> = Index::new("by_id", |account: &Account| Some(account.id.clone()));
pub static PENDING: Row<Pending> = Row::new("pending").large();

#[derive(Clone, Serialize, Deserialize)]
pub enum Pending {
    SignUp {
        account: Account,
        hash: String,
    },
    Change(Change),
    /// A guest signs up. This and the following variant are written only from format 5 on.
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
            _ if name.starts_with(identities::KEY_PREFIX) => identities::in_flight(),
            _ => USERNAME_TAKEN.because("username already exists"),
        }
    }

    fn granted(tx: &mut Tx, _: &str) -> Result<()> {
        tx.get(&PENDING)?.map_or(Ok(()), |pending| advance(tx, pending))
    }

    fn denied(tx: &mut Tx, name: &str) -> Result<()> {
        if name.starts_with(identities::KEY_PREFIX) { identities::forget(tx, name) } else { abandon(tx) }
    }
}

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

pub fn now_secs(rows: &impl Read) -> i64 {
    rows.now().0 / 1_000_000_000
}

pub fn need(rows: &impl Read) -> Result<Account> {
    rows.need(&ACCOUNT, NOT_FOUND, "user not found")
}

/// Returns the account if it has this name, or if `name` is empty. The check is needed because a name's entity already
/// points to the user shortly before the user gets the name, and still does shortly after the user gives it up.
pub fn named(rows: &impl Read, name: &str) -> Result<Option<Account>> {
    Ok(rows.get(&ACCOUNT)?.filter(|account| name.is_empty() || names_of(account).iter().any(|own| own == name)))
}

pub fn save(tx: &mut Tx, account: Account) -> Result<()> {
    let account = Account { updated: now_secs(tx), ..account };
    tx.put(&ACCOUNT, &account)?;
    changes::publish(tx, Event::Update, &account)
}

fn names_of(account: &Account) -> Vec<String> {
    let email = (!guests::is_guest(account)).then(|| email::key(&account.email));
    email.into_iter().chain([keys::of_username(&account.username)]).collect()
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
    let Drawn { id, salt } = inner::call(&cx, DrawRequest {}).await?;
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
    let (email, created) = (email::for_storage(tx, email), now_secs(tx));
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
    let change = Change {
        email: email.map(|email| email::for_storage(tx, email)),
        username: username.filter(|username| *username != account.username),
        profile: req.profile,
    };
    match change {
        Change { email: None, username: None, .. } => apply(tx, change)?,
        _ => begin(tx, Pending::Change(change))?,
    }
    Ok(Done {})
}

pub fn begin(tx: &mut Tx, pending: Pending) -> Result<()> {
    if tx.get(&PENDING)?.is_some() {
        return Err(IN_FLIGHT.because("another call is setting this user's email or username").retry_after_ms(100));
    }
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
        Pending::SignUp { account, hash } => created(tx, &account, hash),
        Pending::Change(change) => apply(tx, change),
        Pending::Upgrade { change, hash } => guests::upgraded(tx, change, hash),
        Pending::Import { account, hash } => import::mark(tx, &account).and_then(|()| created(tx, &account, hash)),
    }
}

fn created(tx: &mut Tx, account: &Account, hash: String) -> Result<()> {
    passwords::store(tx, hash)?;
    tx.put(&ACCOUNT, account)?;
    changes::publish(tx, Event::Create, account)
}

pub fn rename(tx: &mut Tx, account: &mut Account, username: String) -> Result<()> {
    let old = std::mem::replace(&mut account.username, username);
    names::give_up::<UserNames>(tx, &keys::of_username(&old))
}

fn apply(tx: &mut Tx, change: Change) -> Result<()> {
    let mut account = need(tx)?;
    if let Some(email) = change.email {
        names::give_up::<UserNames>(tx, &email::key(&account.email))?;
        // A token that was mailed to the old address proves nothing about the new one.
        tokens::void_all(tx)?;
        proof::address_changed(tx)?;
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

fn abandon(tx: &mut Tx) -> Result<()> {
    for name in tx.get(&PENDING)?.iter().flat_map(Pending::names) {
        names::give_up::<UserNames>(tx, &name)?;
    }
    tx.delete(&PENDING)
}

/// Deletes the calling user, who must have signed in recently. A guest cannot sign in again, so for a guest any valid
/// session is enough.
pub fn delete_self(tx: &mut Tx, req: DeleteSelfRequest) -> Result<Done> {
    if !guests::is_guest(&need(tx)?) || sessions::end_of(tx, &req.session)?.is_none() {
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
    identities::unlink_all(tx)?;
    if tx.is_active(sdk::Format::V5) {
        tx.send(UserDeletedRequest { id: account.id.clone() })?.or_parked();
    }
    tx.delete_all()?;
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
    let name = keys::of_either(&req.username, &req.email);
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
    matches(&account.email) || matches(&email::ascii(&account.email)) || matches(&email::unicode(&account.email))
}

pub async fn events(cx: Cx, req: EventsRequest, out: Sink<EventsResponse>) -> Result<()> {
    changes::follow::<Account>(cx, req.id.trim().into(), req.after, out).await
}
