//! Password hashes. Making or checking one takes tens of milliseconds: only ever in the CPU pool.

use super::api::BAD_HASH;
use argon2::password_hash::{PasswordHash, PasswordHasher, PasswordVerifier, SaltString};
use argon2::{Algorithm, Argon2, Params, Version};
use sdk::Result;

/// OWASP's choice: 19 MiB, two passes, one lane.
const MEMORY_KIB: u32 = 19 * 1024;
const PASSES: u32 = 2;
/// What an imported hash may cost: the pool is everybody's.
const MEMORY_KIB_MAX: u32 = 100 * 1024;
const WORK_MAX: u64 = 256 * 1024;
const BCRYPT_COST_MAX: u32 = 13;

/// Argon2id, as a PHC string. `salt`: 8 to 48 bytes that a command drew.
pub fn make(password: &str, salt: &str) -> String {
    let params = Params::new(MEMORY_KIB, PASSES, 1, None).expect("the constants are within Argon2's bounds");
    let salt = SaltString::encode_b64(salt.as_bytes()).expect("our salts fit");
    let argon2 = Argon2::new(Algorithm::Argon2id, Version::V0x13, params);
    argon2.hash_password(password.as_bytes(), &salt).expect("passwords are bounded").to_string()
}

/// Without a hash the work is done all the same: the time does not tell who is a user.
pub fn fits(password: &str, hash: &str) -> bool {
    if is_bcrypt(hash) {
        return bcrypt::verify(password, hash).unwrap_or(false);
    }
    let Ok(hash) = PasswordHash::new(hash) else {
        std::hint::black_box(make(password, "the salt of nobody"));
        return false;
    };
    Argon2::default().verify_password(password.as_bytes(), &hash).is_ok()
}

/// It is not what [`make`] makes today. Nobody's is never: a stranger's login would take two hashes where a user's takes one.
pub fn is_outdated(hash: &str) -> bool {
    !hash.is_empty() && !hash.starts_with(&format!("$argon2id$v=19$m={MEMORY_KIB},t={PASSES},p=1$"))
}

/// Refuses a hash from elsewhere that could not be checked, or only at too high a cost.
pub fn check_import(hash: &str) -> Result<()> {
    let is_fine = match is_bcrypt(hash) {
        true => hash.is_ascii() && bcrypt_cost(hash).is_some_and(|cost| (4..=BCRYPT_COST_MAX).contains(&cost)),
        false => argon2_params(hash).is_some_and(|params| {
            params.m_cost() <= MEMORY_KIB_MAX && u64::from(params.m_cost()) * u64::from(params.t_cost()) <= WORK_MAX
        }),
    };
    let rule =
        "password_hash must be bcrypt of cost 13 at most, or Argon2 of 100 MiB at most and 256 MiB over all passes";
    if is_fine { Ok(()) } else { Err(BAD_HASH.because(rule)) }
}

fn is_bcrypt(hash: &str) -> bool {
    hash.starts_with("$2")
}

fn bcrypt_cost(hash: &str) -> Option<u32> {
    hash.parse::<bcrypt::HashParts>().ok().map(|parts| parts.get_cost())
}

fn argon2_params(hash: &str) -> Option<Params> {
    let hash = PasswordHash::new(hash).ok().filter(|hash| hash.hash.is_some())?;
    // Without a version it is of the first, and would be checked as one of the last.
    Version::try_from(hash.version?).ok()?;
    Algorithm::try_from(hash.algorithm).ok()?;
    Params::try_from(&hash).ok()
}
