//! Password hashes. Making or checking one takes tens of milliseconds, so callers do it in the CPU pool.
//!
//! Keyboards and operating systems encode the same accented password in different Unicode forms. New passwords are
//! hashed in form NFKC. Older and imported hashes may be of any form, so a check tries each form of the password.

use crate::api::BAD_HASH;
use argon2::password_hash::{PasswordHash, PasswordHasher, PasswordVerifier, SaltString};
use argon2::{Algorithm, Argon2, Params, Version};
use base64::Engine;
use sdk::Result;
use std::collections::BTreeSet;
use unicode_normalization::UnicodeNormalization;

/// The parameters that OWASP recommends: 19 MiB, two passes and one lane.
const MEMORY_KIB: u32 = 19 * 1024;
const PASSES: u32 = 2;
/// The limits on the cost of an imported hash. All accounts share the CPU pool.
const MEMORY_KIB_MAX: u32 = 100 * 1024;
const WORK_MAX: u64 = 256 * 1024;
const BCRYPT_COST_MAX: u32 = 13;
/// bcrypt ignores everything after this many bytes of a password.
const BCRYPT_BYTES_MAX: usize = 72;

/// Returns an Argon2id hash as a PHC string. `salt` is 8 to 48 bytes that a command generated.
pub fn make(password: &str, salt: &str) -> String {
    let params = Params::new(MEMORY_KIB, PASSES, 1, None).expect("the constants are within Argon2's bounds");
    let salt = SaltString::encode_b64(salt.as_bytes()).expect("the salt is within the length limit");
    let argon2 = Argon2::new(Algorithm::Argon2id, Version::V0x13, params);
    argon2.hash_password(password.as_bytes(), &salt).expect("the password's length is limited").to_string()
}

/// Returns the password in form NFKC.
pub fn normalize(password: &str) -> String {
    password.nfkc().collect()
}

/// Returns the Unicode form of `password` that matches `hash`. It always tries every form, so that the time it takes
/// does not reveal whether one matched.
pub fn matching_form(password: &str, hash: &str) -> Option<String> {
    let forms: BTreeSet<String> = [
        password.into(),
        password.nfc().collect(),
        password.nfd().collect(),
        normalize(password),
        password.nfkd().collect(),
    ]
    .into();
    let mut matching: Vec<String> = forms.into_iter().filter(|form| verify(form, hash)).collect();
    matching.pop()
}

/// Whether a match with `hash` proves that `password` is right in every byte. bcrypt ignores the end of a long
/// password, and cannot tell a password from the same one repeated after a NUL byte.
pub fn covers_whole(password: &str, hash: &str) -> bool {
    !is_bcrypt(hash) || (password.len() < BCRYPT_BYTES_MAX && !password.contains('\0'))
}

/// Checks a password against a hash. It does the same work when there is no hash, so that timing does not reveal
/// whether a user exists.
fn verify(password: &str, hash: &str) -> bool {
    if is_bcrypt(hash) {
        return bcrypt::verify(password, hash).unwrap_or(false);
    }
    let Ok(hash) = PasswordHash::new(hash) else {
        std::hint::black_box(make(password, "the salt of nobody"));
        return false;
    };
    Argon2::default().verify_password(password.as_bytes(), &hash).is_ok()
}

/// Whether `hash` was made with different parameters from those of [`make`]. The empty hash of an unknown user is never
/// outdated. Otherwise a login as an unknown user would compute two hashes, and take longer than a real user's.
pub fn is_outdated(hash: &str) -> bool {
    !hash.is_empty() && !hash.starts_with(&format!("$argon2id$v=19$m={MEMORY_KIB},t={PASSES},p=1$"))
}

/// Refuses an imported hash that cannot be checked or that costs too much to check.
pub fn check_import(hash: &str) -> Result<()> {
    let is_fine = match is_bcrypt(hash) {
        true => bcrypt_cost(hash).is_some_and(|cost| (4..=BCRYPT_COST_MAX).contains(&cost)),
        false => argon2_params(hash).is_some_and(|params| {
            params.m_cost() <= MEMORY_KIB_MAX && u64::from(params.m_cost()) * u64::from(params.t_cost()) <= WORK_MAX
        }),
    };
    let rule =
        "password_hash must be bcrypt of cost 13 or less, or Argon2 of up to 100 MiB and 256 MiB over all passes";
    if is_fine { Ok(()) } else { Err(BAD_HASH.because(rule)) }
}

fn is_bcrypt(hash: &str) -> bool {
    hash.starts_with("$2")
}

/// Returns `None` for a malformed hash. The parser of `bcrypt` checks only the lengths of the salt and the digest.
fn bcrypt_cost(hash: &str) -> Option<u32> {
    let (salt, digest) = hash.rsplit('$').next()?.split_at_checked(22)?;
    bcrypt::BASE_64.decode(salt).and(bcrypt::BASE_64.decode(digest)).ok()?;
    hash.parse::<bcrypt::HashParts>().ok().map(|parts| parts.get_cost())
}

fn argon2_params(hash: &str) -> Option<Params> {
    let hash = PasswordHash::new(hash).ok().filter(|hash| hash.hash.is_some())?;
    hash.salt?.decode_b64(&mut [0; 64]).ok().filter(|salt| salt.len() >= argon2::MIN_SALT_LEN)?;
    // A hash that states no version was made by the first version of Argon2, but the library would assume the latest.
    Version::try_from(hash.version?).ok()?;
    Algorithm::try_from(hash.algorithm).ok()?;
    Params::try_from(&hash).ok()
}
