//! `account.RecentCalls` and `account.ReadTrace`, which collect an account's part of the request log from all nodes.
//!
//! `accounts::interceptor` has already checked that the caller may see the account of a request.

use super::spans::{no_such_trace, parse_id, wall_time};
use super::{ANSWER_WITHIN, Observer, Question, json, page};
use crate::accounts::api::{
    CallMinute, ReadTraceRequest, ReadTraceResponse, RecentCall, RecentCallsRequest, RecentCallsResponse, TraceLine,
    TraceSpan,
};
use crate::accounts::scope;
use crate::status::NodeStatus;
use actors::env::{Env, SystemEnv};
use actors::requests::{Field, Minute, Record};
use actors::router::Router;
use cluster::member::kind;
use sdk::hex;
use sdk::trace::Kind;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::time::{MissedTickBehavior, interval};
use wire::{Error, Rfc3339};

const MINUTE_NS: i64 = 60_000_000_000;
const ANNOUNCED_EVERY: Duration = Duration::from_millis(200);
const EXPIRED_EVERY: Duration = Duration::from_secs(60);

pub(super) fn current_minute() -> i64 {
    SystemEnv.wall_ns() / MINUTE_NS
}

/// Returns whether a call is ordinary work of the CLI or the console, which often ask for what does not exist.
/// Any token can claim to be a tool, so a call that it was not allowed to make is never ordinary.
pub(super) fn is_routine_of_tool(record: &Record) -> bool {
    !matches!(record.code, 401 | 403 | 500..) && !record.get(Field::Tool).is_empty()
}

/// Tells the other nodes which traces to keep, and drops old ones, in an endless loop.
pub(super) async fn maintain(router: Router, status: Arc<NodeStatus>) {
    let (tracer, mut pace, mut expiry) = (router.tracer(), interval(ANNOUNCED_EVERY), interval(EXPIRED_EVERY));
    pace.set_missed_tick_behavior(MissedTickBehavior::Delay);
    expiry.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        tokio::select! {
            biased;
            _ = expiry.tick() => tracer.requests.expire(Instant::now(), current_minute()),
            () = tracer.requests.marked.notified() => {}
        }
        pace.tick().await;
        let (marks, meta) = (tracer.requests.take_marks(), router.meta());
        if marks.is_empty() || meta.nodes.len() < 2 {
            continue;
        }
        let question = json(&Question::Keep(marks));
        for node in meta.nodes.iter().map(|row| row.node).filter(|node| *node != status.node) {
            let (network, question) = (status.network.clone(), question.clone());
            tokio::spawn(
                async move { network.call(node, kind::OBSERVE, question, Instant::now() + ANSWER_WITHIN).await },
            );
        }
    }
}

impl Observer {
    pub(crate) async fn calls_of_account(&self, asked: RecentCallsRequest) -> RecentCallsResponse {
        let question = Question::RecentCalls(asked.clone());
        let minutes = async { if asked.minutes { self.minutes(&asked.account).await } else { vec![] } };
        let ((mut calls, unreachable), minutes) =
            futures::future::join(self.ask::<RecentCall>(self.nodes(), &question), minutes).await;
        if let Some(by_id) = self.with_ids(&asked).await {
            calls.extend(self.ask::<RecentCall>(self.nodes(), &Question::RecentCalls(by_id)).await.0);
        }
        calls.sort_by_key(|call| Reverse(call.at));
        calls.truncate(page(asked.limit));
        let targets = calls.iter_mut().map(|call| &mut call.target).collect();
        self.name_targets(&asked.account, targets).await;
        RecentCallsResponse { calls, unreachable, minutes }
    }

    async fn minutes(&self, account: &str) -> Vec<CallMinute> {
        let (parts, _) = self.ask::<Minute>(self.nodes(), &Question::Minutes(account.into())).await;
        let mut sums = BTreeMap::new();
        for part in parts.iter().filter(|part| part.number + Minute::KEPT > current_minute()) {
            sums.entry(part.number).or_insert_with(|| Minute::new(part.number)).add(part);
        }
        let shown = |sum: Minute| {
            let [p50_us, p95_us, p99_us] = [50, 95, 99].map(|percent| sum.percentile_us(percent));
            let Minute { number, calls, refused, failed, .. } = sum;
            CallMinute { at: Rfc3339(number * MINUTE_NS), calls, refused, failed, p50_us, p95_us, p99_us }
        };
        sums.into_values().map(shown).collect()
    }

