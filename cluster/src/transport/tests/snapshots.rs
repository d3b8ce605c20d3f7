//! Tests of snapshot transfers: queueing, resuming, backpressure and failures.

use super::*;
use crate::transport::{CallError, NOT_TAKEN, OutgoingSnapshot, SnapshotData};
use std::sync::atomic::{AtomicU64, Ordering::SeqCst};
use tokio::sync::oneshot;
use tokio::task::JoinHandle;

type Sent = JoinHandle<Result<(), CallError>>;

/// Starts sending a snapshot. The returned sender supplies its chunks.
fn send(from: &Node, to: &Node, head: &'static str, urgent: bool) -> (mpsc::Sender<Bytes>, Sent) {
    let (chunks, stream) = mpsc::channel(1);
    let (network, to) = (from.network.clone(), to.id);
    let snapshot = OutgoingSnapshot::ready(data(head, stream), Box::new(|| {}));
    (chunks, tokio::spawn(async move { network.snapshot(to, urgent, snapshot).await }))
}

fn data(head: &'static str, stream: mpsc::Receiver<Bytes>) -> SnapshotData {
    SnapshotData { head: head.into(), chunks: Box::new(|_| stream) }
}

/// Starts sending a snapshot that is not built yet. Returns the channel through which the test supplies the snapshot, a
/// count of how often the receiver said that it was ready, and the task that sends it.
fn send_later(from: &Node, to: &Node) -> (oneshot::Sender<SnapshotData>, Arc<AtomicU64>, Sent) {
    let (give, data) = oneshot::channel();
    let rooms = Arc::new(AtomicU64::new(0));
    let on_admitted = {
        let rooms = rooms.clone();
        Box::new(move || _ = rooms.fetch_add(1, SeqCst))
    };
    let (network, to) = (from.network.clone(), to.id);
    let snapshot = OutgoingSnapshot { on_admitted, data, on_progress: Box::new(|| {}) };
    (give, rooms, tokio::spawn(async move { network.snapshot(to, false, snapshot).await }))
}

async fn feed(chunks: &mpsc::Sender<Bytes>, chunk: impl Into<Bytes>) {
    timeout(PATIENCE, chunks.send(chunk.into())).await.expect("room").expect("wanted");
}

async fn sent(sent: Sent) -> Result<(), CallError> {
    timeout(PATIENCE, sent).await.expect("a verdict").unwrap()
}

#[tokio::test]
async fn a_snapshot_arrives_complete() {
    let (_town, one, mut two) = pair().await;
    let (chunks, verdict) = send(&one, &two, "head", false);
    let long = Bytes::from(vec![9; 1 << 20]);
    for _ in 0..8 {
        feed(&chunks, long.clone()).await;
    }
    feed(&chunks, "end").await;
    drop(chunks);
    assert_eq!(sent(verdict).await, Ok(()));
    assert_eq!(two.event().await, Event::Begun("head".into()));
    assert_eq!(two.event().await, Event::Taken("head".into(), vec![long; 8]));
    assert_eq!((one.network.counters().snapshots_sent, two.network.counters().snapshots_received), (1, 1));
}

#[tokio::test]
async fn a_rejected_snapshot_fails_with_the_receivers_reason() {
    let (_town, one, two) = pair().await;
    let (chunks, verdict) = send(&one, &two, "head", false);
    feed(&chunks, "bad").await;
    // Without the rejection, this would send forever.
    let pouring = async { while chunks.send(vec![0; 1 << 20].into()).await.is_ok() {} };
    timeout(PATIENCE, pouring).await.expect("stopped");
    match sent(verdict).await {
        Err(CallError::Refused(error)) => assert!(error.is(&NOT_TAKEN) && error.detail == "a bad chunk", "{error:?}"),
        other => panic!("{other:?}"),
    }
}

