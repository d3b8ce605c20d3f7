//! A secret source: a file of the operator's, outside the data directory, that a node reads and never writes or copies
//! (`--secret-source`). It has the form of a secret file. Its first line is the secret for a new cluster, or for the
//! next rotation.

use super::file::{self, FileError};
use super::{KeyId, Secret};
use std::io;
use std::path::{Path, PathBuf};
use wire::Format;

/// Returns whether the nodes of a cluster in this format may have sources. An earlier release can neither read the
/// encrypted secret file after a rollback, nor check the sources before a rotation.
pub fn is_supported(active: Format) -> bool {
    // Gate: secret sources.
    active >= Format::V7
}

/// The secrets that a source listed when it was read.
#[derive(Clone, Debug)]
pub struct Source {
    pub(super) path: PathBuf,
    /// Never empty.
    pub(super) secrets: Vec<Secret>,
}

/// Why a source, or a data directory that depends on one, cannot be used. Each message says what to do.
#[derive(Debug, thiserror::Error)]
pub enum SourceError {
    #[error("the secret source {} does not exist: put it back, or name another file with --secret-source", .0.display())]
    Missing(PathBuf),
    #[error("the secret source {} must be a regular file, because a node reads it at every start", .0.display())]
    NotRegular(PathBuf),
    #[error("the secret source {} is inside the data directory: keep it on another disk", .0.display())]
    Inside(PathBuf),
    #[error(
        "wrong secret: {} needs the secret {needed}, which {} does not list. Add it there on a line of its own \
         (`commons secret show` prints it on a healthy node). Nothing was changed", path.display(), listing.display()
    )]
    Lacks { path: PathBuf, listing: PathBuf, needed: KeyId },
    #[error(
        "{} is encrypted, because its node runs with --secret-source. Use that node's source instead, or the output \
         of `commons secret show`", .0.display()
    )]
    Encrypted(PathBuf),
    #[error(
        "{} is damaged, or was written by a newer release. If the secret source lists the cluster's current secret, \
         move this file away and start with --secret-source", .0.display()
    )]
    Damaged(PathBuf),
    #[error(
        "{} holds an earlier secret in plain text, which would still open this directory. Move it off this disk, and \
         keep it for as long as you keep backups that need it", .0.display()
    )]
    EarlierSecret(PathBuf),
    #[error(
        "--secret-source needs a cluster whose upgrade is finished. Start this node without it, and add the flag once \
         all nodes have run this release"
    )]
    UpgradePending,
}

impl Source {
    /// Reads a source once, so it may be a pipe.
    pub fn read(path: &Path) -> Result<Source, FileError> {
        let listed = file::load(path).map_err(|error| match error {
            FileError::Missing(path) => SourceError::Missing(path).into(),
            error => error,
        })?;
        // Links are not resolved, because Kubernetes replaces the target of a link when it updates a secret.
        let path = std::path::absolute(path).map_err(|error| FileError::Read { path: path.into(), error })?;
        Ok(Source { path, secrets: [vec![listed.current], listed.accepted].concat() })
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Returns the secret on the first line.
    pub fn first(&self) -> &Secret {
        &self.secrets[0]
    }

    pub fn secrets(&self) -> &[Secret] {
        &self.secrets
    }

    /// Fails unless the node of the directory `data` can depend on this source. The directory need not exist yet.
    pub fn check_place(&self, data: &Path) -> Result<(), FileError> {
        if !self.path.is_file() {
            return Err(SourceError::NotRegular(self.path.clone()).into());
        }
        let data = match data.canonicalize() {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
            found => found.map_err(|error| FileError::Read { path: data.into(), error })?,
        };
        // The source may be a link into the directory, or a link in the directory that points elsewhere.
        let mut places = [Some(self.path.as_path()), self.path.parent()].into_iter().flatten();
        match places.any(|place| place.canonicalize().is_ok_and(|place| place.starts_with(&data))) {
            true => Err(SourceError::Inside(self.path.clone()).into()),
            false => Ok(()),
        }
    }
}
