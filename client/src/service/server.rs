//! The loop of a worker: it reads calls from `package.Serve`, runs their handlers and answers with `package.Reply`.

use super::caller::{Endpoint, Service, from_object, to_object};
use super::handler::{Call, Failure, User};
use crate::{Client, Error, Items};
use futures::FutureExt;
use futures::future::{BoxFuture, Fuse, FusedFuture};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::{timeout, timeout_at};
use wire::{Outcome, Reason};

const RETRY_PAUSE: Duration = Duration::from_millis(250);
/// A stream counts as broken when three heartbeats are missing.
const SILENCE_MAX: Duration = Duration::from_secs(15);
/// The account is being restored, or the installation has been removed and may be pushed again.
const SUSPENDED: Reason = Reason::forbidden("account_suspended");

type Handler = Arc<dyn Fn(Value, Call) -> BoxFuture<'static, Result<Value, Failure>> + Send + Sync>;

/// A worker for a package with `workers = true`. Add its handlers, and await it to run it.
///
/// It keeps reconnecting without a time limit, and fails only if the cluster rejects its requests. If it is dropped or
/// its process is killed, the callers of its unfinished calls retry them at other workers.
#[must_use = "a worker runs only when it is awaited"]
pub struct Server {
    service: Service,
    handlers: BTreeMap<&'static str, Handler>,
    concurrency: usize,
    label: String,
    on_ready: Option<Box<dyn FnOnce() + Send>>,
    stop: Fuse<BoxFuture<'static, ()>>,
    running: JoinSet<()>,
}

/// A call, or a heartbeat if it names no endpoint.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Item {
    ticket: String,
    id: String,
    endpoint: String,
    request: Value,
    user: Option<User>,
    time_ms: u64,
}

impl Service {
    /// Returns a worker that serves this installation in this process. Copies of the program share the calls. Its token
    /// needs the scope `NAME:serve`.
    pub fn serve(&self) -> Server {
        Server {
            service: self.client.plain().service(&self.name),
            handlers: BTreeMap::new(),
            concurrency: 32,
            label: format!("rust, pid {}", std::process::id()),
            on_ready: None,
            stop: std::future::pending().boxed().fuse(),
            running: JoinSet::new(),
        }
    }
}

