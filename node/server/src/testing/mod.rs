//! Test fixtures: an ingress in front of a scripted runtime, and the [`demo`] service that it offers.
//!
//! Everything that a unit test can reach is compiled a second time. Tests that start a whole node are therefore in
//! `node-cli`, which links the library that is already built.

mod demo;

pub use demo::*;

use crate::accounts::Access;
use crate::accounts::private::{SnapshotRequest, SnapshotResponse};
use crate::ingress::{Catalogue, Identity, IngressState};
use crate::limiter::AdmissionLimiter;
use crate::status::Status;
use actors::call::{Answer, Call, Dispatch, Pending};
use bytes::Bytes;
use sdk::runtime::pipe;
use serde_json::{Value, json};
use std::sync::{Arc, Mutex};
use wire::Error;
use wire::ids::{ClusterId, NodeId};
use wire::rpc::RequestId;

/// What the fake runtime does with a call.
pub enum Reaction {
    Reply(Value),
    Fail(Error),
    /// Streams these items and then ends with the given result. With `None` the stream stays open.
    Items(Vec<Value>, Option<Result<(), Error>>),
    /// Replies with the value that the test sends on this channel, and waits until then.
    Later(tokio::sync::oneshot::Receiver<Value>),
    Panic,
}

/// A call as the fake runtime saw it.
#[derive(Clone, Debug)]
pub struct Seen {
    pub endpoint: &'static str,
    pub account: String,
    pub request_id: RequestId,
    pub body: Value,
}

type React = dyn Fn(&Seen) -> Reaction + Send + Sync;

pub struct Fake {
    react: Box<React>,
    seen: Mutex<Vec<Seen>>,
}

impl Fake {
    pub fn new(react: impl Fn(&Seen) -> Reaction + Send + Sync + 'static) -> Arc<Fake> {
        Arc::new(Fake { react: Box::new(react), seen: Mutex::default() })
    }

    /// Returns a fake runtime that replies with the request's amount as the balance.
    pub fn echo() -> Arc<Fake> {
        Fake::new(|seen| Reaction::Reply(credited(seen.body["amount"].as_i64().unwrap_or_default())))
    }

    pub fn seen(&self) -> Vec<Seen> {
        self.seen.lock().unwrap().clone()
    }
}

pub fn credited(balance: i64) -> Value {
    json!({"balance": balance, "note": "", "part": null})
}

impl Dispatch for Fake {
    fn call(&self, call: Call) -> Pending {
        let endpoint = call.endpoint;
        // The fake marks every query that allows stale rows as stale, as if it had read only its local rows.
        let stale = call.stale_ok && endpoint.kind == wire::Kind::Query;
        let seen = Seen {
            endpoint: endpoint.name,
            account: call.account.to_string(),
            request_id: call.request_id,
            body: (endpoint.request_to_json)(&call.body).expect("listeners dispatch only valid requests"),
        };
        self.seen.lock().unwrap().push(seen.clone());
        let encode = endpoint.response_from_json;
        let encode = move |value: Value| Bytes::from(encode(value).expect("the reply fits the response type"));
        match (self.react)(&seen) {
            Reaction::Reply(value) if stale => Box::pin(async move { Ok(Answer::Stale(encode(value))) }),
            Reaction::Reply(value) => Box::pin(async move { Ok(Answer::Reply(encode(value))) }),
            Reaction::Fail(error) => Box::pin(async move { Err(error) }),
            Reaction::Panic => panic!("the test asked for this panic"),
            Reaction::Later(told) => Box::pin(async move {
                match told.await {
                    Ok(value) => Ok(Answer::Reply(encode(value))),
                    Err(_) => std::future::pending().await,
                }
            }),
            Reaction::Items(values, end) => {
                let (out, mut items) = pipe(1);
                tokio::spawn(async move {
                    if end.is_none() {
                        out.live();
                    }
                    for value in values {
                        if out.send(Ok(encode(value))).await.is_err() {
                            return;
                        }
                    }
                    match end {
                        Some(Ok(())) => {}
                        Some(Err(error)) => drop(out.send(Err(error)).await),
                        None => out.closed().await,
                    }
                });
                Box::pin(async move { items.begun().await.map(|()| Answer::Items(items)) })
            }
        }
    }
}

struct Ready;

impl Status for Ready {
    fn status(&self) -> Value {
        json!({"nodes": []})
    }
    fn ready(&self) -> Result<(), String> {
        Ok(())
    }
}

/// A registry in which every account exists.
pub struct Registry;

impl Dispatch for Registry {
    fn call(&self, call: Call) -> Pending {
        let mut snapshot = SnapshotResponse::default();
        if let Ok(asked) = wire::endpoint::decode::<SnapshotRequest>(&call.body) {
            snapshot.account.account = asked.account;
        }
        let told = wire::endpoint::encode(&snapshot);
        Box::pin(std::future::ready(told.map(|told| Answer::Reply(told.into()))))
    }
}

pub const TOKEN: &str = "cmn_0123456789abcdef";

pub fn identity() -> Identity {
    Identity { cluster: ClusterId([7; 16]), node: NodeId(1) }
}

/// Builds an ingress that requires a token. A test changes it in `edit`.
pub fn ingress(dispatch: Arc<Fake>, edit: impl FnOnce(&mut IngressState)) -> Arc<IngressState> {
    let mut ingress = IngressState {
        identity: identity(),
        catalogue: Catalogue::new(&services()),
        access: Access::with_token(TOKEN, "local"),
        gate: AdmissionLimiter::usual(),
        dispatch,
        status: Arc::new(Ready),
        calls: Arc::default(),
        mcp: vec![],
    };
    edit(&mut ingress);
    Arc::new(ingress)
}
