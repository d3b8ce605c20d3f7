//! Tests the RPC listener and the Rust client over loopback, in front of a scripted runtime.

use super::{Limits, serve_within};
use crate::ingress::IngressState;
use crate::limiter::{AdmissionLimiter, Bounds};
use crate::shutdown;
use crate::testing::{BalanceRequest, CreditRequest, Fake, Reaction, TOKEN, WatchRequest, credited, identity, ingress};
use client::Client;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::sync::oneshot;
use wire::error::reasons;
use wire::rpc::RequestId;
use wire::{Outcome, Reason};

mod frames;
mod proxy;
mod retries;
mod streams;
mod tls;

pub struct Running {
    pub at: SocketAddr,
    pub stopper: shutdown::Stopper,
    pub task: tokio::task::JoinHandle<std::io::Result<()>>,
}

pub async fn run(fake: Arc<Fake>) -> Running {
    run_with(fake, |_| {}, |_| {}).await
}

pub async fn run_with(
    fake: Arc<Fake>,
    edit: impl FnOnce(&mut IngressState),
    edit_limits: impl FnOnce(&mut Limits),
) -> Running {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let at = listener.local_addr().unwrap();
    let (stopper, stop) = shutdown::channel();
    let mut limits = Limits::default();
    edit_limits(&mut limits);
    let task = tokio::spawn(serve_within(listener, ingress(fake, edit), limits, stop));
    Running { at, stopper, task }
}

pub async fn client(at: SocketAddr) -> Client {
    Client::builder().node(at.to_string()).token(TOKEN).connect().await.unwrap()
}

pub fn credit(amount: i64) -> CreditRequest {
    CreditRequest { amount, ..Default::default() }
}

#[tokio::test]
async fn a_typed_call_returns_its_reply_or_its_error() {
    const INSUFFICIENT_CREDIT: Reason = Reason::bad_request("insufficient_credit");
    let fake = Fake::new(|seen| match seen.body["amount"].as_i64() {
        Some(amount) if amount < 0 => Reaction::Fail(INSUFFICIENT_CREDIT.because("has 0")),
        Some(amount) => Reaction::Reply(credited(amount)),
        None => Reaction::Panic,
    });
    let node = run(fake.clone()).await;
    let client = client(node.at).await;
    assert_eq!(client.call(credit(i64::MAX)).await.unwrap().balance, i64::MAX);
    let error = client.call(credit(-1)).await.unwrap_err();
    assert!(error.is(&INSUFFICIENT_CREDIT) && error.outcome() == Outcome::Ran, "{error:?}");
    assert_eq!(error.answer().unwrap().id, "demo.credit");
    let error = client.call(BalanceRequest::default()).await.unwrap_err();
    assert!(error.is(&reasons::PANICKED), "{error:?}");
    // The connection is still usable.
    assert_eq!(client.call(credit(1)).await.unwrap().balance, 1);
}

#[tokio::test]
async fn request_ids_are_generated_before_the_call_and_reads_have_none() {
    let fake = Fake::new(|_| Reaction::Reply(credited(0)));
    let node = run(fake.clone()).await;
    let client = client(node.at).await;
    client.call(credit(1)).await.unwrap();
    client.call(credit(2)).await.unwrap();
    client.call(BalanceRequest::default()).await.unwrap();
    client.with_request_id("mine").call(credit(3)).await.unwrap();
    let ids: Vec<RequestId> = fake.seen().into_iter().map(|seen| seen.request_id).collect();
    let RequestId::Session { client: session, n: 1, low: 1 } = ids[0] else { panic!("{ids:?}") };
    assert_eq!(
        ids[1..],
        [RequestId::Session { client: session, n: 2, low: 2 }, RequestId::None, RequestId::Caller("mine".into())]
    );
    let error = client.with_request_id("two words").call(credit(4)).await.unwrap_err();
    assert!(error.is(&reasons::BAD_REQUEST_ID));
}

