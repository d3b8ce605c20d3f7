//! A loopback server that stands in for the shipping carrier. It counts each order's requests, and can stall them.

use anyhow::{Context, Result};
use bytes::Bytes;
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use hyper::{Request, Response};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tokio::net::TcpListener;
use tokio::task::JoinHandle;

/// A point at which the carrier can stall a workflow run: an order's id, and a request path without its leading slash.
type Gate = (String, String);

/// The mock carrier. Its server stops when this value is dropped.
pub struct Carrier {
    pub url: String,
    requests: Requests,
    server: JoinHandle<()>,
}

#[derive(Clone, Default)]
struct Requests(Arc<Mutex<Counts>>);

#[derive(Default)]
struct Counts {
    seen: BTreeMap<Gate, usize>,
    to_hold: BTreeSet<Gate>,
    held: usize,
}

/// A guard that counts a request as held (unanswered) until its connection is closed.
struct Held(Requests);

impl Carrier {
    pub async fn start() -> Result<Carrier> {
        let (listener, requests) = (TcpListener::bind("127.0.0.1:0").await?, Requests::default());
        let (url, shared) = (format!("http://{}", listener.local_addr()?), requests.clone());
        let server = tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let shared = shared.clone();
                let service = hyper::service::service_fn(move |request| answer(shared.clone(), request));
                let http = hyper::server::conn::http1::Builder::new();
                tokio::spawn(http.serve_connection(hyper_util::rt::TokioIo::new(stream), service));
            }
        });
        Ok(Carrier { url, requests, server })
    }

    /// Leaves the order's next request to this path unanswered.
    pub fn hold(&self, order: &str, path: &str) {
        self.requests.lock().to_hold.insert((order.into(), path.into()));
    }

    /// Returns the number of unanswered requests whose connections are open.
    pub fn held(&self) -> usize {
        self.requests.lock().held
    }

    /// Returns the number of all requests so far.
    pub fn total(&self) -> usize {
        self.requests.lock().seen.values().sum()
    }

    /// Returns the number of the order's requests to this path.
    pub fn seen(&self, order: &str, path: &str) -> usize {
        self.requests.lock().seen.get(&(order.into(), path.into())).copied().unwrap_or(0)
    }
}

impl Drop for Carrier {
    fn drop(&mut self) {
        self.server.abort();
    }
}

impl Requests {
    fn lock(&self) -> MutexGuard<'_, Counts> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn count(&self, gate: Gate) -> Option<Held> {
        let mut counts = self.lock();
        let is_held = counts.to_hold.remove(&gate);
        *counts.seen.entry(gate).or_default() += 1;
        counts.held += usize::from(is_held);
        is_held.then(|| Held(self.clone()))
    }
}

impl Drop for Held {
    fn drop(&mut self) {
        self.0.lock().held -= 1;
    }
}

async fn answer(requests: Requests, request: Request<Incoming>) -> Result<Response<Full<Bytes>>> {
    let path = request.uri().path().trim_start_matches('/').to_string();
    let body: Value = serde_json::from_slice(&request.into_body().collect().await?.to_bytes())?;
    let order = body["order"].as_str().context("the request has no order id")?;
    if let Some(_held) = requests.count((order.into(), path)) {
        std::future::pending::<()>().await;
    }
    Ok(Response::new(Full::new(json!({ "parcel": format!("parcel of {order}") }).to_string().into())))
}
