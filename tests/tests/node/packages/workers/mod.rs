//! Packages whose endpoints workers serve. Most tests play the worker over HTTP, so that they decide when it answers.

mod protocol;
mod pushing;
mod rust;
mod token;

use super::{host, install};
use crate::projects::Project;
use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tests::Node;
use tests::http::{Http, Lines, Reply};
use tokio::task::JoinHandle;

const NAME: &str = "shop-prices";
const ACCOUNT: &str = "acme";
const MANIFEST: &str = r#"name = "prices"
[service]
workers = true
timeout = 120
needs = ["wallet:Credit"]
[endpoints.Quote]
reads = true
request = { required = ["item"], properties = { item.type = "string", count = { type = "integer", default = 1 } } }
response = { required = ["cents"], properties.cents.type = "integer" }
errors = { unknown_item = 404 }
[endpoints.Pay]
end_users = true
request.properties.order.type = "string"
response.properties.paid.type = "integer"
errors = { closed = 409 }
"#;

/// Installs the package, and returns its host and a caller with the workers' token.
async fn shop(node: &Node) -> Result<(Project, Http)> {
    let host = host(node, ACCOUNT).await?;
    install(&host, NAME, &[("commons.toml", MANIFEST)], &["wallet:Credit"])?;
    let serving = host.http.new_token(ACCOUNT, &["shop-prices:serve"]).await?;
    Ok((host, serving))
}

/// Starts a call, with a long deadline unless `headers` set one.
fn start(http: &Http, endpoint: &str, request: Value, headers: &[(&'static str, &'static str)]) -> JoinHandle<Reply> {
    let (http, path, mut headers) = (http.clone(), format!("/v1/{NAME}/{endpoint}"), headers.to_vec());
    if headers.iter().all(|(name, _)| *name != "Commons-Timeout-Ms") {
        headers.push(("Commons-Timeout-Ms", "60000"));
    }
    tokio::spawn(async move { http.send("POST", &path, &headers, request.to_string().as_bytes()).await.unwrap() })
}

fn quote(http: &Http, item: &str) -> JoinHandle<Reply> {
    start(http, "Quote", json!({ "item": item }), &[])
}

fn pay(http: &Http, key: &'static str) -> JoinHandle<Reply> {
    start(http, "Pay", json!({"order": "1"}), &[("Idempotency-Key", key)])
}

/// Returns the status, reason, outcome and source of a call's error.
async fn error_of(call: JoinHandle<Reply>) -> Result<String> {
    let error = call.await?.json()?;
    Ok(["code", "reason", "outcome", "source"].map(|field| error[field].to_string()).join(" ").replace('"', ""))
}

/// Sends `package.Reply` for an item.
async fn reply(http: &Http, item: &Value, mut answer: Value) -> Result<Value> {
    answer["ticket"] = item["ticket"].clone();
    http.call("/v1/package/Reply", &answer).await?.json()
}

/// An open stream of `package.Serve`.
struct Worker {
    lines: Lines,
    heartbeat: Value,
}

impl Worker {
    async fn connect(http: &Http, endpoints: &[&str], concurrency: u32) -> Result<Worker> {
        let request = json!({"name": NAME, "endpoints": endpoints, "concurrency": concurrency, "label": "by hand"});
        let mut lines = http.follow("/v1/package/Serve", &request).await?;
        let heartbeat = lines.next().await?.context("the stream has no first item")?;
        ensure!(heartbeat["endpoint"] == "", "{heartbeat}");
        Ok(Worker { lines, heartbeat })
    }

    /// Returns the next call or error, and null at the end of the stream.
    async fn next(&mut self) -> Result<Value> {
        for _ in 0..12 {
            let item = self.lines.next().await?.unwrap_or_default();
            if item != self.heartbeat {
                return Ok(item);
            }
        }
        anyhow::bail!("the stream has only heartbeats")
    }
}

/// Connects the Rust client with the token of `http`.
async fn connect(node: &Node, http: &Http) -> Result<client::Client> {
    let builder = client::Client::builder().node(node.listen().to_string()).deadline(super::probe::TIMEOUT);
    Ok(builder.token(http.token.clone().context("no token")?).connect().await?)
}

/// Runs a command that takes no folder, with the token of `http`.
fn command(node: &Node, http: &Http, words: &str) -> Result<String> {
    let words = format!("{words} --node {} --token {}", node.listen(), http.token.as_ref().context("no token")?);
    tests::cli::commons(words.split(' ')).map(|output| output.out + &output.err)
}
