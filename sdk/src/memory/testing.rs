//! Lets the tests of a service see whether a request was answered from the [cache](crate::memory::ContentCache).

use super::lock;
use crate::public::Links;
use crate::runtime::{Caller, Run, Subscription, Work};
use crate::{Cx, Endpoint, Request, Result, Sandbox, Service};
use bytes::Bytes;
use futures::future::BoxFuture;
use std::future::poll_fn;
use std::sync::{Arc, Mutex};
use std::task::Poll;
use std::time::Duration;
use wire::endpoint::{decode, encode};

/// The step that a [`Recorder`] records for work in the CPU pool.
pub const COMPUTE: &str = "compute";

/// Runs handlers in a sandbox, and records their calls and computations. A handler pauses after each of its calls, so a
/// test can interleave handlers, or change the stored data between two calls.
#[derive(Clone)]
pub struct Recorder {
    sandbox: Sandbox,
    service: Service,
    steps: Arc<Mutex<Vec<&'static str>>>,
}

impl Recorder {
    /// Takes the sandbox and the service that it runs.
    pub fn new(sandbox: &Sandbox, service: Service) -> Recorder {
        Recorder { sandbox: sandbox.clone(), service, steps: Arc::default() }
    }

    /// Runs the handler of `request`.
    pub async fn handle<R: Request>(&self, request: R) -> Result<R::Response> {
        let Some((_, Run::Handler(handler))) = self.service.run(R::ENDPOINT) else {
            panic!("{} is not a handler", R::ENDPOINT);
        };
        let cx = Cx::new(Arc::new(self.clone()), self.sandbox.cx().node_context().clone());
        let reply = handler(cx, encode(&request)?.into()).await?;
        decode(&reply)
    }

    /// Returns the names of the endpoints that were called, and [`COMPUTE`] for each computation, and forgets them.
    pub fn take_steps(&self) -> Vec<&'static str> {
        std::mem::take(&mut *lock(&self.steps))
    }
}

impl Caller for Recorder {
    fn call(&self, endpoint: Endpoint, body: Bytes) -> BoxFuture<'static, Result<Bytes>> {
        lock(&self.steps).push(endpoint.name);
        let reply = Caller::call(&self.sandbox, endpoint, body);
        Box::pin(async move {
            pause().await;
            reply.await
        })
    }

    fn compute(&self, work: Work) -> BoxFuture<'_, Result<()>> {
        lock(&self.steps).push(COMPUTE);
        Caller::compute(&self.sandbox, work)
    }

    fn links(&self) -> Links {
        Caller::links(&self.sandbox)
    }

    fn under(&self, id: &str) -> Arc<dyn Caller> {
        Caller::under(&self.sandbox, id)
    }

    fn follow(
        &self,
        endpoint: Endpoint,
        body: Bytes,
        seen: Bytes,
        time: Duration,
    ) -> BoxFuture<'static, Result<Bytes>> {
        Caller::follow(&self.sandbox, endpoint, body, seen, time)
    }

    fn publish(&self, bus: &'static str, topic: String, message: Bytes) -> BoxFuture<'static, Result<()>> {
        Caller::publish(&self.sandbox, bus, topic, message)
    }

    fn listen(&self, bus: &'static str, topic: String) -> BoxFuture<'static, Result<Box<dyn Subscription>>> {
        Caller::listen(&self.sandbox, bus, topic)
    }
}

/// Yields once, so that other futures on this thread can make progress.
async fn pause() {
    let mut is_first = true;
    poll_fn(move |context| {
        if !std::mem::take(&mut is_first) {
            return Poll::Ready(());
        }
        context.waker().wake_by_ref();
        Poll::Pending
    })
    .await;
}
