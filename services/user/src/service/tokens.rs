//! The tokens and codes that are sent by mail. Only their digests are stored. Each can be redeemed once, but a visit to
//! a verification link does not redeem it.

use super::{keys, limits, users};
use crate::api::{internal::*, *};
use sdk::prelude::*;
use service_otp::draw;
use std::time::Duration;
use subtle::ConstantTimeEq;

const VERIFICATIONS_MAX: usize = 5;
const CODE_TRIES: u8 = 5;
/// The `tries_left` of a long code. It has 66 random bits and needs no limit, with which a stranger could cancel it.
const UNLIMITED_TRIES: u8 = u8::MAX;
/// A link that is no longer valid still leads to its failure page for this long.
pub const LINK_KNOWN: Duration = Duration::from_secs(30 * 86_400);
pub const NOT_VALID: &str = "token is wrong, used or expired";

pub static VERIFICATIONS: Table<String, Verification> = Table::new("verifications").expiring();
pub static MAGIC_LINKS: Table<String, ()> = Table::new("magic_links").expiring();
pub static RESET_CODE: Row<ResetCode> = Row::new("reset_code").expiring();

/// The links that have been mailed to an address, by the digest of their token.
pub static LINKS: Table<String, Link> = Table::new("sign_in_links").expiring();
/// The `proof` with which each of those links was requested, if `before_sign_up` needs it.
pub static LINK_PROOFS: Table<String, String> = Table::new("sign_in_link_proofs").expiring();

#[derive(Clone, Serialize, Deserialize)]
pub struct Verification {
    pub serial: u64,
    /// `None` once the token has been redeemed.
    pub works_until: Option<Time>,
    pub redirect_url: String,
    pub failure_redirect_url: String,
}

impl Verification {
    pub fn works(&self, now: Time) -> bool {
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
    users::named(tx, &name)?.ok_or_else(unknown_email)?;
    let end = tx.now().plus(Duration::from_secs(lifetime_secs.into()));
    let token = match purpose {
        Purpose::Verification => {
            let token = keys::token(tx, 256);
            let serial = limits::make_room(tx, &VERIFICATIONS, VERIFICATIONS_MAX, |link| link.serial)?;
            let link = Verification { serial, works_until: Some(end), redirect_url, failure_redirect_url };
            tx.put_at_until(&VERIFICATIONS, &keys::digest(&token), &link, end.plus(LINK_KNOWN))?;
            token
        }
        Purpose::Reset | Purpose::LongReset => {
            let (code, tries_left) = match purpose {
                Purpose::LongReset => (long_code(tx), UNLIMITED_TRIES),
                _ => (draw::code(tx, keys::ALPHANUMERIC, 8), CODE_TRIES),
            };
            tx.put_until(&RESET_CODE, &ResetCode { digest: code_digest(tx, &code), tries_left }, end)?;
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

/// Returns 12 characters. The last two are digits, without which the request log would show the code in a page's path.
fn long_code(tx: &mut Tx) -> String {
    let mut code = draw::code(tx, keys::ALPHANUMERIC, 10);
    code.push_str(&draw::code(tx, draw::DIGITS, 2));
    code
}

/// Cancels one token of any purpose.
pub fn void(tx: &mut Tx, token: &str) -> Result<()> {
    if tx.get(&RESET_CODE)?.is_some_and(|held| held.digest == code_digest(tx, token)) {
        tx.delete(&RESET_CODE)?;
    }
    tx.delete_at(&VERIFICATIONS, &keys::digest(token))?;
    if tx.get_at(&LINKS, &keys::digest(token))?.is_some() {
        tx.delete_at(&LINKS, &keys::digest(token))?;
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
        _ if !fits && held.tries_left == UNLIMITED_TRIES => {}
        tries_left @ 1.. if !fits => {
            tx.put_until(&RESET_CODE, &ResetCode { tries_left, ..held }, tx.due(&RESET_CODE)?)?
        }
        _ => tx.delete(&RESET_CODE)?,
    }
    Ok(fits)
}

pub fn mark_verified(tx: &mut Tx) -> Result<()> {
    let account = Account { verified: true, verification_date: users::now_secs(tx), ..users::need(tx)? };
    users::save(tx, account)
}

#[derive(Clone, Serialize, Deserialize)]
pub struct Link {
    pub email: String,
    /// The handle of the session that asked for the link.
    pub session: String,
}
