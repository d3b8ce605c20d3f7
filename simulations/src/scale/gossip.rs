//! Measures gossip. One process runs a chitchat instance for each node on a virtual clock, with the production interval
//! and state.

use async_trait::async_trait;
use chitchat::transport::{Socket, Transport};
use chitchat::{
    ChitchatConfig, ChitchatHandle, ChitchatId, ChitchatMessage, FailureDetectorConfig, Serializable, spawn_chitchat,
};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::time::{Instant, sleep};

/// The size of the largest UDP datagram, in bytes.
pub const DATAGRAM: f64 = 65_507.0;
/// The gossip interval, as in `cluster::gossip::Tuning`.
const GOSSIP_INTERVAL: Duration = Duration::from_millis(200);
/// The bytes that one node with an IPv4 address takes in every chitchat digest.
const DIGEST: f64 = 44.0;
/// The period over which traffic is measured.
const MEASURED_PERIOD: Duration = Duration::from_secs(2);

pub struct Gossip {
    /// The traffic that one node sends.
    pub bytes_per_second: f64,
    /// The time until all nodes know of a node that has just started.
    pub spread_ms: u64,
}

/// Returns the size of a digest of all nodes, which is the smallest gossip message.
pub fn digest_bytes(nodes: usize) -> f64 {
    DIGEST * nodes as f64
}

type Inbox = UnboundedSender<(SocketAddr, ChitchatMessage)>;

/// A lossless network that counts the bytes sent.
#[derive(Clone, Default)]
struct Net {
    inboxes: Arc<Mutex<BTreeMap<SocketAddr, Inbox>>>,
    bytes: Arc<AtomicU64>,
}

struct SimulatedSocket {
    net: Net,
    local_addr: SocketAddr,
    inbox: UnboundedReceiver<(SocketAddr, ChitchatMessage)>,
}

#[async_trait]
impl Transport for Net {
    async fn open(&self, local_addr: SocketAddr) -> anyhow::Result<Box<dyn Socket>> {
        let (sender, inbox) = unbounded_channel();
        self.inboxes.lock().unwrap_or_else(PoisonError::into_inner).insert(local_addr, sender);
        Ok(Box::new(SimulatedSocket { net: self.clone(), local_addr, inbox }))
    }
}

#[async_trait]
impl Socket for SimulatedSocket {
    async fn send(&mut self, to: SocketAddr, message: ChitchatMessage) -> anyhow::Result<()> {
        self.net.bytes.fetch_add(message.serialized_len() as u64, Ordering::Relaxed);
        let inboxes = self.net.inboxes.lock().unwrap_or_else(PoisonError::into_inner);
        // A message to a node that is gone is dropped.
        if let Some(inbox) = inboxes.get(&to) {
            let _ = inbox.send((self.local_addr, message));
        }
        Ok(())
    }

    async fn recv(&mut self) -> anyhow::Result<(SocketAddr, ChitchatMessage)> {
        self.inbox.recv().await.ok_or_else(|| anyhow::anyhow!("the network is gone"))
    }
}

pub fn measure(nodes: usize) -> Gossip {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build();
    runtime.expect("building a single-threaded runtime cannot fail").block_on(async move {
        let (net, mut all) = (Net::default(), Vec::new());
        for node in 0..nodes {
            all.push(start(&net, node).await);
        }
        wait_until_all_know(&all, nodes).await;
        let before = net.bytes.load(Ordering::Relaxed);
        // tidy: sleep because traffic is counted over time, which is virtual
        sleep(MEASURED_PERIOD).await;
        let sent = net.bytes.load(Ordering::Relaxed) - before;
        let began = Instant::now();
        all.push(start(&net, nodes).await);
        wait_until_all_know(&all, nodes + 1).await;
        let spread_ms = began.elapsed().as_millis() as u64;
        Gossip { bytes_per_second: sent as f64 / MEASURED_PERIOD.as_secs_f64() / nodes as f64, spread_ms }
    })
}

/// Waits until every instance has the state of `nodes` nodes.
async fn wait_until_all_know(all: &[ChitchatHandle], nodes: usize) {
    for chitchat in all {
        while chitchat.with_chitchat(|chitchat| chitchat.node_states().len()).await < nodes {
            // tidy: sleep because chitchat sends notifications only about live nodes, and this waits for all nodes
            sleep(Duration::from_millis(20)).await;
        }
    }
}

async fn start(net: &Net, node: usize) -> ChitchatHandle {
    let address = |node: usize| SocketAddr::from(([10, 0, (node / 250) as u8, (node % 250) as u8], 7070));
    let config = ChitchatConfig {
        chitchat_id: ChitchatId::new(node.to_string(), 1, address(node)),
        cluster_id: "cluster".into(),
        gossip_interval: GOSSIP_INTERVAL,
        listen_addr: address(node),
        seed_nodes: vec![address(0).to_string()],
        failure_detector_config: FailureDetectorConfig { initial_interval: GOSSIP_INTERVAL, ..Default::default() },
        marked_for_deletion_grace_period: Duration::from_secs(3600),
        catchup_callback: None,
        extra_liveness_predicate: None,
    };
    let state = [
        ("listen", "10.0.0.1:7070"),
        ("http", "10.0.0.1:8080"),
        ("version", "0.1.0"),
        ("zone", "a"),
        ("topology", "12"),
    ];
    let state = state.map(|(key, value)| (key.to_string(), value.to_string())).into();
    spawn_chitchat(config, state, net).await.expect("opening a simulated socket cannot fail")
}
