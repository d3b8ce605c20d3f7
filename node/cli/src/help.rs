//! `commons --help` lists the commands in groups, by who uses them. clap has only one list of commands, so this module
//! writes that part of the help itself.

use crate::command::Cli;
use clap::{Command, CommandFactory};

/// Each heading with the names of its commands. A test checks that every command is listed once.
const GROUPS: [(&str, &[&str]); 7] = [
    (
        "For application developers",
        &[
            "dev", "services", "describe", "call", "outcome", "function", "actor", "workflow", "app", "requests",
            "failed",
        ],
    ),
    (
        "For application developers, to work on a project",
        &["init", "add", "bundle", "test", "push", "preview", "releases", "rollback", "pull", "types", "client"],
    ),
    ("For account administrators", &["account", "token", "db", "user", "export", "import"]),
    (
        "For operators, to run a cluster",
        &[
            "start", "config", "data", "secret", "plan", "drain", "undrain", "remove", "replicas", "clock", "repair",
            "recover", "upgrade",
        ],
    ),
    (
        "For operators, to inspect a cluster",
        &[
            "status", "doctor", "nodes", "groups", "moves", "top", "logs", "trace", "jobs", "timers", "outbox",
            "parked", "losses", "tree",
        ],
    ),
    ("For operators, to back up a cluster", &["backup", "restore", "resume"]),
    ("For everyone", &["docs", "context", "completion", "version", "help"]),
];

/// Returns the definition of the command line, with the grouped help.
pub fn command() -> Command {
    let command = Cli::command();
    let (header, literal) = (*command.get_styles().get_header(), *command.get_styles().get_literal());
    let line = |name: &&str| {
        // clap adds its `help` command later, when it parses.
        let about = command.find_subcommand(name).and_then(Command::get_about).map(ToString::to_string);
        format!("  {literal}{name:10}{literal:#}  {}\n", about.as_deref().unwrap_or("Print the help of a command"))
    };
    let groups = GROUPS.map(|(heading, names)| format!(" {heading}:\n{}", names.iter().map(line).collect::<String>()));
    // Every line of the list starts with a space, so scripts that read the `Commands:` block still find all of it.
    let commands = format!("{header}Commands:{header:#}\n{}", groups.join(" \n"));
    let options = format!("{header}Options:{header:#}\n{{options}}");
    command.help_template(format!("{{about}}\n\n{{usage-heading}} {{usage}}\n\n{commands}\n{options}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_command_is_listed_once_within_80_columns() {
        let mut command = command();
        let help = command.render_help().to_string();
        let block = || help.lines().skip_while(|line| *line != "Commands:").skip(1).take_while(|line| !line.is_empty());
        let mut listed: Vec<_> = block().filter_map(|line| line.strip_prefix("  ")?.split(' ').next()).collect();
        let mut defined: Vec<_> = command.get_subcommands().map(Command::get_name).collect();
        listed.sort_unstable();
        defined.sort_unstable();
        assert_eq!(listed, defined, "{help}");
        assert!(block().all(|line| line.starts_with(' ') && line.len() <= 80), "{help}");
        assert!(help.contains("\n      --token-file <FILE>"), "{help}");
    }
}
