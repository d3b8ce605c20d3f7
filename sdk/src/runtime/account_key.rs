//! The key that encrypts one account's secrets in one service, and computes their keyed digests.
//!
//! The key is derived from the cluster's data key, unless the account was imported with its own. An imported key is
//! stored as a row in every group, encrypted with the data key. Rows can therefore move between clusters unchanged, and
//! a data key never leaves its cluster.
//!
//! A group that is rebuilt empty has lost that row, and encrypts with the derived key until the audit has copied the row
//! back. The audit therefore [merges](AccountKey::merge) the keys of all groups.

use super::keys::RowKey;
use super::seal::{NONCE_BYTES, Seal, derive, frame};
use super::value::Value;
use super::{Op, Rows, Scope, broken_row};
use crate::{Read, Result, Tx};
use bytes::Bytes;
use serde::{Deserialize, Deserializer, Serialize};
use std::cell::RefCell;
use wire::endpoint::{decode, encode};

/// The table that stores an imported key. No service can declare it.
pub const KEY: &str = "~key";
pub(crate) const KEY_ID_BYTES: usize = 4;

/// The key for everything that one account has encrypted in one service.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccountKey {
    pub(crate) key: [u8; 32],
    /// Identifies the cluster key from which this key was derived, without revealing it.
    pub(crate) id: [u8; KEY_ID_BYTES],
    /// The account's name in the cluster where the key was derived. Encrypted values are bound to this name.
    pub(crate) account: String,
    /// Further keys, which only decrypt. They exist since format 6. An empty list is not encoded, so an `AccountKey`
    /// must be encoded by itself and not as part of another value.
    #[serde(default, skip_serializing_if = "Vec::is_empty", deserialize_with = "empty_if_absent")]
    others: Vec<OtherKey>,
}

/// The first three fields of an [`AccountKey`].
type OtherKey = ([u8; 32], [u8; KEY_ID_BYTES], String);

fn empty_if_absent<'de, D: Deserializer<'de>>(input: D) -> Result<Vec<OtherKey>, D::Error> {
    Ok(Vec::deserialize(input).unwrap_or_default())
}

impl AccountKey {
    fn single((key, id, account): OtherKey) -> AccountKey {
        AccountKey { key, id, account, others: vec![] }
    }

    /// Returns a key that encrypts like this one, and also decrypts whatever `other` does.
    pub fn merge(mut self, other: AccountKey) -> AccountKey {
        for part in other.parts() {
            if !self.parts().contains(&part) {
                self.others.push((part.key, part.id, part.account));
            }
        }
        self
    }

    /// Returns the single keys that were merged into this one. The first is the one that encrypts.
    pub fn parts(&self) -> Vec<AccountKey> {
        let first = (self.key, self.id, self.account.clone());
        std::iter::once(first).chain(self.others.iter().cloned()).map(AccountKey::single).collect()
    }

    /// Returns the key of `account` in `service`. `rows` may be those of any group.
    pub fn read(rows: &dyn Rows, cluster_key: &[u8; 32], account: &str, service: &str) -> Result<AccountKey> {
        AccountKey::from_row(rows.get(row(account, service).as_bytes())?, cluster_key, account, service)
    }

    pub(crate) fn of(rows: &(impl Read + ?Sized)) -> Result<AccountKey> {
        let Scope { key, account, service, .. } = rows.scope();
        AccountKey::from_row(rows.raw_get(&row(account, service))?, key, account, service)
    }

    fn from_row(stored: Option<Bytes>, cluster_key: &[u8; 32], account: &str, service: &str) -> Result<AccountKey> {
        let Some(stored) = stored else { return Ok(AccountKey::derived(cluster_key, account, service)) };
        let opened = wrap(cluster_key).open(row(account, service).as_bytes(), &Value::decode(KEY, stored)?.payload);
        decode(&opened.ok_or_else(|| broken_row(KEY, "this cluster's key does not decrypt it"))?)
    }

    /// Every call of a function or an actor needs this key, so each thread remembers the last one with all its inputs.
    fn derived(cluster_key: &[u8; 32], account: &str, service: &str) -> AccountKey {
        thread_local! {
            static LAST: RefCell<Option<([u8; 32], String, AccountKey)>> = const { RefCell::new(None) };
        }
        LAST.with_borrow_mut(|last| match last {
            Some((from, of, key)) if from == cluster_key && of == service && key.account == account => key.clone(),
            _ => {
                let info = frame(&[b"sealed in rows", account.as_bytes(), service.as_bytes()]);
                let id = *derive(cluster_key, b"its name").first_chunk().expect("32 bytes");
                let key = AccountKey::single((derive(cluster_key, &info), id, account.into()));
                *last = Some((*cluster_key, service.into(), key.clone()));
                key
            }
        })
    }

    /// Stores this as the key of the command's account and service, in the command's group.
    pub fn install(&self, tx: &mut Tx) -> Result<()> {
        let (row, mut nonce) = (row(&tx.scope().account, tx.service()), [0; NONCE_BYTES]);
        tx.fill(&mut nonce);
        let wrapped = wrap(&tx.scope().key).seal(row.as_bytes(), &encode(self)?, nonce);
        tx.stage(Op::Put { key: row.into_bytes(), value: Value::encode(1, 0, &wrapped) });
        Ok(())
    }
}

impl Tx<'_> {
    /// Returns the account's key for methods that cannot fail. If the key cannot be read, this returns a dummy and
    /// makes the whole command fail, so nothing made with the dummy is ever stored or returned.
    pub(crate) fn account_key(&self) -> AccountKey {
        AccountKey::of(self).unwrap_or_else(|error| {
            self.failed.get_or_init(|| error);
            AccountKey::single((derive(&self.scope().key, b"void"), [0; KEY_ID_BYTES], String::new()))
        })
    }
}

fn row(account: &str, service: &str) -> RowKey {
    RowKey::entity(account, service, KEY, "")
}

fn wrap(cluster_key: &[u8; 32]) -> Seal {
    Seal::new(&derive(cluster_key, b"imported keys"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_remembered_key_is_reused_only_for_the_same_cluster_account_and_service() {
        let inputs = [(1, "ann", "db"), (1, "ann", "db"), (2, "ann", "db"), (2, "bob", "db"), (2, "bob", "user")];
        for (cluster, account, service) in inputs {
            let key = move || AccountKey::derived(&[cluster; 32], account, service);
            assert!(key() == std::thread::spawn(key).join().unwrap(), "{cluster} {account} {service}");
        }
    }
}