#[tokio::test]
async fn a_snapshot_whose_sender_stops_is_never_complete() {
    let (_town, one, mut two) = pair().await;
    let (chunks, verdict) = send(&one, &two, "head", false);
    feed(&chunks, "part").await;
    assert_eq!(two.event().await, Event::Begun("head".into()));
    verdict.abort();
    assert_eq!(two.event().await, Event::Cut("head".into()));
    // The source ends before the last chunk, and the receiver detects that.
    let (chunks, verdict) = send(&one, &two, "other", false);
    feed(&chunks, "part").await;
    drop(chunks);
    assert!(matches!(sent(verdict).await, Err(CallError::Refused(error)) if error.detail == "cut"));
}

#[tokio::test]
async fn a_snapshot_whose_receiver_dies_is_reported_as_lost() {
    let (_town, one, mut two) = pair().await;
    let (chunks, verdict) = send(&one, &two, "head", false);
    feed(&chunks, "part").await;
    assert_eq!(two.event().await, Event::Begun("head".into()));
    two.kill().await;
    assert!(matches!(sent(verdict).await, Err(CallError::Lost(_))));
}

#[tokio::test]
async fn two_snapshots_are_received_at_a_time_and_urgent_ones_go_first() {
    let testbed = TestCluster::default();
    let mut to = Node::start(&testbed, me(9, 1), Limits::default()).await;
    let mut from = vec![];
    for n in 1..=4 {
        from.push(Node::start(&testbed, me(n, 1), Limits::default()).await);
    }
    let (first, first_verdict) = send(&from[0], &to, "first", false);
    let (second, second_verdict) = send(&from[1], &to, "second", false);
    feed(&first, "x").await;
    assert_eq!(to.event().await, Event::Begun("first".into()));
    feed(&second, "x").await;
    assert_eq!(to.event().await, Event::Begun("second".into()));
    let (third, third_verdict) = send(&from[2], &to, "third", false);
    feed(&third, "x").await;
    until("both wait", || to.network.snapshots_waiting() == 1).await;
    let (urgent, urgent_verdict) = send(&from[3], &to, "urgent", true);
    feed(&urgent, "x").await;
    until("both wait", || to.network.snapshots_waiting() == 2).await;
    for (chunks, verdict, head, next) in
        [(first, first_verdict, "first", Some("urgent")), (urgent, urgent_verdict, "urgent", Some("third"))]
    {
        feed(&chunks, "end").await;
        assert_eq!(sent(verdict).await, Ok(()));
        assert_eq!(to.event().await, Event::Taken(head.into(), vec!["x".into()]));
        assert_eq!(to.event().await, Event::Begun(next.unwrap().into()));
    }
    for (chunks, verdict) in [(second, second_verdict), (third, third_verdict)] {
        feed(&chunks, "end").await;
        assert_eq!(sent(verdict).await, Ok(()));
    }
}

#[tokio::test]
async fn a_snapshot_is_not_built_before_the_receiver_admits_it() {
    let testbed = TestCluster::default();
    let mut to = Node::start(&testbed, me(9, 1), Limits { snapshots: 1, ..Limits::default() }).await;
    let one = Node::start(&testbed, me(1, 1), Limits::default()).await;
    let two = Node::start(&testbed, me(2, 1), Limits::default()).await;
    let (first, first_verdict) = send(&one, &to, "first", false);
    feed(&first, "x").await;
    assert_eq!(to.event().await, Event::Begun("first".into()));
    let (give, rooms, later_verdict) = send_later(&two, &to);
    until("it waits", || to.network.snapshots_waiting() == 1).await;
    assert_eq!(rooms.load(SeqCst), 0);
    feed(&first, "end").await;
    assert_eq!(sent(first_verdict).await, Ok(()));
    assert_eq!(to.event().await, Event::Taken("first".into(), vec!["x".into()]));
    until("the receiver is ready", || rooms.load(SeqCst) == 1).await;
    let (chunks, stream) = mpsc::channel(1);
    give.send(data("later", stream)).ok().expect("wanted");
    feed(&chunks, "end").await;
    assert_eq!(sent(later_verdict).await, Ok(()));
    assert_eq!(to.event().await, Event::Begun("later".into()));
}

