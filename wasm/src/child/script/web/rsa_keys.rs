//! The parts of RSA that ring lacks: OAEP, signatures with other hashes, salts or sizes of keys, and primes for new keys.

use rand::RngCore;
use rsa::rand_core::{TryCryptoRng, TryRng};
use rsa::sha2::digest::{Digest, FixedOutputReset, const_oid::AssociatedOid};
use rsa::sha2::{Sha256, Sha384, Sha512};
use rsa::traits::{PaddingScheme, SignatureScheme};
use rsa::{BoxedUint, Oaep, Pkcs1v15Sign, PrivateKey, Pss, PublicKey};
use std::convert::Infallible;

/// The size of the largest modulus.
const MODULUS_BYTES_MAX: usize = 1024;
/// The size of a prime of the largest key that can be generated.
const PRIME_BYTES_MAX: usize = 256;

enum Key {
    Public(PublicKey),
    Private(Box<PrivateKey>),
}

/// Signs or decrypts with a private key, and verifies or encrypts with a public one. The inputs are the message, the
/// signature or OAEP's label, and then the key's numbers: n and e, and for a private key also d, p and q.
pub fn apply(padding: &str, hash: &str, salt_bytes: usize, inputs: &[&[u8]]) -> Option<Vec<u8>> {
    let [message, extra, numbers @ ..] = inputs else { return None };
    let numbers: Vec<_> = numbers.iter().map(|bytes| number(bytes, MODULUS_BYTES_MAX)).collect::<Option<_>>()?;
    let key = match &numbers[..] {
        [n, e] => Key::Public(PublicKey::new(n.clone(), e.clone()).ok()?),
        [n, e, d, p, q] => {
            let key = PrivateKey::from_components(n.clone(), e.clone(), d.clone(), vec![p.clone(), q.clone()]);
            Key::Private(Box::new(key.ok()?))
        }
        _ => return None,
    };
    let apply = match hash {
        "SHA-1" => with_hash::<sha1_for_rsa::Sha1>,
        "SHA-256" => with_hash::<Sha256>,
        "SHA-384" => with_hash::<Sha384>,
        "SHA-512" => with_hash::<Sha512>,
        _ => return None,
    };
    apply(padding, &key, salt_bytes.min(MODULUS_BYTES_MAX), message, extra)
}

fn with_hash<D>(padding: &str, key: &Key, salt_bytes: usize, message: &[u8], extra: &[u8]) -> Option<Vec<u8>>
where
    D: Digest + FixedOutputReset + AssociatedOid,
{
    match (padding, key) {
        ("rsa-pkcs1", _) => signature(Pkcs1v15Sign::new::<D>(), key, &D::digest(message), extra),
        ("rsa-pss", _) => signature(Pss::<D>::new_with_salt(salt_bytes), key, &D::digest(message), extra),
        ("rsa-oaep", Key::Public(key)) => Oaep::<D>::new_with_label(extra).encrypt(&mut Random, key, message).ok(),
        ("rsa-oaep", Key::Private(key)) => {
            Oaep::<D>::new_with_label(extra).decrypt(Some(&mut Random), key, message).ok()
        }
        _ => None,
    }
}

/// Returns a new signature, or one byte that says whether the given one is valid.
fn signature(scheme: impl SignatureScheme, key: &Key, hashed: &[u8], given: &[u8]) -> Option<Vec<u8>> {
    match key {
        Key::Private(key) => scheme.sign(Some(&mut Random), key, hashed).ok(),
        Key::Public(key) => Some(vec![scheme.verify(key, hashed, given).is_ok().into()]),
    }
}

/// Tests whether one candidate is prime. The search loop is in the prelude, because the search of `crypto_primes`
/// cannot stop at the call's time limit.
pub fn is_prime(candidate: &[u8]) -> Option<bool> {
    Some(crypto_primes::is_prime(crypto_primes::Flavor::Any, &number(candidate, PRIME_BYTES_MAX)?))
}

fn number(bytes: &[u8], bytes_max: usize) -> Option<BoxedUint> {
    (1..=bytes_max).contains(&bytes.len()).then(|| BoxedUint::from_be_slice(bytes, bytes.len() as u32 * 8).ok())?
}

/// Adapts `rand::rng()` to the traits of the newer `rand_core` version that the `rsa` crate uses.
struct Random;

impl TryRng for Random {
    type Error = Infallible;

    fn try_next_u32(&mut self) -> Result<u32, Infallible> {
        Ok(rand::rng().next_u32())
    }

    fn try_next_u64(&mut self) -> Result<u64, Infallible> {
        Ok(rand::rng().next_u64())
    }

    fn try_fill_bytes(&mut self, bytes: &mut [u8]) -> Result<(), Infallible> {
        rand::rng().fill_bytes(bytes);
        Ok(())
    }
}

impl TryCryptoRng for Random {}
