//! Backups of a running cluster (P24). `docs/internals/backups.md` explains the design and the stored format.
//!
//! Nodes take a *cut*, which is the rows of all groups at one moment, and hand it out as encrypted *chunks*. A client
//! that needs no secret copies the chunks to a *store*, and finally writes a *manifest* that lists them.
//!
//! | module | job |
//! |---|---|
//! | [`cut`] | The part that runs on nodes: taking a cut and reading it. |
//! | [`api`] | The endpoints between the client and the nodes. |
//! | [`create`], [`prune`] | Adding a backup to a store, and removing old ones. |
//! | [`read`] | Listing, verifying and decrypting backups. |
//! | [`archive`] | The archived log, and restoring to a point in time. |
//! | [`history`] | Keeping the backups of a cluster apart from those of its clones. |
//! | [`health`] | What a cluster records about failed, misplaced and undecryptable backups. |
//! | [`manifest`], `chunk`, `keys` | The stored format. |
//! | [`store`], `transfer` | Directories and S3 buckets, and moving many files at once. |

pub mod api;
pub mod archive;
mod chunk;
pub mod create;
pub mod cut;
mod error;
pub mod health;
pub mod history;
mod keys;
pub mod manifest;
pub mod prune;
pub mod read;
pub mod store;
#[cfg(test)]
mod tests;
mod transfer;

pub use error::Error;

/// A progress callback, which receives the number of bytes done and the total. For a new backup the total is an
/// estimate.
pub type Progress<'a> = &'a (dyn Fn(u64, u64) + Sync);
