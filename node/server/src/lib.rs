//! The server of a Commons node: everything between the network and the actor runtime.
//!
//! The server links no service. [`start::run`] takes the services as an argument, so editing one does not recompile this
//! crate. The exception is `file`, whose request types the HTTP listener needs for plain uploads and downloads.
//!
//! This crate is internal: programs use the package `node`, which re-exports the stable part of it.
//!
//! Each module imports only modules that are further down in this table.
//!
//! | module | what it holds |
//! |---|---|
//! | [`start`] | the stages of running a node, and its configuration |
//! | [`ingress`] | the HTTP and RPC listeners, and the checks that every call passes |
//! | [`hint`], [`upload`] | advice that is added to errors; uploaded files as field values |
//! | `system` | the table of the operator's service `_` |
//! | [`telemetry`] | metrics, traces and log lines |
//! | [`recovery`] | replacing damaged engines, `commons repair`, `commons recover` and `commons restore` |
//! | [`replicas`] | comparing the replicas of a group, and replacing one that differs |
//! | [`error`] | why a node did not start |
//! | [`assembly`] | the wiring of engines, consensus, network and actors |
//! | [`settings`] | cluster settings and `commons config` |
//! | [`backups`] | the node's part in backups, their schedule and their age |
//! | `domains` | the domains of apps, and certificates by ACME |
//! | [`admin`] | the operator's endpoints for nodes, groups and replica moves |
//! | [`bootstrap`] | creating or joining a cluster, and the files that record membership |
//! | [`request`] | an authenticated request |
//! | [`accounts`] | accounts, tokens, authentication, quotas and usage |
//! | [`status`], `disk` | the node's status report; the monitor of free disk space |
//! | [`health`] | the measured state of links, replicas and messages |
//! | [`limiter`], [`deadline`], [`shutdown`] | node-wide admission limits; call deadlines; the shutdown signal |
//! | [`send_budget`] | the limit on the bytes that wait for clients |
//! | [`manual`] | the pages of the manual, if the binary has them |
//! | `suggest` | the nearest name to one that is unknown |

pub mod accounts;
pub mod admin;
pub mod assembly;
mod backup_clock;
pub mod backups;
pub mod bootstrap;
pub mod deadline;
#[doc(hidden)]
pub mod described;
mod disk;
mod domains;
pub mod error;
pub mod health;
pub mod hint;
pub mod ingress;
pub mod limiter;
mod log_throttle;
pub mod manual;
pub mod recovery;
mod released_text;
pub mod replicas;
pub mod request;
pub mod send_budget;
pub mod settings;
pub mod shutdown;
pub mod start;
pub mod status;
mod suggest;
mod system;
pub mod telemetry;
#[cfg(test)]
mod testing;
pub mod upload;

/// The release of Commons, as the node reports it to clients and to other nodes.
pub const VERSION: &str = env!("CARGO_PKG_VERSION");
