//! Sends an operation over HTTP or RPC, either once or with retries until it is answered.

use super::{Action, CallMode, Op, OpResult};
use crate::http::{Http, Lost, Reply};
use crate::{Node, wait};
use anyhow::{Context, Result, bail};
use client::{Client, Outcome};
use rand::Rng;
use rand::rngs::StdRng;
use serde_json::{Value, json};
use services::{cache, wallet};
use std::time::{Duration, Instant};
use wire::Source;

/// The time limit for a reply. A killed node restarts well within this time.
const ANSWER_WITHIN: Duration = Duration::from_secs(60);
/// The pause between attempts while a node is down.
const PAUSE: Duration = Duration::from_millis(5);

/// One load client's connections to a node's HTTP and RPC listeners.
#[derive(Clone)]
pub struct Listeners {
    pub client: Client,
    pub http: Http,
    /// The HTTP listeners of other nodes, which retries use.
    pub others: Vec<Http>,
    /// The number of the current era (a run of rounds that share wallets and counters). It is part of their names.
    pub era: u64,
}

pub fn wallet_id(era: u64, number: usize) -> String {
    format!("era{era}-w{number}")
}

pub fn counter_key(era: u64, number: usize) -> String {
    format!("era{era}-c{number}")
}

impl Listeners {
    /// Connects to a running node, with `era` set to 0.
    pub async fn of(node: &Node) -> Result<Listeners> {
        Ok(Listeners { client: node.client().await?, http: node.caller(), others: vec![], era: 0 })
    }

    /// Sends the operation in its [`CallMode`]. An operation with a request id is retried under that id until it gets a
    /// reply.
    pub async fn perform(&self, op: &Op) -> Result<OpResult> {
        let began = Instant::now();
        for turn in 0.. {
            let result = self.send_once(op, turn).await?;
            if matches!(result, OpResult::Done(_) | OpResult::Refused(_)) || !op.has_id() {
                return Ok(result);
            }
            if began.elapsed() > ANSWER_WITHIN {
                let retry = self.describe_retry(op, turn).await;
                bail!(
                    "{op:?} timed out after {ANSWER_WITHIN:?} and {turn} tries (last: {result:?}); a retry got {retry}"
                );
            }
            wait::pass(PAUSE).await;
        }
        unreachable!("the loop has no upper bound")
    }

    /// Sends the operation once more, and returns the full result for an error message.
    async fn describe_retry(&self, op: &Op, turn: usize) -> String {
        match op.mode {
            CallMode::Session | CallMode::RustId => {
                let client = self.client.with_request_id(&op.label).with_deadline(Duration::from_secs(5));
                format!("{:?}", self.call_with(op, &client).await)
            }
            _ => match self.reply(op, turn).await {
                Ok(reply) => reply.text(),
                Err(lost) => lost.to_string(),
            },
        }
    }

    async fn send_once(&self, op: &Op, turn: usize) -> Result<OpResult> {
        match op.mode {
            CallMode::Session => Ok(self.over_rpc(op, &self.client.with_deadline(Duration::from_secs(30))).await),
            CallMode::RustId => {
                let client = self.client.with_request_id(&op.label).with_deadline(Duration::from_secs(5));
                Ok(self.over_rpc(op, &client).await)
            }
            CallMode::HttpKey | CallMode::HttpBare => over_http(self.reply(op, turn).await),
            CallMode::HttpOutcome => match over_http(self.reply(op, turn).await)? {
                OpResult::Unknown => self.outcome(op).await,
                result => Ok(result),
            },
        }
    }

    /// Looks up the operation's final outcome, and fences its request id, so that an operation that has not run never
    /// will.
    async fn outcome(&self, op: &Op) -> Result<OpResult> {
        let began = Instant::now();
        let path = format!("/v1/_/outcome/{}?fence=1", op.label);
        for turn in 0.. {
            match self.listener(turn).get(&path).await {
                Ok(reply) if reply.code == 200 => return parse_outcome(&reply.json()?),
                _ if began.elapsed() > ANSWER_WITHIN => bail!("{}: the outcome lookup timed out", op.label),
                _ => wait::pass(PAUSE).await,
            }
        }
        unreachable!("the loop has no upper bound")
    }

    /// Chooses one of the listeners at random.
    pub fn any(&self, random: &mut StdRng) -> &Http {
        self.listener(random.random_range(0..=self.others.len()))
    }

    /// Returns the client's own listener first, and then the others in turn.
    fn listener(&self, turn: usize) -> &Http {
        match turn % (self.others.len() + 1) {
            0 => &self.http,
            other => &self.others[other - 1],
        }
    }

