//! A loopback server that answers slowly, and counts its requests by their `Idempotency-Key`.

use anyhow::{Context, Result};
use bytes::Bytes;
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use hyper::{Request, Response};
use serde_json::Value;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::task::JoinHandle;

/// The server, which stops when this value is dropped.
pub struct SlowServer {
    pub url: String,
    shared: Arc<Shared>,
    server: JoinHandle<()>,
}

/// What the server has received.
#[derive(Clone, Debug, Default)]
pub struct Counts {
    pub seen: BTreeMap<String, usize>,
    /// The keys of the requests whose connections were closed before the answer.
    pub cut: Vec<String>,
    pub open: usize,
    pub open_max: usize,
}

struct Shared {
    counts: watch::Sender<Counts>,
    is_released: watch::Sender<bool>,
    delay: Duration,
    reply: fn(Value) -> Value,
}

/// Counts a request as open. It holds the request's key until that is answered.
struct Open(Arc<Shared>, Option<String>);

impl SlowServer {
    /// Each answer takes at least `delay`, and none is sent before [`SlowServer::release`].
    pub async fn start(delay: Duration, reply: fn(Value) -> Value) -> Result<SlowServer> {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let shared = Arc::new(Shared { counts: Default::default(), is_released: Default::default(), delay, reply });
        let (url, served) = (format!("http://{}/", listener.local_addr()?), shared.clone());
        let server = tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let served = served.clone();
                let service = hyper::service::service_fn(move |request| answer(served.clone(), request));
                let http = hyper::server::conn::http1::Builder::new();
                tokio::spawn(http.serve_connection(hyper_util::rt::TokioIo::new(stream), service));
            }
        });
        Ok(SlowServer { url, shared, server })
    }

    pub fn release(&self) {
        self.shared.is_released.send_replace(true);
    }

    pub fn counts(&self) -> Counts {
        self.shared.counts.borrow().clone()
    }

    /// Waits until at least `count` requests are unanswered.
    pub async fn until_open(&self, count: usize) -> Result<()> {
        let is_reached = || async { Ok((self.counts().open >= count).then_some(())) };
        let reached = crate::wait::until("requests", Duration::from_secs(120), is_reached).await;
        reached.with_context(|| format!("{} of {count} are open", self.counts().open))
    }
}

impl Drop for SlowServer {
    fn drop(&mut self) {
        self.server.abort();
    }
}

impl Drop for Open {
    fn drop(&mut self) {
        let key = self.1.take();
        self.0.counts.send_modify(|counts| {
            counts.open -= 1;
            counts.cut.extend(key);
        });
    }
}

async fn answer(shared: Arc<Shared>, request: Request<Incoming>) -> Result<Response<Full<Bytes>>> {
    let key = request.headers().get("idempotency-key").context("the request has no key")?.to_str()?.to_string();
    let body = serde_json::from_slice(&request.into_body().collect().await?.to_bytes()).unwrap_or_default();
    shared.counts.send_modify(|counts| {
        *counts.seen.entry(key.clone()).or_default() += 1;
        counts.open += 1;
        counts.open_max = counts.open_max.max(counts.open);
    });
    let mut open = Open(shared.clone(), Some(key));
    crate::wait::pass(shared.delay).await;
    shared.is_released.subscribe().wait_for(|is_released| *is_released).await?;
    open.1.take();
    Ok(Response::new(Full::new((shared.reply)(body).to_string().into())))
}