#[tokio::test]
async fn a_cancelled_snapshot_frees_its_slot() {
    let testbed = TestCluster::default();
    let mut to = Node::start(&testbed, me(9, 1), Limits { snapshots: 1, ..Limits::default() }).await;
    let one = Node::start(&testbed, me(1, 1), Limits::default()).await;
    let (give, rooms, verdict) = send_later(&one, &to);
    until("the receiver is ready", || rooms.load(SeqCst) == 1).await;
    let (chunks, next_verdict) = send(&one, &to, "next", false);
    until("the next snapshot is queued", || to.network.snapshots_waiting() == 1).await;
    drop(give);
    assert!(matches!(sent(verdict).await, Err(CallError::NotSent(_))));
    feed(&chunks, "end").await;
    assert_eq!(sent(next_verdict).await, Ok(()));
    assert_eq!(to.event().await, Event::Begun("next".into()));
}

#[tokio::test]
async fn a_transfer_resumes_at_the_first_chunk_that_the_receiver_lacks() {
    let (_town, one, mut two) = pair().await;
    let (chunks, stream) = mpsc::channel(1);
    let began = Arc::new(AtomicU64::new(0));
    let from = began.clone();
    let chunks_from = Box::new(move |first| {
        from.store(first, SeqCst);
        stream
    });
    let snapshot =
        OutgoingSnapshot::ready(SnapshotData { head: "from 7".into(), chunks: chunks_from }, Box::new(|| {}));
    let (network, to) = (one.network.clone(), two.id);
    let verdict = tokio::spawn(async move { network.snapshot(to, false, snapshot).await });
    // Send more than one round, so that the acknowledgements must use the resumed chunk numbers.
    for _ in 0..9 {
        feed(&chunks, "x").await;
    }
    feed(&chunks, "end").await;
    assert_eq!(sent(verdict).await, Ok(()));
    assert_eq!(began.load(SeqCst), 7);
    assert_eq!(two.event().await, Event::Begun("from 7".into()));
    assert_eq!(two.event().await, Event::Taken("from 7".into(), vec!["x".into(); 9]));
}

#[tokio::test]
async fn a_slow_receiver_gets_backpressure_and_does_not_delay_other_receivers() {
    let (_town, one, mut two) = pair().await;
    let (slow, slow_verdict) = send(&one, &two, "slow", false);
    // Send until the buffers are full and no more chunks are accepted.
    let mut poured = 0;
    while slow.try_send(vec![0; 1 << 20].into()).is_ok() || poured < 8 {
        tokio::task::yield_now().await;
        poured += 1;
    }
    let (quick, quick_verdict) = send(&one, &two, "quick", false);
    feed(&quick, "end").await;
    assert_eq!(sent(quick_verdict).await, Ok(()));
    assert_eq!(two.event().await, Event::Begun("quick".into()));
    assert_eq!(two.event().await, Event::Taken("quick".into(), vec![]));
    two.told.gate.add_permits(1 << 20);
    feed(&slow, "end").await;
    assert_eq!(sent(slow_verdict).await, Ok(()));
}

#[tokio::test]
async fn a_silent_sender_times_out() {
    let testbed = TestCluster::default();
    let limits = Limits { snapshot_silence: Duration::from_millis(150), ..Limits::default() };
    let two = Node::start(&testbed, me(2, 1), limits).await;
    let (far, near) = tokio::io::duplex(1 << 16);
    let mute = async {
        let mut link = crate::transport::link::Link::new(Box::new(far));
        let ours = bad_peers::greeting(me(3, 1))(crate::transport::hello::ConnectionClass::Snapshot);
        crate::transport::hello::dialled(&mut link, &ours, |_| Ok(())).await.unwrap();
        link.put(&crate::transport::frame::Frame::new(crate::transport::frame::Kind::Offer, 0, ""));
        while link.receive().await.is_ok() {}
    };
    let both = async { tokio::join!(two.network.serve(near, anywhere()), mute) };
    assert_eq!(timeout(PATIENCE, both).await.expect("the receiver should stop waiting").0, Ok(()));
}
