//! Records how far migrations have come.

use crate::api::calls::Writer;
use crate::api::db::{self, Convert, ConvertStep};
use crate::api::endpoint::Both;
use crate::api::secret::{self, SetSecret};
use crate::apply::store;
use crate::document::to_json;
use crate::error::{Error, Result};
use crate::fetch::{conversions, stored};
use crate::model::migration::{Address, ConversionState, ConversionStatus, Migration, Progress};
use crate::model::notes::Stored;

/// Stores a migration's note, unless another push has changed it.
pub fn save(api: &Writer, migration: &mut Migration) -> Result<()> {
    let (key, value) = (migration.progress.key(), to_json(&migration.progress));
    let request = SetSecret {
        if_version: migration.version.clone(),
        if_absent: migration.version.is_none(),
        ..SetSecret::new(&key, &value)
    };
    let taken = || Error::Run("another push is running it".into());
    api.write(secret::SET_NOTE, request).map_err(|error| if error.has_code(409) { taken() } else { error })?;
    let stored = api.read(secret::GET_NOTE, key.into())?;
    migration.version = Some(stored.version);
    if stored.value == value { Ok(()) } else { Err(taken()) }
}

pub fn mark_done(api: &Writer, migration: &mut Migration) -> Result<()> {
    migration.progress.is_done = true;
    save(api, migration)
}

/// Records a script in a database, if the token allows it. The script counts as done even if it does not.
pub fn record(api: &Writer, database: &str, note: &Progress) -> Result<()> {
    match api.write(db::RECORD_MIGRATION, Both(database.into(), note.full_name().into())) {
        Err(error) if error.answer().is_some() => Ok(()),
        recorded => recorded.map(drop),
    }
}

/// Makes the fills among these migrations pending again, so that the next push converts what the old code has written.
/// The `step` is `Hold` while the old code comes back, and `Reopen` once it serves alone.
pub fn reopen(api: &Writer, project: &str, names: &[String], step: ConvertStep) -> Result<()> {
    if names.is_empty() {
        return Ok(());
    }
    let notes = stored::notes::<Progress>(api)?;
    // Each goes in front of those that are running.
    for name in names.iter().rev() {
        let mut own = notes.iter().filter(|note| note.project == project && note.name == *name);
        if let Some(note) = own.find(|note| !note.table.is_empty() && !note.is_in_place) {
            if note.is_done {
                // A restore may have taken the fill from its table.
                let is_known = |status: ConversionStatus| status.state != ConversionState::NotBegun;
                let has_begun = note.has_begun && conversions::status(api, note.address())?.is_some_and(is_known);
                store::note(api, &Progress { is_done: false, has_begun, ..note.clone() })?;
            }
            api.write_if_found(db::CONVERT, Convert::step(note.address(), step))?;
        }
    }
    Ok(())
}

/// Opens the held tables, and leaves their records as they are.
pub fn release_holds(api: &Writer, project: &str) -> Result<()> {
    for table in conversions::held(api, project)? {
        api.write(db::CONVERT, Convert::step(Address { table, name: String::new() }, ConvertStep::Cancel))?;
    }
    Ok(())
}
