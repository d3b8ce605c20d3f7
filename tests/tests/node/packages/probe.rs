//! A package that makes whichever calls and requests a test asks for, and a server that records what arrives.

use super::add;
use crate::projects::Project;
use anyhow::Result;
use serde_json::{Value, json};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tests::wait::until;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};

pub const TIMEOUT: Duration = Duration::from_secs(60);

const MANIFEST: &str = r#"name = "probe"
[service]
summary = "Does what it is asked to do"
main = "api.js"
[endpoints.Try]
request.properties.steps.type = "array"
response.properties.results.type = "array"
[endpoints.Peek]
reads = true
request.properties.steps.type = "array"
response.properties.results.type = "array"
"#;

/// A step is `[service, endpoint, request, isStream]`, `["fetch", url]` or `["upload", url]`.
pub const STEPS: &str = r#"
async function step([service, target, request, isStream]) {
  if (service === "fetch") return (await fetch(target)).status;
  if (service === "upload") {
    const body = new ReadableStream({ start(out) { out.enqueue(new Uint8Array(3)); out.close(); } });
    return (await fetch(target, { method: "POST", body, duplex: "half" })).status;
  }
  return isStream ? !!(await commons.stream(service, target, request)) : commons.call(service, target, request ?? {});
}
async function run({ steps }) {
  const results = [];
  const failed = (error) => ({ code: error.code ?? 0, text: `${error.message} ${error.cause?.message}` });
  for (const one of steps) results.push(await step(one).then((reply) => ({ code: 200, reply }), failed));
  return { results };
}
"#;

/// Adds the package to the project.
pub fn add_probe(host: &Project, name: &str, grants: &[&str]) -> Result<()> {
    let main = format!("{STEPS} export const Try = run; export const Peek = run;");
    add(host, name, &[("commons.toml", MANIFEST), ("api.js", &main)], grants)
}

/// Has the installation take the steps, and returns the `code` of each with its `reply` or `text`.
pub async fn attempt(host: &Project, name: &str, steps: Value) -> Result<Vec<Value>> {
    let (path, body) = (format!("/v1/{name}/Try"), json!({ "steps": steps }).to_string());
    // On a busy machine, hundreds of steps take longer than the default deadline.
    let reply = host.http.send("POST", &path, &[("Commons-Timeout-Ms", "60000")], body.as_bytes()).await?;
    Ok(serde_json::from_value(reply.done()?["results"].take())?)
}

pub fn codes(results: &[Value]) -> Vec<u64> {
    results.iter().map(|result| result["code"].as_u64().unwrap_or_default()).collect()
}

/// Repeats a call until its reply contains `text`, and returns that reply.
pub async fn wait_for(host: &Project, endpoint: &str, request: Value, text: &str) -> Result<Value> {
    until(&format!("{text} in {endpoint}"), TIMEOUT, || async {
        Ok(host.call(endpoint, request.clone()).await.ok().filter(|reply| reply.to_string().contains(text)))
    })
    .await
}

/// A loopback server. It redirects `/to/HOST` to `/redirected` on its own port of that host.
#[derive(Clone)]
pub struct Server {
    port: u16,
    paths: Arc<Mutex<Vec<String>>>,
}

impl Server {
    pub async fn start() -> Result<Server> {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let server = Server { port: listener.local_addr()?.port(), paths: Arc::default() };
        let serving = server.clone();
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                tokio::spawn(serving.clone().answer(BufReader::new(stream)));
            }
        });
        Ok(server)
    }

    async fn answer(self, mut stream: BufReader<TcpStream>) -> Result<u64> {
        let mut line = String::new();
        stream.read_line(&mut line).await?;
        let path = line.split(' ').nth(1).unwrap_or_default();
        self.paths.lock().unwrap().push(path.into());
        let redirect = |host| format!("302 Found\r\nlocation: http://{host}:{}/redirected", self.port);
        let status = path.strip_prefix("/to/").map_or("200 OK".into(), redirect);
        stream.write_all(format!("HTTP/1.1 {status}\r\ncontent-length: 0\r\n\r\n").as_bytes()).await?;
        Ok(tokio::io::copy(&mut stream, &mut tokio::io::sink()).await?)
    }

    pub fn url(&self, path: &str) -> String {
        format!("http://127.0.0.1:{}{path}", self.port)
    }

    /// Returns the path of each connection so far.
    pub fn paths(&self) -> Vec<String> {
        self.paths.lock().unwrap().clone()
    }
}
