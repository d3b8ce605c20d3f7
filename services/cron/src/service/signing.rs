//! The secrets and signatures by which a receiver recognises a job's calls.
//!
//! A secret is never stored. It is derived from the account's key, the job's id and the job's salt.

use super::rows::{SALTS, Salts};
use hmac::{Hmac, Mac};
use sdk::hex;
use sdk::prelude::*;
use sha2::Sha256;
use std::time::Duration;

/// Returns the job's current secret in hex.
pub fn secret(tx: &Tx) -> Result<String> {
    Ok(hex(&derive(tx, &tx.get_or_default(&SALTS)?.current)))
}

/// Gives the job a new secret. Calls are also signed with the old secret for the duration of `overlap`.
pub fn rotate(tx: &mut Tx, overlap: Duration) -> Result<()> {
    let old = tx.get_or_default(&SALTS)?.current;
    let previous = (!overlap.is_zero()).then(|| (old, tx.now().plus(overlap)));
    let current = tx.new_id();
    tx.put(&SALTS, &Salts { current, previous })
}

/// Returns a run's signatures with the current and the previous secret. The second signature is empty except during the
/// overlap period after a rotation.
pub fn signatures(tx: &Tx, fire: Time) -> Result<(String, String)> {
    let Salts { current, previous } = tx.get_or_default(&SALTS)?;
    let signature = |salt: &str| hex(&sign(&derive(tx, salt), tx.key(), fire));
    let previous = previous.filter(|(_, until)| tx.now() < *until).map(|(salt, _)| signature(&salt));
    Ok((signature(&current), previous.unwrap_or_default()))
}

pub fn sign(secret: &[u8], id: &str, fire: Time) -> [u8; 32] {
    let mut mac = Hmac::<Sha256>::new_from_slice(secret).expect("HMAC takes keys of any length");
    mac.update(format!("{id}.{fire}").as_bytes());
    mac.finalize().into_bytes().into()
}

fn derive(tx: &Tx, salt: &str) -> [u8; 32] {
    tx.keyed_digest(format!("cron{salt}").as_bytes())
}
