//! Encrypted values in rows. The command that writes a row encrypts the value, and any reader of the row can decrypt
//! it.
//!
//! | bytes | field |
//! |---|---|
//! | 1 | version of this layout, 1 |
//! | 4 | id of the cluster's data key, which is part of a digest of that key |
//! | 12 | nonce |
//! | rest | ciphertext and tag ([`runtime::seal`](crate::runtime::seal)) |
//!
//! The key belongs to one account and service ([`AccountKey`]). It is derived from the cluster's data key, which is
//! random and is stored in the meta group wrapped under the cluster secret (P19). Rotating the secret only wraps the
//! data key again, so existing values still decrypt.

use crate::read::Read;
use crate::runtime::Scope;
use crate::runtime::account_key::{AccountKey, KEY_ID_BYTES};
use crate::runtime::seal::{NONCE_BYTES, Seal, frame};
use crate::{Bytes, Result, Tx};
use wire::error::reasons;

const VERSION: u8 = 1;
/// The number of bytes that encryption adds to a value.
pub const SEAL_BYTES: usize = 1 + KEY_ID_BYTES + NONCE_BYTES + 16;

impl Tx<'_> {
    /// Encrypts `plain` for a row of this entity. [`Read::open`] decrypts it only in the same entity and with the same
    /// `label`. The label binds the value to extra context, such as a version, and is not stored.
    pub fn seal(&mut self, label: &str, plain: &[u8]) -> Bytes {
        let mut nonce = [0; NONCE_BYTES];
        self.fill(&mut nonce);
        let key = self.account_key();
        let sealed = Seal::new(&key.key).seal(&place(self.scope(), &key, label), plain, nonce);
        Bytes([&[VERSION][..], &key.id, &sealed].concat())
    }
}

/// Implements [`Read::open`].
pub(crate) fn open(scope: &Scope, key: &AccountKey, label: &str, sealed: &Bytes) -> Result<Vec<u8>> {
    open_with(scope, key, label, sealed).or_else(|error| {
        key.parts().iter().skip(1).find_map(|other| open_with(scope, other, label, sealed).ok()).ok_or(error)
    })
}

fn open_with(scope: &Scope, key: &AccountKey, label: &str, sealed: &Bytes) -> Result<Vec<u8>> {
    let cannot = |why: String| reasons::CANNOT_DECRYPT.refuse(format!("cannot decrypt: {why}"));
    let Some((&version, rest)) = sealed.0.split_first() else { return Err(cannot("it is empty".into())) };
    if version != VERSION {
        return Err(cannot(format!("it has version {version}; this program reads {VERSION}")));
    }
    let (under, ours) = (rest.first_chunk::<KEY_ID_BYTES>(), key.id);
    match under {
        Some(under) if *under == ours => {}
        Some(under) => {
            return Err(cannot(format!("it needs data key {}, but this cluster's is {}", hex(under), hex(&ours))));
        }
        None => return Err(cannot("it is truncated".into())),
    }
    let opened = Seal::new(&key.key).open(&place(scope, key, label), &rest[KEY_ID_BYTES..]);
    opened.ok_or_else(|| cannot(format!("it does not verify under data key {}", hex(&ours))))
}

fn place(scope: &Scope, key: &AccountKey, label: &str) -> Vec<u8> {
    frame(&[key.account.as_bytes(), scope.service.as_bytes(), scope.entity.as_bytes(), label.as_bytes()])
}

/// Encodes bytes as lower-case hexadecimal.
pub fn hex(bytes: &[u8]) -> String {
    data_encoding::HEXLOWER.encode(bytes)
}
