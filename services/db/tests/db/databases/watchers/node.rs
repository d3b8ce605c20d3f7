//! A simulated node, which runs many streams on the rows of one sandbox. A stream runs only when it has been woken.

use super::*;
use bytes::Bytes;
use futures::future::{BoxFuture, poll_fn};
use futures::task::{ArcWake, waker};
use sdk::runtime::{Caller, NodeServices, RawItems, Run, Subscription, pipe};
use sdk::{Cx, Endpoint, NodeContext, Resources};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed};
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll};
use wire::endpoint::{decode, encode};

#[derive(Clone)]
pub struct Node {
    sandbox: Sandbox,
    service: Arc<sdk::Service>,
    /// Whether changes have their fingerprints. Without them, the index gives every change to every watcher.
    is_indexed: bool,
    resources: Resources,
    waiting: Arc<Mutex<Vec<futures::channel::oneshot::Sender<()>>>>,
    calls: Arc<AtomicUsize>,
}

struct IsWoken(AtomicBool);

impl ArcWake for IsWoken {
    fn wake_by_ref(flag: &Arc<IsWoken>) {
        flag.0.store(true, Relaxed);
    }
}

pub struct Stream {
    running: BoxFuture<'static, Result<()>>,
    is_woken: Arc<IsWoken>,
    output: RawItems,
    /// Whether the client has stopped reading.
    pub is_stalled: bool,
    pub items: Vec<Change>,
    pub end: Option<Result<()>>,
}

impl Stream {
    /// Runs the stream until it next waits, and returns whether it had been woken.
    pub fn step(&mut self) -> bool {
        let runs = self.end.is_none() && self.is_woken.0.swap(false, Relaxed);
        let waker = waker(self.is_woken.clone());
        if runs && let Poll::Ready(end) = self.running.as_mut().poll(&mut Context::from_waker(&waker)) {
            self.end = Some(end);
        }
        while !self.is_stalled
            && let Some(item) = self.output.ready()
        {
            self.items.push(decode(&item.unwrap()).unwrap());
        }
        runs || (self.end.is_none() && self.is_woken.0.load(Relaxed))
    }
}

impl Node {
    pub fn new(sandbox: &Sandbox, is_indexed: bool) -> Node {
        let (resources, waiting, calls) = Default::default();
        Node { sandbox: sandbox.clone(), service: Arc::new(service()), is_indexed, resources, waiting, calls }
    }

    pub fn open(&self, user: Option<&str>, request: &WatchRequest) -> Stream {
        let (entry, body) = (self.service.user_entry("Watch").unwrap(), encode(request).unwrap());
        let (name, body) = match user {
            Some(user) => (entry.internal.name, (entry.wrap)(person(user), &body).unwrap()),
            None => (entry.public.name, body),
        };
        let Some((_, Run::Stream(run))) = self.service.run(name) else { panic!("{name} is not a stream") };
        let ((sink, output), node) = (pipe(2), Arc::new(self.clone()));
        let running = run(Cx::new(node.clone(), NodeContext::new(node)), body.into(), sink);
        Stream {
            running,
            is_woken: Arc::new(IsWoken(true.into())),
            output,
            is_stalled: false,
            items: vec![],
            end: None,
        }
    }

    /// Tells the live queries that rows have changed.
    pub fn notify(&self) {
        self.waiting.lock().unwrap().clear();
    }

    /// Runs streams after a write until all of them wait, and returns the number of calls that they made.
    pub fn run(&self, streams: &mut [Stream]) -> usize {
        self.notify();
        while streams.iter_mut().map(|stream| usize::from(stream.step())).sum::<usize>() > 0 {}
        self.calls.swap(0, Relaxed)
    }
}

/// Lets other streams and writes go first.
async fn pause() {
    let mut is_first = true;
    let once = poll_fn(|task| {
        if !std::mem::take(&mut is_first) {
            return Poll::Ready(());
        }
        task.waker().wake_by_ref();
        Poll::Pending
    });
    once.await
}

impl Caller for Node {
    fn call(&self, endpoint: Endpoint, body: Bytes) -> BoxFuture<'static, Result<Bytes>> {
        self.calls.fetch_add(1, Relaxed);
        let hides_keys = !self.is_indexed && endpoint.name == "Fingerprints";
        let reply = Caller::call(&self.sandbox, endpoint, body);
        Box::pin(async move {
            pause().await;
            if !hides_keys {
                return reply.await;
            }
            let mut reply: inner::Fingerprints = decode(&reply.await?)?;
            reply.logs.iter_mut().flatten().flatten().for_each(|change| change.keys = None);
            Ok(encode(&reply)?.into())
        })
    }

    fn follow(&self, endpoint: Endpoint, body: Bytes, seen: Bytes, _: Duration) -> BoxFuture<'static, Result<Bytes>> {
        let node = self.clone();
        Box::pin(async move {
            loop {
                let (sender, changed) = futures::channel::oneshot::channel();
                node.waiting.lock().unwrap().push(sender);
                let reply = node.call(endpoint.clone(), body.clone()).await?;
                if reply != seen {
                    return Ok(reply);
                }
                let _ = changed.await;
            }
        })
    }

    fn links(&self) -> sdk::public::Links {
        Caller::links(&self.sandbox)
    }

    fn under(&self, _: &str) -> Arc<dyn Caller> {
        Arc::new(self.clone())
    }

    fn publish(&self, bus: &'static str, topic: String, message: Bytes) -> BoxFuture<'static, Result<()>> {
        Caller::publish(&self.sandbox, bus, topic, message)
    }

    fn listen(&self, bus: &'static str, topic: String) -> BoxFuture<'static, Result<Box<dyn Subscription>>> {
        Caller::listen(&self.sandbox, bus, topic)
    }
}

impl NodeServices for Node {
    fn active_format(&self) -> sdk::Format {
        NodeServices::active_format(&self.sandbox)
    }

    fn resources(&self) -> Resources {
        self.resources.clone()
    }

    fn sleep(&self, _: Duration) -> BoxFuture<'static, ()> {
        Box::pin(pause())
    }

    fn now(&self) -> sdk::Time {
        NodeServices::now(&self.sandbox)
    }

    fn fill(&self, out: &mut [u8]) {
        NodeServices::fill(&self.sandbox, out);
    }

    fn node(&self) -> u64 {
        NodeServices::node(&self.sandbox)
    }

    fn public_url(&self) -> &str {
        NodeServices::public_url(&self.sandbox)
    }

    fn worker(&self) -> Result<u16> {
        NodeServices::worker(&self.sandbox)
    }

    fn stamp(&self, counter: &'static str, unit: Duration, per_unit: u64) -> Result<sdk::Stamp> {
        NodeServices::stamp(&self.sandbox, counter, unit, per_unit)
    }

    fn fetch(&self, fetch: sdk::Fetch, url: sdk::fetch::Url) -> BoxFuture<'static, Result<sdk::Fetched>> {
        NodeServices::fetch(&self.sandbox, fetch, url)
    }
}
