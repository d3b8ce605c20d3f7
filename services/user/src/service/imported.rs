//! The mark by which a repeated import recognises the users that it has created.

use super::{email, keys};
use crate::api::*;
use sdk::prelude::*;

/// The digest of the email address with which the user was imported. It lets a repeated import recognise the user even
/// if their address has changed since.
pub static IMPORTED: Row<String> = Row::new("imported");
/// Exists once an imported user with this id has been deleted. It holds nothing about them, and is written from format
/// 6 on.
pub static DELETED: Row<()> = Row::new("imported_and_deleted");

pub fn digest(address: &str) -> String {
    keys::digest(&email::key(address))
}

/// Records that the user was imported. It runs once their email address and username are reserved.
pub fn mark(tx: &mut Tx, account: &Account) -> Result<()> {
    tx.put(&IMPORTED, &digest(&account.email))
}

/// Deletes all rows of the user, and remembers whether they were imported.
pub fn delete_rows(tx: &mut Tx) -> Result<()> {
    let was_imported = tx.get(&IMPORTED)?.is_some() || tx.get(&DELETED)?.is_some();
    tx.delete_all()?;
    if was_imported { tx.put(&DELETED, &()) } else { Ok(()) }
}
