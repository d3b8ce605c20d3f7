//! `commons workflow …` deploys workflows, and starts, signals and inspects their runs.

use crate::actor::{argument, items, script, words};
use crate::function::deploy::variable;
use crate::function::rows;
use crate::function::trigger::{DeadLetters, TriggerOptions};
use clap::{Args, Subcommand};
use node_command::connect::ConnectArgs;
use node_command::failure::Failure;
use node_command::output::{Format, printable, text};
use node_command::spinner::Spinner;
use node_command::{output, table};
use node_server::deadline::DEADLINE_MAX;
use serde_json::{Value, json};
use std::path::PathBuf;

#[derive(Subcommand)]
pub enum Verb {
    /// Deploy the workflows that a .js or .ts file exports
    Deploy(Deploy),
    /// Start a run, unless one with this id exists
    Start {
        #[command(flatten)]
        run: Run,
        /// The run's input, as JSON
        #[arg(default_value = "null", value_parser = argument, allow_negative_numbers = true)]
        json: Value,
    },
    /// Send a signal to a run
    Signal {
        #[command(flatten)]
        run: Run,
        /// The signal's name
        signal: String,
        /// The signal's value, as JSON
        #[arg(default_value = "null", value_parser = argument, allow_negative_numbers = true)]
        json: Value,
        /// The request id; a retry with the same id does not send the signal twice
        #[arg(long, value_name = "ID")]
        request_id: Option<String>,
    },
    /// Show a run with its steps, attempts and errors
    Status(Run),
    /// Wait until a run has ended, and print its result
    Result(Run),
    /// End a run and its child runs
    Cancel {
        #[command(flatten)]
        run: Run,
        /// Throw an error into the code, so that catch and finally can undo its steps
        #[arg(long)]
        undo: bool,
    },
    /// Run the failed steps of a failed run again
    Retry {
        #[command(flatten)]
        run: Run,
        /// Retry even if a step may then take effect twice
        #[arg(long)]
        force: bool,
        /// Move the run to the version in use
        #[arg(long)]
        upgrade: bool,
        /// Run the failed steps without what their earlier attempts read and wrote
        #[arg(long)]
        afresh: bool,
        /// Run this step, about which the run's error asks for a decision; may be repeated
        #[arg(long, value_name = "STEP")]
        allow: Vec<String>,
        /// Do not run such a step; may be repeated
        #[arg(long, value_name = "STEP")]
        skip: Vec<String>,
    },
    /// Retry the failed runs of a workflow
    RetryAll {
        /// The workflow's name
        name: String,
        /// Only those that failed with this version of the workflow
        #[arg(value_name = "VERSION")]
        failed_with: Option<u32>,
        /// Move the runs to the version in use
        #[arg(long)]
        upgrade: bool,
    },
    /// Move running and failed runs to the version in use, if it fits their history
    Upgrade {
        /// The workflow's name
        name: String,
        /// Only the run with this id
        #[arg(value_parser = clap::builder::NonEmptyStringValueParser::new())]
        id: Option<String>,
        /// Only the runs that are on this version
        #[arg(long, value_name = "VERSION", value_parser = clap::value_parser!(u32).range(1..))]
        from: Option<u32>,
        /// Move runs even if a step may then take effect twice
        #[arg(long)]
        force: bool,
        /// Only show which runs would move
        #[arg(long)]
        dry_run: bool,
    },
    /// Put an earlier version of a workflow in use
    Rollback {
        /// The workflow's name
        name: String,
        /// The version [default: the one before the version in use]
        #[arg(value_name = "VERSION")]
        to: Option<u32>,
    },
    /// List the runs, newest first within each workflow
    List {
        /// Only those of this workflow
        name: Option<String>,
        /// Only those with this status
        #[arg(long, value_parser = ["running", "completed", "failed", "cancelled"])]
        status: Option<String>,
        /// Continue from this cursor, which the previous page printed
        #[arg(long)]
        cursor: Option<String>,
    },
    /// List, replay or delete the events of its topic that have started no run
    DeadLetters(DeadLetters),
    /// Print a workflow's log
    Logs {
        /// The workflow's name
        name: String,
    },
}

