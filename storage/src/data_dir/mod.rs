//! A node's data directory. This module records which node owns it and locks it against other processes.
//!
//! | entry | content |
//! |---|---|
//! | `identity` | the cluster, node, incarnation and format ([`Identity`]), written atomically |
//! | `location` | what tells the directory from a copy of it ([`location`]) |
//! | `lock` | a lock that is held while a process uses the directory |
//! | `log/`, `state/` | the files of the two engines |
//! | `ballast` | disk space reserved for deletes on a full disk; not read here |
//! | `pid`, `address`, `token`, `secret`, `meta`, `requests` | files of the `node` crate; not read here |
//! | `recovered.new/`, `recovered/`, `before-recovery-N/` | the stages of replacing the node by a recovered one |
//!
//! The directory's *format* ([`wire::format`]) covers everything in it, including both engines. It is raised before
//! anything is written that an older binary could misread. A directory is *complete* once both engines have been
//! created and are durable. From then on, a missing engine means lost data and is never created again silently.
//!
//! This module deliberately does no repair. It never recreates what is missing, and deletes nothing but drafts.

mod atomic;
mod error;
mod identity;
pub mod location;
mod recovery;
#[cfg(test)]
mod tests;

pub use error::DataDirError;
pub use identity::Identity;
pub use recovery::Draft;

