//! Encrypts the stored replies of sensitive endpoints, so that the log and the disk hold only ciphertext.

use hmac::{Hmac, Mac};
use sdk::Error;
use sdk::runtime::seal::{NONCE_BYTES, Seal as Cipher};
use sha2::Sha256;
use wire::error::reasons;

/// Encrypts replies under a key that is derived from the cluster's key.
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

    /// The ciphertext is bound to `row_key`, and cannot be decrypted under another row's key.
    pub(super) fn seal(&self, row_key: &[u8], plain: &[u8], nonce: [u8; NONCE_BYTES]) -> Vec<u8> {
        self.cipher.seal(row_key, plain, nonce)
    }

    pub(super) fn open(&self, row_key: &[u8], sealed: &[u8]) -> Result<Vec<u8>, Error> {
        let opened = self.cipher.open(row_key, sealed);
        opened.ok_or_else(|| reasons::STORAGE.refuse("a stored reply was encrypted with another key"))
    }

    /// Returns the key for hashing payloads that are so short that a plain hash could be reversed by brute force. Each
    /// account has its own, so that an export can include it.
    pub(super) fn hash_key(&self, account: &str) -> [u8; 32] {
        derive(&self.hash_key, account.as_bytes())
    }
}

fn derive(cluster_key: &[u8; 32], purpose: &[u8]) -> [u8; 32] {
    let mut mac: Hmac<Sha256> = Mac::new_from_slice(cluster_key).expect("HMAC takes keys of any length");
    mac.update(purpose);
    mac.finalize().into_bytes().into()
}
