//! Turns a guest's request into a fetch, and watches the fetches of one run while they wait for connections.

use crate::http::{DEPTH_HEADER, Header, HttpRequest};
use futures::StreamExt;
use futures::future::{BoxFuture, Either, select};
use sdk::fetch::{FetchOptions, Method, OUTBOUND_BUSY, Policy, QueueObserver, Redirects, Streamed};
use sdk::{Cx, Fetch, Result, Time};
use std::future::poll_fn;
use std::pin::pin;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::task::Poll;
use std::time::Duration;
use wire::Outcome;

/// The HTTP client decides these headers itself. A guest includes them when it forwards a request that it received.
const IGNORED_HEADERS: [&str; 8] =
    ["connection", "content-length", "expect", "host", "keep-alive", "te", "transfer-encoding", DEPTH_HEADER];
const ALL_IN_USE: &str = "all connections were in use (see outbound.script_connections)";
/// How often a fetch that waits for a connection checks whether it should give up.
const CHECKED_EVERY: Duration = Duration::from_millis(250);
/// A body counts as unread when the guest has not asked for its next piece for this long.
const UNREAD_AFTER: Duration = Duration::from_secs(1);

/// Returns the fetch for a guest's request. The caller sets its limits.
pub fn fetch_of(request: HttpRequest, follows_redirects: bool) -> (Fetch, FetchOptions) {
    use Method::{Delete, Get, Head, Options, Patch, Post, Put};
    let method = [Get, Head, Post, Put, Patch, Delete, Options].into_iter().find(|m| m.name() == request.method);
    let mut options =
        FetchOptions::default().redirects(if follows_redirects { Redirects::Follow } else { Redirects::Return });
    options.policy = Policy::Script;
    options.other_method = method.is_none().then_some(request.method);
    let mut headers: Vec<_> =
        request.headers.into_iter().filter(is_sent).map(|header| (header.name, header.value)).collect();
    if !headers.iter().any(|(name, _)| name == "accept") {
        headers.push(("accept".into(), "*/*".into()));
    }
    (
        Fetch { method: method.unwrap_or(Put), url: request.url, headers, body: request.body.0, ..Fetch::default() },
        options,
    )
}

fn is_sent(header: &Header) -> bool {
    let is_decoded =
        |coding: &str| matches!(coding.split(';').next().map(str::trim), Some("gzip" | "deflate" | "identity"));
    match header.name.as_str() {
        "accept-encoding" => header.value.split(',').all(is_decoded),
        name => !IGNORED_HEADERS.contains(&name),
    }
}

/// The connections that one run holds or waits for.
#[derive(Default)]
pub struct Connections {
    waits: Arc<Mutex<Waits>>,
    /// For each open response, the time at which the guest got its last piece, or `None` while it waits for the next.
    bodies: Mutex<Vec<Weak<Mutex<Option<Time>>>>>,
}

#[derive(Default)]
struct Waits {
    count: usize,
    /// When `count` last changed, unless it is zero.
    since: Option<Time>,
    earlier: Duration,
}

impl Waits {
    fn total(&self, now: Time) -> Duration {
        self.earlier + self.since.map_or(Duration::ZERO, |since| since.until(now))
    }

    fn note(&mut self, has_begun: bool, now: Time) {
        self.earlier = self.total(now);
        self.count = if has_begun { self.count + 1 } else { self.count - 1 };
        self.since = (self.count > 0).then_some(now);
    }
}

impl Connections {
    /// Returns for how long at least one fetch has waited for a connection.
    pub fn time_waited(&self, now: Time) -> Duration {
        lock(&self.waits).total(now)
    }

    /// Adds the wait for connections to the error of a run that has reached its time limit.
    pub fn explain(&self, why: &mut String, now: Time) {
        let waited = self.time_waited(now);
        if waited >= CHECKED_EVERY {
            *why += &format!("; fetch waited for {:.1} s, because {ALL_IN_USE}", waited.as_secs_f64());
        }
    }

    /// Starts a fetch with `send`. It stops waiting for a connection if the run holds an unread response, because runs
    /// could then wait for each other forever.
    pub async fn open<'a>(
        &self,
        cx: &Cx,
        mut options: FetchOptions,
        send: impl FnOnce(FetchOptions) -> BoxFuture<'a, Result<Streamed>>,
    ) -> Result<Streamed> {
        // This counts the beginnings and ends of the fetch's waits. Each redirect can add a wait.
        let changes = Arc::new(AtomicU32::new(0));
        let (waits, node, counter) = (self.waits.clone(), cx.node_context().clone(), changes.clone());
        options.on_queue = Some(QueueObserver(Arc::new(move |has_begun| {
            counter.fetch_add(1, Ordering::Relaxed);
            lock(&waits).note(has_begun, node.now());
        })));
        let is_waiting = || changes.load(Ordering::Relaxed) % 2 == 1;
        let (mut opening, mut may_be_sent) = (send(options), false);
        loop {
            let check = async {
                // Only a poll of `opening` begins a wait, and `select` polls this right afterwards.
                poll_fn(|_| {
                    may_be_sent |= !is_waiting();
                    if is_waiting() { Poll::Ready(()) } else { Poll::Pending }
                })
                .await;
                cx.sleep(CHECKED_EVERY).await;
            };
            if let Either::Left((opened, _)) = select(&mut opening, pin!(check)).await {
                return opened.map(|opened| self.track(cx, opened));
            }
            if !is_waiting() || !self.has_unread_body(cx.node_context().now()) {
                continue;
            }
            let outcome =
                if may_be_sent || changes.load(Ordering::Relaxed) > 1 { Outcome::Unknown } else { Outcome::NotRun };
            let detail = format!("{ALL_IN_USE}: read or cancel the bodies of earlier responses");
            return Err(OUTBOUND_BUSY.refuse(detail).with_outcome(outcome));
        }
    }

    fn track(&self, cx: &Cx, mut opened: Streamed) -> Streamed {
        let (node, mut body) = (cx.node_context().clone(), opened.body);
        let last_read = Arc::new(Mutex::new(Some(node.now())));
        lock(&self.bodies).push(Arc::downgrade(&last_read));
        let next = move |waker: &mut std::task::Context<'_>| {
            let piece = body.poll_next_unpin(waker);
            *lock(&last_read) = piece.is_ready().then(|| node.now());
            piece
        };
        opened.body = futures::stream::poll_fn(next).boxed();
        opened
    }

    fn has_unread_body(&self, now: Time) -> bool {
        let bodies = lock(&self.bodies);
        bodies
            .iter()
            .filter_map(Weak::upgrade)
            .filter_map(|body| *lock(&body))
            .any(|read| read.until(now) >= UNREAD_AFTER)
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
