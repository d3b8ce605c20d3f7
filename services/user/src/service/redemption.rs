//! The endpoints that redeem the tokens which were sent by mail.

use super::tokens::{LINK_KNOWN, MAGIC_LINKS, NOT_VALID, VERIFICATIONS, Verification, mark_verified};
use super::{credentials, keys, proof, proof_state, second_factor, sessions, users};
use crate::api::{internal::*, internal_sign_in::*, *};
use sdk::prelude::*;
use sdk::public::Served;

pub fn verify_email(tx: &mut Tx, req: VerifyEmailRequest) -> Result<Done> {
    let digest = keys::digest(&req.token);
    let link = tx.get_at(&VERIFICATIONS, &digest)?.filter(|link| link.works(tx.now()));
    let used = Verification { works_until: None, ..link.ok_or_else(|| BAD_TOKEN.because(NOT_VALID))? };
    tx.put_at_until(&VERIFICATIONS, &digest, &used, tx.now().plus(LINK_KNOWN))?;
    proof::store_inferred(tx)?;
    mark_verified(tx)?;
    Ok(Done {})
}

/// Answers a visit to a verification link. The visit does not use up the token, because mail scanners fetch links
/// before the recipient does. The redirect URL comes from the token's row. Taking it from the link would allow an open
/// redirect.
pub fn click(tx: &mut Tx, req: ClickRequest) -> Result<Served> {
    match tx.get_at(&VERIFICATIONS, &keys::digest(&req.token))? {
        Some(link) if link.works(tx.now()) => {
            if !req.is_head && !users::need(tx)?.verified {
                mark_verified(tx)?;
            }
            Ok(match link.redirect_url.is_empty() {
                true => Served::content("text/plain; charset=utf-8", b"Your email address is verified.\n".to_vec()),
                false => Served::redirect(link.redirect_url),
            })
        }
        Some(link) if !link.failure_redirect_url.is_empty() => Ok(Served::redirect(link.failure_redirect_url)),
        _ => Err(BAD_TOKEN.because(NOT_VALID)),
    }
}

pub fn verify_token(tx: &mut Tx, req: VerifyTokenRequest) -> Result<VerifyTokenResponse> {
    let not_valid = |message: &str| Ok(VerifyTokenResponse { is_valid: false, session: None, message: message.into() });
    let digest = keys::digest(&req.token);
    if tx.get_at(&MAGIC_LINKS, &digest)?.is_none() {
        return not_valid(NOT_VALID);
    }
    let account = users::need(tx)?;
    if account.suspended {
        return not_valid("user is suspended");
    }
    if !second_factor::passes(tx, req.code)? {
        return not_valid(second_factor::NEEDED);
    }
    tx.delete_at(&MAGIC_LINKS, &digest)?;
    let had_password = credentials::exists(tx)?;
    match proof_state::may_be_former_owner(tx)? {
        true => proof::hand_to_mailbox_owner(tx, "")?,
        false => proof::mailbox_shown(tx, "")?,
    }
    let session = sessions::open(tx, account.id, String::new(), String::new())?;
    if had_password && !credentials::exists(tx)? {
        tx.put_until(&credentials::REMOVED_BY, &keys::digest(&session.id), sessions::time(session.expires))?;
    }
    let key = tx.key().into();
    tx.send(SessionOpenedRequest { key, session: keys::digest(&session.id) })?.or_parked();
    Ok(VerifyTokenResponse { is_valid: true, session: Some(session), message: String::new() })
}
