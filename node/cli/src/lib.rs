//! The `commons` command line. Results go to stdout, and everything else goes to stderr.
//!
//! The exit code is 0 on success, 1 if the command failed or a service or the cluster returned an error, and 2 if the
//! usage was wrong or no node could be reached.

mod actor;
mod app;
mod args;
mod backups;
mod bundle;
mod call;
mod clients;
mod command;
mod complete;
mod context;
mod data;
mod data_files;
mod describe;
pub mod dev;
mod docs;
mod env_file;
mod exposure;
mod failed;
mod fields;
mod file_values;
mod first_stage;
mod function;
mod go_client;
mod go_types;
mod help;
#[cfg(test)]
mod hint_tests;
mod logs;
mod mail;
mod node_config;
mod operate;
mod outcome;
mod owner;
mod project;
mod records;
mod recover;
mod rotate;
#[cfg(test)]
mod secrecy_tests;
mod secret;
mod serve;
mod settings;
mod signals;
mod status;
mod test;
#[cfg(test)]
mod testing;
mod upgrade;
mod vcard_photos;
mod watch;
mod workflow;

pub use node_command::linked::{Linked, Mail};

use clap::FromArgMatches;
use command::{Cli, Command};
use node_command::failure::Failure;
use node_command::{connect, linked, output};
use node_restore::account_data;
use node_server::VERSION;
use node_server::bootstrap::formats;
use std::future::Future;
use std::process::ExitCode;
use wire::Formats;

/// Prints `message` as a usage error and returns the exit code for it.
pub fn usage_error(message: String) -> ExitCode {
    Failure::Usage(message).report(output::Format::Table, None)
}

/// Runs the command that the process's arguments name, with the services of `linked`.
pub fn main(linked: Linked) -> ExitCode {
    linked::register(linked);
    connect::use_https_proxy();
    complete::answer_shell();
    let words = fields::shielded(std::env::args_os());
    // clap prints the help and usage errors itself, and exits with 0 or 2.
    let matches = match node_config::complete(help::command(), words, &std::env::vars_os().collect()) {
        Ok((command, words)) => command.get_matches_from(words),
        Err(why) => return usage_error(why),
    };
    let Cli { target, output, command } = Cli::from_arg_matches(&matches).unwrap_or_else(|error| error.exit());
    let format = output.unwrap_or(command.format());
    if let Err(failure) = first_stage::admit(&command).and_then(|()| owner::become_owner(&command)) {
        return failure.report(format, None);
    }
    let done = match command {
        Command::Start(start) => serve::start(*start, &target),
        Command::Dev(dev) => serve::dev(dev),
        Command::Call(call) => return call::run(call, target, output),
        Command::Services => on_runtime(describe::services(&target, format)),
        Command::Describe(wanted) => on_runtime(describe::describe(&target, &wanted, format)),
        Command::Outcome(asked) => on_runtime(outcome::run(&target, &asked, format)),
        Command::Project(project::Verb::Types(asked)) if asked.installation.is_some() => {
            on_runtime(describe::json_schema(&target, &asked.installation.unwrap_or_default()))
        }
        Command::Project(verb) => project::run(&target, verb, format),
        Command::Test(asked) => test::run(&asked, format),
        Command::Client(asked) => clients::run(&asked),
        Command::Function(asked) => on_runtime(function::run(&target.inside(asked.installation), asked.verb, format)),
        Command::Actor(asked) => on_runtime(actor::run(&target.inside(asked.installation), asked.verb, format)),
        Command::Workflow(asked) => on_runtime(workflow::run(&target.inside(asked.installation), asked.verb, format)),
        Command::Failed(asked) => on_runtime(failed::run(&target, asked, format)),
        Command::App(verb) => on_runtime(app::run(&target, verb, format)),
        Command::Db(asked) => on_runtime(records::db(&target.inside(asked.installation), asked.verb, format)),
        Command::User(verb) => on_runtime(records::user(&target, verb, format)),
        Command::Account(verb) => on_runtime(operate::account(&target, verb, format)),
        Command::Token(asked) => on_runtime(operate::token(&target, asked, format)),
        Command::Data(verb) => on_runtime(data::run(&target, verb, format)),
        Command::Config(verb) => on_runtime(settings::run(&target, verb, format)),
        Command::Status => on_runtime(status::run(&target, format)),
        Command::Nodes => on_runtime(operate::nodes(&target, format)),
        Command::Groups(asked) => on_runtime(operate::groups::run(&target, &asked, format)),
        Command::Plan(asked) => on_runtime(operate::plan(&target, &asked, format)),
        Command::Moves => on_runtime(operate::moves(&target, format)),
        Command::Drain(asked) => on_runtime(operate::drain(&target, &asked, format)),
        Command::Undrain { node } => on_runtime(operate::undrain(&target, node, format)),
        Command::Remove(asked) => on_runtime(operate::remove(&target, &asked, format)),
        Command::Replicas(verb) => on_runtime(operate::replicas(&target, verb, format)),
        Command::Clock(verb) => on_runtime(operate::clock(&target, verb, format)),
        Command::Losses(asked) => on_runtime(operate::losses(&target, &asked, format)),
        Command::Watch(asked) => on_runtime(watch::run(&target, asked, format)),
        Command::Tree => on_runtime(operate::tree(&target, format)),
        Command::Parked(asked) => on_runtime(operate::parked(&target, asked, format)),
        Command::Doctor => on_runtime(operate::doctor(&target, format)),
        Command::Secret(wanted) => secret::run(wanted, &target),
        Command::Export(asked) => on_runtime(account_data::export(&target, &asked, format)),
        Command::Import(asked) => on_runtime(account_data::import(&target, &asked, format)),
        Command::Backup(verb) => on_runtime(backups::run(&target, verb, format)),
        Command::Restore(asked) => on_runtime(backups::restore(&target, &asked, format)),
        Command::Resume { account } => on_runtime(backups::resume(&target, account, format)),
        Command::Upgrade(asked) => on_runtime(upgrade::run(&target, &asked, format)),
        Command::Repair(repair) => serve::repair(&repair.data),
        Command::Recover(asked) => recover::run(&asked),
        Command::Docs { words } => docs::run(&words),
        Command::Context(verb) => context::run(verb, &target, format),
        Command::Completion { shell } => complete::script(&shell),
        Command::Version => {
            let Formats { oldest, newest } = formats::known();
            let known = serde_json::json!({ "oldest": oldest, "newest": newest });
            let version = serde_json::json!({ "version": VERSION, "formats": known, "commit": linked.commit });
            let commit = linked.commit.unwrap_or("unknown");
            output::show(format, &version, |_| {
                format!("commons {VERSION}, knows {}\ncommit {commit}", formats::known())
            })
        }
    };
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => failure.report(format, Some(&target)),
    }
}

/// Runs `work` on a single-threaded runtime, which is enough for a client.
fn on_runtime<T>(work: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    runtime.map_err(|error| Failure::Usage(format!("cannot start: {error}")))?.block_on(work)
}