#[tokio::test]
async fn many_calls_share_a_connection_and_replies_arrive_in_any_order() {
    let (reply_sender, reply_receiver) = oneshot::channel();
    let first = std::sync::Mutex::new(Some(reply_receiver));
    let fake = Fake::new(move |seen| match seen.body["amount"].as_i64().unwrap() {
        0 => Reaction::Later(first.lock().unwrap().take().unwrap()),
        amount => Reaction::Reply(credited(amount)),
    });
    let node = run(fake.clone()).await;
    let client = client(node.at).await;
    let slow = tokio::spawn({
        let client = client.clone();
        async move { client.call(credit(0)).await }
    });
    while fake.seen().is_empty() {
        tokio::task::yield_now().await;
    }
    let quick = (1..=500).map(|n| {
        let client = client.clone();
        async move { client.call(credit(n)).await.unwrap().balance }
    });
    let got = futures::future::join_all(quick).await;
    assert_eq!(got, (1..=500).collect::<Vec<i64>>());
    assert!(!slow.is_finished());
    reply_sender.send(credited(7)).unwrap();
    assert_eq!(slow.await.unwrap().unwrap().balance, 7);
}

#[tokio::test]
async fn json_calls_are_coerced_and_formatted_as_over_http() {
    let fake = Fake::echo();
    let node = run(fake.clone()).await;
    let client = client(node.at).await;
    let reply =
        client.call_json("demo", "credit", &serde_json::json!({"amount": "5", "sessionId": "s"})).await.unwrap();
    assert_eq!(reply, serde_json::json!({"balance": "5", "note": "", "part": null}));
    let error = client.call_json("demo", "Credit", &serde_json::json!({"amount": "x"})).await.unwrap_err();
    assert_eq!(error.answer().unwrap().detail, r#"amount: "x" is not a 64-bit integer"#);
    let error = client.call_json("demo", "Credti", &serde_json::json!({})).await.unwrap_err();
    assert!(error.is(&reasons::NO_SUCH_ENDPOINT) && error.to_string().contains("did you mean \"Credit\""), "{error}");
    assert_eq!(
        client.call_json("_", "Status", &serde_json::json!({})).await.unwrap(),
        serde_json::json!({"nodes": []})
    );
    let services = client.call_json("_", "Services", &serde_json::json!({})).await.unwrap();
    assert_eq!((&services[0]["name"], services[0]["endpoints"].as_array().unwrap().len()), (&"demo".into(), 4));
    let names = client.call_json("_", "Services", &serde_json::json!({"names_only": true})).await.unwrap();
    assert_eq!(names[0], serde_json::json!({"name": "demo"}));
    assert_eq!(names.as_array().unwrap().len(), services.as_array().unwrap().len());
}

#[tokio::test]
async fn a_call_gives_up_at_its_deadline_and_is_cancelled() {
    let fake = Fake::new(|_| Reaction::Later(oneshot::channel().1));
    let node = run(fake.clone()).await;
    let client = client(node.at).await.with_deadline(Duration::from_secs(1));
    let error = client.call(credit(1)).await.unwrap_err();
    assert!(matches!(error, client::Error::TimedOut { outcome: Outcome::Unknown, .. }), "{error:?}");
    let error = client.call(BalanceRequest::default()).await.unwrap_err();
    assert!(matches!(error, client::Error::TimedOut { outcome: Outcome::NotRun, .. }), "{error:?}");
    assert_eq!(fake.seen().len(), 2);
}

#[tokio::test]
async fn an_overloaded_node_rejects_at_once_and_the_client_retries() {
    let (reply_sender, reply_receiver) = oneshot::channel();
    let first = std::sync::Mutex::new(Some(reply_receiver));
    let fake = Fake::new(move |_| match first.lock().unwrap().take() {
        Some(reply_receiver) => Reaction::Later(reply_receiver),
        None => Reaction::Reply(credited(2)),
    });
    let node = run_with(
        fake.clone(),
        |ingress| ingress.gate = AdmissionLimiter::new(Bounds { calls: 1, ..Bounds::default() }),
        |_| {},
    )
    .await;
    let client = client(node.at).await;
    let held = tokio::spawn({
        let client = client.clone();
        async move { client.call(credit(1)).await }
    });
    while fake.seen().is_empty() {
        tokio::task::yield_now().await;
    }
    // The deadline is too short for a retry. On a machine that stalls, it can be too short for the first attempt too.
    let short_deadline_client = client.with_deadline(Duration::from_millis(80));
    let mut tries = 0;
    let rejection = loop {
        match short_deadline_client.call(credit(9)).await.unwrap_err() {
            client::Error::TimedOut { .. } if tries < 20 => tries += 1,
            error => break error,
        }
    };
    assert!(rejection.is(&reasons::OVERLOADED) && rejection.outcome() == Outcome::NotRun, "{rejection:?}");
    let retrying_call = tokio::spawn(async move { client.call(credit(2)).await });
    reply_sender.send(credited(1)).unwrap();
    assert_eq!(held.await.unwrap().unwrap().balance, 1);
    assert_eq!(retrying_call.await.unwrap().unwrap().balance, 2);
}

#[tokio::test]
async fn a_failed_connection_reports_its_reason() {
    let node = run(Fake::echo()).await;
    let error = Client::builder().node(node.at.to_string()).token("cmn_wrong").connect().await.err().unwrap();
    assert!(error.is(&reasons::UNAUTHORIZED), "{error:?}");
    let unused_address = TcpListener::bind("127.0.0.1:0").await.unwrap().local_addr().unwrap();
    let error = Client::builder().node(unused_address.to_string()).token(TOKEN).connect().await.err().unwrap();
    assert!(matches!(error, client::Error::Unreachable { outcome: Outcome::NotRun, .. }), "{error:?}");
    // The client uses the second address if the first one fails.
    let both = Client::builder()
        .node(unused_address.to_string())
        .node(node.at.to_string())
        .token(TOKEN)
        .connect()
        .await
        .unwrap();
    assert_eq!(both.call(credit(3)).await.unwrap().balance, 3);
}

#[tokio::test]
async fn stopping_finishes_calls_in_flight_and_rejects_new_ones() {
    let (reply_sender, reply_receiver) = oneshot::channel();
    let first = std::sync::Mutex::new(Some(reply_receiver));
    let fake = Fake::new(move |_| Reaction::Later(first.lock().unwrap().take().unwrap()));
    let node = run(fake.clone()).await;
    let client = client(node.at).await;
    let held = tokio::spawn({
        let client = client.clone();
        async move { client.call(credit(1)).await }
    });
    while fake.seen().is_empty() {
        tokio::task::yield_now().await;
    }
    node.stopper.stop();
    // Until the client learns that the node is stopping, a second call panics in the fake service. After that the
    // client looks for another node and finds none.
    let short_deadline_client = client.with_deadline(Duration::from_millis(50));
    while short_deadline_client.call(credit(2)).await.unwrap_err().outcome() != wire::Outcome::NotRun {
        tokio::task::yield_now().await;
    }
    reply_sender.send(credited(1)).unwrap();
    assert_eq!(held.await.unwrap().unwrap().balance, 1);
    node.task.await.unwrap().unwrap();
}

#[tokio::test]
async fn p22_a_stale_read_is_marked_in_its_reply() {
    let node = run(Fake::new(|_| Reaction::Reply(credited(7)))).await;
    let client = client(node.at).await;
    for (client, stale) in [(client.clone(), false), (client.stale_ok(), true)] {
        let response = client.call_detailed(BalanceRequest::default()).await.unwrap();
        assert_eq!((response.reply.balance, response.stale), (7, stale));
        let response = client.call_json_detailed("demo", "Balance", &serde_json::json!({})).await.unwrap();
        assert_eq!((&response.reply["balance"], response.stale), (&serde_json::json!("7"), stale));
        assert!(!client.call_detailed(credit(1)).await.unwrap().stale, "a command's reply is never stale");
    }
}

#[tokio::test]
async fn an_authenticated_client_gets_the_topology() {
    let node = run(Fake::echo()).await;
    let response = client(node.at).await.call_json("_", "Topology", &serde_json::json!({})).await.unwrap();
    let want = serde_json::json!({
        "version": null, "groups": 0, "leaders": [], "nodes": [], "heard": [], "node": 1, "account": "local",
    });
    assert_eq!(response, want);
}
