//! One HTTP call with a known answer, which is repeated to measure the CPU time of its server.

use super::{Commons, Http};
use crate::processes::Process;
use anyhow::{Context, Result, ensure};
use futures::future::try_join_all;
use serde_json::Value;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

/// A server, and the token with which it is called.
#[derive(Clone, Copy)]
pub struct Server<'a> {
    pub process: &'a Process,
    pub at: SocketAddr,
    pub token: &'a str,
}

impl<'a> Server<'a> {
    pub fn of(ours: &'a Commons, token: &'a str) -> Server<'a> {
        Server { process: &ours.called().process, at: ours.called().http, token }
    }

    pub async fn connect(self) -> Result<Http> {
        Http::connect(self.at, self.token).await
    }
}

#[derive(Clone)]
pub struct Call {
    path: String,
    /// A call without a body is a `GET`.
    body: Option<String>,
    has_request_id: bool,
    /// A JSON pointer into the reply, and the value that must be there.
    answer: Option<(&'static str, Value)>,
}

impl Call {
    pub fn get(path: impl Into<String>) -> Call {
        Call { path: path.into(), body: None, has_request_id: false, answer: None }
    }

    pub fn post(path: impl Into<String>, body: &Value) -> Call {
        Call { body: Some(body.to_string()), ..Call::get(path) }
    }

    /// Gives each call a new request id, as the JavaScript client does.
    pub fn with_request_id(self) -> Call {
        Call { has_request_id: true, ..self }
    }

    pub fn expecting(self, pointer: &'static str, value: impl Into<Value>) -> Call {
        Call { answer: Some((pointer, value.into())), ..self }
    }

    /// Makes the call once, and returns its checked reply.
    pub async fn send(&self, http: &mut Http) -> Result<Value> {
        let path = &self.path;
        let reply = match &self.body {
            None => http.fetch(path).await,
            Some(body) if self.has_request_id => http.post_once(path, rand::random(), body).await,
            Some(body) => http.post(format_args!("{path}"), format_args!("{body}")).await,
        };
        let reply: Value = serde_json::from_slice(reply.with_context(|| path.clone())?)?;
        if let Some((pointer, value)) = &self.answer {
            ensure!(reply.pointer(pointer) == Some(value), "{path} should answer {value} at {pointer}: {reply}");
        }
        Ok(reply)
    }

    /// Repeats the call on each connection for `length`, after one call that warms the server up. Returns the
    /// milliseconds of CPU time that the server and its children use for a call.
    pub async fn cpu_ms(&self, server: Server<'_>, connections: usize, length: Duration) -> Result<f64> {
        self.send(&mut server.connect().await?).await?;
        let (began, before) = (Instant::now(), server.process.cpu_time());
        let caller = async |_| {
            let (mut http, mut calls) = (server.connect().await?, 0);
            while calls == 0 || began.elapsed() < length {
                self.send(&mut http).await?;
                calls += 1;
            }
            anyhow::Ok(calls)
        };
        let calls: u32 = try_join_all((0..connections).map(caller)).await?.into_iter().sum();
        Ok(server.process.cpu_ms_since(before) / f64::from(calls))
    }
}
