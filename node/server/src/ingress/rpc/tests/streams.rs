//! Tests that streams keep their order, follow the reader's pace and end when the reader leaves.

use super::*;
use actors::call::{Answer, Call, Dispatch, Pending};
use sdk::runtime::pipe;
use std::sync::atomic::{AtomicI64, Ordering};
use tokio::sync::mpsc;

fn watch() -> WatchRequest {
    WatchRequest { messages: 3 }
}

#[tokio::test]
async fn items_arrive_in_order_and_then_the_stream_ends() {
    let items = |count: i64| (0..count).map(|n| serde_json::json!({ "n": n })).collect::<Vec<_>>();
    let node = run(Fake::new(move |_| Reaction::Items(items(1000), Some(Ok(()))))).await;
    let client = client(node.at).await;
    let mut stream = client.stream(watch()).await.unwrap();
    for n in 0..1000 {
        assert_eq!(stream.next().await.unwrap().unwrap().n, n);
    }
    assert!(stream.next().await.is_none() && stream.next().await.is_none());
    let mut json = client.stream_json("demo", "Watch", &serde_json::json!({"messages": "3"})).await.unwrap();
    assert_eq!(json.next().await.unwrap().unwrap(), serde_json::json!({"n": "0"}));
}

#[tokio::test]
async fn an_error_ends_a_stream() {
    let full = reasons::STOPPING.refuse("gone");
    let node =
        run(Fake::new(move |_| Reaction::Items(vec![serde_json::json!({"n": 1})], Some(Err(full.clone()))))).await;
    let mut stream = client(node.at).await.stream(watch()).await.unwrap();
    assert_eq!(stream.next().await.unwrap().unwrap().n, 1);
    assert!(stream.next().await.unwrap().err().unwrap().is(&reasons::STOPPING));
    assert!(stream.next().await.is_none());
}

/// A stream that sends items forever and counts those that were accepted.
struct EndlessStream {
    sent: Arc<AtomicI64>,
    closed: mpsc::UnboundedSender<()>,
}

impl Dispatch for EndlessStream {
    fn call(&self, call: Call) -> Pending {
        let (out, items) = pipe(1);
        let (sent, closed, encode) = (self.sent.clone(), self.closed.clone(), call.endpoint.response_from_json);
        tokio::spawn(async move {
            loop {
                let item = encode(serde_json::json!({"n": sent.load(Ordering::SeqCst)})).unwrap();
                if out.send(Ok(item.into())).await.is_err() {
                    let _ = closed.send(());
                    return;
                }
                sent.fetch_add(1, Ordering::SeqCst);
            }
        });
        Box::pin(async move { Ok(Answer::Items(items)) })
    }
}

async fn endless_stream() -> (Running, Arc<AtomicI64>, mpsc::UnboundedReceiver<()>) {
    let sent = Arc::new(AtomicI64::new(0));
    let (closed, closing) = mpsc::unbounded_channel();
    let dispatch = Arc::new(EndlessStream { sent: sent.clone(), closed });
    (run_with(Fake::echo(), move |ingress| ingress.dispatch = dispatch, |_| {}).await, sent, closing)
}

#[tokio::test]
async fn a_slow_reader_pauses_only_its_own_stream() {
    let (node, sent, _closing) = endless_stream().await;
    let client = client(node.at).await;
    let mut slow = client.stream(watch()).await.unwrap();
    let mut quick = client.stream(watch()).await.unwrap();
    for _ in 0..2_000 {
        quick.next().await.unwrap().unwrap();
    }
    // `sent` counts the items of both streams. The slow stream's share is at most its flow-control window, plus the
    // items in its channel, plus one item that is being sent.
    let held = sent.load(Ordering::SeqCst) - 2_000;
    assert!(held <= 2 * (64 + 3), "{held} items were sent to a reader that is not reading");
    slow.next().await.unwrap().unwrap();
}

/// A stream that reports how many items its reader has consumed.
struct TakenReporter(mpsc::UnboundedSender<u64>);

impl Dispatch for TakenReporter {
    fn call(&self, call: Call) -> Pending {
        let (mut out, items) = pipe(16);
        let (reporter, encode) = (self.0.clone(), call.endpoint.response_from_json);
        tokio::spawn(async move {
            out.live();
            for n in 0..3 {
                out.send(Ok(encode(serde_json::json!({ "n": n })).unwrap().into())).await.unwrap();
            }
            let mut seen = 0;
            while seen < 2 {
                tokio::task::yield_now().await;
                if out.taken() != seen {
                    seen = out.taken();
                    reporter.send(seen).unwrap();
                }
            }
            out.closed().await;
        });
        Box::pin(async move { Ok(Answer::Items(items)) })
    }
}

#[tokio::test]
async fn an_item_counts_as_consumed_when_the_reader_asks_for_the_next() {
    let (reporter, mut taken) = mpsc::unbounded_channel();
    let node =
        run_with(Fake::echo(), move |ingress| ingress.dispatch = Arc::new(TakenReporter(reporter)), |_| {}).await;
    let mut stream = client(node.at).await.stream(watch()).await.unwrap();
    stream.next().await.unwrap().unwrap();
    stream.next().await.unwrap().unwrap();
    stream.next().await.unwrap().unwrap();
    assert!(taken.try_recv().is_err(), "no item should be reported as consumed before the reader waits for more");
    tokio::select! {
        biased;
        last = stream.next() => panic!("{last:?}"),
        last = async { loop { if taken.recv().await.unwrap() == 3 { break } } } => last,
    }
}

#[tokio::test]
async fn a_reader_that_disconnects_ends_the_stream() {
    let (node, _sent, mut closing) = endless_stream().await;
    let client = client(node.at).await;
    let mut stream = client.stream(watch()).await.unwrap();
    stream.next().await.unwrap().unwrap();
    drop(stream);
    closing.recv().await.unwrap();
    // A reader that closes its whole connection ends the stream too.
    let mut stream = client.stream(watch()).await.unwrap();
    stream.next().await.unwrap().unwrap();
    drop((stream, client));
    closing.recv().await.unwrap();
}

#[tokio::test]
async fn a_stopping_node_ends_its_streams() {
    let (node, _sent, _closing) = endless_stream().await;
    let mut stream = client(node.at).await.stream(watch()).await.unwrap();
    stream.next().await.unwrap().unwrap();
    node.stopper.stop();
    let error = loop {
        match stream.next().await {
            Some(Ok(_)) => {}
            Some(Err(error)) => break error,
            None => panic!("the stream ended without an error"),
        }
    };
    assert!(error.is(&reasons::STOPPING), "{error:?}");
    node.task.await.unwrap().unwrap();
}
