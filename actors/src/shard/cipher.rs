//! Kept replies of sensitive endpoints: on disk and in the log only as ciphertext.

use hmac::{Hmac, Mac};
use sdk::Error;
use sdk::runtime::seal::{NONCE_BYTES, Seal as Cipher};
use sha2::Sha256;
use wire::error::reasons;

/// Seals under a key made of the cluster's own, each reply for its row.
pub(super) struct ReplyCipher {
    cipher: Cipher,
    hash_key: [u8; 32],
}

impl ReplyCipher {
    pub(super) fn new(cluster_key: &[u8; 32]) -> ReplyCipher {
        ReplyCipher {
            cipher: Cipher::new(&derive(cluster_key, b"kept reply")),
            hash_key: derive(cluster_key, b"payload"),
        }
    }

    /// `place`: the key of the row; elsewhere it does not open.
    pub(super) fn seal(&self, row_key: &[u8], plain: &[u8], nonce: [u8; NONCE_BYTES]) -> Vec<u8> {
        self.cipher.seal(row_key, plain, nonce)
    }

    pub(super) fn open(&self, row_key: &[u8], sealed: &[u8]) -> Result<Vec<u8>, Error> {
        let opened = self.cipher.open(row_key, sealed);
        opened.ok_or_else(|| reasons::STORAGE.refuse("a kept reply was sealed under another key"))
    }

    /// For what is too short to be hashed plainly: without the key nobody can try all values.
    pub(super) fn keyed_hash(&self) -> Hmac<Sha256> {
        Mac::new_from_slice(&self.hash_key).expect("HMAC takes keys of any length")
    }
}

fn derive(cluster_key: &[u8; 32], purpose: &[u8]) -> [u8; 32] {
    let mut mac: Hmac<Sha256> = Mac::new_from_slice(cluster_key).expect("HMAC takes keys of any length");
    mac.update(purpose);
    mac.finalize().into_bytes().into()
}
