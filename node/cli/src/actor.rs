//! `commons actor …` deploys classes, and calls and inspects their actors.

use crate::function::deploy::{self, Prepared, variable};
use crate::function::{log_line, rows};
use clap::{Args, Subcommand};
use client::Client;
use node_command::connect::ConnectArgs;
use node_command::failure::Failure;
use node_command::output::{Format, printable, text};
use node_command::spinner::Spinner;
use node_command::{output, table};
use node_server::deadline::DEADLINE_MAX;
use serde_json::{Value, json};
use std::path::{Path, PathBuf};

#[derive(Subcommand)]
pub enum Verb {
    /// Deploy the classes that a .js or .ts file exports
    Deploy(Deploy),
    /// Run a method of an actor and print its result
    Call(Message),
    /// Send a message to an actor without waiting for its result
    Send(Message),
    /// Print an actor's events as they happen
    Watch {
        #[command(flatten)]
        actor: Actor,
        /// Begin after the event with this id; 0 begins with the oldest that is kept
        #[arg(long, value_name = "ID")]
        after: Option<u64>,
    },
    /// List the actors
    List {
        /// Only those of this class
        class: Option<String>,
        /// Only those that have dead letters
        #[arg(long)]
        dead_letters: bool,
    },
    /// Show an actor's state, inbox and timers
    Inspect(Actor),
    /// List, replay or delete the messages that an actor could not handle
    DeadLetters {
        #[command(flatten)]
        actor: Actor,
        /// Move this dead letter back to the inbox; if no id is given, move the oldest 100
        #[arg(long, value_name = "ID", num_args = 0..=1, default_missing_value = "0", conflicts_with = "delete")]
        replay: Option<u64>,
        /// Delete this dead letter; if no id is given, delete the oldest 100
        #[arg(long, value_name = "ID", num_args = 0..=1, default_missing_value = "0")]
        delete: Option<u64>,
    },
    /// Delete an actor with its state, rows, timers and events
    Delete {
        #[command(flatten)]
        actor: Actor,
        /// Also discard its waiting messages and unfinished calls
        #[arg(long)]
        force: bool,
    },
    /// List the classes
    Classes,
    /// Print a class's log
    Logs {
        /// The class's name
        class: String,
        /// Keep printing new lines
        #[arg(short, long, conflicts_with = "build")]
        follow: bool,
        /// Print the log of its deployments instead
        #[arg(long)]
        build: bool,
    },
    /// List a class's versions
    Versions {
        /// The class's name
        class: String,
    },
    /// Switch a class to an earlier version
    Rollback {
        /// The class's name
        class: String,
        /// The version; by default the one before the current
        version: Option<u32>,
    },
    /// Delete a class's code and log; its actors keep their state
    DeleteClass {
        /// The class's name
        class: String,
    },
}

/// When an existing class is deployed again, omitted options keep their current values.
#[derive(Args)]
pub struct Deploy {
    /// The script
    file: PathBuf,
    /// Deploy only this class
    #[arg(long)]
    class: Option<String>,
    /// Set an environment variable; NAME=secret:KEY refers to a secret, and NAME= removes it; may be repeated
    #[arg(long, value_name = "NAME=VALUE", value_parser = variable)]
    env: Vec<(String, String)>,
    /// What the actors may call, such as db or wallet:Transfer, or none; may be repeated [default: your token's scopes]
    #[arg(long, value_name = "SCOPE", value_delimiter = ',')]
    scope: Vec<String>,
    /// The time limit of a turn (one batch of messages), up to 30 [default: 10]
    #[arg(long, value_name = "SECONDS")]
    timeout: Option<u32>,
    /// The memory limit of a turn (one batch of messages), up to 256 [default: 128]
    #[arg(long, value_name = "MIB")]
    memory: Option<u32>,
}

#[derive(Args)]
pub struct Actor {
    /// The actor's class
    class: String,
    /// The actor's key
    key: String,
}

#[derive(Args)]
pub struct Message {
    #[command(flatten)]
    actor: Actor,
    /// The method
    method: String,
    /// The method's argument, as JSON
    #[arg(default_value = "null", value_parser = argument, allow_negative_numbers = true)]
    json: Value,
    /// An idempotency key: a message that is repeated with the same id takes effect once
    #[arg(long, value_name = "ID")]
    request_id: Option<String>,
}

