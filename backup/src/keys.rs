//! The keys of a backup, which are derived from the cluster secret.
//!
//! Encryption is deterministic: the nonce is a keyed hash of the plain text. An unchanged chunk therefore has the same
//! bytes in every backup, and a client can skip it without being able to read it.

use cluster::trust::Secret;
use data_encoding::HEXLOWER;
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::{digest, hkdf, hmac};

/// The kind of content that is encrypted. It is stored as the first byte of the result, and is authenticated.
#[derive(Clone, Copy)]
pub(crate) enum Content {
    Chunk = 1,
    Header = 2,
    Log = 3,
}

pub(crate) struct Keys {
    cipher: LessSafeKey,
    nonces: hmac::Key,
    tags: hmac::Key,
}

impl Keys {
    /// The salt and the labels are part of the stored format.
    pub(crate) fn of(secret: &Secret) -> Keys {
        let root = hkdf::Salt::new(hkdf::HKDF_SHA256, b"commons backup, version 1").extract(secret.text().as_bytes());
        let derive = |label: &[u8]| {
            let mut key = [0; 32];
            root.expand(&[label], hkdf::HKDF_SHA256)
                .and_then(|bytes| bytes.fill(&mut key))
                .expect("32 bytes are within HKDF's output limit");
            key
        };
        Keys {
            cipher: LessSafeKey::new(UnboundKey::new(&AES_256_GCM, &derive(b"cipher")).expect("the key has 32 bytes")),
            nonces: hmac::Key::new(hmac::HMAC_SHA256, &derive(b"nonces")),
            tags: hmac::Key::new(hmac::HMAC_SHA256, &derive(b"tags")),
        }
    }

    pub(crate) fn encrypt(&self, content: Content, mut text: Vec<u8>) -> Vec<u8> {
        let kind = [content as u8];
        let mut hash = hmac::Context::with_key(&self.nonces);
        hash.update(&kind);
        hash.update(&text);
        let nonce = *hash.sign().as_ref().first_chunk::<NONCE_LEN>().expect("a hash is longer than a nonce");
        let tag =
            self.cipher.seal_in_place_separate_tag(Nonce::assume_unique_for_key(nonce), Aad::from(kind), &mut text);
        [&kind[..], &nonce, &text, tag.expect("a chunk is far below the limit of AES-GCM").as_ref()].concat()
    }

    /// Returns `None` if the data was altered, or encrypted under another secret.
    pub(crate) fn decrypt(&self, content: Content, data: &[u8]) -> Option<Vec<u8>> {
        let kind = [content as u8];
        let (nonce, text) = data.strip_prefix(&kind)?.split_first_chunk::<NONCE_LEN>()?;
        let mut text = text.to_vec();
        let plain = self.cipher.open_in_place(Nonce::assume_unique_for_key(*nonce), Aad::from(kind), &mut text).ok()?;
        let length = plain.len();
        text.truncate(length);
        Some(text)
    }

    /// Starts computing the authentication tag for one group's chunks in the snapshot with the id `cut`.
    pub(crate) fn tag(&self, cut: &str, group: u64) -> Tag {
        let mut tag = Tag(hmac::Context::with_key(&self.tags));
        tag.add(cut);
        tag.add(&group.to_string());
        tag
    }
}

/// Authenticates a list of chunks, so that none can be dropped, reordered or taken from another backup.
pub(crate) struct Tag(hmac::Context);

impl Tag {
    pub(crate) fn add(&mut self, line: &str) {
        self.0.update(line.as_bytes());
        self.0.update(b"\n");
    }

    pub(crate) fn finish(&self) -> String {
        HEXLOWER.encode(self.0.clone().sign().as_ref())
    }
}

/// Returns the SHA-256 hash in hexadecimal.
pub(crate) fn hash(data: &[u8]) -> String {
    HEXLOWER.encode(digest::digest(&digest::SHA256, data).as_ref())
}
