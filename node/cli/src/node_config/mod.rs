//! Lets `commons start` take its flags from `COMMONS_*` variables and from a TOML file.
//!
//! Both are translated into flags, which are appended to the command line before it is parsed. A new flag therefore
//! gets its variable and its key without any code here, and all three sources share one parser. The command line wins
//! over a variable, and a variable wins over the file. Hidden flags can be given only on the command line.
//!
//! The nodes of `commons dev` inherit the developer's environment, where `COMMONS_JOIN` may name a real cluster. They
//! read only the variables that a flag declares with `env`.

mod checks;
mod file;
#[cfg(test)]
mod tests;

pub use checks::check;

use clap::parser::ValueSource;
use clap::{Arg, ArgMatches, Command};
use std::collections::BTreeMap;
use std::error::Error;
use std::ffi::OsString;
use std::path::PathBuf;

const START: &str = "start";
/// The flag that names the node's configuration file. Its environment variable is not `COMMONS_CONFIG`, because that
/// variable names the file of `commons context`.
const FILE_FLAG: &str = "config";
const FILE_VARIABLE: &str = "COMMONS_NODE_CONFIG";

pub const HELP: &str = "\
Each flag can also be set by a variable or in the --config file. For example,
--secret-file is COMMONS_SECRET_FILE and the key secret-file. A flag wins over a
variable, and a variable wins over the file.";

/// The environment of the process.
pub type Variables = BTreeMap<OsString, OsString>;

/// The values of a flag that come from an environment variable or from a key in the configuration file.
struct Setting {
    /// Where the values come from, for error messages.
    source: String,
    values: Vec<OsString>,
}

/// Returns the clap command and the arguments to parse. For `commons start`, the flags that are set in `variables` or
/// in the configuration file are added to the arguments.
pub fn complete(
    command: Command,
    mut words: Vec<OsString>,
    variables: &Variables,
) -> Result<(Command, Vec<OsString>), String> {
    if !words.iter().any(|word| word == START) {
        return Ok((command, words));
    }
    let start = command.find_subcommand(START).expect("`start` is a command").clone();
    // Stop clap from reading the declared variables itself, because it would treat an empty variable as a value.
    let command = command.mut_subcommand(START, |start| start.mut_args(|flag| flag.env(None::<&str>)));
    // Usage errors and `--help` are handled later, when the caller parses the arguments.
    let matches = command.clone().ignore_errors(true).try_get_matches_from(&words).ok();
    if let Some(given) = matches.as_ref().and_then(|matches| matches.subcommand_matches(START)) {
        words.extend(missing_flags(&start, given, variables)?);
    }
    Ok((command, words))
}

fn missing_flags(start: &Command, given: &ArgMatches, variables: &Variables) -> Result<Vec<OsString>, String> {
    let is_given = |id: &str| given.value_source(id) == Some(ValueSource::CommandLine);
    let is_dev = is_given("dev");
    let flags: Vec<&Arg> =
        start.get_arguments().filter(|flag| !flag.is_hide_set() && name(flag) != FILE_FLAG).collect();
    let inherited = || variable(variables, FILE_VARIABLE).filter(|_| !is_dev).map(PathBuf::from);
    let path = given.get_one::<PathBuf>(FILE_FLAG).cloned().or_else(inherited);
    let mut in_file = path.map(|path| file::read(&path, &flags)).transpose()?.unwrap_or_default();
    let mut words = Vec::new();
    for flag in flags.into_iter().filter(|flag| !is_given(flag.get_id().as_str())) {
        let source = variable_name(flag);
        let value = variable(variables, &source).filter(|_| !is_dev || flag.get_env().is_some());
        let setting = value.map(|value| Setting { source, values: vec![value] });
        let Some(Setting { source, values }) = setting.or_else(|| in_file.remove(name(flag))) else { continue };
        for value in values {
            words.extend(word(flag, value).map_err(|why| format!("{source}: {why}"))?);
        }
    }
    Ok(words)
}

fn name(flag: &Arg) -> &str {
    flag.get_long().expect("every flag of `start` has a long name")
}

fn variable_name(flag: &Arg) -> String {
    let derived = || format!("COMMONS_{}", name(flag).to_uppercase().replace('-', "_"));
    flag.get_env().map_or_else(derived, |declared| declared.to_string_lossy().into_owned())
}

/// Returns a variable without surrounding white space. An empty one counts as unset, as templates often produce it.
fn variable(variables: &Variables, name: &str) -> Option<OsString> {
    let value = variables.get(std::ffi::OsStr::new(name))?;
    Some(value.to_str().map_or_else(|| value.clone(), |text| text.trim().into())).filter(|value| !value.is_empty())
}

/// Returns the command-line argument that sets `flag` to `value`. The value is checked here, where its source is still
/// known.
fn word(flag: &Arg, value: OsString) -> Result<Option<OsString>, String> {
    let mut word = OsString::from(format!("--{}", name(flag)));
    if !flag.get_action().takes_values() {
        let is_set = value.to_string_lossy().to_lowercase().parse::<bool>().map_err(|_| "must be true or false")?;
        return Ok(is_set.then_some(word));
    }
    word.push("=");
    word.push(value);
    let alone = Arg::new("value")
        .long(name(flag).to_string())
        .value_parser(flag.get_value_parser().clone())
        .value_delimiter(flag.get_value_delimiter());
    let error = match Command::new(START).no_binary_name(true).arg(alone).try_get_matches_from([&word]) {
        Ok(_) => return Ok(Some(word)),
        Err(error) => error,
    };
    let choices: Vec<String> = flag.get_possible_values().iter().map(|choice| choice.get_name().into()).collect();
    Err(match error.source() {
        Some(why) => why.to_string(),
        None if choices.is_empty() => error.kind().to_string(),
        None => format!("must be one of {}", choices.join(", ")),
    })
}