/// When an existing workflow is deployed again, omitted options keep their current values.
#[derive(Args)]
pub struct Deploy {
    /// The script
    file: PathBuf,
    /// Deploy only this export
    #[arg(long)]
    name: Option<String>,
    /// Set an environment variable; NAME=secret:KEY refers to a secret, and NAME= removes it; may be repeated
    #[arg(long, value_name = "NAME=VALUE", value_parser = variable)]
    env: Vec<(String, String)>,
    /// What the steps may call, such as db or wallet:Debit, or none; may be repeated [default: your token's scopes]
    #[arg(long, value_name = "SCOPE", value_delimiter = ',')]
    scope: Vec<String>,
    /// Start a run on a schedule, such as "0 9 * * MON" or "@every 5m"; "" removes the schedule
    #[arg(long)]
    schedule: Option<String>,
    /// Start a run for each event of this topic; "" removes the topic
    #[arg(long)]
    topic: Option<String>,
    #[command(flatten)]
    trigger: TriggerOptions,
    /// The time limit of one attempt of a step, up to 900 [default: 30]
    #[arg(long, value_name = "SECONDS")]
    timeout: Option<u32>,
    /// The memory limit, up to 256 [default: 128]
    #[arg(long, value_name = "MIB")]
    memory: Option<u32>,
}

#[derive(Args)]
pub struct Run {
    /// The workflow's name
    name: String,
    /// The run's id
    id: String,
}

pub async fn run(target: &ConnectArgs, verb: Verb, format: Format) -> Result<(), Failure> {
    // Allow a long deadline, because the first script on a node waits for the script engine to be compiled.
    let connect = async || Ok::<_, Failure>(target.connect().await?.with_deadline(DEADLINE_MAX));
    let ask = async |endpoint: &str, request: Value| {
        Ok::<_, Failure>(connect().await?.call_json("workflow", endpoint, &request).await?)
    };
    match verb {
        Verb::Deploy(asked) => {
            let (request, spinner) = (asked.request()?, Spinner::start("deploying"));
            let client = connect().await?;
            let reply = client.call_json("workflow", "Deploy", &request).await?;
            drop(spinner);
            output::warnings(&reply);
            output::show(format, &reply, |all| items(&all["workflows"]).map(summary).collect::<Vec<_>>().join("\n"))
        }
        Verb::Start { run, json } => {
            let reply = ask("Start", run.with(json!({ "input": json }))).await?;
            output::show(format, &reply, |reply| {
                let which = output::one_line(&format!("{} {}", run.name, text(reply, "id")));
                match reply["started"] == true {
                    true => format!("started {which}"),
                    false => format!("{which} was started before, and is {}", text(reply, "status")),
                }
            })
        }
        Verb::Signal { run, signal, json, request_id } => {
            let (client, request) = (connect().await?, run.with(json!({ "signal": signal, "value": json })));
            let client = request_id.map_or(client.clone(), |id| client.with_request_id(id));
            let reply = client.call_json("workflow", "Signal", &request).await?;
            output::show(format, &reply, |_| output::one_line(&format!("sent {signal}")))
        }
        Verb::Status(run) => output::show(format, &ask("Status", run.with(json!({}))).await?, report),
        Verb::Result(run) => {
            let (client, spinner) = (connect().await?, Spinner::start("waiting for the run"));
            let result: Value = client.workflow(run.name, run.id).result().await?;
            drop(spinner);
            output::show(if format == Format::Table { Format::Json } else { format }, &result, table::show)
        }
        Verb::Cancel { run, undo } => {
            output::show(format, &ask("Cancel", run.with(json!({ "undo": undo }))).await?, |reply| {
                let outlook = match reply["status"].as_str() {
                    Some("running") => " until it has undone its steps",
                    Some("failed") => ", and undoes its steps when you retry it",
                    _ => "",
                };
                run.state(reply) + outlook
            })
        }
        Verb::Retry { run, force, upgrade, afresh, allow, skip } => {
            let options = json!({ "force": force, "upgrade": upgrade, "afresh": afresh, "allow": allow, "skip": skip });
            let client = connect().await?;
            let reply = client.call_json("workflow", "Retry", &run.with(options)).await?;
            output::show(format, &reply, |reply| run.state(reply))?;
            run.warn_of_old_version(&client).await;
            Ok(())
        }
        Verb::RetryAll { name, failed_with, upgrade } => {
            let request = json!({ "name": name, "version": failed_with, "upgrade": upgrade });
            retry_all(&connect().await?, request, format).await
        }
        Verb::Upgrade { name, id, from, force, dry_run } => {
            let mut request = json!({ "name": name, "version": from, "force": force, "dry_run": dry_run });
            if let Some(id) = id {
                request["id"] = id.into();
            }
            upgrade(&connect().await?, request, format).await
        }
        Verb::Rollback { name, to } => {
            let reply = ask("Rollback", json!({ "name": name, "version": to })).await?;
            output::show(format, &reply, |reply| format!("{name} now uses version {}", text(reply, "version")))?;
            for left in items(&reply["left_behind"]) {
                let runs = words(&left["runs"]) + if left["more"] == true { " and more" } else { "" };
                output::remark(&output::one_line(&format!(
                    "warning: runs stay on version {} ({runs}). `commons workflow upgrade {name}` moves them",
                    left["version"]
                )));
            }
            Ok(())
        }
        Verb::List { name, status, cursor } => {
            let page = ask("List", json!({ "name": name, "status": status, "cursor": cursor })).await?;
            output::show(format, &page, |page| {
                let mut columns = vec!["name", "id", "status", "updated", "error"];
                columns.extend(items(&page["runs"]).any(|run| !text(run, "failing").is_empty()).then_some("failing"));
                brief_rows(&page["runs"], &columns)
            })?;
            if let Some(cursor) = page["cursor"].as_str().filter(|cursor| !cursor.is_empty()) {
                output::remark(&format!("for more, add --cursor={cursor}"));
            }
            Ok(())
        }
        Verb::DeadLetters(asked) => asked.run(&connect().await?, "workflow", format).await,
        Verb::Logs { name } => {
            output::show(format, &ask("Logs", json!({ "name": name })).await?, |reply| printable(&text(reply, "logs")))
        }
    }
}

