//! Gives an account the set-up that a project describes. A project is a folder with a `commons.toml`.
//!
//! | Module | Makes | I/O |
//! |---|---|---|
//! | [`read`] | a [`Project`](model::project::Project) | reads the project's files |
//! | `fetch` | a snapshot of the account | calls that only read |
//! | `plan` | steps and mistakes, from those two | none |
//! | `review` | the objections that records and waiting work raise to those steps | asks `fetch` |
//! | `apply` | a release | the only calls that write |
//!
//! [`commands`] puts them together. This crate is a client: it uses only public endpoints, through a [`Connection`],
//! and prints through a [`Reporter`]. It is internal, so none of its items is stable.

mod api;
mod apply;
pub mod commands;
pub mod document;
mod engine;
mod error;
mod fetch;
pub mod model;
mod plan;
pub mod read;
mod report;
mod review;
#[cfg(test)]
mod testing;
#[cfg(test)]
mod tests;
mod tools;

pub use api::calls::{Call, Connection, runtime};
pub use error::{Error, Problem};
pub use report::{Change, Reporter};
pub use tools::{Imports, Toolchain, Tools};
