//! The text form of a token: `cmn_ACCOUNT_`, then 40 random hex digits, then the CRC-32 of all that in 8 hex digits. A
//! publishable token has `pub_` before the digits. The token's stored digest covers `pub_` too, so removing it makes
//! the token invalid.
//!
//! The account name says where to look the token up. The prefix and the checksum let listeners and secret scanners
//! recognise a token without a lookup.

use sha2::{Digest, Sha256};

const PUBLISHABLE: &str = "pub_";

/// Returns whether `text` claims to be a token of Commons. Dev mode never treats such a text as "no token", so every
/// kind of token must have this prefix.
pub fn is_commons_token(text: &str) -> bool {
    text.starts_with("cmn_")
}

/// Returns whether `text` has the form of an account's token, an access token or a cluster token. A cluster token is
/// `cmn_` followed by 48 hex digits.
pub fn is_well_formed(text: &str) -> bool {
    let is_cluster_token = |rest: &str| rest.len() == 48 && rest.bytes().all(|byte| byte.is_ascii_hexdigit());
    account_of(text).is_some()
        || sdk::end_user::parse_access_token(text).is_some()
        || text.strip_prefix("cmn_").is_some_and(is_cluster_token)
}

/// Whether an account may have this name.
pub fn is_name(name: &str) -> bool {
    let plain = name.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-'));
    plain && (1..=32).contains(&name.len()) && !name.starts_with('-')
}

pub fn mint(account: &str, random: &[u8; 20]) -> String {
    with_checksum(format!("cmn_{account}_{}", sdk::hex(random)))
}

pub fn mint_publishable(account: &str, random: &[u8; 20]) -> String {
    with_checksum(format!("cmn_{account}_{PUBLISHABLE}{}", sdk::hex(random)))
}

/// Returns whether a well-formed token is a publishable one. No account name contains an underscore.
pub fn is_publishable(secret: &str) -> bool {
    secret.splitn(3, '_').nth(2).is_some_and(|rest| rest.starts_with(PUBLISHABLE))
}

fn with_checksum(body: String) -> String {
    format!("{body}{:08x}", crc32fast::hash(body.as_bytes()))
}

/// Returns the account that a token claims to belong to, if the text is a well-formed token.
pub fn account_of(secret: &str) -> Option<&str> {
    let (account, rest) = secret.strip_prefix("cmn_")?.split_once('_')?;
    let rest = rest.strip_prefix(PUBLISHABLE).unwrap_or(rest);
    let (body, sum) = secret.split_at_checked(secret.len().checked_sub(8)?)?;
    let is_hex = sum.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'));
    let is_intact = is_hex && u32::from_str_radix(sum, 16) == Ok(crc32fast::hash(body.as_bytes()));
    (rest.len() == 48 && is_name(account) && is_intact).then_some(account)
}

pub fn digest(secret: &(impl AsRef<[u8]> + ?Sized)) -> [u8; 32] {
    Sha256::digest(secret).into()
}
