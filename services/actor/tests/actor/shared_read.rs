//! Calls that share a read of their class (P35).

use super::*;
use bytes::Bytes;
use futures::FutureExt;
use futures::future::BoxFuture;
use sdk::runtime::{Caller, Subscription};
use service_actor::internals::shared_read::load;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering::Relaxed};
use std::task::Poll;
use wire::Endpoint;
use wire::error::reasons::DEADLINE;

#[derive(Default)]
struct Node {
    reads: AtomicU32,
    skipped_ids: AtomicU32,
    holds_replies: AtomicBool,
}

/// The runtime of one call. Its reads fail if it has no time left.
#[derive(Clone)]
struct Handler {
    node: Arc<Node>,
    sandbox: Sandbox,
    time: Duration,
}

impl Caller for Handler {
    fn call(&self, endpoint: Endpoint, body: Bytes) -> BoxFuture<'static, Result<Bytes>> {
        self.node.reads.fetch_add(1, Relaxed);
        if self.time.is_zero() {
            return async { Err(DEADLINE.refuse("too late")) }.boxed();
        }
        let (node, mut reply) = (self.node.clone(), Caller::call(&self.sandbox, endpoint, body));
        std::future::poll_fn(move |task| match node.holds_replies.load(Relaxed) {
            true => Poll::Pending,
            false => reply.poll_unpin(task),
        })
        .boxed()
    }
    fn skip_id(&self) -> bool {
        self.node.skipped_ids.fetch_add(1, Relaxed);
        true
    }
    fn time_left(&self) -> Option<Duration> {
        Some(self.time)
    }
    fn links(&self) -> sdk::public::Links {
        Caller::links(&self.sandbox)
    }
    fn under(&self, _: &str) -> Arc<dyn Caller> {
        Arc::new(self.clone())
    }
    fn follow(&self, _: Endpoint, _: Bytes, _: Bytes, _: Duration) -> BoxFuture<'static, Result<Bytes>> {
        unreachable!()
    }
    fn publish(&self, _: &'static str, _: String, _: Bytes) -> BoxFuture<'static, Result<()>> {
        unreachable!()
    }
    fn listen(&self, _: &'static str, _: String) -> BoxFuture<'static, Result<Box<dyn Subscription>>> {
        unreachable!()
    }
}

/// A call that returns the class's version, if it could read it.
type Arrived = BoxFuture<'static, Option<i32>>;

fn arrive(node: &Arc<Node>, sandbox: &Sandbox, class: &'static str, seconds: u32) -> Arrived {
    let handler = Handler { node: node.clone(), sandbox: sandbox.clone(), time: seconds * SECOND };
    let cx = sdk::Cx::new(Arc::new(handler), sandbox.cx().node_context().clone());
    let mut call = async move { load(&cx, class).await.ok().map(|loaded| loaded.class.version) }.boxed();
    assert_eq!((&mut call).now_or_never(), None);
    call
}

fn finish(call: Arrived) -> Option<i32> {
    call.now_or_never().expect("no call waits for another")
}

#[test]
fn calls_of_one_account_and_class_share_a_read_even_if_the_first_leaves() {
    let (node, sandbox) = (Arc::<Node>::default(), sandbox());
    let [first, second, third] = [1, 2, 3].map(|seconds| arrive(&node, &sandbox, CLASS, seconds));
    let others = [arrive(&node, &sandbox.account("other"), CLASS, 4), arrive(&node, &sandbox, "Other", 4)];
    drop(first);
    assert_eq!([third, second].map(finish), [Some(1); 2]);
    assert_eq!((node.reads.load(Relaxed), node.skipped_ids.load(Relaxed)), (1, 5));
    assert_eq!(others.map(finish), [None; 2]);
}

#[test]
fn a_call_does_not_join_a_read_that_began_before_it_arrived() {
    let (node, sandbox) = (Arc::<Node>::default(), sandbox());
    node.holds_replies.store(true, Relaxed);
    let mut early = arrive(&node, &sandbox, CLASS, 1);
    assert_eq!((&mut early).now_or_never(), None);
    deploy(&sandbox, "two");
    let late = arrive(&node, &sandbox, CLASS, 2);
    node.holds_replies.store(false, Relaxed);
    assert_eq!([early, late].map(finish), [Some(1), Some(2)]);
}

#[test]
fn calls_that_arrive_together_keep_their_own_deadlines() {
    let (node, sandbox) = (Arc::<Node>::default(), sandbox());
    let calls = [1, 0, 1].map(|seconds| arrive(&node, &sandbox, CLASS, seconds));
    assert_eq!(calls.map(finish), [Some(1), None, Some(1)]);
}
