//! Signatures for values that the service hands out and later takes back, so that it need not store them.

use base64::Engine;
use base64::prelude::BASE64_URL_SAFE_NO_PAD as BASE64;
use sdk::Read;
use sdk::runtime::seal::frame;
use subtle::ConstantTimeEq;

/// Signs `parts` for the calling account in this cluster. The first part names the purpose.
pub fn sign(rows: &impl Read, parts: &[&str]) -> String {
    let account: &str = &rows.scope().caller;
    let parts: Vec<&[u8]> = [account].iter().chain(parts).map(|part| part.as_bytes()).collect();
    BASE64.encode(rows.cluster_digest(&frame(&parts)))
}

/// Checks a signature in constant time.
pub fn verify(rows: &impl Read, parts: &[&str], signature: &str) -> bool {
    sign(rows, parts).as_bytes().ct_eq(signature.as_bytes()).into()
}
