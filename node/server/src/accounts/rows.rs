//! The rows that all parts of the registry read: an account and its tokens.

use super::api::*;
use super::private::Hashed;
use super::{LOCAL, secret};
use sdk::prelude::*;
use sdk::public::ANYBODY;

pub(super) static ACCOUNT: Row<Account> = Row::new("account");
/// The account's tokens, by id.
pub(super) static TOKENS: Table<String, Hashed> = Table::new("tokens").expiring();
/// The row exists if the account is a [preview](super::previews).
pub(super) static IS_PREVIEW: Row<()> = Row::new("is_preview");

/// The accounts that exist without being created.
pub(super) const BUILT_IN: [&str; 2] = [LOCAL, ANYBODY];

pub(super) fn find(rows: &impl Read) -> Result<Option<Account>> {
    let implicit =
        || BUILT_IN.contains(&rows.key()).then(|| Account { account: rows.key().into(), ..Account::default() });
    Ok(rows.get(&ACCOUNT)?.or_else(implicit))
}

pub(super) fn absent(rows: &impl Read) -> Error {
    NOT_FOUND.because(format!("account: there is no account named {:?}", rows.key()))
}

pub(super) fn live(rows: &impl Read) -> Result<Account> {
    find(rows)?.filter(|account| !account.deleted).ok_or_else(|| absent(rows))
}

/// Fails unless an account can be created under the entity's name.
pub(super) fn check_free(rows: &impl Read) -> Result<()> {
    if !secret::is_name(rows.key()) {
        return Err(
            BAD_NAME.because("account: up to 32 lower-case letters, digits and hyphens, not starting with a hyphen")
        );
    }
    if let Some(there) = find(rows)? {
        // A deleted account's name cannot be reused, or the new account would own the links that the old one handed
        // out.
        let why = if there.deleted { "was deleted, and its name cannot be used again" } else { "exists" };
        return Err(EXISTS.because(format!("account: {} {why}", rows.key())));
    }
    Ok(())
}
