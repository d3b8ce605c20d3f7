//! The cluster secret, its text form, and the keys that are derived from it.

use rand::TryRngCore;
use ring::hkdf;
use serde::{Deserialize, Serialize};
use std::fmt;

const PREFIX: &str = "cms_";
const KEY_HEX: usize = 64;
const CHECK_HEX: usize = 8;

/// The cluster secret: 32 random bytes. Anyone who holds it can act as a node.
///
/// Its text form is `cms_`, 64 hexadecimal digits, and an 8-digit checksum that catches typos. Neither `Debug` nor any
/// error shows it.
#[derive(Clone, PartialEq, Eq)]
pub struct Secret([u8; 32]);

/// Identifies a secret without revealing it. It precedes encrypted data, so that the reader knows which key to use.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct KeyId(pub u32);

/// An error in the text form of a secret. No message includes that text.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SecretError {
    #[error("a cluster secret begins with cms_, and this value does not (a token, cmn_…, is not a cluster secret)")]
    Prefix,
    #[error(
        "a cluster secret has 72 digits after cms_, and this one has {0}: it is incomplete or has extra characters"
    )]
    Length(usize),
    #[error("character {0} of the secret is not a hexadecimal digit (0-9, a-f)")]
    Digit(usize),
    #[error("the secret does not match its checksum (the last 8 digits): a digit is mistyped")]
    Check,
}

/// What a derived key is for. Two purposes never share a key.
#[derive(Clone, Copy, Debug)]
pub(super) enum Purpose {
    KeyId,
    Gossip,
    Authority,
    Wrap,
}

impl Purpose {
    /// Returns the derivation label. It is part of the format and must never change.
    fn label(self) -> &'static [u8] {
        match self {
            Purpose::KeyId => b"key id",
            Purpose::Gossip => b"gossip",
            Purpose::Authority => b"certificate authority",
            Purpose::Wrap => b"wrap",
        }
    }
}

impl Secret {
    /// Generates a new secret with the operating system's random number generator.
    pub fn random() -> Secret {
        let mut bytes = [0; 32];
        rand::rngs::OsRng.try_fill_bytes(&mut bytes).expect("the operating system has random bytes");
        Secret(bytes)
    }

    /// Parses the text form, ignoring surrounding whitespace.
    pub fn parse(text: &str) -> Result<Secret, SecretError> {
        let digits = text.trim().strip_prefix(PREFIX).ok_or(SecretError::Prefix)?;
        if let Some(at) = digits.chars().position(|digit| !digit.is_ascii_hexdigit()) {
            return Err(SecretError::Digit(PREFIX.len() + at + 1));
        }
        if digits.len() != KEY_HEX + CHECK_HEX {
            return Err(SecretError::Length(digits.len()));
        }
        let mut bytes = [0; (KEY_HEX + CHECK_HEX) / 2];
        for (byte, pair) in bytes.iter_mut().zip(digits.as_bytes().chunks(2)) {
            *byte = pair.iter().fold(0, |byte, &digit| byte << 4 | nibble(digit));
        }
        let (key, check) = bytes.split_at(KEY_HEX / 2);
        if crc32fast::hash(key).to_be_bytes() != check {
            return Err(SecretError::Check);
        }
        let mut secret = [0; 32];
        secret.copy_from_slice(key);
        Ok(Secret(secret))
    }

    /// Returns the text form, for the secret file or an operator who asks for it. It must never be logged.
    pub fn text(&self) -> String {
        let hex = |bytes: &[u8]| bytes.iter().map(|byte| format!("{byte:02x}")).collect::<String>();
        format!("{PREFIX}{}{}", hex(&self.0), hex(&crc32fast::hash(&self.0).to_be_bytes()))
    }

    /// Returns the secret's id.
    pub fn key_id(&self) -> KeyId {
        let [a, b, c, d, ..] = self.derive(Purpose::KeyId);
        KeyId(u32::from_be_bytes([a, b, c, d]))
    }

    pub(super) fn derive(&self, purpose: Purpose) -> [u8; 32] {
        let salt = hkdf::Salt::new(hkdf::HKDF_SHA256, b"commons cluster secret, version 1");
        let mut key = [0; 32];
        // HKDF-SHA256 produces 32 bytes in one block, so the length cannot be rejected.
        let label = [purpose.label()];
        let derived = salt.extract(&self.0);
        derived
            .expand(&label, hkdf::HKDF_SHA256)
            .and_then(|bytes| bytes.fill(&mut key))
            .expect("32 bytes are within HKDF's output limit");
        key
    }
}

/// Converts a character that is known to be a hexadecimal digit.
fn nibble(digit: u8) -> u8 {
    (digit as char).to_digit(16).unwrap_or_default() as u8
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Secret({})", self.key_id())
    }
}

impl fmt::Display for KeyId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:08x}", self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_secrets_text_parses_and_typos_are_reported() {
        let secret = Secret([0xa5; 32]);
        let text = secret.text();
        assert_eq!((text.len(), Secret::parse(&format!(" {text}\n")).unwrap()), (76, secret));
        assert_eq!(Secret::parse(&text.to_uppercase().replace("CMS_", "cms_")).unwrap().text(), text);
        let (digit, last) = (text.replacen('a', "b", 1), text[..75].to_string() + "g");
        for (typed, told) in [
            ("", SecretError::Prefix),
            ("cmn_0123456789abcdef", SecretError::Prefix),
            (&text[1..], SecretError::Prefix),
            (&text[..75], SecretError::Length(71)),
            (&(text.clone() + "0"), SecretError::Length(73)),
            (&last, SecretError::Digit(76)),
            (&text.replacen('5', "ü", 1), SecretError::Digit(6)),
            (&digit, SecretError::Check),
        ] {
            assert_eq!(Secret::parse(typed), Err(told), "{typed}");
        }
    }

    #[test]
    fn derived_keys_differ_for_each_purpose_and_secret() {
        let purposes = [Purpose::KeyId, Purpose::Gossip, Purpose::Authority, Purpose::Wrap];
        let secrets = [Secret([1; 32]), Secret([2; 32])];
        let keys: std::collections::BTreeSet<_> =
            secrets.iter().flat_map(|secret| purposes.map(|purpose| secret.derive(purpose))).collect();
        assert_eq!(keys.len(), 8);
        assert_ne!(Secret::random(), Secret::random());
    }

    #[test]
    fn derived_keys_never_change_between_releases() {
        // A release that changes these values cannot talk to the previous one, or decrypt what that one encrypted.
        let secret = Secret([7; 32]);
        assert_eq!(secret.key_id().to_string(), "3dc6db06");
        let [gossip, authority, wrap] = [Purpose::Gossip, Purpose::Authority, Purpose::Wrap];
        let checks = [gossip, authority, wrap].map(|purpose| crc32fast::hash(&secret.derive(purpose)));
        assert_eq!(checks, [3_259_855_726, 2_360_177_853, 2_848_967_357]);
    }

    #[test]
    fn debug_output_of_a_secret_shows_only_its_key_id() {
        let secret = Secret::random();
        assert_eq!(format!("{secret:?}"), format!("Secret({})", secret.key_id()));
        assert!(!secret.text().contains(&secret.key_id().to_string()));
    }
}
