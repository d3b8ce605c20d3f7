//! The commands for projects. A project is a folder whose `commons.toml` describes the set-up of an account.
//!
//! The crate `node-push` does the work of a push, a rollback and a pull. It gets what it needs from [`adapters`].

pub mod adapters;
mod add;
mod build;
mod bundles;
mod endpoint_types;
mod globals;
mod init;
mod preview;
mod pull;
mod push;
mod releases;
mod types;
mod typescript;
mod watch;

use clap::Subcommand;
use node_command::connect::ConnectArgs;
use node_command::failure::Failure;
use node_command::output::Format;

type Result<T, E = Failure> = std::result::Result<T, E>;

#[derive(Subcommand)]
pub enum Verb {
    /// Write a small working project: a page, a database and its rules
    Init(init::Init),
    /// Copy a package into the project, or upgrade it
    Add(add::Add),
    /// Bundle the scripts of a package with what they import
    Bundle(bundles::Bundle),
    /// Set up the account as commons.toml describes it
    Push(push::Push),
    /// Push to a new account that expires and sends no mail
    Preview(preview::Preview),
    /// List the account's pushes and rollbacks
    Releases,
    /// Restore the set-up and code from before the newest release
    Rollback(releases::Rollback),
    /// Write commons.toml from the account's set-up
    Pull(pull::Pull),
    /// Print TypeScript types for tables, actors and workflows
    Types(types::Types),
}

pub fn run(target: &ConnectArgs, verb: Verb, format: Format) -> Result<()> {
    match verb {
        Verb::Init(asked) => init::run(&asked),
        Verb::Add(asked) => add::run(&asked),
        Verb::Bundle(asked) => bundles::run(&asked),
        Verb::Push(asked) => push::run(target, &asked, format),
        Verb::Preview(asked) => preview::run(target, &asked, format),
        Verb::Releases => releases::list(target, format),
        Verb::Rollback(asked) => releases::roll_back(target, &asked, format),
        Verb::Pull(asked) => pull::run(target, &asked),
        Verb::Types(asked) => types::run(&asked),
    }
}
