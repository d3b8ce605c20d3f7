//! Imports users from another system. An import only creates users. It never changes or merges existing users.

use super::imported::{DELETED, IMPORTED, digest};
use super::reservations::{self, Pending};
use super::users::{self, ACCOUNT};
use super::{email, hashes, keys};
use crate::api::{internal::Verdict, internal_sign_in::*, *};
use sdk::prelude::*;
use service_support_common::inner;
use std::collections::BTreeSet;

/// How far in the future `created` may be. The other system's clock or time zone may differ.
const CLOCK_SKEW_SECS: i64 = 86_400;

pub async fn import(cx: Cx, req: ImportRequest) -> Result<ImportResponse> {
    let skip_deleted = req.skip_deleted;
    let name = |user: &ImportedUser| if is_guest(user) { keys::digest(user.id.trim()) } else { digest(&user.email) };
    let addresses = req.users.iter().map(name).collect();
    let DerivedIds { ids } = inner::call(&cx, DeriveIdsRequest { addresses }).await?;
    let (endpoint, mut seen) = (sdk::Endpoint::of::<InsertImportedRequest>(), BTreeSet::new());
    let (mut results, mut inserts) = (vec![], vec![]);
    for (user, derived_id) in req.users.into_iter().zip(ids) {
        let id = if user.id.trim().is_empty() { derived_id.clone() } else { user.id.trim().into() };
        let insert = prepare(user, id.clone(), &derived_id).and_then(|insert| {
            endpoint.check(&wire::endpoint::encode(&insert)?)?;
            check_first_of_its_names(&insert, &mut seen).map(|()| insert)
        });
        let result = ImportResult::default().id(id);
        results.push(match insert {
            Ok(insert) => {
                inserts.push(insert.skip_deleted(skip_deleted));
                result
            }
            Err(error) => failed(result, error),
        });
    }
    let undecided = results.iter_mut().filter(|result| result.status.is_empty());
    for (result, reply) in undecided.zip(cx.call_all(&inserts).await) {
        match reply {
            Ok(Verdict { accepted }) => result.status = if accepted { "created" } else { "exists" }.into(),
            Err(error) if error.is(&NOT_FOUND) => result.status = "deleted".into(),
            Err(error) if [ID_TAKEN, EMAIL_TAKEN, USERNAME_TAKEN, BAD_CREATED].iter().any(|own| error.is(own)) => {
                *result = failed(result.clone(), error);
            }
            // The outcome is unknown, because other users in this import may have been created.
            Err(error) => return Err(inner::as_own(error).with_outcome(wire::Outcome::Unknown)),
        }
    }
    Ok(ImportResponse { results })
}

fn failed(result: ImportResult, error: Error) -> ImportResult {
    result.status("failed".into()).reason(error.reason.to_string()).detail(error.detail)
}

fn is_guest(user: &ImportedUser) -> bool {
    user.guest && user.email.trim().is_empty()
}

fn prepare(user: ImportedUser, id: String, derived_id: &str) -> Result<InsertImportedRequest> {
    let is_guest = is_guest(&user);
    if is_guest && (user.id.trim().is_empty() || user.verified || !user.password_hash.is_empty()) {
        return Err(
            MISSING_FIELD.because("missing email: a guest needs an id, and cannot have a password or be verified")
        );
    }
    let ImportedUser { email, username, password_hash, verified, created, suspended, profile, .. } = user;
    let email = if is_guest { String::new() } else { email::parse_existing(&email)? };
    let username =
        if username.trim().is_empty() { keys::generated_username(derived_id) } else { keys::username(&username)? };
    let password_hash = password_hash.trim().to_owned();
    if !password_hash.is_empty() {
        hashes::check_import(&password_hash)?;
    }
    Ok(InsertImportedRequest {
        id,
        email,
        username,
        password_hash,
        verified,
        created,
        suspended,
        profile,
        skip_deleted: false,
    })
}

/// Fails if an earlier user in this import has the same id, email address or username. The users are created
/// concurrently, so without this check either of the two could win.
fn check_first_of_its_names(user: &InsertImportedRequest, seen: &mut BTreeSet<String>) -> Result<()> {
    let names = [
        (keys::of_id(&user.id), ID_TAKEN, "id"),
        (email::key(&user.email), EMAIL_TAKEN, "email"),
        (keys::of_username(&user.username), USERNAME_TAKEN, "username"),
    ];
    if let Some((_, reason, field)) = names.iter().find(|(name, ..)| seen.contains(name)) {
        return Err(reason.because(format!("{field}: an earlier user in this import has the same value")));
    }
    // All guests have the same empty address.
    seen.extend(names.into_iter().map(|(name, ..)| name).filter(|name| name != email::KEY_PREFIX));
    Ok(())
}

/// Derives a user id from each email address. This is a command because only a command can use the account's secret
/// key. That key is kept when the account is moved to another cluster or renamed, so a repeated import still derives
/// the same ids.
pub fn derive_ids(tx: &mut Tx, req: DeriveIdsRequest) -> Result<DerivedIds> {
    let derive = |address: &String| {
        let hash = tx.keyed_digest(format!("imported user {address}").as_bytes());
        sdk::runtime::uuid(std::array::from_fn(|at| hash[at]))
    };
    Ok(DerivedIds { ids: req.addresses.iter().map(derive).collect() })
}

pub fn insert(tx: &mut Tx, req: InsertImportedRequest) -> Result<Verdict> {
    let InsertImportedRequest {
        id, email, username, password_hash: hash, verified, created, suspended, profile, ..
    } = req;
    let (address, now) = (digest(&email), users::now_secs(tx));
    if let Some(existing) = tx.get(&ACCOUNT)? {
        return match digest(&existing.email) == address || tx.get(&IMPORTED)? == Some(address) {
            true => Ok(Verdict { accepted: false }),
            false => Err(ID_TAKEN.because("id: is taken by a user with another email address")),
        };
    }
    if req.skip_deleted && tx.get(&DELETED)?.is_some() {
        return Err(NOT_FOUND.because("the user has been deleted since an earlier import"));
    }
    if !(0..=now + CLOCK_SKEW_SECS).contains(&created) {
        return Err(BAD_CREATED.because("created: must be a time in the past, in Unix seconds"));
    }
    let (created, verification_date) = (if created == 0 { now } else { created }, if verified { now } else { 0 });
    let account =
        Account { id, username, email, created, updated: now, verified, verification_date, profile, suspended };
    reservations::begin(tx, Pending::Import { account, hash })?;
    Ok(Verdict { accepted: true })
}
