//! The tokens and codes that are sent by mail. Only their digests are stored. Each can be redeemed once, but a visit to
//! a verification link does not redeem it.

use super::keys;
use super::{accounts, limits, links, proof, second_factor, sessions};
use crate::api::{internal::*, internal_sign_in::SessionOpenedRequest, *};
use sdk::prelude::*;
use sdk::public::Served;
use service_otp::draw;
use std::time::Duration;
use subtle::ConstantTimeEq;

const VERIFICATIONS_MAX: usize = 5;
const CODE_TRIES: u8 = 5;
/// A link that is no longer valid still leads to its failure page for this long.
const LINK_KNOWN: Duration = Duration::from_secs(30 * 86_400);
pub const NOT_VALID: &str = "token is wrong, used or expired";

pub static VERIFICATIONS: Table<String, Verification> = Table::new("verifications").expiring();
pub static MAGIC_LINKS: Table<String, ()> = Table::new("magic_links").expiring();
pub static RESET_CODE: Row<ResetCode> = Row::new("reset_code").expiring();

#[derive(Clone, Serialize, Deserialize)]
pub struct Verification {
    serial: u64,
    /// `None` once the token has been redeemed.
    works_until: Option<Time>,
    redirect_url: String,
    failure_redirect_url: String,
}

impl Verification {
    fn works(&self, now: Time) -> bool {
        self.works_until.is_some_and(|end| now < end)
    }
}

#[derive(Clone, Serialize, Deserialize)]
pub struct ResetCode {
    /// A keyed digest of the code. An eight-character code could be recovered from an unkeyed digest by brute force.
    digest: [u8; 32],
    tries_left: u8,
}

pub fn unknown_email() -> Error {
    UNKNOWN_EMAIL.because("no user has this email")
}

pub fn issue(tx: &mut Tx, req: IssueRequest) -> Result<Issued> {
    let IssueRequest { name, purpose, lifetime_secs, redirect_url, failure_redirect_url, .. } = req;
    accounts::named(tx, &name)?.ok_or_else(unknown_email)?;
    let end = tx.now().plus(Duration::from_secs(lifetime_secs.into()));
    let token = match purpose {
        Purpose::Verification => {
            let token = keys::token(tx, 256);
            let serial = limits::make_room(tx, &VERIFICATIONS, VERIFICATIONS_MAX, |link| link.serial)?;
            let link = Verification { serial, works_until: Some(end), redirect_url, failure_redirect_url };
            tx.put_at_until(&VERIFICATIONS, &keys::digest(&token), &link, end.plus(LINK_KNOWN))?;
            token
        }
        Purpose::Reset => {
            let code = draw::code(tx, keys::ALPHANUMERIC, 8);
            tx.put_until(&RESET_CODE, &ResetCode { digest: code_digest(tx, &code), tries_left: CODE_TRIES }, end)?;
            code
        }
        Purpose::MagicLink => {
            let token = keys::token(tx, 128);
            tx.put_at_until(&MAGIC_LINKS, &keys::digest(&token), &(), end)?;
            token
        }
    };
    Ok(Issued { token, mail_id: tx.new_id() })
}

/// Cancels one token of any purpose.
pub fn void(tx: &mut Tx, token: &str) -> Result<()> {
    if tx.get(&RESET_CODE)?.is_some_and(|held| held.digest == code_digest(tx, token)) {
        tx.delete(&RESET_CODE)?;
    }
    tx.delete_at(&VERIFICATIONS, &keys::digest(token))?;
    if tx.get_at(&links::LINKS, &keys::digest(token))?.is_some() {
        tx.delete_at(&links::LINKS, &keys::digest(token))?;
    }
    tx.delete_at(&MAGIC_LINKS, &keys::digest(token))
}

/// Cancels all tokens that allow a login.
pub fn void_logins(tx: &mut Tx) -> Result<()> {
    tx.delete_table(&MAGIC_LINKS);
    tx.delete(&RESET_CODE)
}

pub fn void_all(tx: &mut Tx) -> Result<()> {
    tx.delete_table(&VERIFICATIONS);
    void_logins(tx)
}

fn code_digest(tx: &Tx, code: &str) -> [u8; 32] {
    tx.keyed_digest(&[b"reset\0", code.as_bytes()].concat())
}

/// Returns whether `code` is the user's reset code. A right code is used up, and a wrong one costs one attempt.
pub fn try_code(tx: &mut Tx, code: &str) -> Result<bool> {
    let Some(held) = tx.get(&RESET_CODE)? else { return Ok(false) };
    let fits = bool::from(held.digest.ct_eq(&code_digest(tx, code)));
    match held.tries_left - 1 {
        tries_left @ 1.. if !fits => {
            tx.put_until(&RESET_CODE, &ResetCode { tries_left, ..held }, tx.due(&RESET_CODE)?)?
        }
        _ => tx.delete(&RESET_CODE)?,
    }
    Ok(fits)
}

pub fn verify_email(tx: &mut Tx, req: VerifyEmailRequest) -> Result<Done> {
    let digest = keys::digest(&req.token);
    let link = tx.get_at(&VERIFICATIONS, &digest)?.filter(|link| link.works(tx.now()));
    let used = Verification { works_until: None, ..link.ok_or_else(|| BAD_TOKEN.because(NOT_VALID))? };
    tx.put_at_until(&VERIFICATIONS, &digest, &used, tx.now().plus(LINK_KNOWN))?;
    proof::store_inferred(tx)?;
    mark_verified(tx)?;
    Ok(Done {})
}

pub fn mark_verified(tx: &mut Tx) -> Result<()> {
    let account = Account { verified: true, verification_date: accounts::now_secs(tx), ..accounts::need(tx)? };
    accounts::save(tx, account)
}

/// Answers a visit to a verification link. The visit does not use up the token, because mail scanners fetch links
/// before the recipient does. The redirect URL comes from the token's row. Taking it from the link would allow an open
/// redirect.
pub fn click(tx: &mut Tx, req: ClickRequest) -> Result<Served> {
    match tx.get_at(&VERIFICATIONS, &keys::digest(&req.token))? {
        Some(link) if link.works(tx.now()) => {
            if !req.is_head && !accounts::need(tx)?.verified {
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
    let account = accounts::need(tx)?;
    if account.suspended {
        return not_valid("user is suspended");
    }
    if !second_factor::passes(tx, req.code)? {
        return not_valid(second_factor::NEEDED);
    }
    tx.delete_at(&MAGIC_LINKS, &digest)?;
    let session = sessions::open(tx, account.id, String::new(), String::new())?;
    proof::mailbox_shown(tx, "")?;
    if tx.is_active(sdk::Format::V5) {
        let key = tx.key().into();
        tx.send(SessionOpenedRequest { key, session: keys::digest(&session.id) })?.or_parked();
    }
    Ok(VerifyTokenResponse { is_valid: true, session: Some(session), message: String::new() })
}
