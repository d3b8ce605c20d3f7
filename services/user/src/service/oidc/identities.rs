//! The links between users and their identities at providers.
//!
//! An identity is an issuer and a subject, and is a unique name like an email address. The address matters only at the
//! first sign-in, when both the provider and the user's account must have verified it. Otherwise somebody could claim
//! another person's address on one side, and so get into that person's account on the other. An existing user must
//! also be signed in, unless they have no password, the provider is [authoritative](super::authority) for the address,
//! and they have no other identity of its issuer.

use super::state;
use crate::api::{internal::Admitted, internal_oidc::*, *};
use crate::service::identity_rows::{DETAILS, FINISHED, IDENTITIES, IDENTITIES_MAX, KEY_PREFIX, count, in_flight};
use crate::service::reservations::UserNames;
use crate::service::{credentials, email, imported, keys, proof, proof_state, second_factor, sessions, users};
use sdk::names::{self, Claimed};
use sdk::prelude::*;

/// Returns the unique name of an identity. An issuer contains no space, so different identities have different names.
pub fn name(issuer: &str, subject: &str) -> String {
    format!("{KEY_PREFIX}{}", keys::digest(&format!("{issuer} {subject}")))
}

pub fn link(tx: &mut Tx, req: LinkRequest) -> Result<Done> {
    if !users::named(tx, &email::key(&req.identity.email))?.is_some_and(|account| account.verified) {
        return Err(EMAIL_TAKEN.because(
            "a user has this email address and has not verified it: sign in with a password and verify it first",
        ));
    }
    // A user who has a password must also be signed in. A mail scanner can verify an address by following the link, so
    // the person who chose the password may not own the address.
    if credentials::exists(tx)? && sessions::end_of(tx, &req.session)?.is_none() {
        return Err(EMAIL_TAKEN.because(
            "a user has this email address and a password: sign in with the password first, and then with the provider",
        ));
    }
    // Another sign-in of the same person may have linked the identity in the meantime.
    let is_linked = tx.get_at(&IDENTITIES, &req.identity.name)?.is_some();
    let is_signed_in = sessions::end_of(tx, &req.session)?.is_some();
    if !(is_linked || is_signed_in || is_signing_up(tx)? || address_suffices(tx, &req.identity)?) {
        return Err(EMAIL_TAKEN.because(
            "a user has this email address: first sign in as that user, as usual, by a magic link from a page or after a \
             password reset, and then sign in with this provider",
        ));
    }
    update_proof(tx, &req.identity, &req.session)?;
    add(tx, &req.identity, EMAIL_TAKEN)?;
    Ok(Done {})
}

/// Whether a user without a password was created by a sign-up that has not given them a way to sign in yet.
fn is_signing_up(tx: &Tx) -> Result<bool> {
    Ok(count(tx)? == 0 && tx.get(&proof_state::PROOF)?.is_none() && tx.get(&imported::IMPORTED)?.is_none())
}

/// Whether the identity's address alone shows that it belongs to this user. The handler has already compared the
/// issuers, and comparing the providers here catches two subjects that sign in at once.
fn address_suffices(tx: &Tx, identity: &Identity) -> Result<bool> {
    let linked = tx.scan(&DETAILS).take(IDENTITIES_MAX)?;
    let is_second_subject = linked.iter().any(|(_, link)| link.provider == identity.provider);
    Ok(identity.is_authoritative && !is_second_subject && !proof::is_in_doubt(tx)?)
}

/// Records what an identity that has the user's address shows about that address. Call it before [`add`].
pub fn update_proof(tx: &mut Tx, identity: &Identity, handle: &str) -> Result<()> {
    if identity.is_authoritative {
        return proof::mailbox_shown(tx, handle);
    }
    if !credentials::exists(tx)? && is_signing_up(tx)? {
        tx.put(&proof_state::UNPROVED_SIGN_UP, &())?;
    }
    proof_state::doubt_unless_proved(tx)
}

/// Links a provider identity to the user. It fails with the reason `too_many` if the user already has the maximum
/// number.
pub fn add(tx: &mut Tx, identity: &Identity, too_many: Reason) -> Result<()> {
    if count(tx)? == IDENTITIES_MAX {
        return Err(too_many.because(format!("the user with this address has {IDENTITIES_MAX} identities already")));
    }
    tx.put_at(&IDENTITIES, &identity.name, &())?;
    if !identity.provider.is_empty() {
        let details = LinkedProvider::default().provider(identity.provider.clone()).email(identity.email.clone());
        tx.put_at(&DETAILS, &identity.name, &details.created(users::now_secs(tx)))?;
    }
    names::take::<UserNames>(tx, &identity.name).map(drop)
}

pub fn admit(tx: &mut Tx, req: AdmitIdentityRequest) -> Result<Admitted> {
    if names::claimed(tx, &req.name)? != Some(Claimed::Granted) {
        return Err(in_flight());
    }
    if tx.get_at(&FINISHED, &req.attempt)?.is_some() {
        return Err(BAD_AUTHORIZATION_CODE.because("code: this sign-in is finished already"));
    }
    let account = users::need(tx)?;
    if account.suspended {
        return Err(SUSPENDED.because("user is suspended"));
    }
    if !second_factor::passes(tx, req.code)? {
        return Ok(Admitted::default());
    }
    tx.put_at_until(&FINISHED, &req.attempt, &(), tx.now().plus(state::LIFETIME))?;
    let session = sessions::open(tx, account.id, req.device, String::new())?;
    proof::opened_with_provider(tx, &session)?;
    // The provider may not have counted as authoritative when it was linked, as happens during an upgrade.
    if !req.owned_email.is_empty()
        && email::key(&req.owned_email) == email::key(&account.email)
        && proof::is_in_doubt(tx)?
    {
        proof::mailbox_shown(tx, &keys::digest(&session.id))?;
    }
    Ok(Admitted { session: Some(session), ..Admitted::default() })
}
