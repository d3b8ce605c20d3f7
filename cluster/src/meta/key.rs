//! The cluster's data key as meta stores it. The key is encrypted under the cluster secret, so a copy of a disk alone
//! cannot be decrypted (P19).

use super::Meta;
use crate::trust::rotation::Phase;
use crate::trust::{Keyring, TrustError};
use std::fmt;
use wire::Format;

/// The first format in which the data key is stored encrypted.
const WRAPS: Format = Format(3);

/// The key from which the ids of calls are derived (P12) and under which stored replies are encrypted. It never changes
/// and never leaves the cluster.
#[derive(Clone, PartialEq, Eq)]
pub enum DataKey {
    /// Used until all nodes support the wrapped form, and in simulations, which have no secret.
    Plain([u8; 32]),
    /// Encrypted under the secret whose id it carries.
    Wrapped(Vec<u8>),
}

impl DataKey {
    /// Returns the data key of a new cluster, in the form that the `active` format requires.
    pub fn founding(key: [u8; 32], active: Format, keyring: &Keyring) -> DataKey {
        if active < WRAPS { DataKey::Plain(key) } else { DataKey::Wrapped(keyring.wrap(&key)) }
    }

    pub fn open(&self, keyring: &Keyring) -> Result<[u8; 32], TrustError> {
        match self {
            DataKey::Plain(key) => Ok(*key),
            DataKey::Wrapped(sealed) => {
                keyring.unwrap(sealed)?.as_slice().try_into().map_err(|_| TrustError::NotSealed)
            }
        }
    }
}

impl fmt::Debug for DataKey {
    /// Never shows the key.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            DataKey::Plain(_) => "Plain(..)",
            DataKey::Wrapped(_) => "Wrapped(..)",
        })
    }
}

/// Encrypts the data key under the current secret, unless it already is. Returns false if this node cannot do that yet.
/// The old secret must not be retired until the key has been re-encrypted.
pub fn rewrap(meta: &mut Meta, keyring: &Keyring) -> Result<bool, TrustError> {
    let in_use = match &meta.rotation {
        // Keep the key encrypted under the old secret in this phase, even if the leader has the new one. Some nodes
        // know only the old secret so far.
        Some(rotation) if rotation.phase == Phase::Accept => rotation.from,
        Some(rotation) => rotation.to,
        None => keyring.current().key_id(),
    };
    let wrapped_under = match &meta.data_key {
        DataKey::Plain(_) if meta.active < WRAPS => return Ok(true),
        DataKey::Plain(_) => None,
        DataKey::Wrapped(sealed) => Some(Keyring::named_in(sealed)?),
    };
    if wrapped_under == Some(in_use) {
        return Ok(true);
    }
    if keyring.current().key_id() != in_use {
        return Ok(false);
    }
    let key = meta.data_key.open(keyring)?;
    meta.data_key = DataKey::Wrapped(keyring.wrap(&key));
    Ok(true)
}

#[cfg(test)]
mod tests {
    use super::super::tests::meta;
    use super::*;
    use crate::trust::Secret;
    use crate::trust::rotation::{Begin, advance, begin};
    use std::collections::BTreeSet;
    use std::time::Duration;

    const KEY: [u8; 32] = [9; 32];

    fn wrapped_under(meta: &Meta, secret: &Secret) -> bool {
        matches!(&meta.data_key, DataKey::Wrapped(sealed) if Keyring::named_in(sealed).unwrap() == secret.key_id())
    }

    #[test]
    fn the_data_key_is_wrapped_once_all_nodes_support_wrapping() {
        let keyring = Keyring::new(Secret::random()).unwrap();
        let mut meta = Meta { data_key: DataKey::founding(KEY, Format(2), &keyring), active: Format(2), ..meta(3) };
        assert!(rewrap(&mut meta, &keyring).unwrap());
        assert_eq!(meta.data_key, DataKey::Plain(KEY));
        meta.active = Format(3);
        assert!(rewrap(&mut meta, &keyring).unwrap());
        assert!(wrapped_under(&meta, &keyring.current()));
        let wrapped = meta.clone();
        assert!(rewrap(&mut meta, &keyring).unwrap());
        assert_eq!(meta, wrapped, "a second rewrap changes nothing");
        assert_eq!(meta.data_key.open(&keyring).unwrap(), KEY);
        let other = Keyring::new(Secret::random()).unwrap();
        assert!(matches!(meta.data_key.open(&other), Err(TrustError::OtherSecret(_))));
    }

    #[test]
    fn the_data_key_is_rewrapped_under_the_new_secret_before_the_old_one_is_retired() {
        let (old, new) = (Secret::random(), Secret::random());
        let keyring = Keyring::new(old.clone()).unwrap();
        let mut meta = Meta { data_key: DataKey::founding(KEY, Format(3), &keyring), active: Format(3), ..meta(3) };
        begin(&mut meta.rotation, Begin::new(&keyring, &new, Duration::ZERO), &keyring, 0).unwrap();
        // This node has switched to the new secret before the others.
        let ahead = Keyring::new(new.clone()).unwrap().with_accepted(vec![old.clone()]).unwrap();
        assert!(rewrap(&mut meta, &ahead).unwrap());
        assert!(wrapped_under(&meta, &old), "the other nodes know only the old secret");
        advance(&mut meta.rotation, &BTreeSet::new(), 1);
        assert_eq!(meta.rotation.as_ref().unwrap().phase, Phase::Use);
        // A leader that does not use the new secret yet cannot rewrap the key.
        assert!(!rewrap(&mut meta, &keyring).unwrap());
        assert!(rewrap(&mut meta, &ahead).unwrap());
        assert!(wrapped_under(&meta, &new));
        assert_eq!(meta.data_key.open(&Keyring::new(new).unwrap()).unwrap(), KEY);
    }
}
