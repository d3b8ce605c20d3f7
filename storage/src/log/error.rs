//! The errors of opening a log and of appending to it. Each message tells the operator what to do.

use super::damage::Damage;
use super::ledger::RuleViolation;
use std::io;
use wire::ids::{ClusterId, NodeId};

/// Why a log did not open.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    #[error("this directory holds the log of cluster {found}, not of {expected}; give the node its own data directory")]
    WrongCluster { found: ClusterId, expected: ClusterId },
    #[error("this directory holds the log of node {found}, not of {expected}; give each node its own data directory")]
    WrongNode { found: NodeId, expected: NodeId },
    #[error(
        "the log was written by a newer version (format {found}, but this binary supports {known}); \
         start that version or a newer one"
    )]
    NewerFormat { found: u16, known: u16 },
    #[error("another process has this log open; stop it first, or give this node its own data directory")]
    Locked,
    #[error("the node's log is missing from this directory, although the node had one before")]
    NoLog,
    #[error("{0}")]
    Damaged(Box<Damage>),
    #[error("{0}")]
    MissingFile(Box<Damage>),
    #[error("{0}")]
    ShortFile(Box<Damage>),
    #[error("the disk is full (could not {doing}); free some space and start again: nothing is lost")]
    Full { doing: &'static str },
    #[error("could not {doing}: {source}; check the disk, then start again")]
    Io { doing: &'static str, source: io::Error },
}

impl OpenError {
    /// Returns the damage, if this error reports any. Once the log is damaged, its replicas never vote again.
    pub fn damage(&self) -> Option<&Damage> {
        match self {
            OpenError::Damaged(damage) | OpenError::MissingFile(damage) | OpenError::ShortFile(damage) => Some(damage),
            _ => None,
        }
    }
}

pub(super) fn io_error(doing: &'static str) -> impl Fn(io::Error) -> OpenError {
    move |source| if is_full(&source) { OpenError::Full { doing } } else { OpenError::Io { doing, source } }
}

pub(super) fn is_full(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded)
}

impl From<LogError> for OpenError {
    fn from(error: LogError) -> Self {
        match error {
            LogError::Full { doing } => OpenError::Full { doing },
            LogError::Io { doing, source } => OpenError::Io { doing, source },
            LogError::Damaged(damage) => OpenError::Damaged(damage),
            other => OpenError::Io { doing: "initialise the log", source: io::Error::other(other.to_string()) },
        }
    }
}

/// Why an append did not happen.
#[derive(Debug, thiserror::Error)]
pub enum LogError {
    /// There is no disk space for the next segment. Nothing was written, and the log works again once there is space,
    /// unless [`super::Log::is_dead`].
    #[error("the disk is full (could not {doing}); free some space and start again: nothing acknowledged is lost")]
    Full { doing: &'static str },
    /// The disk failed, and it is unknown whether the batch is durable. The log rejects all further calls, and the
    /// process must exit.
    #[error("could not {doing}: {source}; the log accepts no more writes, so check the disk and restart the node")]
    Io { doing: &'static str, source: io::Error },
    #[error("the log was closed because it could not {doing}; start the node again")]
    Dead { doing: &'static str },
    /// The batch exceeds the size limit. Nothing was written.
    #[error("a batch of {bytes} bytes exceeds the {max} bytes that fit in a segment")]
    TooLarge { bytes: usize, max: usize },
    /// The append violates the log's rules, which is a bug in the caller. Nothing was written.
    #[error("the log refuses an append that breaks its rules: {0}")]
    RuleViolation(#[from] RuleViolation),
    /// Damage was found in an old segment while it was read to move its entries. The log rejects all further calls.
    #[error("{0}")]
    Damaged(Box<Damage>),
}
