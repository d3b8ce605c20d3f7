//! The command line. What was asked for goes to stdout, everything else to stderr.
//!
//! Exit codes: 0 done · 1 a service or the cluster answered with an error · 2 wrong usage, or no node could be reached.

mod args;
mod call;
mod complete;
mod context;
mod describe;
mod failure;
mod fields;
mod find;
mod leaving;
mod logs;
mod mail;
mod operate;
mod outcome;
mod output;
mod recover;
mod rotate;
mod secret;
mod serve;
mod signals;
mod spinner;
mod status;
mod table;
mod watch;

use crate::door::VERSION;
use crate::formats;
use args::{Cli, Command};
use clap::Parser;
use failure::Failure;
use std::future::Future;
use std::process::ExitCode;
use wire::Formats;

/// The whole program, with services of one's own beside the catalogue: `examples/poll` shows how. Call it once.
pub fn main_with(own: Vec<sdk::Service>) -> ExitCode {
    match crate::linked::add(own) {
        Ok(()) => main(),
        Err(why) => Failure::Usage(why).tell(output::Format::Table),
    }
}

/// The whole program.
pub fn main() -> ExitCode {
    complete::answer_shell();
    // clap prints help and wrong usage itself, and ends with 0 or 2.
    let Cli { finding, output, command } = Cli::parse_from(fields::shielded(std::env::args_os()));
    let format = output.unwrap_or(command.format());
    let done = match command {
        Command::Start(start) => serve::start(*start),
        Command::Dev(dev) => serve::dev(dev),
        Command::Call(call) => return call::run(call, finding, output),
        Command::Services => on_runtime(describe::services(&finding, format)),
        Command::Describe(wanted) => on_runtime(describe::describe(&finding, &wanted, format)),
        Command::Outcome(asked) => on_runtime(outcome::run(&finding, &asked, format)),
        Command::Account(verb) => on_runtime(operate::account(&finding, verb, format)),
        Command::Token(asked) => on_runtime(operate::token(&finding, asked, format)),
        Command::Status => on_runtime(status::run(&finding, format)),
        Command::Nodes => on_runtime(operate::nodes(&finding, format)),
        Command::Groups => on_runtime(operate::groups(&finding, format)),
        Command::Plan(asked) => on_runtime(operate::plan(&finding, &asked, format)),
        Command::Moves => on_runtime(operate::moves(&finding, format)),
        Command::Drain(asked) => on_runtime(operate::drain(&finding, &asked, format)),
        Command::Undrain { node } => on_runtime(operate::undrain(&finding, node, format)),
        Command::Remove(asked) => on_runtime(operate::remove(&finding, &asked, format)),
        Command::Watch(asked) => on_runtime(watch::run(&finding, asked, format)),
        Command::Tree => on_runtime(operate::tree(&finding, format)),
        Command::Parked(asked) => on_runtime(operate::parked(&finding, asked, format)),
        Command::Doctor => on_runtime(operate::doctor(&finding, format)),
        Command::Secret(wanted) => secret::run(wanted, &finding),
        Command::Export(asked) => on_runtime(leaving::export(&finding, &asked, format)),
        Command::Import(asked) => on_runtime(leaving::import(&finding, &asked, format)),
        Command::Repair(repair) => serve::repair(&repair.data),
        Command::Recover(asked) => recover::run(&asked),
        Command::Context(verb) => context::run(verb, &finding, format),
        Command::Completion { shell } => complete::script(&shell),
        Command::Version => {
            let Formats { oldest, newest } = formats::known();
            let told = serde_json::json!({ "version": VERSION, "formats": { "oldest": oldest, "newest": newest } });
            output::show(format, &told, |_| format!("commons {VERSION}, knows {}", formats::known()))
        }
    };
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => failure.tell(format),
    }
}

/// One thread is enough for one call.
fn on_runtime<T>(work: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    runtime.map_err(|error| Failure::Usage(format!("cannot start: {error}")))?.block_on(work)
}
