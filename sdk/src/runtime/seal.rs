//! Authenticated encryption and key derivation for the secrets in rows and in the log.
//!
//! The cipher is AES-256-GCM-SIV (RFC 8452). It tolerates a repeated nonce, which matters because nonces are random and
//! a key lives as long as its cluster.

use aes_gcm_siv::aead::{Aead, KeyInit, Payload};
use aes_gcm_siv::{Aes256GcmSiv, Key, Nonce};
use hmac::{Hmac, Mac};
use sha2::Sha256;

/// The length of a nonce.
pub const NONCE_BYTES: usize = 12;

/// A cipher with one key. Without the key, its output reveals only lengths.
pub struct Seal(Aes256GcmSiv);

impl Seal {
    /// Creates a cipher from its key.
    pub fn new(key: &[u8; 32]) -> Seal {
        Seal(Aes256GcmSiv::new(Key::<Aes256GcmSiv>::from_slice(key)))
    }

    /// Encrypts `plain` with a random `nonce`. `place` is associated data that says where the value is stored, and
    /// decryption needs the same.
    pub fn seal(&self, place: &[u8], plain: &[u8], nonce: [u8; NONCE_BYTES]) -> Vec<u8> {
        let sealed = self.0.encrypt(Nonce::from_slice(&nonce), Payload { msg: plain, aad: place });
        [&nonce[..], &sealed.expect("a row is far below the cipher's 64 GiB")].concat()
    }

    /// Decrypts a value. Returns `None` if the key or `place` differs or the value is damaged; these cannot be told
    /// apart.
    pub fn open(&self, place: &[u8], sealed: &[u8]) -> Option<Vec<u8>> {
        let (nonce, sealed) = sealed.split_first_chunk::<NONCE_BYTES>()?;
        self.0.decrypt(Nonce::from_slice(nonce), Payload { msg: sealed, aad: place }).ok()
    }
}

/// Derives the key for the purpose `info` from the cluster's data key, with HKDF-SHA256 (RFC 5869) and no salt.
pub fn derive(cluster_key: &[u8; 32], info: &[u8]) -> [u8; 32] {
    expand(&hmac(&[0; 32], &[cluster_key]), info)
}

/// The first block of HKDF's output is all that a key takes.
fn expand(extracted: &[u8; 32], info: &[u8]) -> [u8; 32] {
    hmac(extracted, &[info, &[1]])
}

fn hmac(key: &[u8], parts: &[&[u8]]) -> [u8; 32] {
    let mut mac: Hmac<Sha256> = Mac::new_from_slice(key).expect("HMAC takes keys of any length");
    parts.iter().for_each(|part| mac.update(part));
    mac.finalize().into_bytes().into()
}

/// Joins parts with length prefixes, so that different lists of parts give different bytes.
pub fn frame(parts: &[&[u8]]) -> Vec<u8> {
    let framed = |part: &&[u8]| [&(part.len() as u64).to_le_bytes()[..], part].concat();
    parts.iter().flat_map(framed).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_opens_in_its_place_under_its_key_and_whole() {
        let (seal, other) = (Seal::new(&[1; 32]), Seal::new(&[2; 32]));
        let sealed = seal.seal(b"here", b"483 920", [9; 12]);
        assert_eq!(seal.open(b"here", &sealed).unwrap(), b"483 920");
        assert!(!sealed.windows(3).any(|part| part == b"483"));
        let torn = [&sealed[1..], &sealed[..sealed.len() - 1], b""];
        assert!(torn.iter().all(|torn| seal.open(b"here", torn).is_none()));
        assert!(seal.open(b"there", &sealed).is_none() && other.open(b"here", &sealed).is_none());
        for bit in 0..sealed.len() * 8 {
            let mut broken = sealed.clone();
            broken[bit / 8] ^= 1 << (bit % 8);
            assert!(seal.open(b"here", &broken).is_none(), "bit {bit}");
        }
    }

    /// RFC 5869, case 1 (its extraction has a salt) and case 3 (no salt, no info).
    #[test]
    fn keys_are_derived_as_the_rfc_says() {
        let hex = |bytes: &[u8]| bytes.iter().map(|byte| format!("{byte:02x}")).collect::<String>();
        let salt: Vec<u8> = (0..13).collect();
        let info: Vec<u8> = (0xf0..0xfa).collect();
        let first = expand(&hmac(&salt, &[&[0x0b; 22]]), &info);
        assert_eq!(hex(&first), "3cb25f25faacd57a90434f64d0362f2a2d2d0a90cf1a5a4c5db02d56ecc4c5bf");
        let bare = expand(&hmac(&[0; 32], &[&[0x0b; 22]]), b"");
        assert_eq!(hex(&bare), "8da4e775a563c18f715f802a063c5a31b8a11f5c5ee1879ec3454e5f3c738d2d");
    }

    /// Stored rows and links depend on these bytes, which the first release produced.
    #[test]
    fn derived_keys_are_frozen() {
        let key = crate::hex(&derive(&[7; 32], b"signed links"));
        assert_eq!(key, "9b41586e3756b2f6c1c1c3b1973411821d95eef787eb53f8a8b6c7525529c0b8");
    }

    #[test]
    fn frames_of_other_parts_are_other_bytes() {
        assert_ne!(frame(&[b"a", b"bc"]), frame(&[b"ab", b"c"]));
        assert_ne!(frame(&[b"a", b""]), frame(&[b"a"]));
    }
}
