//! This module implements shell completion. The shell runs this program at each Tab, so it can complete the names of
//! services, endpoints, fields and contexts.

use super::command::Cli;
use super::describe;
use clap::{Arg, CommandFactory};
use clap_complete::env::Shells;
use clap_complete::{ArgValueCandidates, CompleteEnv, CompletionCandidate};
use node_command::context_file::Config;
use node_command::failure::Failure;
use node_command::output;
use sdk::describe::Described;

/// The environment variable that the shell sets when it requests completions.
const REQUEST_VARIABLE: &str = "COMMONS_COMPLETE";

/// Prints completions and exits if a shell requested them.
pub fn answer_shell() {
    CompleteEnv::with_factory(|| with_names(Cli::command())).var(REQUEST_VARIABLE).complete();
}

/// Prints the script that registers the completion in `shell`.
pub fn script(shell: &str) -> Result<(), Failure> {
    let (shells, mut script) = (Shells::builtins(), vec![]);
    let shell = shells.completer(shell).ok_or_else(|| Failure::Usage(format!("there is no completion for {shell}")))?;
    shell
        .write_registration(REQUEST_VARIABLE, "commons", "commons", "commons", &mut script)
        .map_err(|why| Failure::Run(why.to_string()))?;
    output::line(String::from_utf8_lossy(&script).trim());
    Ok(())
}

fn with_names(command: clap::Command) -> clap::Command {
    let named = |arg: Arg| {
        let names: fn() -> Vec<CompletionCandidate> = match arg.get_id().as_str() {
            "service" | "services" => service_names,
            "endpoint" => endpoint_names,
            "rest" => field_names,
            "context" | "existing" => context_names,
            _ => return arg,
        };
        arg.add(ArgValueCandidates::new(names))
    };
    command.mut_args(named).mut_subcommands(with_names)
}

fn service_names() -> Vec<CompletionCandidate> {
    node_command::linked::services().iter().map(|service| candidate(service.name(), service.summary())).collect()
}

fn endpoint_names() -> Vec<CompletionCandidate> {
    let endpoints = typed().into_iter().flat_map(|(service, _)| service.endpoints);
    endpoints.map(|endpoint| candidate(&endpoint.name, &endpoint.summary)).collect()
}

fn field_names() -> Vec<CompletionCandidate> {
    let found = typed()
        .and_then(|(service, next)| describe::endpoint(std::slice::from_ref(&service), &service.name, &next).ok());
    let fields = found.into_iter().flat_map(|(_, endpoint)| endpoint.fields);
    fields.map(|field| candidate(&format!("--{}", field.name), &field.doc)).collect()
}

fn context_names() -> Vec<CompletionCandidate> {
    Config::load().unwrap_or_default().contexts.iter().map(|(name, context)| candidate(name, &context.node)).collect()
}

/// Returns the service on the command line that is being completed, and the word after it. The shell passes that
/// command line as arguments.
fn typed() -> Option<(Described, String)> {
    let words = std::env::args_os().map(|word| word.to_string_lossy().into_owned());
    let (mut words, all) =
        (words.skip_while(|word| word != "call" && word != "describe"), node_command::linked::services());
    let service = words.find_map(|word| all.iter().find(|service| service.name() == word))?;
    Some((sdk::describe::describe(std::slice::from_ref(service)).pop()?, words.next().unwrap_or_default()))
}

fn candidate(name: &str, help: &str) -> CompletionCandidate {
    CompletionCandidate::new(name).help(Some(output::one_line(help).into()))
}
