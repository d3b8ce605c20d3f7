//! Tests that the calls which a handler makes take their account's permits ("turns") for concurrent calls.

use super::fixture::TestNode;
use crate::call::Dispatch;
use crate::fairness::{Activity, DelayedAccounts, SLOW, TURNS, Turns};
use crate::test_service::TwiceRequest;
use futures::FutureExt;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, advance};
use wire::Kind;
use wire::rpc::RequestId;

#[tokio::test]
async fn the_calls_of_a_busy_accounts_handlers_are_throttled_while_another_account_is_delayed() {
    let test_node = TestNode::start().await;
    tokio::time::pause();
    let delayed = Arc::new(DelayedAccounts::default());
    let [busy, modest] = ["alice", "bob"].map(|name| Turns::new(Activity::new(name.into(), delayed.clone())));
    let deadline = Instant::now() + Duration::from_secs(30);
    let slow = modest.take(Kind::Query, deadline).await;
    advance(SLOW).await;
    drop(slow);

    // The shard's actor runs on this thread, so its commands stay in the mailbox until the test awaits something.
    let start = |_| {
        let call = TestNode::call_of("alice", &TwiceRequest { entity: "e".into(), by: 1 }, RequestId::None);
        let shares = crate::call::Shares { turns: Some(busy.clone()), visitor: None };
        let mut handler = tokio::task::unconstrained(test_node.router.call_within(call, shares));
        assert!((&mut handler).now_or_never().is_none());
        handler
    };
    let handlers: Vec<_> = (0..TURNS + 8).map(start).collect();
    assert_eq!(test_node.router.queued()["kit"], TURNS);

    tokio::time::resume();
    assert!(futures::future::join_all(handlers).await.iter().all(Result::is_ok));
    assert_eq!(test_node.count("alice", "e").await, 101 * (TURNS as i64 + 8));
}