/// Calls an endpoint for each page of a workflow's runs, and returns what it has done with them.
async fn all_pages(client: &client::Client, endpoint: &str, mut request: Value) -> Result<Vec<Value>, Failure> {
    let mut runs = vec![];
    while request["cursor"] != "" {
        let page = client.call_json("workflow", endpoint, &request).await?;
        runs.extend(items(&page["runs"]).cloned());
        request["cursor"] = page["cursor"].as_str().unwrap_or_default().into();
    }
    Ok(runs)
}

async fn upgrade(client: &client::Client, request: Value, format: Format) -> Result<(), Failure> {
    let spinner = Spinner::start("checking the runs");
    let runs = all_pages(client, "Upgrade", request).await?;
    drop(spinner);
    let columns = ["id", "status", "version", "error"];
    output::show(format, &json!({ "runs": runs }), |all| brief_rows(&all["runs"], &columns))?;
    match runs.iter().filter(|run| run["error"] != "").count() {
        0 => Ok(()),
        left => Err(Failure::Run(format!("{left} of {} runs cannot move", runs.len()))),
    }
}

async fn retry_all(client: &client::Client, request: Value, format: Format) -> Result<(), Failure> {
    let name = text(&request, "name");
    let spinner = Spinner::start("retrying");
    let runs = all_pages(client, "RetryAll", request).await?;
    drop(spinner);
    output::show(format, &json!({ "runs": runs }), |all| brief_rows(&all["runs"], &["id", "status", "error"]))?;
    if let Some(oldest) = runs.iter().rfind(|run| run["error"] == "") {
        Run { name, id: oldest["id"].as_str().unwrap_or_default().into() }.warn_of_old_version(client).await;
    }
    match runs.iter().filter(|run| run["status"] == "failed").count() {
        0 => Ok(()),
        failed => Err(Failure::Run(format!("{failed} of {} runs were skipped or failed again", runs.len()))),
    }
}