pub async fn run(target: &ConnectArgs, verb: Verb, format: Format) -> Result<(), Failure> {
    // Allow a long deadline, because the first script on a node waits for the script engine to be compiled.
    let connect = async || Ok::<_, Failure>(target.connect().await?.with_deadline(DEADLINE_MAX));
    let ask = async |endpoint: &str, request: Value| {
        Ok::<_, Failure>(connect().await?.call_json("actor", endpoint, &request).await?)
    };
    let json_by_default = if format == Format::Table { Format::Json } else { format };
    match verb {
        Verb::Deploy(asked) => {
            let (request, spinner) = (asked.request()?, Spinner::start("deploying"));
            let client = connect().await?;
            let reply = client.call_json("actor", "Deploy", &request).await?;
            drop(spinner);
            output::show(format, &reply, |reply| items(&reply["classes"]).map(summary).collect::<Vec<_>>().join("\n"))
        }
        Verb::Call(message) => {
            output::show(json_by_default, &message.post(connect().await?, "Call").await?["result"], table::show)
        }
        Verb::Send(message) => {
            let reply = message.post(connect().await?, "Send").await?;
            output::show(format, &reply, |reply| format!("stored the message {}", text(reply, "id")))
        }
        Verb::Watch { actor, after } => {
            let request = actor.with(json!({ "after": after }));
            let mut updates = connect().await?.stream_json("actor", "Watch", &request).await?;
            while let Some(update) = updates.next().await.transpose()? {
                if update["type"] != "open" {
                    output::show_item(format, &update, update_line)?;
                }
            }
            Ok(())
        }
        Verb::List { class, dead_letters } => {
            let request = json!({ "class": class, "dead_letters": dead_letters });
            let all = pages(&connect().await?, "List", request, "actors").await?;
            let fields = ["class", "key", "updated", "waiting", "timers", "rows", "dead_letters"];
            output::show(format, &all, |all| rows(&all["actors"], &fields))
        }
        Verb::Inspect(actor) => {
            output::show(json_by_default, &ask("Inspect", actor.with(json!({}))).await?, table::show)
        }
        Verb::DeadLetters { actor, replay: None, delete: None } => {
            let all = pages(&connect().await?, "DeadLetters", actor.with(json!({})), "dead_letters").await?;
            output::show(format, &all, dead_letter_rows)
        }
        Verb::DeadLetters { actor, replay, delete } => {
            let (endpoint, done) =
                if replay.is_some() { ("ReplayDeadLetters", "replayed") } else { ("DeleteDeadLetters", "deleted") };
            let reply = ask(endpoint, actor.with(json!({ "id": replay.or(delete) }))).await?;
            output::show(format, &reply, |reply| {
                format!("{done} {}, and {} remain", reply["count"], reply["remaining"])
            })
        }
        Verb::Delete { actor, force } => {
            let reply = ask("Delete", actor.with(json!({ "force": force }))).await?;
            output::show(format, &reply, |_| printable(&format!("deleted {} {}", actor.class, actor.key)))
        }
        Verb::Classes => {
            let all = pages(&connect().await?, "Classes", json!({}), "classes").await?;
            output::show(format, &all, |all| rows(&all["classes"], &["name", "runtime", "version", "updated"]))
        }
        Verb::Logs { class, follow: true, .. } => {
            let mut lines = connect().await?.stream_json("actor", "Tail", &json!({ "class": class })).await?;
            while let Some(line) = lines.next().await {
                output::show_item(format, &line?, log_line)?;
            }
            Ok(())
        }
        Verb::Logs { class, build, .. } => {
            let reply =
                ask("Logs", json!({ "class": class, "logs_type": if build { "build" } else { "runtime" } })).await?;
            output::show(format, &reply, |reply| printable(&text(reply, "logs")))
        }
        Verb::Versions { class } => {
            let reply = json!({ "versions": ask("Describe", json!({ "class": class })).await?["versions"] });
            output::show(format, &reply, |reply| rows(&reply["versions"], &["version", "created", "bytes", "current"]))
        }
        Verb::Rollback { class, version } => {
            let reply = ask("Rollback", json!({ "class": class, "version": version })).await?;
            output::show(format, &reply, |reply| format!("{class} now uses version {}", text(reply, "version")))
        }
        Verb::DeleteClass { class } => {
            let reply = ask("DeleteClass", json!({ "class": class })).await?;
            output::show(format, &reply, |_| format!("deleted the class {class}"))
        }
    }
}

