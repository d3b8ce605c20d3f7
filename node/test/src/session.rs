//! Runs a test file as a guest, and answers the requests of `harness.js`, which implements the object `t`.

use super::client::{Client, Request, Visit};
use super::executor::lock;
use super::routes;
use super::timeline::quote;
use super::world::Outbound;
use futures::channel::{mpsc, oneshot};
use futures::future::{BoxFuture, ready};
use futures::stream::{AbortHandle, AbortRegistration, abortable};
use futures::{FutureExt, StreamExt};
use guest::engine::{Engine, Failure, Host, HostCall, HostReply, Invocation, Language, Limits, Program};
use guest::gateway::Pieces;
use guest::http::{HttpRequest, HttpResponse};
use node_server::ingress::json::{parse, print};
use sdk::{Fetched, Result};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use wire::Bytes;
use wire::error::reasons::BAD_BODY;

/// The entrypoint name that makes the engine's JavaScript prelude run `harness.js`. The harness also uses it as the
/// service name of its own calls.
const ENTRYPOINT: &str = "commons:test";

const HARNESS: &str = include_str!("harness.js");
/// The harness runs as one script, so its only import is replaced by this text.
const VALUES: &str = include_str!("values.js");
const IMPORT: &str = r#"import { differences, show } from "./values.js";"#;

/// A test file, ready to run.
pub struct Script {
    pub code: Vec<u8>,
    pub language: Language,
    harness: String,
}

impl Script {
    /// `harness` replaces the built-in one.
    pub fn new(code: Vec<u8>, language: Language, harness: Option<&str>) -> Script {
        let harness = harness.unwrap_or(HARNESS).replacen(IMPORT, &VALUES.replace("\nexport ", "\n"), 1);
        Script { code, language, harness }
    }
}

struct Session {
    client: Client,
    script: Arc<Script>,
    outbound: tokio::sync::Mutex<mpsc::UnboundedReceiver<Outbound>>,
    /// The reply channel of each outbound request, indexed by the id that the harness was given for it.
    answers: Mutex<Vec<Option<AnswerTo>>>,
    streams: Mutex<Vec<Arc<Stream>>>,
    /// The callers that have a signal, by the number that the harness has given them.
    callers: Mutex<BTreeMap<u64, AbortHandle>>,
}

type AnswerTo = oneshot::Sender<Result<Fetched, String>>;

struct Stream {
    items: tokio::sync::Mutex<Pieces>,
    abort: AbortHandle,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Answer {
    id: usize,
    status: u16,
    headers: Vec<(String, String)>,
    body: Bytes,
    error: Option<String>,
}

/// Passes `input` to the harness, and returns its result. `cpu` limits the test's own code.
pub async fn run(client: Client, script: Arc<Script>, input: Value, cpu: Duration) -> Result<Value, Failure> {
    let (outside, outbound) = mpsc::unbounded();
    client.world.outside.get_or_init(|| outside);
    let digest = guest::code::digest(&script.code);
    let program = Program { account: String::new(), language: script.language, digest };
    let body = json!({ "harness": script.harness, "input": input }).to_string();
    let invocation = Invocation {
        request: Some(HttpRequest::post_json("http://localhost/".into(), body)),
        entrypoint: ENTRYPOINT.into(),
        env: Default::default(),
        limits: Limits { wall: Duration::MAX, cpu, memory_bytes: 512 << 20, body_bytes: 8 << 20, log_bytes: 4 << 20 },
        shared_memory_bytes: u64::MAX,
        time: Duration::MAX,
    };
    let (answers, streams, callers) = Default::default();
    let session = Session { client, script, outbound: outbound.into(), answers, streams, callers };
    let response = Engine::run(&session.client.world, &program, invocation, &session).await.result?;
    serde_json::from_slice(&response.body.0).map_err(|why| Failure::Threw(why.to_string()))
}

impl Host for Session {
    fn code(&self) -> BoxFuture<'_, Result<Vec<u8>>> {
        ready(Ok(self.script.code.clone())).boxed()
    }

    fn call(&self, call: HostCall) -> BoxFuture<'_, HostReply> {
        let started = match call {
            HostCall::Fetch(_) => Err(BAD_BODY.refuse("a test has no network, and cannot use fetch itself")),
            HostCall::Call { service, endpoint, json, .. } if service == ENTRYPOINT => {
                parse(&json).and_then(|args| self.start(&endpoint, args))
            }
            HostCall::Call { service, endpoint, json, key } => parse(&json).map(|body| {
                let id = Some(key).filter(|key| !key.is_empty());
                self.client.call(Request { service, endpoint, body, identity: None, id }, AbortHandle::new_pair().1)
            }),
        };
        Box::pin(async { Ok(HttpResponse::json(200, started?.await?)) })
    }
}

