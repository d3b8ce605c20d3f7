//! `commons function …` deploys, calls and inspects functions.

pub mod deploy;
pub mod trigger;

use clap::Subcommand;
use client::Client;
use guest::endpoint::PROJECT_PREFIX;
use guest::logs::LogLine;
use guest::reasons::NOT_FOUND;
use node_command::connect::ConnectArgs;
use node_command::failure::Failure;
use node_command::output::{Format, printable, text};
use node_command::spinner::Spinner;
use node_command::{output, table};
use node_server::deadline::DEADLINE_MAX;
use serde_json::{Value, json};

#[derive(Subcommand)]
pub enum Verb {
    /// Deploy a .js, .ts, .wasm or .wat file as a new function or a new version
    Deploy(Box<deploy::Deploy>),
    /// Call a function and print its response
    Call {
        /// The function's name
        name: String,
        /// The JSON object to pass
        #[arg(default_value = "{}")]
        json: String,
        /// An idempotency key: if you repeat the call with the same id, the function's own calls take effect once
        #[arg(long, value_name = "ID")]
        request_id: Option<String>,
    },
    /// Print a function's log
    Logs {
        /// The function's name
        name: String,
        /// Keep printing new lines
        #[arg(short, long, conflicts_with = "build")]
        follow: bool,
        /// Print the log of its deployments instead
        #[arg(long)]
        build: bool,
    },
    /// List the functions
    List,
    /// List a function's versions
    Versions {
        /// The function's name
        name: String,
    },
    /// Switch to an earlier version
    Rollback {
        /// The function's name
        name: String,
        /// The version; by default the one before the current
        version: Option<u32>,
    },
    /// List, replay or delete the events of its topic that a function has not handled
    DeadLetters(trigger::DeadLetters),
    /// Delete a function with its versions and its log
    Delete {
        /// The function's name
        name: String,
    },
}

pub async fn run(target: &ConnectArgs, verb: Verb, format: Format) -> Result<(), Failure> {
    // Allow a long deadline. The first script on a node waits for the engine to be compiled.
    let connect = async || Ok::<_, Failure>(target.connect().await?.with_deadline(DEADLINE_MAX));
    match verb {
        Verb::Deploy(asked) => {
            let prepared = asked.prepare()?;
            prepared.send(&connect().await?, format).await
        }
        Verb::Call { name, json, request_id } => {
            let request = node_server::ingress::json::parse(&json).map_err(|error| Failure::Usage(error.detail))?;
            // Only the function's own timeout ends the call.
            let client = connect().await?.with_deadline(std::time::Duration::MAX);
            let client = request_id.map_or(client.clone(), |id| client.with_request_id(id));
            let spinner = Spinner::start("waiting for the response");
            let reply = ask(&client, "Call", json!({ "name": name, "request": request })).await?;
            drop(spinner);
            let format = if format == Format::Table { Format::Json } else { format };
            output::show(format, &reply["response"], table::show)
        }
        Verb::Logs { name, follow: true, .. } => {
            let client = connect().await?;
            let name = function_for(&client, name).await;
            let mut lines = client.stream_json("function", "Tail", &json!({ "name": name })).await?;
            while let Some(line) = lines.next().await {
                output::show_item(format, &line?, log_line)?;
            }
            Ok(())
        }
        Verb::Logs { name, build, .. } => {
            let client = connect().await?;
            let name = function_for(&client, name).await;
            let request = json!({ "name": name, "logs_type": if build { "build" } else { "runtime" } });
            let reply = ask(&client, "Logs", request).await?;
            output::show(format, &reply, |reply| printable(&text(reply, "logs")))
        }
        Verb::List => {
            let (client, mut functions, mut cursor) = (connect().await?, vec![], String::new());
            loop {
                let page = ask(&client, "List", json!({ "cursor": cursor })).await?;
                functions.extend(page["functions"].as_array().cloned().unwrap_or_default());
                cursor = text(&page, "cursor");
                if cursor.is_empty() {
                    let fields = ["name", "runtime", "status", "version", "url"];
                    return output::show(format, &json!({ "functions": functions }), |all| {
                        rows(&all["functions"], &fields)
                    });
                }
            }
        }
        Verb::Versions { name } => {
            let reply = ask(&connect().await?, "Versions", json!({ "name": name })).await?;
            output::show(format, &reply, |reply| rows(&reply["versions"], &["version", "created", "bytes", "current"]))
        }
        Verb::Rollback { name, version } => {
            let reply = ask(&connect().await?, "Rollback", json!({ "name": name, "version": version })).await?;
            output::show(format, &reply, |reply| format!("{name} now uses version {}", text(reply, "version")))
        }
        Verb::DeadLetters(asked) => asked.run(&connect().await?, "function", format).await,
        Verb::Delete { name } => {
            let reply = ask(&connect().await?, "Delete", json!({ "name": name })).await?;
            output::show(format, &reply, |_| format!("deleted {name}"))
        }
    }
}

/// Returns `name`, unless no function has that name and a project's `[api]` does. Then it returns the API's function.
async fn function_for(client: &Client, name: String) -> String {
    let of_api = format!("{PROJECT_PREFIX}{name}");
    let is_missing = ask(client, "Describe", json!({ "name": name })).await.is_err_and(|error| error.is(&NOT_FOUND));
    if is_missing && ask(client, "Describe", json!({ "name": of_api })).await.is_ok() { of_api } else { name }
}

async fn ask(client: &Client, endpoint: &str, request: Value) -> Result<Value, client::Error> {
    client.call_json("function", endpoint, &request).await
}

pub fn rows(list: &Value, fields: &[&str]) -> String {
    let head: Vec<String> = fields.iter().map(|field| field.to_uppercase()).collect();
    let row = |item: &Value| fields.iter().map(|field| output::one_line(&text(item, field))).collect();
    table::table(&head.iter().map(String::as_str).collect::<Vec<_>>(), list.as_array().into_iter().flatten().map(row))
}

pub fn log_line(line: &Value) -> String {
    let time = serde_json::from_value(line["time"].clone()).unwrap_or_default();
    printable(&LogLine::default().time(time).level(text(line, "level")).text(text(line, "text")).to_string())
}
