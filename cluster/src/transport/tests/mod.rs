//! Tests of the transport, and their shared fixtures. Nodes use real loopback sockets on ports that the system chooses,
//! and no test asserts on time.

mod bad_peers;
mod calls;
mod connections;
mod down;
mod rejections;
mod relays;
mod snapshots;
mod trusted;

use super::dial;
use super::shared::{Dial, Limits};
use super::socket::Socket;
use super::{AddressLookup, Inbound, Me, Network};
use async_trait::async_trait;
use bytes::Bytes;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use tokio::net::TcpListener;
use tokio::sync::{Semaphore, mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::{interval, timeout};
use wire::error::Reason;
use wire::ids::{ClusterId, Incarnation, NodeId};

/// A timeout that is longer than anything in these tests takes.
const PATIENCE: Duration = Duration::from_secs(20);

const ECHO: u8 = 1;
const HANG: u8 = 2;
const REFUSE: u8 = 3;
const PANIC: u8 = 4;
/// A call that is answered only after the test adds a permit to the node's `gate` semaphore.
const GATE: u8 = 5;
/// A call that is answered with the requested number of bytes.
const LONG: u8 = 6;

type Answer = Result<Bytes, super::CallError>;

const NO: Reason = Reason::forbidden("no");

/// How long a node's Raft thread stalls when it gets the frame `stall`.
const STALL: Duration = Duration::from_millis(1500);

/// An event that a node's handlers recorded.
#[derive(Debug, PartialEq)]
enum Event {
    Raft(NodeId, Bytes),
    Called(NodeId, u8),
    /// The call's handler was dropped before it was done.
    Dropped,
    /// A snapshot's head and first chunk have arrived.
    Begun(Bytes),
    Taken(Bytes, Vec<Bytes>),
    /// A snapshot's stream ended before its last chunk arrived.
    Cut(Bytes),
}

struct Recorder {
    events: mpsc::UnboundedSender<Event>,
    gate: Semaphore,
    /// The peers that were reported as down, once for each report.
    down: Mutex<Vec<NodeId>>,
}

struct RecordOnDrop<'a>(Option<&'a Recorder>);

impl Drop for RecordOnDrop<'_> {
    fn drop(&mut self) {
        if let Some(told) = self.0 {
            told.tell(Event::Dropped);
        }
    }
}

impl Recorder {
    fn tell(&self, event: Event) {
        let _ = self.events.send(event);
    }
}

#[async_trait]
impl Inbound for Recorder {
    fn raft(&self, from: NodeId, frame: Bytes) {
        if frame == "stall" {
            // Block the thread, as if the process were suspended.
            let (_open, never) = std::sync::mpsc::channel::<()>();
            let _ = never.recv_timeout(STALL);
        }
        self.tell(Event::Raft(from, frame));
    }

    fn down(&self, peer: NodeId) {
        self.down.lock().unwrap().push(peer);
    }

    async fn call(&self, from: NodeId, kind: u8, body: Bytes, _: Duration) -> Result<Bytes, wire::Error> {
        self.tell(Event::Called(from, kind));
        let mut tells = RecordOnDrop(Some(self));
        match kind {
            HANG => std::future::pending().await,
            GATE => self.gate.acquire().await.expect("the semaphore is never closed").forget(),
            PANIC => panic!("the test asked for this panic"),
            _ => {}
        }
        tells.0 = None;
        match kind {
            REFUSE => Err(NO.because("never").at("test.call")),
            LONG => Ok(vec![7; String::from_utf8_lossy(&body).parse().unwrap_or(0)].into()),
            _ => Ok(body),
        }
    }

    /// The test controls this handler through the snapshot's contents. The chunk `end` is the last one, and the chunk
    /// `bad` is rejected. With the header `slow`, each chunk waits for a permit of the `gate` semaphore. With the
    /// header `from N`, the receiver already has the chunks before N.
    async fn snapshot(
        &self,
        _: NodeId,
        head: Bytes,
        mut chunks: mpsc::Receiver<Bytes>,
        have: watch::Sender<Option<u64>>,
    ) -> Result<(), String> {
        let mut taken = vec![];
        let from = head.strip_prefix(b"from ").and_then(|n| String::from_utf8_lossy(n).parse().ok()).unwrap_or(0);
        have.send_replace(Some(from));
        loop {
            if head.starts_with(b"slow") {
                self.gate.acquire().await.expect("the semaphore is never closed").forget();
            }
            let Some(chunk) = chunks.recv().await else { break };
            if taken.is_empty() {
                self.tell(Event::Begun(head.clone()));
            }
            match &chunk[..] {
                b"end" => {
                    self.tell(Event::Taken(head, taken));
                    return Ok(());
                }
                b"bad" => return Err("a bad chunk".into()),
                _ => taken.push(chunk),
            }
            have.send_replace(Some(from + taken.len() as u64));
        }
        self.tell(Event::Cut(head));
        Err("cut".into())
    }
}

