//! Tests what `fetch` sends, and how the fetches of an account share its connections.

use super::{assert_error, node, nodejs};
use anyhow::{Context, Result};
use serde_json::{Value, json};
use std::process::Stdio;
use tests::{Setup, Verb};
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::{Child, Command};

const SCRIPT: &str = include_str!("requests.js");

struct Server {
    urls: Value,
    _process: Child,
}

impl Server {
    async fn start() -> Result<Server> {
        let mut command = Command::new("node");
        command.args(["-e", include_str!("strict_server.js")]).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut process = command.kill_on_drop(true).spawn().context("cannot run node")?;
        let line = BufReader::new(process.stdout.take().context("no output")?).lines().next_line().await?;
        Ok(Server { urls: serde_json::from_str(&line.context("the server has ended")?)?, _process: process })
    }

    /// Returns the request that runs a part of the script against this server.
    fn part(&self, name: &str) -> Value {
        json!({"part": name, "server": self.urls["server"], "other": self.urls["other"]})
    }

    fn unread(&self, count: u32, bytes: u32) -> Value {
        json!({"part": "unread", "server": self.urls["server"], "count": count, "bytes": bytes})
    }
}

#[tokio::test]
async fn a_strict_server_receives_the_same_requests_as_from_node() -> Result<()> {
    let (node, server) = tokio::try_join!(node(), Server::start())?;
    let http = node.caller();
    http.deploy("observe", SCRIPT, json!({})).await?;
    let expected = nodejs::observe(SCRIPT, &server.part("ordinary")).await?;
    assert_eq!(expected["empty post"][0]["headers"]["content-length"], json!(["0"]));
    nodejs::assert_same(&http.invoke("observe", server.part("ordinary")).await?, &expected);

    let seen = http.invoke("observe", server.part("different")).await?;
    assert_eq!(seen["forwarded"], "accept,accept-encoding,host,user-agent: gzip, deflate", "{seen}");
    for (name, error) in [
        ("br", "Content-Encoding br, which is not supported"),
        ("cut", "invalid deflate"),
        ("chain", "more than 20 redirects"),
        ("trace", "TRACE is not supported"),
        ("control", "holds a control character"),
        ("long", "more than 16384 bytes"),
    ] {
        assert!(seen[name].to_string().contains(error), "{name}: {seen}");
    }

    // The address guard also applies after a redirect, here to the node itself.
    let url =
        format!("{}/moved?status=307&to=http://{}/", server.urls["server"].as_str().context("no URL")?, node.http());
    let seen = http.invoke("observe", json!({"part": "only", "url": url})).await?;
    assert_eq!(seen["error"], "TypeError: fetch failed: forbidden address");
    node.check_no_panic()
}

#[tokio::test]
async fn no_spelling_of_a_forbidden_address_is_dialled() -> Result<()> {
    let node = Setup::new(Verb::Start)?.arg("--groups").arg("2").arg("--outbound").arg("public").start().await?;
    let (http, listener) = (node.caller(), std::net::TcpListener::bind("127.0.0.1:0")?);
    listener.set_nonblocking(true)?;
    http.deploy("observe", SCRIPT, json!({})).await?;
    for host in ["127.0.0.1", "127.1", "0x7f000001", "[::ffff:127.0.0.1]"] {
        for rest in ["/", "?`\\@a.test/", "\\@a.test/"] {
            let url = format!("http://{host}:{}{rest}", listener.local_addr()?.port());
            let seen = http.invoke("observe", json!({"part": "only", "url": url})).await?;
            assert_eq!(seen["error"], "TypeError: fetch failed: forbidden address", "{url}");
        }
    }
    assert!(listener.accept().is_err_and(|error| error.kind() == std::io::ErrorKind::WouldBlock));
    node.check_no_panic()
}

#[tokio::test]
async fn a_hundred_visitors_relay_slow_answers_from_one_host_at_once() -> Result<()> {
    let (node, server) = tokio::try_join!(node(), Server::start())?;
    let (http, request) = (node.caller(), server.part("relay"));
    http.deploy("observe", SCRIPT, json!({"timeout": 60})).await?;
    // A busy machine cannot start all scripts within the two seconds that a call waits for a slot, so a refused visitor
    // tries again. The server still answers nobody until a hundred requests are open.
    let visit = || async { Ok(Some(http.call("/fn/observe", &request).await?).filter(|reply| reply.code != 429)) };
    for reply in futures::future::join_all((0..100).map(|_| tests::wait::until("a slot", super::TIMEOUT, visit))).await
    {
        assert_eq!(reply?.done()?, 100);
    }
    node.check_no_panic()
}

#[tokio::test]
async fn unread_bodies_cannot_deadlock_a_call() -> Result<()> {
    let (node, server) = tokio::try_join!(node(), Server::start())?;
    let http = node.caller();
    http.deploy("observe", SCRIPT, json!({"memory": 128})).await?;
    let seen = http.invoke("observe", server.unread(20, 1_600_000)).await?;
    assert_eq!(seen, json!({"first": 1_600_000, "last": 1_600_000}));
    let seen = http.invoke("observe", server.unread(18, 9_000_000)).await?;
    assert!(seen["first"].to_string().contains("the body was discarded") && seen["last"] == 9_000_000, "{seen}");

    http.call("/v1/_/SetSetting", &json!({"key": "outbound.script_connections", "value": "2"})).await?.done()?;
    let refused = || async {
        let seen = http.invoke("observe", server.unread(3, 3_000_000)).await?;
        Ok(seen.get("reason").is_some().then_some(seen))
    };
    let seen = tests::wait::until("the setting to apply", super::TIMEOUT, refused).await?;
    assert_error(&seen, "function_failed", "read or cancel the bodies of earlier responses");
    http.function("Update", json!({"name": "observe", "timeout": 3})).await?.done()?;
    assert_error(&http.invoke("observe", server.part("queued")).await?, "time_limit", "all connections were in use");
    node.check_no_panic()
}
