//! Authenticated encryption and key derivation for the secrets in rows and in the log.
//!
//! The cipher is AES-256-GCM-SIV (RFC 8452). It tolerates a repeated nonce, which matters because nonces are random and
//! a key lives as long as its cluster.

use aes_gcm_siv::aead::{Aead, KeyInit, Payload};
use aes_gcm_siv::{Aes256GcmSiv, Key, Nonce};
use hkdf::Hkdf;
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

    /// Encrypts `plain` with a random `nonce`. `place` is associated data that identifies where the value is stored.
    /// Decryption needs the same `place`.
    pub fn seal(&self, place: &[u8], plain: &[u8], nonce: [u8; NONCE_BYTES]) -> Vec<u8> {
        let sealed = self.0.encrypt(Nonce::from_slice(&nonce), Payload { msg: plain, aad: place });
        [&nonce[..], &sealed.expect("a row is far below the cipher's limit of 64 GiB")].concat()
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
    let mut key = [0; 32];
    Hkdf::<Sha256>::new(None, cluster_key).expand(info, &mut key).expect("32 bytes are within HKDF's output limit");
    key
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
    fn decryption_needs_the_same_key_and_associated_data_and_an_intact_value() {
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

    /// Encrypted rows and signed links depend on key derivation, so it must still give the bytes that the first release
    /// produced.
    #[test]
    fn derived_keys_are_frozen() {
        let key = crate::hex(&derive(&[7; 32], b"signed links"));
        assert_eq!(key, "9b41586e3756b2f6c1c1c3b1973411821d95eef787eb53f8a8b6c7525529c0b8");
    }

    #[test]
    fn different_lists_of_parts_are_joined_into_different_bytes() {
        assert_ne!(frame(&[b"a", b"bc"]), frame(&[b"ab", b"c"]));
        assert_ne!(frame(&[b"a", b""]), frame(&[b"a"]));
    }
}
