//! The stored installations of an account. No row holds the account's name, so a copy never reaches the original.

use crate::api::*;
use sdk::prelude::*;

/// The installations by id.
pub static INSTALLATIONS: Table<String, Installation> = Table::new("installations");
/// Their interfaces by id.
pub static INTERFACES: Table<String, Interface> = Table::new("interfaces").large();
/// See [`Snapshot::revision`]. A counter could repeat a value after a restore.
pub static REVISION: Row<String> = Row::new("revision");

/// Returns all installations, ordered by name.
pub fn all(rows: &impl Read) -> Result<Vec<Installation>> {
    let mut all: Vec<_> = rows.scan(&INSTALLATIONS).take(INSTALLATIONS_MAX)?.into_iter().map(|(_, one)| one).collect();
    all.sort_by(|a, b| a.name.cmp(&b.name));
    Ok(all)
}

pub fn find(rows: &impl Read, name: &str) -> Result<Option<Installation>> {
    Ok(all(rows)?.into_iter().find(|one| one.name == name && one.status != ERASING))
}

pub fn need(rows: &impl Read, name: &str) -> Result<Installation> {
    find(rows, name)?.ok_or_else(|| NOT_FOUND.because(format!("name: there is no installation {name:?}")))
}

/// Returns an installation's interface, which is empty until its first `Activate`.
pub fn interface(rows: &impl Read, installation: &Installation) -> Result<Interface> {
    Ok(rows.get_at(&INTERFACES, &installation.id)?.unwrap_or_default())
}

pub fn write(tx: &mut Tx, installation: &Installation) -> Result<()> {
    tx.put_at(&INSTALLATIONS, &installation.id, installation)?;
    revise(tx)
}

/// Makes the nodes read the installations again.
pub fn revise(tx: &mut Tx) -> Result<()> {
    let revision = tx.new_id();
    tx.put(&REVISION, &revision)
}
