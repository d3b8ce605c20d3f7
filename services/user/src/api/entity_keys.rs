//! The key of a user's entity, which the endpoint table derives from a user id or a token.

use sha2::{Digest, Sha256};

pub const ALPHANUMERIC: &[u8] = b"0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
/// 128 bits in base 62.
pub const KEY_CHARS: usize = 22;

/// Returns the key of a user's entity. Tokens begin with this key, so the user can be found from a token that does not
/// reveal the user's id.
pub fn of_id(id: &str) -> String {
    let hash = Sha256::digest(id.trim());
    let number = u128::from_be_bytes(std::array::from_fn(|at| hash[at]));
    let digit = |place: usize| char::from(ALPHANUMERIC[(number / 62_u128.pow(place as u32) % 62) as usize]);
    (0..KEY_CHARS).rev().map(digit).collect()
}

pub fn of_token(token: &str) -> String {
    token.chars().take(KEY_CHARS).collect()
}