impl Deploy {
    fn request(self) -> Result<Value, Failure> {
        let (source, runtime) = script(&self.file, "a workflow", "")?;
        let mut request = json!({
            "source": source,
            "runtime": runtime,
            "name": self.name,
            "env_vars": Value::from_iter(self.env),
            "scopes": self.scope,
            "schedule": self.schedule,
            "topic": self.topic,
            "timeout": self.timeout,
            "memory": self.memory,
        });
        self.trigger.fields().for_each(|(field, value)| request[field] = value);
        Ok(request)
    }
}

impl Run {
    fn with(&self, mut fields: Value) -> Value {
        (fields["name"], fields["id"]) = (self.name.as_str().into(), self.id.as_str().into());
        fields
    }

    /// Warns if a retry has not used the newest code. It says nothing if the token may not read the versions.
    async fn warn_of_old_version(&self, client: &client::Client) {
        let Ok(run) = client.call_json("workflow", "Status", &self.with(json!({}))).await else { return };
        let Ok(found) = client.call_json("workflow", "Describe", &json!({ "name": self.name })).await else { return };
        let [own, in_use] = [&run, &found["workflow"]].map(|one| one["version"].as_u64().unwrap_or_default());
        if (1..in_use).contains(&own) && (run["status"] == "running" || run["status"] == "failed") {
            output::remark(&output::one_line(&format!(
                "warning: {} was retried on version {own}. To use version {in_use}, move it with `commons workflow upgrade`",
                self.id
            )));
        }
    }

    fn state(&self, reply: &Value) -> String {
        output::one_line(&format!("{} {} is {}", self.name, self.id, text(reply, "status")))
    }
}

fn summary(workflow: &Value) -> String {
    let [schedule, topic] = ["schedule", "topic"].map(|field| (field, text(workflow, field)));
    let details = labelled([("scopes", words(&workflow["scopes"])), schedule, topic]);
    printable(&format!("deployed {}, version {}{details}", text(workflow, "name"), text(workflow, "version")))
}

fn report(run: &Value) -> String {
    let json =
        |field: &str| if run[field].is_null() { String::new() } else { wire::exact::print(run[field].to_string()) };
    let signals = items(&run["signals"]).next().map(|_| words(&run["signals"])).unwrap_or_default();
    let positive = |field: &str| if run[field] == 0 { String::new() } else { json(field) };
    let lines = |lines: Vec<String>| lines.join("\n            ");
    let children = items(&run["steps"]).filter(|step| step["kind"] == "child");
    let details = labelled([
        ("parent", run["parent"].as_str().unwrap_or_default().into()),
        ("children", lines(children.map(|step| text(step, "child")).collect())),
        ("restarts", positive("restarts")),
        ("version", if run["status"] == "failed" { positive("version") } else { String::new() }),
        ("input", json("input")),
        ("result", json("result")),
        ("error", text(run, "error")),
        ("signals", signals),
        ("warnings", lines(items(&run["warnings"]).filter_map(Value::as_str).map(String::from).collect())),
    ]);
    let status = if run["cancelling"] == true { "being cancelled".into() } else { text(run, "status") };
    let head = printable(&format!("{} {} is {status}{details}", text(run, "name"), text(run, "id")));
    match items(&run["steps"]).next() {
        Some(_) => {
            format!("{head}\n\n{}", brief_rows(&run["steps"], &["name", "kind", "status", "attempts", "due", "error"]))
        }
        None => head,
    }
}

/// Returns an indented line for each value that is not empty.
fn labelled<const N: usize>(values: [(&str, String); N]) -> String {
    let line = |(label, value): &(&str, String)| format!("\n  {label:8}  {value}");
    values.iter().filter(|(_, value)| !value.is_empty()).map(line).collect()
}

/// Works like [`rows`], but shows only the first line of a text, and nothing for null.
fn brief_rows(list: &Value, fields: &[&str]) -> String {
    let brief = |value: &Value| match value {
        Value::Null => "".into(),
        Value::String(text) => text.lines().next().unwrap_or_default().into(),
        other => other.clone(),
    };
    let row = |item: &Value| Value::from_iter(fields.iter().map(|field| (*field, brief(&item[field]))));
    rows(&items(list).map(row).collect(), fields)
}
