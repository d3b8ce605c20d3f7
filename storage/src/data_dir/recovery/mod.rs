//! Atomic replacement of a node by a new one that was built from its data, inside the same data directory.
//!
//! | entry | content |
//! |---|---|
//! | `recovered.new/` | the new node while it is being built: a *draft*, which the next open deletes |
//! | `recovered/` | the new node, complete and durable; the next open moves it into place |
//! | `before-recovery-N/` | the data that was replaced, where N is the id of the old node |
//!
//! Renaming `recovered.new/` to `recovered/` is the commit point. The remaining steps are renames, which resume however
//! often they are interrupted. The identity is moved last.

use super::{DataDirError, IDENTITY, Identity, LOG, STATE, atomic, exists};
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use wire::Formats;

const DRAFT: &str = "recovered.new";
const COMMITTED: &str = "recovered";
const ASIDE: &str = "before-recovery";
/// The directory entries, apart from the identity file, that belong to one node of one cluster. Recovery leaves all
/// other entries in place.
const PARTS: [&str; 4] = [LOG, STATE, "meta", "secret"];

/// A new node's data directory that is being prepared inside the old node's directory.
#[derive(Debug)]
pub struct Draft {
    dir: PathBuf,
}

impl Draft {
    /// Creates the draft directory, deleting any earlier draft.
    pub(super) fn begin(folder: &Path) -> Result<Draft, DataDirError> {
        delete_draft(folder)?;
        let dir = folder.join(DRAFT);
        for engine in [LOG, STATE] {
            atomic::make_dir(&dir.join(engine)).map_err(|error| DataDirError::unusable(&dir, "creating it", error))?;
        }
        Ok(Draft { dir })
    }

    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// Returns the path of the draft's write-ahead log.
    pub fn log(&self) -> PathBuf {
        self.dir.join(LOG)
    }

    /// Returns the path of the draft's state engine.
    pub fn state(&self) -> PathBuf {
        self.dir.join(STATE)
    }

    /// Commits the draft. From here on the data directory belongs to the new node.
    pub(super) fn commit(self, folder: &Path, new: &Identity) -> Result<(), DataDirError> {
        let failed = |error| DataDirError::unusable(folder, "putting the recovered node on disk", error);
        atomic::write(&self.dir.join(IDENTITY), new.text().as_bytes()).map_err(failed)?;
        sync_all(&self.dir).map_err(failed)?;
        fs::rename(&self.dir, folder.join(COMMITTED)).map_err(failed)?;
        atomic::sync_dir(folder).map_err(failed)
    }
}

/// Deletes a draft that was not committed.
pub(super) fn delete_draft(folder: &Path) -> Result<(), DataDirError> {
    let draft = folder.join(DRAFT);
    if !exists(&draft)? {
        return Ok(());
    }
    fs::remove_dir_all(&draft)
        .map_err(|error| DataDirError::unusable(&draft, "deleting the files of an interrupted recovery", error))
}

/// Moves a recovered node into place, resuming if that was interrupted. Returns the path of the old node's data, or
/// `None` if there was nothing to do.
pub(super) fn finish(folder: &Path, known: Formats) -> Result<Option<PathBuf>, DataDirError> {
    let new = folder.join(COMMITTED);
    if !exists(&new)? {
        return Ok(None);
    }
    let failed = |error| DataDirError::unusable(folder, "putting the recovered node in place", error);
    let mut aside = None;
    if exists(&new.join(IDENTITY))? {
        aside = Some(swap(folder, &new, known)?);
    }
    // The new node's temporary directory is empty by now.
    fs::remove_dir(&new).map_err(failed)?;
    atomic::sync_dir(folder).map_err(failed)?;
    Ok(aside)
}

fn swap(folder: &Path, new: &Path, known: Formats) -> Result<PathBuf, DataDirError> {
    let failed = |error| DataDirError::unusable(folder, "putting the recovered node in place", error);
    let path = folder.join(IDENTITY);
    let text = fs::read_to_string(&path).map_err(failed)?;
    let old = Identity::read(&text, &path, known)?;
    // Each recovery creates a new node id, so this name is unused, and it is the same when the step is repeated.
    let aside = folder.join(format!("{ASIDE}-{}", old.node.0));
    atomic::make_dir(&aside).map_err(failed)?;
    for part in PARTS {
        // If the new node's part has already been moved here, this directory entry no longer belongs to the old node.
        if exists(&new.join(part))? && exists(&folder.join(part))? && !exists(&aside.join(part))? {
            fs::rename(folder.join(part), aside.join(part)).map_err(failed)?;
        }
    }
    // The old parts must be durable in their new place before the new parts take their names.
    atomic::sync_dir(&aside).and_then(|()| atomic::sync_dir(folder)).map_err(failed)?;
    for part in PARTS {
        if exists(&new.join(part))? {
            fs::rename(new.join(part), folder.join(part)).map_err(failed)?;
        }
    }
    atomic::sync_dir(new).and_then(|()| atomic::sync_dir(folder)).map_err(failed)?;
    atomic::write(&aside.join(IDENTITY), text.as_bytes()).map_err(failed)?;
    fs::rename(new.join(IDENTITY), &path).map_err(failed)?;
    atomic::sync_dir(new).and_then(|()| atomic::sync_dir(folder)).map_err(failed)?;
    Ok(aside)
}

/// Syncs every file and directory under `dir`.
fn sync_all(dir: &Path) -> io::Result<()> {
    for entry in fs::read_dir(dir)? {
        let entry = entry?;
        match entry.file_type()?.is_dir() {
            true => sync_all(&entry.path())?,
            false => File::open(entry.path())?.sync_all()?,
        }
    }
    atomic::sync_dir(dir)
}

#[cfg(test)]
mod tests;
