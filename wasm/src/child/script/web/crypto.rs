//! The primitives of `crypto.subtle`. The prelude checks parameters and converts keys, in `prelude/subtle.js`.

use super::{ciphers, rsa_keys, signatures};
use ring::{digest, hkdf, hmac};

/// The maximum size of all inputs of one operation together.
const INPUT_BYTES_MAX: usize = 32 << 20;
/// The maximum number of PBKDF2 iterations in one operation.
const ITERATIONS_MAX: usize = 20_000;

/// A primitive's name, the name of its hash or signature scheme, a number such as the iteration count or the output
/// length, and the length of each input.
type Head = (String, String, usize, Vec<usize>);

/// Runs a primitive whose result depends only on its inputs, which are concatenated in `data`.
pub fn compute((primitive, variant, count, lengths): Head, data: &[u8]) -> Option<Vec<u8>> {
    let hash = hash(&variant);
    match (primitive.as_str(), &split(data, &lengths)?[..]) {
        ("digest", [message]) => {
            Some(digest::digest(hash?.hmac_algorithm().digest_algorithm(), message).as_ref().into())
        }
        ("hmac", [key, message]) => {
            Some(hmac::sign(&hmac::Key::new(hash?.hmac_algorithm(), key), message).as_ref().into())
        }
        ("hkdf", [key, salt, info]) => expand(&hkdf::Salt::new(hash?, salt).extract(key), info, count),
        ("pbkdf2", [key, last, sum]) => iterate(&hmac::Key::new(hash?.hmac_algorithm(), key), last, sum, count),
        ("seal", [key, nonce, associated, text]) => ciphers::seal(key, nonce, associated, text),
        ("open", [key, nonce, associated, text]) => ciphers::open(key, nonce, associated, text),
        ("aes", [key, iv, text]) => ciphers::aes(&variant, key, iv, text),
        ("ghash", [key, blocks]) => ciphers::ghash(key, blocks),
        ("verify", [key, message, signature]) => {
            Some(vec![signatures::verify(&variant, key, message, signature)?.into()])
        }
        ("ed25519", [seed]) => signatures::ed25519_public_key(seed),
        ("prime", [candidate]) => Some(vec![rsa_keys::is_prime(candidate)?.into()]),
        _ => None,
    }
}

/// Runs a primitive that may use randomness: a signature or an RSA operation.
pub fn sign((primitive, variant, count, lengths): Head, data: &[u8]) -> Option<Vec<u8>> {
    match (primitive.as_str(), &split(data, &lengths)?[..]) {
        ("sign", [private, public, message]) => signatures::sign(&variant, private, public, message),
        (padding, inputs) => rsa_keys::apply(padding, &variant, count, inputs),
    }
}

fn split<'a>(mut data: &'a [u8], lengths: &[usize]) -> Option<Vec<&'a [u8]>> {
    if data.len() > INPUT_BYTES_MAX {
        return None;
    }
    lengths.iter().map(|&length| data.split_off(..length)).collect()
}

fn hash(name: &str) -> Option<hkdf::Algorithm> {
    match name {
        "SHA-1" => Some(hkdf::HKDF_SHA1_FOR_LEGACY_USE_ONLY),
        "SHA-256" => Some(hkdf::HKDF_SHA256),
        "SHA-384" => Some(hkdf::HKDF_SHA384),
        "SHA-512" => Some(hkdf::HKDF_SHA512),
        _ => None,
    }
}

fn expand(key: &hkdf::Prk, info: &[u8], length: usize) -> Option<Vec<u8>> {
    struct Length(usize);
    impl hkdf::KeyType for Length {
        fn len(&self) -> usize {
            self.0
        }
    }
    // `info` is hashed again for each block of the output, and a block has at least 20 bytes.
    if info.len().checked_mul(length / 20)? > INPUT_BYTES_MAX {
        return None;
    }
    let info = [info];
    let material = key.expand(&info, Length(length)).ok()?;
    let mut output = vec![0; length];
    material.fill(&mut output).ok()?;
    Some(output)
}

/// Runs more PBKDF2 iterations on one block. It takes the last HMAC and the XOR of all HMACs so far, and returns the
/// new values of both. ring's own function cannot stop between iterations.
fn iterate(key: &hmac::Key, last: &[u8], sum: &[u8], iterations: usize) -> Option<Vec<u8>> {
    let length = key.algorithm().digest_algorithm().output_len();
    if iterations > ITERATIONS_MAX || sum.len() != length {
        return None;
    }
    let (mut last, mut sum) = (last.to_vec(), sum.to_vec());
    for _ in 0..iterations {
        last = hmac::sign(key, &last).as_ref().to_vec();
        sum.iter_mut().zip(&last).for_each(|(sum, byte)| *sum ^= byte);
    }
    Some([last, sum].concat())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn run(primitive: &str, variant: &str, count: usize, inputs: &[&[u8]]) -> Option<Vec<u8>> {
        let lengths = inputs.iter().map(|input| input.len()).collect();
        compute((primitive.into(), variant.into(), count, lengths), &inputs.concat())
    }

    #[test]
    fn pbkdf2_gives_the_same_result_when_its_iterations_are_split_into_steps() {
        let first = run("pbkdf2", "SHA-256", 3, &[b"password", b"salt\0\0\0\x01", &[0; 32]]).unwrap();
        let second = run("pbkdf2", "SHA-256", 4, &[b"password", &first[..32], &first[32..]]).unwrap();
        let mut expected = [0; 32];
        ring::pbkdf2::derive(
            ring::pbkdf2::PBKDF2_HMAC_SHA256,
            7.try_into().unwrap(),
            b"salt",
            b"password",
            &mut expected,
        );
        assert_eq!(second[32..], expected);
    }

    #[test]
    fn work_that_would_block_the_thread_too_long_is_refused() {
        assert_eq!(run("pbkdf2", "SHA-256", ITERATIONS_MAX + 1, &[b"a", b"b", &[0; 32]]), None);
        assert_eq!(run("digest", "SHA-256", 0, &[&vec![0; INPUT_BYTES_MAX + 1]]), None);
        assert_eq!(run("hkdf", "SHA-256", 8000, &[b"a", b"b", &vec![0; 1 << 20]]), None);
        assert_eq!(run("hkdf", "SHA-256", usize::MAX, &[b"a", b"b", b""]), None);
        assert_eq!(rsa_keys::apply("rsa-pss", "SHA-1", 0, &[b"", b"", &[255; 1025], &[3]]), None);
        assert_eq!(run("prime", "", 0, &[&[255; 257]]), None);
    }

    #[test]
    fn inputs_of_the_wrong_size_are_refused() {
        assert_eq!(compute(("digest".into(), "SHA-1".into(), 0, vec![2]), b"a"), None);
        assert_eq!(run("aes", "ctr", 0, &[&[0; 17], &[0; 16], b""]), None);
        assert_eq!(run("aes", "encrypt", 0, &[&[0; 16], &[0; 16], b"a"]), None);
        assert_eq!(rsa_keys::apply("rsa-pss", "SHA-1", usize::MAX, &[b"", b"", &[255; 128], &[3]]), Some(vec![0]));
        assert_eq!(rsa_keys::apply("rsa-oaep", "SHA-1", 0, &[b"", b"", &[254; 128], &[3]]), None);
        assert_eq!(rsa_keys::apply("rsa-oaep", "SHA-1", 0, &[b"", b"", &[255; 128], &[3], &[0], &[0], &[1]]), None);
        assert_eq!(run("ghash", "", 0, &[b"a", b""]), None);
    }
}