    pub(crate) async fn trace_of_account(&self, asked: ReadTraceRequest) -> Result<ReadTraceResponse, Error> {
        let question = Question::AccountTrace(asked.account.clone(), parse_id(&asked.id)?);
        let (parts, unreachable) = self.ask::<ReadTraceResponse>(self.nodes(), &question).await;
        let truncated = parts.iter().any(|part| part.truncated);
        let mut spans: Vec<TraceSpan> = parts.into_iter().flat_map(|part| part.spans).collect();
        if spans.is_empty() {
            return Err(no_such_trace(&asked.id, &unreachable));
        }
        spans.sort_by_key(|span| span.at);
        let targets = spans.iter_mut().map(|span| &mut span.target).collect();
        self.name_targets(&asked.account, targets).await;
        spans.iter_mut().filter(|span| span.kind == "code").for_each(|span| span.name.clone_from(&span.target));
        let (held, mut missing) = (asked.by.unwrap_or_default().scopes, BTreeSet::new());
        for span in spans.iter_mut().filter(|span| !span.logs.is_empty() || !span.key.is_empty()) {
            let service = span.target.split(':').next().unwrap_or_default();
            let enough = match service.contains('.') {
                true => vec![scope::PACKAGE.to_string()],
                false => vec![format!("{service}:Logs"), format!("{service}:{}", scope::VIEW)],
            };
            if enough.iter().all(|wanted| scope::need(&held, wanted).is_err()) {
                missing.insert(enough[0].clone());
                (span.logs, span.key) = Default::default();
            }
        }
        Ok(ReadTraceResponse { spans, unreachable, truncated, missing_scopes: missing.into_iter().collect() })
    }

    /// Returns this node's calls that match a request, in no particular order.
    pub(super) fn own_calls(&self, asked: &RecentCallsRequest) -> Vec<RecentCall> {
        let (time, shortest) = (wall_time(), Duration::from_millis(asked.min_duration_ms.unsigned_abs()));
        let target = asked.target.split_once(':');
        let wanted = |record: &Record, has_failed: &dyn Fn() -> bool| {
            (record.is_root || record.kind == Kind::Call && !asked.requests)
                && record.took >= shortest
                && !(asked.hide_tools && is_routine_of_tool(record) && !has_failed())
                && (asked.code == 0 || asked.code == i32::from(record.code))
                && (asked.service.is_empty()
                    || asked.service == record.service_name()
                    || asked.service == record.get(Field::Installation))
                && asked.since.is_none_or(|since| time(record.began + record.took) >= since)
                && (asked.user.is_empty() || asked.user == record.get(Field::User))
                && (asked.target.is_empty() || target == Some((&*record.service_name(), record.get(Field::Target))))
                && (asked.path.is_empty() || record.get(Field::Path).starts_with(&asked.path))
                && (!asked.failed || record.code >= 400 || asked.requests && has_failed())
        };
        let shown = |(record, has_failed): (Record, bool)| RecentCall {
            at: time(record.began),
            endpoint: endpoint(&record),
            code: record.code.into(),
            reason: record.get(Field::Reason).into(),
            duration_us: record.took.as_micros() as u64,
            token: record.get(Field::Token).into(),
            user: record.get(Field::User).into(),
            node: self.status.node.0,
            rule: record.get(Field::Rule).into(),
            table: record.get(Field::Table).into(),
            id: hex(&record.context.trace),
            span: hex(&record.context.span),
            target: record.target(),
            method: record.get(Field::Method).into(),
            path: record.get(Field::Path).into(),
            rows: record.rows.into(),
            nested: !record.is_root,
            caused_failure: has_failed && record.is_root && record.code < 500,
        };
        self.calls.tracer.requests.newest(&asked.account, page(asked.limit), wanted).into_iter().map(shown).collect()
    }

    /// Returns this node's part of an account's trace.
    pub(super) fn own_trace(&self, account: &str, id: [u8; 16]) -> ReadTraceResponse {
        let ((records, truncated), time) = (self.calls.tracer.requests.trace(account, id), wall_time());
        let shown = |record: Record| TraceSpan {
            span: hex(&record.context.span),
            parent: actors::trace::logged_parent(&record).map(|parent| hex(&parent)).unwrap_or_default(),
            node: self.status.node.0,
            kind: record.kind_name().into(),
            name: match record.kind {
                Kind::Request | Kind::Call => endpoint(&record),
                Kind::Code => record.target(),
                Kind::Workflow => record.get(Field::Target).into(),
                _ => record.get(Field::Name).into(),
            },
            at: time(record.began),
            duration_us: record.took.as_micros() as u64,
            code: record.code.into(),
            reason: record.get(Field::Reason).into(),
            target: record.target(),
            key: record.get(Field::Key).into(),
            method: record.get(Field::Method).into(),
            path: record.get(Field::Path).into(),
            token: record.get(Field::Token).into(),
            user: record.get(Field::User).into(),
            table: record.get(Field::Table).into(),
            rule: record.get(Field::Rule).into(),
            rows: record.rows.into(),
            logs: record.logs.into_iter().map(|(level, text)| TraceLine { level, text }).collect(),
        };
        ReadTraceResponse::default().spans(records.into_iter().map(shown).collect()).truncated(truncated)
    }
}

fn endpoint(record: &Record) -> String {
    if record.endpoint.is_empty() { String::new() } else { actors::trace::name_of(record).into_owned() }
}
