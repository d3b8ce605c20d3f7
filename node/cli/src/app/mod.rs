//! `commons app …` deploys and inspects apps.

pub mod deploy;
mod domain;
mod module;
pub mod pack;

use crate::function::rows;
use clap::Subcommand;
use client::Client;
use node_command::connect::ConnectArgs;
use node_command::failure::Failure;
use node_command::output;
use node_command::output::{Format, printable, text};
use serde_json::{Value, json};

#[derive(Subcommand)]
pub enum Verb {
    /// Deploy a folder, a file or a git repository as a new app or a new version
    Deploy(Box<deploy::Deploy>),
    /// Show an app's status and address
    Status {
        /// The app's name
        name: String,
    },
    /// Print an app's log
    Logs {
        /// The app's name
        name: String,
        /// Print the log of its deployments instead
        #[arg(long)]
        build: bool,
    },
    /// List the apps
    List,
    /// List an app's versions
    Versions {
        /// The app's name
        name: String,
    },
    /// Switch to an earlier version
    Rollback {
        /// The app's name
        name: String,
        /// The version; by default the one before the current
        version: Option<u32>,
    },
    /// Add, list and remove the domains of apps
    #[command(subcommand)]
    Domain(domain::Verb),
    /// Delete an app with its versions and logs
    Delete {
        /// The app's name
        name: String,
    },
}

pub async fn run(target: &ConnectArgs, verb: Verb, format: Format) -> Result<(), Failure> {
    match verb {
        Verb::Deploy(asked) => {
            let prepared = asked.prepare()?;
            prepared.send(&target.connect().await?, format).await
        }
        Verb::Status { name } => {
            let reply = ask(&target.connect().await?, "Status", json!({ "name": name })).await?;
            output::show(format, &reply["service"], |app| summary(&format!("{name} is {}", text(app, "status")), app))
        }
        Verb::Logs { name, build } => {
            let request = json!({ "name": name, "logs_type": if build { "build" } else { "runtime" } });
            let reply = ask(&target.connect().await?, "Logs", request).await?;
            output::show(format, &reply, |reply| printable(&text(reply, "logs")))
        }
        Verb::List => {
            let (client, mut apps, mut cursor) = (target.connect().await?, vec![], String::new());
            loop {
                let page = ask(&client, "List", json!({ "cursor": cursor })).await?;
                apps.extend(page["services"].as_array().cloned().unwrap_or_default());
                cursor = text(&page, "cursor");
                if cursor.is_empty() {
                    let fields = ["name", "status", "version", "url"];
                    return output::show(format, &json!({ "services": apps }), |all| rows(&all["services"], &fields));
                }
            }
        }
        Verb::Versions { name } => {
            let reply = ask(&target.connect().await?, "Versions", json!({ "name": name })).await?;
            output::show(format, &reply, |reply| rows(&reply["versions"], &["version", "created", "bytes", "current"]))
        }
        Verb::Rollback { name, version } => {
            let reply = ask(&target.connect().await?, "Rollback", json!({ "name": name, "version": version })).await?;
            output::show(format, &reply, |reply| format!("{name} now uses version {}", text(reply, "version")))
        }
        Verb::Domain(verb) => domain::run(&target.connect().await?, verb, format).await,
        Verb::Delete { name } => {
            let reply = ask(&target.connect().await?, "Delete", json!({ "name": name })).await?;
            output::show(format, &reply, |_| format!("deleted {name}"))
        }
    }
}

async fn ask(client: &Client, endpoint: &str, request: Value) -> Result<Value, client::Error> {
    client.call_json("app", endpoint, &request).await
}

fn summary(head: &str, app: &Value) -> String {
    let list = |field: &str| app[field].as_array().into_iter().flatten().filter_map(Value::as_str).collect::<Vec<_>>();
    let (scopes, domains) = (list("scopes"), list("custom_domains"));
    let is_sandboxed = app["url"] == app["backend"] && domains.is_empty();
    let note = if is_sandboxed { "pages run no scripts until an operator sets app.domain" } else { "" };
    let details = ["url", "repo", "branch", "error"].map(|field| (field, text(app, field))).into_iter();
    let details =
        details.chain([("domains", domains.join(", ")), ("scopes", scopes.join(", ")), ("note", note.into())]);
    let lines = details.filter(|(_, value)| !value.is_empty()).map(|(field, value)| format!("\n  {field:8}  {value}"));
    printable(&format!("{head}, version {}{}", text(app, "version"), lines.collect::<String>()))
}
