//! One-time codes. Rows hold a digest under the cluster's key, never the code.
//!
//! A caller of Validate must not learn which ids have a code. Every failure therefore gets the same reply, does the
//! same work and writes a log entry, so that its duration reveals nothing either.

use super::draw;
use crate::api::*;
use sdk::prelude::*;
use std::time::Duration;
use subtle::ConstantTimeEq;

const SIZE_DEFAULT: usize = 6;
const EXPIRY_DEFAULT: u64 = 60;
const MINUTE: Duration = Duration::from_secs(60);

/// The current code for each purpose.
pub static CODES: Table<String, Code> = Table::new("codes").expiring();
/// The times at which codes were generated within the last minute.
pub static MADE: Row<Made> = Row::new("made").expiring();

/// A code that is still valid.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Code {
    pub digest: [u8; 32],
    /// Wrong codes seen so far.
    pub wrong: u8,
}

/// The times at which recent codes were generated, oldest first. There are at most [`PER_MINUTE`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Made {
    pub at: Vec<Time>,
}

pub fn generate(tx: &mut Tx, req: GenerateRequest) -> Result<GenerateResponse> {
    let generated = new_code(tx, &req)?;
    store(tx, &req.purpose, &generated.code, generated.expires_at)?;
    Ok(generated)
}

/// Makes `code` the valid one for this purpose.
pub fn store(tx: &mut Tx, purpose: &String, code: &str, due: Time) -> Result<()> {
    let digest = digest(tx, purpose, code);
    tx.put_at_until(&CODES, purpose, &Code { digest, wrong: 0 }, due)
}

/// Generates a code and counts it towards the rate limit, without making it valid.
pub fn new_code(tx: &mut Tx, req: &GenerateRequest) -> Result<GenerateResponse> {
    need_id(tx)?;
    let size = given(req.size, 4, 10, || BAD_SIZE.because(BAD_SIZE_DETAIL))?.map_or(SIZE_DEFAULT, |size| size as usize);
    let bad_expiry = || BAD_EXPIRY.because(BAD_EXPIRY_DETAIL);
    let expiry = given(req.expiry, 10, 86_400, bad_expiry)?.unwrap_or(EXPIRY_DEFAULT);
    let alphabet = draw::alphabet(&req.alphabet)
        .ok_or_else(|| BAD_ALPHABET.because("alphabet must be digits, letters or base32"))?;
    count(tx)?;

    let code = draw::code(tx, alphabet, size);
    let due = tx.now().plus(Duration::from_secs(expiry));
    // The reply that is stored under the request id contains the code, so it expires together with the code.
    tx.keep_reply_until(due);
    Ok(GenerateResponse { code, expires_at: due, attempts_left: ATTEMPTS.into() })
}

pub fn validate(tx: &mut Tx, req: ValidateRequest) -> Result<ValidateResponse> {
    need_id(tx)?;
    let code = need_code(&req.code)?;
    let digest = digest(tx, &req.purpose, &code);
    let held = tx.get_at(&CODES, &req.purpose)?;
    let due = tx.due_at(&CODES, &req.purpose)?;
    // The comparison is made even if there is no code, so that it takes the same time.
    let fits = held.as_ref().map_or([0; 32], |held| held.digest).ct_eq(&digest);
    let success = held.is_some() & bool::from(fits);
    match held {
        Some(held) if !success && held.wrong + 1 < ATTEMPTS => {
            tx.put_at_until(&CODES, &req.purpose, &Code { wrong: held.wrong + 1, ..held }, due)?;
        }
        // The code has just been used, has had too many wrong attempts, or never existed.
        _ => tx.delete_at(&CODES, &req.purpose)?,
    }
    Ok(ValidateResponse { success })
}

/// Counts a new code, or fails if the last minute already has too many.
fn count(tx: &mut Tx) -> Result<()> {
    let now = tx.now();
    let mut made = tx.get_or_default(&MADE)?;
    made.at.retain(|at| at.plus(MINUTE) > now);
    if let Some(oldest) = made.at.first().filter(|_| made.at.len() >= PER_MINUTE) {
        let wait = now.until(oldest.plus(MINUTE)).as_nanos();
        let error = TOO_MANY.because(format!("too many codes: retry after {} s", wait.div_ceil(1_000_000_000)));
        // The error is marked as not run, so that the call can be retried under the same request id.
        let error = error.with_outcome(wire::Outcome::NotRun);
        return Err(error.retry_after_ms(wait.div_ceil(1_000_000) as u32));
    }
    made.at.push(now);
    tx.put_until(&MADE, &made, now.plus(MINUTE))
}

/// Returns the digest of a code and its purpose. The digest's key also binds it to the account and the id.
fn digest(tx: &Tx, purpose: &str, code: &str) -> [u8; 32] {
    tx.keyed_digest(&[b"code\0", purpose.as_bytes(), b"\0", code.as_bytes()].concat())
}

/// Fails if the id is empty. The entity key is the trimmed id.
pub fn need_id(tx: &Tx) -> Result<()> {
    if tx.key().is_empty() { Err(MISSING_ID.because("missing id")) } else { Ok(()) }
}

/// Returns the code trimmed and in upper case, or fails if it is empty.
pub fn need_code(code: &str) -> Result<String> {
    match code.trim() {
        "" => Err(MISSING_CODE.because("missing code")),
        code => Ok(code.to_ascii_uppercase()),
    }
}

/// Checks that a value is within its range. Returns `None` for 0 or less, which means that the default applies.
fn given(value: i64, min: i64, max: i64, out_of_range: impl FnOnce() -> Error) -> Result<Option<u64>> {
    match value {
        ..=0 => Ok(None),
        value if (min..=max).contains(&value) => Ok(Some(value as u64)),
        _ => Err(out_of_range()),
    }
}