/// The nodes' addresses, and how often their secrets have been replaced.
#[derive(Clone, Default)]
struct TestCluster(Arc<Mutex<BTreeMap<NodeId, String>>>, watch::Sender<u64>);

impl TestCluster {
    fn address_of(&self) -> AddressLookup {
        let testbed = self.clone();
        Arc::new(move |node| testbed.0.lock().unwrap().get(&node).cloned())
    }

    fn set(&self, node: u64, address: impl ToString) {
        self.0.lock().unwrap().insert(NodeId(node), address.to_string());
    }

    fn address(&self, node: u64) -> String {
        self.0.lock().unwrap()[&NodeId(node)].clone()
    }
}

struct Node {
    id: NodeId,
    network: Network,
    told: Arc<Recorder>,
    events: mpsc::UnboundedReceiver<Event>,
    /// The tasks of the node's listener and accepted connections, which end with the node.
    server: JoinSet<()>,
}

fn cluster() -> ClusterId {
    ClusterId([7; 16])
}

fn me(node: u64, life: u64) -> Me {
    let formats = "7-8".parse().unwrap();
    Me { cluster: Some(cluster()), node: NodeId(node), incarnation: Incarnation(life), formats }
}

fn plain() -> Dial {
    Arc::new(|address| Box::pin(async move { Ok(Box::new(dial::connect(&address).await?) as Box<dyn Socket>) }))
}

impl Node {
    async fn start(testbed: &TestCluster, me: Me, limits: Limits) -> Node {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        testbed.set(me.node.0, listener.local_addr().unwrap());
        Node::at(listener, testbed, me, limits)
    }

    fn at(listener: TcpListener, testbed: &TestCluster, me: Me, limits: Limits) -> Node {
        let (tell, events) = mpsc::unbounded_channel();
        let told = Arc::new(Recorder { events: tell, gate: Semaphore::new(0), down: Mutex::default() });
        let secrets = testbed.1.subscribe();
        let network = Network::start_with(me, plain(), secrets, testbed.address_of(), told.clone(), limits).unwrap();
        let (mut server, serving) = (JoinSet::new(), network.clone());
        server.spawn(async move {
            let mut connections = JoinSet::new();
            while let Ok((tcp, peer)) = listener.accept().await {
                let network = serving.clone();
                connections.spawn(async move { network.serve(tcp, peer).await });
            }
        });
        Node { id: me.node, network, told, events, server }
    }

    async fn event(&mut self) -> Event {
        timeout(PATIENCE, self.events.recv())
            .await
            .expect("an event should arrive")
            .expect("the node should be running")
    }

    /// The returned future does not borrow the node, so a test can inspect the nodes while the call is in flight.
    fn call<B: Into<Bytes>>(&self, to: NodeId, kind: u8, body: B) -> impl Future<Output = Answer> + 'static + use<B> {
        let (network, body) = (self.network.clone(), body.into());
        async move { network.call(to, kind, body, soon()).await }
    }

    /// Stops the node as a crash would, without notifying peers, and closes its listener.
    async fn kill(mut self) {
        self.network.stop();
        self.server.shutdown().await;
    }
}

fn soon() -> Instant {
    Instant::now() + PATIENCE
}

async fn pair() -> (TestCluster, Node, Node) {
    let testbed = TestCluster::default();
    let one = Node::start(&testbed, me(1, 1), Limits::default()).await;
    let two = Node::start(&testbed, me(2, 1), Limits::default()).await;
    (testbed, one, two)
}

/// Waits until the condition holds.
async fn until(what: &str, mut so: impl FnMut() -> bool) {
    let looking = async {
        let mut look = interval(Duration::from_millis(2));
        while !so() {
            look.tick().await;
        }
    };
    timeout(PATIENCE, looking).await.unwrap_or_else(|_| panic!("timed out waiting until: {what}"));
}

fn anywhere() -> SocketAddr {
    ([127, 0, 0, 1], 1).into()
}
