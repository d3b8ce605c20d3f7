//! The AES primitives of `crypto.subtle`. The `ring` crate supports GCM only with its usual sizes, so the JavaScript
//! prelude builds the other sizes from CTR and GHASH.

use aes::cipher::consts::U16;
use aes::cipher::inout::InOutBuf;
use aes::cipher::{BlockCipher, BlockDecrypt, BlockDecryptMut, BlockEncrypt, BlockEncryptMut};
use aes::cipher::{KeyInit, KeyIvInit, StreamCipher};
use ghash::universal_hash::UniversalHash;
use ring::aead::{self, Aad, LessSafeKey, Nonce, UnboundKey};

fn gcm(key: &[u8], nonce: &[u8]) -> Option<(LessSafeKey, Nonce)> {
    let algorithm = if key.len() == 16 { &aead::AES_128_GCM } else { &aead::AES_256_GCM };
    Some((LessSafeKey::new(UnboundKey::new(algorithm, key).ok()?), Nonce::try_assume_unique_for_key(nonce).ok()?))
}

pub fn seal(key: &[u8], nonce: &[u8], associated: &[u8], text: &[u8]) -> Option<Vec<u8>> {
    let ((key, nonce), mut text) = (gcm(key, nonce)?, text.to_vec());
    key.seal_in_place_append_tag(nonce, Aad::from(associated), &mut text).ok()?;
    Some(text)
}

pub fn open(key: &[u8], nonce: &[u8], associated: &[u8], text: &[u8]) -> Option<Vec<u8>> {
    let ((key, nonce), mut text) = (gcm(key, nonce)?, text.to_vec());
    let length = key.open_in_place(nonce, Aad::from(associated), &mut text).ok()?.len();
    text.truncate(length);
    Some(text)
}

/// Applies `mode`, which is `ctr`, or `encrypt` or `decrypt` for CBC without padding.
pub fn aes(mode: &str, key: &[u8], iv: &[u8], text: &[u8]) -> Option<Vec<u8>> {
    let apply = match key.len() {
        16 => apply::<aes::Aes128>,
        24 => apply::<aes::Aes192>,
        _ => apply::<aes::Aes256>,
    };
    let mut text = text.to_vec();
    apply(mode, key, iv, &mut text)?;
    Some(text)
}

fn apply<C>(mode: &str, key: &[u8], iv: &[u8], text: &mut [u8]) -> Option<()>
where
    C: BlockCipher<BlockSize = U16> + BlockEncrypt + BlockDecrypt + KeyInit,
{
    if mode == "ctr" {
        return ctr::Ctr128BE::<C>::new_from_slices(key, iv).ok()?.try_apply_keystream(text).ok();
    }
    let (blocks, rest) = InOutBuf::from(text).into_chunks::<U16>();
    match mode {
        "encrypt" => cbc::Encryptor::<C>::new_from_slices(key, iv).ok()?.encrypt_blocks_inout_mut(blocks),
        _ => cbc::Decryptor::<C>::new_from_slices(key, iv).ok()?.decrypt_blocks_inout_mut(blocks),
    }
    rest.is_empty().then_some(())
}

pub fn ghash(key: &[u8], blocks: &[u8]) -> Option<Vec<u8>> {
    let mut hash = ghash::GHash::new_from_slice(key).ok()?;
    hash.update_padded(blocks);
    Some(hash.finalize().to_vec())
}
