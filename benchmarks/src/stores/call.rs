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
    body: Option<Value>,
    has_request_id: bool,
    /// The list that is collected from all pages, if the call follows its cursor.
    list: Option<&'static str>,
    /// A JSON pointer into the reply, and the value that must be there.
    answer: Option<(&'static str, Value)>,
}

impl Call {
    pub fn get(path: impl Into<String>) -> Call {
        Call { path: path.into(), body: None, has_request_id: false, list: None, answer: None }
    }

    pub fn post(path: impl Into<String>, body: &Value) -> Call {
        Call { body: Some(body.clone()), ..Call::get(path) }
    }

    /// Gives each call a new request id, as the JavaScript client does.
    pub fn with_request_id(self) -> Call {
        Call { has_request_id: true, ..self }
    }

    /// Follows the cursor to its end. The reply is then the field `list` of all pages together.
    pub fn through_pages(self, list: &'static str) -> Call {
        Call { list: Some(list), ..self }
    }

    pub fn expecting(self, pointer: &'static str, value: impl Into<Value>) -> Call {
        Call { answer: Some((pointer, value.into())), ..self }
    }

    /// Makes the call once, and returns its checked reply.
    pub async fn send(&self, http: &mut Http) -> Result<Value> {
        let reply = match self.list {
            Some(list) => self.collect(http, list).await?,
            None => self.exchange(http, self.body.as_ref()).await?,
        };
        if let Some((pointer, value)) = &self.answer {
            ensure!(reply.pointer(pointer) == Some(value), "{} should answer {value} at {pointer}: {reply}", self.path);
        }
        Ok(reply)
    }

    async fn collect(&self, http: &mut Http, list: &str) -> Result<Value> {
        let (mut body, mut items) = (self.body.clone().unwrap_or_default(), vec![]);
        while body["cursor"] != "" {
            let mut page = self.exchange(http, Some(&body)).await?;
            items.append(page[list].as_array_mut().context("the page has no such list")?);
            body["cursor"] = page["cursor"].as_str().context("the page has no cursor")?.into();
        }
        Ok(items.into())
    }

    async fn exchange(&self, http: &mut Http, body: Option<&Value>) -> Result<Value> {
        let path = &self.path;
        let reply = match body {
            None => http.fetch(path).await,
            Some(body) if self.has_request_id => http.post_once(path, rand::random(), &body.to_string()).await,
            Some(body) => http.post(format_args!("{path}"), format_args!("{body}")).await,
        };
        Ok(serde_json::from_slice(reply.with_context(|| path.clone())?)?)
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
