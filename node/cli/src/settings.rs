//! `commons config` reads and changes the cluster's settings, and checks the providers that they name.

use crate::operate::ask;
use client::Client;
use node_command::connect::ConnectArgs;
use node_command::failure::Failure;
use node_command::output;
use node_command::output::{Format, show};
use node_command::table::wrapped;
use node_server::settings::api::{
    CheckProvidersRequest, SetSettingRequest, SettingInfo, SettingsRequest, UnsetSettingRequest,
};
use rustix::termios::{LocalModes, OptionalActions, tcgetattr, tcsetattr};
use sdk::settings::VALUE_BYTES_MAX;
use std::io::{IsTerminal, Read, Write};
use std::time::Duration;

/// The time limit of `commons config check`. It is longer than the timeout of a call to a provider, so that the
/// provider's error is the one that is reported.
const CHECK_TIMEOUT: Duration = Duration::from_secs(25);
const HIDDEN: &str = "(set, hidden)";

#[derive(clap::Subcommand)]
pub enum Verb {
    /// Set a value for the whole cluster: commons config set ai.api http://localhost:11434/v1
    Set {
        /// The setting, as `commons config list` shows it
        key: String,
        /// The value. Leave it out, or pass -, to read it from stdin, which keeps a secret out of the shell's history
        #[arg(allow_hyphen_values = true)]
        value: Option<String>,
    },
    /// Print a setting's value, unless it is a secret
    Get {
        /// The setting
        key: String,
    },
    /// Remove a value, so that the default applies again
    Unset {
        /// The setting
        key: String,
    },
    /// List all settings, or describe those of one service
    List {
        /// A service such as `email`, a group such as `outbound`, or one key
        filter: Option<String>,
    },
    /// Try each service's provider and say what is wrong; exit with 1 on failures
    Check {
        /// The service to check [default: all that have a provider]
        service: Option<String>,
    },
}

/// `commons config …`.
pub async fn run(target: &ConnectArgs, verb: Verb, format: Format) -> Result<(), Failure> {
    let client = target.connect().await?;
    match verb {
        Verb::Set { key, value } => {
            let (key, value) = match (key.split_once('='), value) {
                (Some((key, value)), None) => (key.to_string(), value.to_string()),
                (_, Some(value)) if value != "-" => (key, value),
                _ => {
                    let value = read_value(&find(&client, &key).await?)?;
                    (key, value)
                }
            };
            let setting = ask(&client, &SetSettingRequest::default().key(key).value(value)).await?;
            show(format, &setting, |setting| match setting.secret {
                true => format!("{} is set", setting.key),
                false => format!("{} is now {}", setting.key, summary(setting)),
            })
        }
        Verb::Get { key } => {
            let setting = find(&client, &key).await?;
            if format == Format::Table && !setting.is_set && setting.value.is_none() {
                return Err(Failure::Run(format!("{} is not set", setting.key)));
            }
            show(format, &setting, |setting| setting.value.clone().unwrap_or_else(|| HIDDEN.into()))
        }
        Verb::Unset { key } => {
            let setting = ask(&client, &UnsetSettingRequest::default().key(key)).await?;
            show(format, &setting, |setting| match &setting.value {
                Some(default) => format!("{} has its default again: {default}", setting.key),
                None => format!("{} is not set", setting.key),
            })
        }
        Verb::List { filter } => {
            let reply = ask(&client, &SettingsRequest::default().filter(filter.clone().unwrap_or_default())).await?;
            show(format, &reply, |reply| match filter {
                Some(service) if reply.settings.is_empty() => format!("{service} has no settings"),
                Some(_) => reply.settings.iter().map(describe).collect::<Vec<_>>().join("\n\n"),
                None => wrapped(reply.settings.iter().map(|one| vec![one.key.clone(), summary(one)]).collect()),
            })
        }
        Verb::Check { service } => check(&client, service, format).await,
    }
}

async fn find(client: &Client, key: &str) -> Result<SettingInfo, Failure> {
    let settings = ask(client, &SettingsRequest::default().filter(key.into())).await?.settings;
    let found = settings.into_iter().find(|setting| setting.key.eq_ignore_ascii_case(key.trim()));
    found.ok_or_else(|| Failure::Usage(format!("{key:?} is not a setting's full key; see `commons config list {key}`")))
}

async fn check(client: &Client, service: Option<String>, format: Format) -> Result<(), Failure> {
    let request = CheckProvidersRequest::default().service(service.clone().unwrap_or_default());
    let reply = ask(&client.with_deadline(CHECK_TIMEOUT), &request).await?;
    show(format, &reply, |reply| {
        let rows = reply.checks.iter();
        wrapped(
            rows.map(|one| vec![one.service.clone(), one.status.replace('_', " "), output::one_line(&one.detail)])
                .collect(),
        )
    })?;
    // An operator configures only the services that are needed. An unconfigured service is therefore a failure only if
    // the command names it.
    let is_failure = |status: &str| status == "failed" || status != "ok" && service.is_some();
    match reply.checks.iter().filter(|one| is_failure(&one.status)).count() {
        0 => Ok(()),
        1 => Err(Failure::Run("1 check failed".into())),
        failures => Err(Failure::Run(format!("{failures} checks failed"))),
    }
}

/// Returns the value on one line, or says why none is shown.
fn summary(setting: &SettingInfo) -> String {
    match (&setting.value, setting.is_set) {
        (Some(value), _) if value.contains('\n') => format!("({} lines)", value.lines().count()),
        (Some(value), true) => output::one_line(value),
        (Some(default), false) => format!("{default} (default)"),
        (None, true) => HIDDEN.into(),
        (None, false) => "-".into(),
    }
}

fn describe(setting: &SettingInfo) -> String {
    let kind = match setting.choices.is_empty() {
        _ if setting.secret => "secret".into(),
        true => setting.kind.clone(),
        false => setting.choices.join(" | "),
    };
    let description = node_command::table::broken(&setting.description, 100).join("\n  ");
    format!("{} = {}\n  {description}\n  Type: {kind}", output::bold(&setting.key), summary(setting))
}

/// Reads all of a pipe, or one line from a terminal, where a secret is not echoed.
fn read_value(setting: &SettingInfo) -> Result<String, Failure> {
    let (stdin, mut value) = (std::io::stdin(), String::new());
    let read = if stdin.is_terminal() {
        let _ = write!(std::io::stderr(), "{}: ", setting.key);
        let saved = tcgetattr(&stdin).ok().filter(|_| setting.secret);
        if let Some(mut hidden) = saved.clone() {
            hidden.local_modes = (hidden.local_modes - LocalModes::ECHO) | LocalModes::ECHONL;
            let _ = tcsetattr(&stdin, OptionalActions::Now, &hidden);
        }
        let read = stdin.read_line(&mut value).map(|_| value);
        if let Some(saved) = saved {
            let _ = tcsetattr(&stdin, OptionalActions::Now, &saved);
        }
        read
    } else {
        // Limit the read, allowing for UTF-16's two bytes per character. A value that is truncated here is still too
        // long, so the node rejects it.
        charset::read_from(stdin.lock().take(4 * VALUE_BYTES_MAX as u64))
    };
    read.map_err(|why| Failure::Usage(format!("cannot read the value from stdin: {why}")))
}
