//! Writes what a push remembers in the account.

use crate::api::calls::Writer;
use crate::api::secret::{self, SetSecret};
use crate::document::{to_json, to_value};
use crate::error::{Error, Result};
use crate::model::earlier::Earlier;
use crate::model::file::File;
use crate::model::history::{self, History, Release};
use crate::model::notes::{self, Stored, digest};
use flate2::{Compression, write::GzEncoder};
use std::io::Write;

pub fn secret(api: &Writer, key: &str, value: &str) -> Result<()> {
    api.write(secret::SET, SetSecret::new(key, value)).map(drop)
}

fn note_text(api: &Writer, key: &str, value: &str) -> Result<()> {
    api.write(secret::SET_NOTE, SetSecret::new(key, value)).map(drop)
}

pub fn note(api: &Writer, note: &impl Stored) -> Result<()> {
    note_text(api, &note.key(), &to_json(note))
}

pub fn delete(api: &Writer, key: &str) -> Result<()> {
    api.write_if_found(secret::DELETE_NOTE, key.into())
}

/// Makes the file's environment the account's.
pub fn environment(api: &Writer, file: &File) -> Result<()> {
    let key = notes::environment_key(&file.root.name);
    if file.environment.is_empty() { delete(api, &key) } else { note_text(api, &key, &file.environment) }
}

/// Stores the list of releases within its limits. The caller holds the lock.
pub fn history(api: &Writer, releases: &mut History) -> Result<()> {
    releases.trim();
    note_text(api, history::KEY, &to_json(&releases.0))
}

/// Stores the state before the release, unless it is too large.
pub fn earlier(api: &Writer, release: &mut Release, earlier: &Earlier) -> Result<()> {
    let mut encoder = GzEncoder::new(vec![], Compression::default());
    let mut saved = to_value(earlier);
    // Without its format, a saved release is read as one from before format 8.
    saved["format"] = 8.into();
    let packed = encoder.write_all(saved.to_string().as_bytes()).and_then(|()| encoder.finish());
    let packed = packed.map_err(|why| Error::Run(why.to_string()))?;
    let pieces = packed.chunks(history::PIECE_BYTES);
    release.earlier = (pieces.len() <= history::PIECES_MAX).then(|| (digest(&packed)[..16].into(), pieces.len()));
    for (key, piece) in release.keys().into_iter().zip(pieces) {
        note_text(api, &key, to_value(&wire::Bytes(piece.into())).as_str().unwrap_or_default())?;
    }
    Ok(())
}

/// Deletes the pieces that no release refers to.
pub fn sweep(api: &Writer, releases: &History) -> Result<()> {
    let used: Vec<String> = releases.0.iter().flat_map(Release::keys).collect();
    for key in api.list(secret::LIST_NOTES, history::PIECES.into())? {
        // A token that may not delete notes lets the piece expire.
        if !used.contains(&key) && api.write(secret::DELETE_NOTE, key.clone().into()).is_err() {
            api.write(secret::SET_NOTE, SetSecret { key, ttl: Some(1), ..SetSecret::default() })?;
        }
    }
    Ok(())
}
