//! Projects: a folder whose `commons.toml` describes the set-up of an account.
//!
//! The file holds *entries*, such as one database or one function, and each entry is of one of the [`kinds`]. A push
//! has two phases. [`plan`] reads the account, and tries every entry on the same services in memory, which is the
//! [`rehearsal`]. That finds the mistakes, and gives each entry the form in which the account would return it, so that
//! the two can be compared. Only then does [`push`] change the account, in the stages of a [`release`].
//!
//! This module uses only public endpoints. What they cannot return, it remembers in [`notes`].

mod add;
mod added_fields;
mod api;
mod build;
mod diff;
mod endpoint_types;
mod entries;
mod environments;
mod file;
mod globals;
mod init;
mod installation;
mod kinds;
mod migrations;
mod notes;
mod package;
mod plan;
mod pull;
mod push;
mod rehearsal;
mod release;
mod render;
mod secrets;
pub mod simulated;
mod survey;
#[cfg(test)]
mod tests;
mod types;
mod typescript;
mod variables;
mod watch;

use crate::connect::ConnectArgs;
use crate::failure::Failure;
use crate::output::Format;
use clap::Subcommand;
pub use kinds::declared;

type Object = serde_json::Map<String, serde_json::Value>;
type Result<T, E = Failure> = std::result::Result<T, E>;

#[derive(Subcommand)]
pub enum Verb {
    /// Write a small working project: a page, a database and its rules
    Init(init::Init),
    /// Copy a package into the project, or upgrade it
    Add(add::Add),
    /// Bundle the scripts of a package with what they import
    Bundle(package::bundles::Bundle),
    /// Set up the account as commons.toml describes it
    Push(push::Push),
    /// List the account's pushes and rollbacks
    Releases,
    /// Restore the set-up and code from before the newest release
    Rollback(release::rollback::Rollback),
    /// Write commons.toml from the account's set-up
    Pull(pull::Pull),
    /// Print TypeScript types for tables, actors and workflows
    Types(types::Types),
}

pub fn run(target: &ConnectArgs, verb: Verb, format: Format) -> Result<()> {
    match verb {
        Verb::Init(asked) => init::run(&asked),
        Verb::Add(asked) => add::run(&asked),
        Verb::Bundle(asked) => package::bundles::run(&asked),
        Verb::Push(asked) => push::run(target, &asked, format),
        Verb::Releases => release::history::list(target, format),
        Verb::Rollback(asked) => release::rollback::run(target, &asked, format),
        Verb::Pull(asked) => pull::run(target, &asked),
        Verb::Types(asked) => types::run(&asked),
    }
}