impl Session {
    /// Starts an operation that the harness has requested. Work that needs no waiting is done before this returns, so
    /// it happens in the order of the requests.
    fn start(&self, operation: &str, args: Value) -> Result<BoxFuture<'_, Result<String>>> {
        let world = &self.client.world;
        let leaves = self.register_caller(&args);
        let later = match operation {
            "call" => return Ok(self.client.call(self.request(args)?, leaves)),
            "user" => self.create_user(args).boxed(),
            "open" => self.open(self.request(args)?).boxed(),
            "read" => read(self.stream_of(&args)?).boxed(),
            "fetched" => self.next_fetch().boxed(),
            "http" => {
                let visit: Visit = typed(args)?;
                let visited = match visit.service == routes::SERVICE {
                    true => routes::visit(&self.client, visit, leaves),
                    false => self.client.visit(visit, leaves),
                };
                async move {
                    let HttpResponse { status, headers, body, .. } = visited.await?;
                    let headers: Vec<_> = headers.into_iter().map(|header| (header.name, header.value)).collect();
                    Ok(json!({ "status": status, "headers": headers, "body": body }))
                }
                .boxed()
            }
            "advance" | "settle" => {
                let time = Duration::try_from_secs_f64(args["ms"].as_f64().unwrap_or_default() / 1e3);
                let time =
                    time.map_err(|_| BAD_BODY.refuse("the clock can only be advanced by a time of 0 or more"))?;
                async move {
                    if !time.is_zero() {
                        world.note(&format!("the test advances the clock by {time:?}"));
                    }
                    // The work in flight may still set timers, which the caller expects to see fire.
                    world.settle().await;
                    world.executor.sleep(time).await;
                    world.settle().await;
                    Ok(json!({}))
                }
                .boxed()
            }
            _ => ready(self.do_at_once(operation, args).map(|()| json!({}))).boxed(),
        };
        Ok(later.map(|result| result.map(|value| print(&value))).boxed())
    }

    fn register_caller(&self, args: &Value) -> AbortRegistration {
        let (leave, leaves) = AbortHandle::new_pair();
        lock(&self.callers).extend(args["caller"].as_u64().map(|number| (number, leave)));
        leaves
    }

    fn do_at_once(&self, operation: &str, args: Value) -> Result<()> {
        match operation {
            "note" => self.client.world.note(args["text"].as_str().unwrap_or_default()),
            "faults" => self.client.world.chance().switch(typed(args)?),
            "expect" => lock(&self.client.world.findings).expected.push(typed(args)?),
            "leave" => {
                lock(&self.callers).remove(&typed::<u64>(args["number"].clone())?).iter().for_each(AbortHandle::abort)
            }
            "close" => {
                let stream = self.stream_of(&args)?;
                stream.abort.abort();
                // If a read holds the lock, the abort ends that read, which then drops the items itself.
                stream.items.try_lock().into_iter().for_each(|mut items| *items = futures::stream::empty().boxed());
            }
            "answer" => {
                let Answer { id, status, headers, body, error } = typed(args)?;
                let headers = headers.into_iter().map(|(name, value)| (name.to_lowercase(), value)).collect();
                let fetched = Fetched { status, headers, body: body.0, url: String::new() };
                let to = lock(&self.answers).get_mut(id).and_then(Option::take);
                // The code that made the outbound request may have died or timed out.
                drop(to.map(|to| to.send(error.map_or(Ok(fetched), Err))));
            }
            _ => return Err(BAD_BODY.refuse(format!("there is no operation {operation}"))),
        }
        Ok(())
    }

    /// Parses a request. The endpoint is matched ignoring case, because clients capitalise names such as `URLInfo`
    /// differently.
    fn request(&self, args: Value) -> Result<Request> {
        let mut request: Request = typed(args)?;
        let service = self.client.world.program.services.get(super::client::built_in(&request.service));
        let mut endpoints = service.into_iter().flat_map(|service| service.endpoints());
        if let Some(found) =
            endpoints.find(|known| !known.internal && known.name.eq_ignore_ascii_case(&request.endpoint))
        {
            request.endpoint = found.name.into();
        }
        Ok(request)
    }

    /// Imports a user without a password, because hashing one would take longer than the rest of a test.
    async fn create_user(&self, args: Value) -> Result<Value> {
        let id = node_command::output::text(&args, "name");
        let email = args["email"].as_str().map_or_else(|| format!("{id}@example.com"), String::from).to_lowercase();
        let user = json!({ "id": id, "email": email, "verified": args["verified"] != false });
        let imported = self.client.ask("user.Import", json!({ "users": [user] })).await?;
        match &imported["results"][0] {
            result if result["status"] == "failed" => Err(BAD_BODY
                .refuse(format!("cannot create the user {id:?}: {}", node_command::output::text(result, "detail")))),
            result => Ok(json!({ "id": result["id"], "email": email })),
        }
    }

    async fn next_fetch(&self) -> Result<Value> {
        let (fetch, method, answer) = self.outbound.lock().await.next().await.expect("the channel is never closed");
        let mut answers = lock(&self.answers);
        answers.push(Some(answer));
        let (id, body) = (answers.len() - 1, Bytes(fetch.body));
        Ok(json!({ "id": id, "method": method, "url": fetch.url, "headers": fetch.headers, "body": body }))
    }

    async fn open(&self, request: Request) -> Result<Value> {
        let (items, abort) = abortable(self.client.open(request).await?);
        let world = self.client.world.clone();
        let note = move |item: &Result<Vec<u8>>| {
            item.iter()
                .for_each(|item| world.note(&format!("the test reads {}", quote(&String::from_utf8_lossy(item)))));
        };
        let mut streams = lock(&self.streams);
        streams.push(Arc::new(Stream { items: items.inspect(note).boxed().into(), abort }));
        Ok(json!({ "stream": streams.len() - 1 }))
    }

    fn stream_of(&self, args: &Value) -> Result<Arc<Stream>> {
        let found = args["stream"].as_u64().and_then(|at| lock(&self.streams).get(at as usize).cloned());
        found.ok_or_else(|| BAD_BODY.refuse("there is no such stream"))
    }
}

async fn read(stream: Arc<Stream>) -> Result<Value> {
    let mut items = stream.items.lock().await;
    match items.next().await.transpose()? {
        Some(item) => Ok(json!({ "item": parse(&String::from_utf8_lossy(&item))? })),
        None => {
            *items = futures::stream::empty().boxed();
            Ok(json!({ "done": true }))
        }
    }
}

fn typed<T: DeserializeOwned>(args: Value) -> Result<T> {
    serde_json::from_value(args).map_err(|why| BAD_BODY.refuse(why.to_string()))
}