impl Deploy {
    fn request(self) -> Result<Value, Failure> {
        let advice = ". An actor in Rust deploys itself when its worker starts";
        let (source, runtime) = script(&self.file, "an actor", advice)?;
        Ok(json!({
            "source": source,
            "runtime": runtime,
            "class": self.class,
            "env_vars": Value::from_iter(self.env),
            "scopes": self.scope,
            "timeout": self.timeout,
            "memory": self.memory,
        }))
    }
}

impl Actor {
    fn with(&self, mut fields: Value) -> Value {
        (fields["class"], fields["key"]) = (self.class.as_str().into(), self.key.as_str().into());
        fields
    }
}

impl Message {
    async fn post(self, client: Client, endpoint: &str) -> Result<Value, Failure> {
        let client = self.request_id.map_or(client.clone(), |id| client.with_request_id(id));
        let _spinner = Spinner::start("waiting for the actor");
        Ok(client
            .call_json("actor", endpoint, &self.actor.with(json!({ "method": self.method, "args": self.json })))
            .await?)
    }
}

/// Reads and bundles a script in the same way as for a function, and returns its source and its runtime. In errors,
/// `what` names what is being deployed, and `advice` is appended if the file is in another language.
pub fn script(file: &Path, what: &str, advice: &str) -> Result<(Value, Value), Failure> {
    let refuse = |why: String| Failure::Usage(format!("{}: {why}", file.display()));
    let extension = file.extension().unwrap_or_default().to_string_lossy().to_lowercase();
    if !["js", "mjs", "cjs", "jsx", "ts", "mts", "cts", "tsx"].contains(&extension.as_str()) {
        return Err(refuse(format!("expected a .js or .ts file{advice}")));
    }
    let Prepared { request, upload: None } = deploy::Deploy::of_file(file.into()).prepare()? else {
        return Err(refuse(format!("the limit for the script of {what} is 2 MiB")));
    };
    Ok((request["source"].clone(), request["runtime"].clone()))
}

pub fn argument(text: &str) -> Result<Value, String> {
    wire::exact::parse(text).map_err(|why| format!("{why}. A JSON string needs double quotes, as in '\"tea\"'"))
}

/// Returns an object whose `field` has the items of all pages.
async fn pages(client: &Client, endpoint: &str, mut request: Value, field: &str) -> Result<Value, Failure> {
    let mut all = Vec::new();
    while request["cursor"] != "" {
        let page = client.call_json("actor", endpoint, &request).await?;
        all.extend(items(&page[field]).cloned());
        request["cursor"] = page["cursor"].as_str().unwrap_or_default().into();
    }
    Ok(json!({ field: all }))
}

pub fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

/// Joins a list of texts with commas.
pub fn words(list: &Value) -> String {
    let words: Vec<_> = items(list).filter_map(Value::as_str).collect();
    if words.is_empty() { "none".into() } else { words.join(", ") }
}

fn summary(class: &Value) -> String {
    let line = |field: &str| format!("\n  {field:7}  {}", words(&class[field]));
    let details = ["methods", "open", "scopes"].map(line).concat();
    printable(&format!("deployed {}, version {}{details}", text(class, "name"), text(class, "version")))
}

fn update_line(update: &Value) -> String {
    if update["type"] == "gap" {
        return "some events are no longer kept".into();
    }
    let data = wire::exact::print(update["data"].to_string());
    output::one_line(&format!("{}  {}  {data}", text(update, "id"), text(update, "name")))
}

fn dead_letter_rows(all: &Value) -> String {
    let row = |letter: &Value| {
        let (message, error) = (&letter["message"], &letter["error"]);
        let detail = text(error, "detail").lines().next().map(String::from);
        json!({ "id": letter["id"], "time": letter["time"], "method": message["method"], "reason": error["reason"], "detail": detail })
    };
    rows(&items(&all["dead_letters"]).map(row).collect(), &["id", "time", "method", "reason", "detail"])
}
