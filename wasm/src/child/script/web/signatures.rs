//! Signing and verification for the schemes that the `ring` crate supports, which are identified by their JOSE names.

use ring::rand::SystemRandom;
use ring::signature::{self, EcdsaKeyPair, Ed25519KeyPair, KeyPair, RsaKeyPair, UnparsedPublicKey};

/// Returns whether the signature is valid. An RSA key is in PKCS #1 form, and any other is its raw bytes.
pub fn verify(scheme: &str, key: &[u8], message: &[u8], signature: &[u8]) -> Option<bool> {
    let algorithm: &dyn signature::VerificationAlgorithm = match scheme {
        "RS256" => &signature::RSA_PKCS1_2048_8192_SHA256,
        "RS384" => &signature::RSA_PKCS1_2048_8192_SHA384,
        "RS512" => &signature::RSA_PKCS1_2048_8192_SHA512,
        "PS256" => &signature::RSA_PSS_2048_8192_SHA256,
        "PS384" => &signature::RSA_PSS_2048_8192_SHA384,
        "PS512" => &signature::RSA_PSS_2048_8192_SHA512,
        "ES256" => &signature::ECDSA_P256_SHA256_FIXED,
        "ES384" => &signature::ECDSA_P384_SHA384_FIXED,
        "Ed25519" => &signature::ED25519,
        _ => return None,
    };
    Some(UnparsedPublicKey::new(algorithm, key).verify(message, signature).is_ok())
}

/// Returns nothing if ring lacks the scheme or does not accept the key. Only ECDSA needs `public`.
pub fn sign(scheme: &str, private: &[u8], public: &[u8], message: &[u8]) -> Option<Vec<u8>> {
    let random = SystemRandom::new();
    let rsa = |padding: &'static dyn signature::RsaEncoding| {
        let key = RsaKeyPair::from_der(private).ok()?;
        let mut signature = vec![0; key.public().modulus_len()];
        key.sign(padding, &random, message, &mut signature).ok()?;
        Some(signature)
    };
    let ecdsa = |algorithm| {
        let key = EcdsaKeyPair::from_private_key_and_public_key(algorithm, private, public, &random).ok()?;
        Some(key.sign(&random, message).ok()?.as_ref().to_vec())
    };
    match scheme {
        "RS256" => rsa(&signature::RSA_PKCS1_SHA256),
        "RS384" => rsa(&signature::RSA_PKCS1_SHA384),
        "RS512" => rsa(&signature::RSA_PKCS1_SHA512),
        "PS256" => rsa(&signature::RSA_PSS_SHA256),
        "PS384" => rsa(&signature::RSA_PSS_SHA384),
        "PS512" => rsa(&signature::RSA_PSS_SHA512),
        "ES256" => ecdsa(&signature::ECDSA_P256_SHA256_FIXED_SIGNING),
        "ES384" => ecdsa(&signature::ECDSA_P384_SHA384_FIXED_SIGNING),
        "Ed25519" => Some(Ed25519KeyPair::from_seed_unchecked(private).ok()?.sign(message).as_ref().to_vec()),
        _ => None,
    }
}

pub fn ed25519_public_key(seed: &[u8]) -> Option<Vec<u8>> {
    Some(Ed25519KeyPair::from_seed_unchecked(seed).ok()?.public_key().as_ref().to_vec())
}