    async fn call_with(&self, op: &Op, client: &Client) -> Result<i64, client::Error> {
        let (reference, visible, idempotency_key) = (op.label.clone(), true, String::new());
        match op.action {
            Action::Credit { wallet, amount } => {
                let id = wallet_id(self.era, wallet);
                let request =
                    wallet::CreditRequest { id, amount, reference, visible, idempotency_key, ..Default::default() };
                client.call(request).await.map(|reply| reply.balance)
            }
            Action::Debit { wallet, amount } => {
                let id = wallet_id(self.era, wallet);
                let request =
                    wallet::DebitRequest { id, amount, reference, visible, idempotency_key, ..Default::default() };
                client.call(request).await.map(|reply| reply.balance)
            }
            Action::Increment { counter, by } => {
                let request =
                    cache::IncrementRequest { key: counter_key(self.era, counter), value: by, ..Default::default() };
                client.call(request).await.map(|reply| reply.value)
            }
        }
    }

    async fn over_rpc(&self, op: &Op, client: &Client) -> OpResult {
        match self.call_with(op, client).await {
            Ok(value) => OpResult::Done(value),
            Err(error) => match (error.answer(), error.outcome()) {
                (Some(answer), Outcome::Ran) if answer.source == Source::Service => {
                    OpResult::Refused(answer.reason.to_string())
                }
                (_, Outcome::NotRun) => OpResult::NotRun,
                _ => OpResult::Unknown,
            },
        }
    }

    /// Sends one request over HTTP. The operation's label is the request id, unless its [`CallMode`] uses no id.
    pub async fn reply(&self, op: &Op, turn: usize) -> Result<Reply, Lost> {
        let ((path, body), listener) = (op.request(self.era), self.listener(turn));
        match op.mode {
            CallMode::HttpBare => listener.call(path, &body).await,
            _ => listener.call_with_id(path, &body, &op.label).await,
        }
    }
}

impl Op {
    /// Returns the path and the body of the operation as an HTTP request.
    pub fn request(&self, era: u64) -> (&'static str, Value) {
        let (reference, visible) = (&self.label, true);
        match self.action {
            Action::Credit { wallet, amount } => {
                let id = wallet_id(era, wallet);
                ("/v1/wallet/Credit", json!({"id": id, "amount": amount, "reference": reference, "visible": visible}))
            }
            Action::Debit { wallet, amount } => {
                let id = wallet_id(era, wallet);
                ("/v1/wallet/Debit", json!({"id": id, "amount": amount, "reference": reference, "visible": visible}))
            }
            Action::Increment { counter, by } => {
                ("/v1/cache/Increment", json!({"key": counter_key(era, counter), "value": by}))
            }
        }
    }
}

/// Converts the result of an outcome lookup with a fence into an [`OpResult`].
fn parse_outcome(outcome: &Value) -> Result<OpResult> {
    let calls = outcome["calls"].as_array().map(Vec::as_slice).unwrap_or_default();
    match (outcome["state"].as_str(), outcome["definite"].as_bool(), calls) {
        (Some("not_seen"), Some(true), []) => Ok(OpResult::NotRun),
        (Some("done"), Some(true), [call]) if call["error"].is_null() => {
            let value = number(&call["reply"]["balance"]).or_else(|| number(&call["reply"]["value"]));
            value.map(OpResult::Done).with_context(|| format!("no balance or value in {outcome}"))
        }
        (Some("done"), Some(true), [call]) => {
            let reason = call["error"]["reason"].as_str().with_context(|| format!("no reason in {outcome}"))?;
            Ok(OpResult::Refused(reason.into()))
        }
        _ => bail!("unexpected result of an outcome lookup: {outcome}"),
    }
}

pub fn over_http(reply: Result<Reply, Lost>) -> Result<OpResult> {
    let reply = match reply {
        Ok(reply) => reply,
        Err(Lost::NotSent(_)) => return Ok(OpResult::NotRun),
        Err(Lost::Unknown(_)) => return Ok(OpResult::Unknown),
    };
    // A truncated reply counts as lost, but a complete one that is not JSON is a bug.
    let body = reply.json()?;
    if reply.code == 200 {
        return match number(&body["balance"]).or_else(|| number(&body["value"])) {
            Some(value) => Ok(OpResult::Done(value)),
            None => bail!("a reply without balance or value: {body}"),
        };
    }
    match (body["source"].as_str(), body["outcome"].as_str(), body["reason"].as_str()) {
        (Some("service"), Some("ran"), Some(reason)) => Ok(OpResult::Refused(reason.into())),
        (_, Some("not_run"), _) => Ok(OpResult::NotRun),
        (Some("cluster"), Some("unknown"), _) => Ok(OpResult::Unknown),
        _ => bail!("an error with an unexpected source or outcome: {body}"),
    }
}

/// 64-bit numbers are strings over HTTP.
pub fn number(value: &Value) -> Option<i64> {
    value.as_str().and_then(|text| text.parse().ok()).or_else(|| value.as_i64())
}
