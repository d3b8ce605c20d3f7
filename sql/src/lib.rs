//! The engine that answers `db.Sql`, with SQLite.
//!
//! The node never runs SQLite itself. For each query it starts a confined copy of its own program, which keeps a
//! database in memory, and kills that process when the call ends. They talk through its standard input and output:
//!
//! ```text
//! node ── Start ──────────────► child   creates empty tables, and compiles the statement
//!      ◄─ what it needs ───────         the tables that it reads, and conditions on their records
//!      ── Some(Batch), … ─────►         stores the columns that the statement reads
//!      ── None ───────────────►         runs the statement
//!      ◄─ Answer ──────────────
//! ```
//!
//! Each reply is a `Result`. The child can send an error at any time, and then exits.

mod child;
pub mod file;
mod frame;
mod functions;
mod supervisor;

use service_support_sql::SqlEngine;
use std::process::ExitCode;
use std::sync::Arc;

/// The argument that makes the program a child process.
const ROLE: &str = "--sql-query";

/// Returns the engine. The program must call [`run_child`] at the start of `main`.
pub fn engine() -> SqlEngine {
    SqlEngine(Arc::new(supervisor::Supervisor::default()))
}

/// Does the work of a child process if this process was started as one, and otherwise returns `None`.
pub fn run_child() -> Option<ExitCode> {
    (std::env::args_os().nth(1)? == ROLE).then(child::main)
}