impl Server {
    /// Sets the handler of the endpoint `E`. Each call runs in a task of its own, and a panic fails only that call.
    pub fn handle<E, F>(mut self, handler: impl Fn(E, Call) -> F + Send + Sync + 'static) -> Server
    where
        E: Endpoint<Reply: Serialize> + DeserializeOwned,
        F: Future<Output = Result<E::Reply, Failure>> + Send + 'static,
    {
        let untyped = move |request: Value, call| {
            let running = from_object(&request).map(|request| handler(request, call));
            async move {
                let running = running.map_err(|why| format!("the worker cannot read the request: {why}"))?;
                Ok(to_object(running.await?).map_err(|why| format!("the reply does not encode: {why}"))?)
            }
            .boxed()
        };
        self.handlers.insert(E::NAME, Arc::new(untyped));
        self
    }

    /// Sets how many calls this worker handles at once, up to 1,024. The default is 32. If the handlers are CPU-bound,
    /// use about the number of cores, so that no call waits here while another worker is idle.
    pub fn concurrency(self, calls: usize) -> Server {
        Server { concurrency: calls, ..self }
    }

    /// Sets the text under which `commons describe` shows this worker.
    pub fn label(self, label: impl Into<String>) -> Server {
        Server { label: label.into(), ..self }
    }

    /// Calls `ready` when the worker is first registered. From then on, the worker that it replaces can be stopped.
    pub fn on_ready(self, ready: impl FnOnce() + Send + 'static) -> Server {
        Server { on_ready: Some(Box::new(ready)), ..self }
    }

    /// Makes the worker take no new calls once `stop` has completed, finish the others, and return.
    pub fn until(self, stop: impl Future<Output = ()> + Send + 'static) -> Server {
        Server { stop: stop.boxed().fuse(), ..self }
    }

    async fn run(mut self) -> Result<(), Error> {
        let result = loop {
            match self.serve_stream().await {
                Err(error) if !may_pass(&error) => break Err(error),
                _ if self.stop.is_terminated() => break Ok(()),
                Err(error) => tracing::debug!(%error, "the worker reconnects"),
                Ok(()) => {}
            }
            if timeout(RETRY_PAUSE, &mut self.stop).await.is_ok() {
                break Ok(());
            }
        };
        while self.running.join_next().await.is_some() {}
        result
    }

    /// Opens one stream, and starts its calls until it ends.
    async fn serve_stream(&mut self) -> Result<(), Error> {
        let Service { client, name } = self.service.clone();
        let endpoints = Vec::from_iter(self.handlers.keys());
        let request =
            json!({"name": name, "endpoints": endpoints, "concurrency": self.concurrency, "label": self.label});
        let mut items = tokio::select! {
            biased;
            () = &mut self.stop => return Ok(()),
            opened = client.stream_json("package", "Serve", &request) => opened?,
        };
        let Some(heartbeat) = next(&mut items).await? else { return Ok(()) };
        if let Some(ready) = self.on_ready.take() {
            ready();
        }
        let (stream, mut failures) = mpsc::channel(1);
        let replier = Replier { client, stream };
        loop {
            tokio::select! {
                biased;
                () = &mut self.stop, if !self.stop.is_terminated() => {
                    self.running.spawn(replier.clone().send(heartbeat.ticket.clone(), json!({"drain": true})));
                }
                Some(error) = failures.recv() => return Err(error),
                item = next(&mut items) => match item? {
                    Some(item) => self.start(item, &replier),
                    None => return Ok(()),
                },
            }
        }
    }

    fn start(&mut self, item: Item, replier: &Replier) {
        while self.running.try_join_next().is_some() {}
        let Some(handler) = self.handlers.get(item.endpoint.as_str()).cloned() else { return };
        let Item { ticket, id, endpoint, request, user, time_ms } = item;
        let deadline = Instant::now() + Duration::from_millis(time_ms);
        let call = Call { id, user, deadline, service: self.service.clone() };
        let replier = replier.clone();
        self.running.spawn(async move {
            let handling = AssertUnwindSafe(async move { handler(request, call).await }).catch_unwind();
            let result = match timeout_at(deadline.into(), handling).await {
                Ok(Ok(result)) => result,
                Ok(Err(_)) => Err(Failure::exception("the handler panicked")),
                Err(_) => Err(Failure::exception("the handler did not finish in time")),
            };
            let answer = result.map_or_else(Failure::into_answer, |response| json!({"response": response}));
            if let Some(why) = answer["crash"].as_str() {
                tracing::warn!(endpoint, why, "a handler failed");
            }
            replier.send(ticket, answer).await;
        });
    }
}

impl IntoFuture for Server {
    type Output = Result<(), Error>;
    type IntoFuture = BoxFuture<'static, Self::Output>;

    fn into_future(self) -> Self::IntoFuture {
        Box::pin(self.run())
    }
}

async fn next(items: &mut Items<Value>) -> Result<Option<Item>, Error> {
    let silent = |_| Error::TimedOut { after: SILENCE_MAX, outcome: Outcome::Unknown };
    let item = timeout(SILENCE_MAX, items.next()).await.map_err(silent)?.transpose()?;
    item.map(serde_json::from_value).transpose().map_err(|why| Error::Unreadable(why.to_string()))
}

/// Sends the answers to the calls of one stream.
#[derive(Clone)]
struct Replier {
    client: Client,
    /// It is closed when the stream has ended. Sending an error ends the stream.
    stream: mpsc::Sender<Error>,
}

impl Replier {
    async fn send(self, ticket: String, answer: Value) {
        let Err(error) = self.deliver(&ticket, answer).await else { return };
        tracing::warn!(%error, "the node has refused a handler's answer");
        // Only an answer frees the call's slot.
        if let Err(error) = self.deliver(&ticket, Failure::exception(error).into_answer()).await {
            let _ = self.stream.try_send(error);
        }
    }

    /// Repeats a reply until it has arrived, it is refused, or the stream has ended.
    async fn deliver(&self, ticket: &str, mut answer: Value) -> Result<(), Error> {
        answer["ticket"] = ticket.into();
        loop {
            let sent = tokio::select! {
                biased;
                () = self.stream.closed() => return Ok(()),
                sent = self.client.read_json("package", "Reply", &answer) => sent,
            };
            match sent {
                // tidy: sleep because the cluster needs time to recover
                Err(error) if may_pass(&error) => tokio::time::sleep(RETRY_PAUSE).await,
                sent => return sent.map(drop),
            }
        }
    }
}

fn may_pass(error: &Error) -> bool {
    let is_temporary = |answer: &wire::Error| matches!(answer.code, 408 | 429 | 500..) || answer.is(&SUSPENDED);
    crate::worker::is_temporary(error) || error.answer().is_some_and(is_temporary)
}
