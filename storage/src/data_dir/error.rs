//! The reasons why a data directory cannot be used. Each message tells the operator what to do, except those about
//! damaged or lost data. Their remedy depends on whether the node is replicated, which this crate does not know.

use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use wire::ids::ClusterId;
use wire::{Format, Formats};

/// Why a data directory was rejected. Nothing in it was changed except the lock file.
#[derive(Debug, thiserror::Error)]
pub enum DataDirError {
    #[error("{} is in use by another Commons process{}: stop that one, or give this node its own data directory with --data", dir.display(), pid_suffix(*pid))]
    Locked { dir: PathBuf, pid: Option<u32> },
    #[error("{} is not writable for this user ({error}, {doing}): change its owner, or name another directory with --data", dir.display())]
    NotWritable { dir: PathBuf, doing: &'static str, error: io::Error },
    #[error("the disk of {} is full ({doing}): free some space, then start again", dir.display())]
    Full { dir: PathBuf, doing: &'static str },
    #[error("{} cannot be used as a data directory ({error}, {doing}): check the disk, or name another directory with --data", dir.display())]
    Disk { dir: PathBuf, doing: &'static str, error: io::Error },
    #[error("{} holds `{name}` and is not a Commons data directory: name an empty or new directory with --data", dir.display())]
    Foreign { dir: PathBuf, name: String },
    #[error(
        "{}/identity is gone, but {engine}/ has content",
        dir.display()
    )]
    IdentityLost { dir: PathBuf, engine: &'static str },
    #[error(
        "{} has lost its {engine}/ directory",
        dir.display()
    )]
    EngineLost { dir: PathBuf, engine: &'static str },
    #[error(
        "{} is damaged ({why})",
        file.display()
    )]
    Damaged { file: PathBuf, why: &'static str },
    #[error("{} has {format}, but this program knows {known}: start the newer program again", file.display())]
    Newer { file: PathBuf, format: Format, known: Formats },
    #[error(
        "{} has {format}, but this program knows {known}: start it once with a program that knows both {format} and {} (`commons version` tells what a program knows). If the cluster has moved on without this node, that is not possible: remove it, and start it on an empty directory",
        file.display(), known.oldest
    )]
    Older { file: PathBuf, format: Format, known: Formats },
    #[error(
        "{} belongs to a node of cluster {here}, not of {wanted}: start it without --join or join its own cluster, or name an empty directory with --data",
        dir.display()
    )]
    WrongCluster { dir: PathBuf, here: ClusterId, wanted: ClusterId },
}

impl DataDirError {
    pub(super) fn unusable(dir: &Path, doing: &'static str, error: io::Error) -> DataDirError {
        let dir = dir.into();
        match error.kind() {
            ErrorKind::PermissionDenied | ErrorKind::ReadOnlyFilesystem => {
                DataDirError::NotWritable { dir, doing, error }
            }
            ErrorKind::StorageFull | ErrorKind::QuotaExceeded => DataDirError::Full { dir, doing },
            _ => DataDirError::Disk { dir, doing, error },
        }
    }
}

fn pid_suffix(pid: Option<u32>) -> String {
    pid.map_or_else(String::new, |pid| format!(" (pid {pid})"))
}