use std::fs::{self, File, OpenOptions, TryLockError};
use std::io::{ErrorKind, Read, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use wire::ids::{ClusterId, Incarnation, NodeId};
use wire::{Format, Formats};

const IDENTITY: &str = "identity";
const LOCK: &str = "lock";
const LOG: &str = "log";
const STATE: &str = "state";
/// The entries that a directory may contain before it has an identity.
const BEFORE_IDENTITY: [&str; 20] = [
    LOCK,
    LOG,
    STATE,
    "identity.new",
    location::FILE,
    "location.new",
    "pid",
    "address",
    "token",
    "token.new",
    "secret",
    "secret.new",
    "meta",
    "meta.new",
    "ballast",
    "starts",
    "starts.new",
    "requests",
    "requests.new",
    "lost+found",
];

/// A data directory that this process has locked. Dropping it releases the lock.
#[derive(Debug)]
pub struct DataDir {
    dir: PathBuf,
    identity: Option<Identity>,
    recovered: Option<PathBuf>,
    #[allow(dead_code, reason = "held for its lock")]
    lock: File,
}

impl DataDir {
    /// Locks `dir`, creating it if necessary. If it belongs to a node, the node's incarnation is durably incremented
    /// before this returns.
    ///
    /// A directory whose format is not in `known` is rejected and left unchanged.
    pub fn open(dir: &Path, known: Formats) -> Result<DataDir, DataDirError> {
        if !dir.is_dir() {
            atomic::make_dir(dir).map_err(|error| DataDirError::unusable(dir, "creating it", error))?;
        }
        let fresh = !exists(&dir.join(IDENTITY))?;
        if fresh {
            // Check this before writing anything, because the directory may belong to another program.
            reject_foreign_files(dir)?;
        }
        let lock = lock(dir)?;
        let recovered = recovery::finish(dir, known)?;
        let mut folder = DataDir { dir: dir.into(), identity: None, recovered, lock };
        // Read it again, because another process may have created it and exited in the meantime.
        if let Some(text) =
            atomic::read(&dir.join(IDENTITY)).map_err(|error| DataDirError::unusable(dir, "reading identity", error))?
        {
            let mut identity = Identity::read(&text, &dir.join(IDENTITY), known)?;
            if identity.complete {
                folder.check_engines_exist()?;
            }
            identity.incarnation.0 += 1;
            folder.write(identity)?;
            recovery::delete_draft(dir)?;
        }
        Ok(folder)
    }

    /// Gives the directory an identity, which makes it the data directory of a node in its first incarnation.
    ///
    /// # Panics
    /// If the directory already has an identity. An identity is never replaced.
    pub fn settle(&mut self, format: Format, cluster: ClusterId, node: NodeId) -> Result<&Identity, DataDirError> {
        assert!(self.identity.is_none(), "{} already belongs to a node", self.dir.display());
        for engine in [LOG, STATE] {
            atomic::make_dir(&self.dir.join(engine))
                .map_err(|error| DataDirError::unusable(&self.dir, "creating its directories", error))?;
        }
        location::record(&self.dir)?;
        self.write(Identity { format, cluster, node, incarnation: Incarnation(1), complete: false })
    }

    /// Records that both engines exist and are durable. From now on the directory does not open without them.
    ///
    /// # Panics
    /// If the directory has no identity.
    pub fn complete(&mut self) -> Result<(), DataDirError> {
        let identity = self.identity.clone().expect("the directory has an identity");
        if !identity.complete {
            self.write(Identity { complete: true, ..identity })?;
        }
        Ok(())
    }

    /// Moves both engines aside, so that the same node starts again without their data. Returns their new paths.
    ///
    /// After a crash part of the way through, the directory is set aside again. It never ends up with one old engine
    /// and one new one.
    ///
    /// # Panics
    /// If the directory has no identity.
    pub fn set_aside(&mut self) -> Result<Vec<PathBuf>, DataDirError> {
        let identity = self.identity.clone().expect("the directory has an identity");
        let incarnation = identity.incarnation;
        // Mark the directory as incomplete first, so that a missing engine no longer counts as lost data.
        self.write(Identity { complete: false, ..identity })?;
        let mut aside = Vec::new();
        for engine in [LOG, STATE] {
            let (from, to) = (self.dir.join(engine), self.dir.join(format!("{engine}.damaged-{}", incarnation.0)));
            let moving = |error| DataDirError::unusable(&self.dir, "setting a damaged engine aside", error);
            if !is_empty(&from)? {
                fs::rename(&from, &to).map_err(moving)?;
                aside.push(to);
            }
            atomic::make_dir(&from).map_err(moving)?;
        }
        location::record(&self.dir)?;
        atomic::sync_dir(&self.dir).map_err(|error| DataDirError::unusable(&self.dir, "syncing it", error))?;
        Ok(aside)
    }

    /// Creates a draft directory inside this one, which can replace it through [`DataDir::replace_with`].
    pub fn draft(&self) -> Result<Draft, DataDirError> {
        Draft::begin(&self.dir)
    }

    /// Durably replaces this node by a new one that uses the draft's engines, which must be complete and closed.
    /// Returns the path that the old engines were moved to.
    ///
    /// After a crash part of the way through, the next open either finds the old node unchanged or finishes the
    /// replacement.
    ///
    /// # Panics
    /// If the directory has no identity.
    pub fn replace_with(&mut self, draft: Draft, cluster: ClusterId, node: NodeId) -> Result<PathBuf, DataDirError> {
        let old = self.identity.clone().expect("the directory has an identity");
        assert_ne!(old.node, node, "a recovered node must have a new id");
        let (incarnation, known) = (Incarnation(1), Formats::only(old.format));
        let new = Identity { cluster, node, incarnation, complete: true, ..old };
        draft.commit(&self.dir, &new)?;
        let aside = recovery::finish(&self.dir, known)?;
        location::forget(&self.dir)?;
        self.identity = Some(new);
        Ok(aside.expect("the draft was just committed"))
    }

    /// If opening the directory finished an interrupted recovery, returns the path that the previous node was moved to.
    pub fn recovered(&self) -> Option<&Path> {
        self.recovered.as_deref()
    }

    /// Returns the identity of the owning node, or `None` if the directory has no owner yet.
    pub fn identity(&self) -> Option<&Identity> {
        self.identity.as_ref()
    }

    /// Fails if the directory belongs to a node of another cluster.
    pub fn expect_cluster(&self, wanted: ClusterId) -> Result<(), DataDirError> {
        match &self.identity {
            Some(identity) if identity.cluster != wanted => {
                Err(DataDirError::WrongCluster { dir: self.dir.clone(), here: identity.cluster, wanted })
            }
            _ => Ok(()),
        }
    }

    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// Returns the path of the write-ahead log.
    pub fn log(&self) -> PathBuf {
        self.dir.join(LOG)
    }

    /// Returns the path of the state engine.
    pub fn state(&self) -> PathBuf {
        self.dir.join(STATE)
    }

    fn write(&mut self, identity: Identity) -> Result<&Identity, DataDirError> {
        let path = self.dir.join(IDENTITY);
        atomic::write(&path, identity.text().as_bytes())
            .map_err(|error| DataDirError::unusable(&self.dir, "writing identity", error))?;
        Ok(self.identity.insert(identity))
    }

    fn check_engines_exist(&self) -> Result<(), DataDirError> {
        for engine in [LOG, STATE] {
            if is_empty(&self.dir.join(engine))? {
                return Err(DataDirError::EngineLost { dir: self.dir.clone(), engine });
            }
        }
        Ok(())
    }
}

/// Durably records that the directory may contain data of this format from now on. The caller must hold the directory's
/// lock.
pub fn raise(dir: &Path, format: Format) -> Result<(), DataDirError> {
    let path = dir.join(IDENTITY);
    let unusable = |error| DataDirError::unusable(dir, "raising its format", error);
    let text = atomic::read(&path).map_err(unusable)?.unwrap_or_default();
    let identity = Identity::read(&text, &path, Formats { oldest: Format(0), newest: Format(u32::MAX) })?;
    if identity.format < format {
        atomic::write(&path, Identity { format, ..identity }.text().as_bytes()).map_err(unusable)?;
    }
    Ok(())
}

fn exists(path: &Path) -> Result<bool, DataDirError> {
    path.try_exists().map_err(|error| DataDirError::unusable(path, "checking that it exists", error))
}

/// Returns whether `dir` is empty or missing.
fn is_empty(dir: &Path) -> Result<bool, DataDirError> {
    match fs::read_dir(dir) {
        Ok(mut entries) => Ok(entries.next().is_none()),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(true),
        Err(error) => Err(DataDirError::unusable(dir, "listing it", error)),
    }
}

fn reject_foreign_files(dir: &Path) -> Result<(), DataDirError> {
    let listing = |error| DataDirError::unusable(dir, "listing it", error);
    let mut names = Vec::new();
    for entry in fs::read_dir(dir).map_err(listing)? {
        names.push(entry.map_err(listing)?.file_name().to_string_lossy().into_owned());
    }
    names.sort();
    if let Some(name) = names.into_iter().find(|name| !BEFORE_IDENTITY.contains(&name.as_str())) {
        return Err(DataDirError::Foreign { dir: dir.into(), name });
    }
    for engine in [LOG, STATE] {
        if !is_empty(&dir.join(engine))? {
            return Err(DataDirError::IdentityLost { dir: dir.into(), engine });
        }
    }
    Ok(())
}

/// Locks the directory against other processes. The lock file names the holder.
fn lock(dir: &Path) -> Result<File, DataDirError> {
    let unusable = |error| DataDirError::unusable(dir, "locking it", error);
    let path = dir.join(LOCK);
    let mut file = OpenOptions::new()
        .read(true)
        .write(true)
        .create(true)
        .truncate(false)
        .mode(0o600)
        .open(path)
        .map_err(unusable)?;
    match file.try_lock() {
        Ok(()) => {
            file.set_len(0).map_err(unusable)?;
            file.write_all(format!("{}\n", std::process::id()).as_bytes()).map_err(unusable)?;
            Ok(file)
        }
        Err(TryLockError::WouldBlock) => {
            let mut owner = String::new();
            // The lock's owner is read only for the error message, so a failure is ignored.
            let _ = file.read_to_string(&mut owner);
            Err(DataDirError::Locked { dir: dir.into(), pid: owner.trim().parse().ok() })
        }
        Err(TryLockError::Error(error)) => Err(unusable(error)),
    }
}
