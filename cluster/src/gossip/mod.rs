//! Gossip tells a node which other nodes appear to be alive. It runs chitchat over encrypted UDP on a thread of its
//! own. Its results are only hints: ownership of data never depends on them.
//!
//! | module | job |
//! |---|---|
//! | `frame`, `session`, `window` | The datagram format, encryption and replay protection. |
//! | `socket` | The chitchat transport built on them. |
//! | `failure_detector` | Decides which nodes are alive. |
//! | `seeds` | Chooses the addresses to contact beside those that chitchat knows. |
//! | `member` | The state that a node publishes, which is under 1 KiB. |
//! | `leaders` | The groups that each node leads. |
//! | [`starts`] | Delays the gossip of a node that is in a crash loop. |
//! | `membership` | The interface, and its stand-in for simulations. |
//!
//! # Measurements
//!
//! These figures come from `cargo run --release -p cluster --example gossip -- 3 30 10`, with one process per node on
//! loopback, on two cores under a load average of 4–5.
//!
//! - A killed node was seen as dead by all others after 1.31 s (median; at most 1.52 s in 30 kills) with 3 nodes, and
//!   after 1.69 s (at most 1.72 s in 8 kills) with 24 nodes.
//! - A started node was seen as alive by all others after 0.40 s (at most 0.60 s).
//! - With 8 busy threads on the two cores for 10 s, no node was declared dead in 5 runs of 3 nodes and one of 24. The
//!   longest silence of a live node was 0.40 s with 3 nodes and 0.60 s with 24 (the same as without the busy threads),
//!   which is a third and a half of the threshold. One poll was late (0.33 s).
//! - A process that was stopped for 10 s declared no node dead, and was seen again after 0.15 s.
//! - An idle node used 0.2 % of a core with 3 nodes, and 0.3 % with 24.
//!
//! # Limits
//!
//! A datagram carries a digest of every node (44 bytes each with IPv4) and, for a new node, their states. That allows a
//! few hundred nodes. Larger messages are dropped and counted as `too_large`. Gossip never compares the clocks of two
//! nodes.

mod counters;
mod failure_detector;
mod frame;
mod leaders;
mod member;
mod membership;
mod run;
mod seeds;
mod session;
mod socket;
pub mod starts;
#[cfg(test)]
mod tests;
mod window;

pub use counters::Counters;
pub use failure_detector::DuplicateNode;
pub use member::{Liveness, Member, MemberStatus};
pub use membership::{Membership, Scripted};
pub use seeds::Seeds;

use crate::trust::Keyring;
use counters::Stats;
use run::{Announced, Channels, Leave, ThreadConfig, View, run};
use std::collections::BTreeMap;
use std::io;
use std::net::{SocketAddr, UdpSocket};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::Duration;
use tokio::runtime;
use tokio::sync::{oneshot, watch};
use tokio::time::Instant;
use wire::ids::{ClusterId, GroupId, NodeId};

/// The identity, addresses and seeds of a gossip instance.
pub struct Options {
    pub cluster: ClusterId,
    pub member: Member,
    /// Where datagrams are received. Port 0 lets the system choose.
    pub bind: SocketAddr,
    /// The host:port that other nodes send to, if it differs from `bind`. It is resolved once, at startup. Port 0 means
    /// the bound port.
    pub advertise: Option<String>,
    /// The keys are fetched for each datagram, so rotating the secret needs no restart.
    pub keyring: Keyring,
    pub seeds: Seeds,
}

/// The intervals and timeouts of gossip.
#[derive(Clone, Copy, Debug)]
struct Tuning {
    /// The interval between gossip rounds. In each round chitchat contacts three live nodes.
    round: Duration,
    /// How often the failure detector polls chitchat.
    tick: Duration,
    /// A poll of the failure detector counts as late if more than this has passed since the previous poll.
    late: Duration,
    /// A node that is silent for longer than this is declared dead.
    suspect: Duration,
    /// How long chitchat keeps dead nodes. It is short so that restarts do not fill the datagrams. chitchat still
    /// recognises those nodes long afterwards.
    drop: Duration,
    /// How long the failure detector keeps dead nodes.
    forget: Duration,
    /// How often the seeds are fetched and resolved again.
    resolve: Duration,
}

const TUNING: Tuning = Tuning {
    round: Duration::from_millis(200),
    tick: Duration::from_millis(100),
    late: Duration::from_millis(300),
    suspect: Duration::from_millis(1200),
    drop: Duration::from_secs(20),
    forget: Duration::from_secs(15 * 60),
    resolve: Duration::from_secs(5),
};

/// Why gossip failed to start.
#[derive(Debug, thiserror::Error)]
pub enum GossipError {
    #[error("the gossip field `{field}` has {length} bytes; the limit is {most}")]
    TooLong { field: &'static str, length: usize, most: usize },
    #[error("the gossip field `{field}` has control characters")]
    Control { field: &'static str },
    #[error("the gossip field `{field}` is missing")]
    Missing { field: &'static str },
    #[error("the gossip field `{field}` is not a number")]
    Number { field: &'static str },
    #[error("UDP {bind} is in use, perhaps by another Commons node: stop that process, or change --listen")]
    AddressInUse { bind: SocketAddr },
    #[error("UDP {bind} cannot be used ({error}): listen elsewhere with --listen")]
    Bind { bind: SocketAddr, error: io::Error },
    #[error("could not resolve the advertised gossip address `{advertise}` ({error})")]
    Advertise { advertise: String, error: io::Error },
    #[error("gossip listens on the wildcard address {bind}: use --advertise to name the address for other nodes")]
    AdvertiseMissing { bind: SocketAddr },
    #[error("could not start the gossip thread ({0})")]
    Thread(io::Error),
}

/// A running gossip instance. Dropping it stops it without notifying the other nodes, as a kill would.
pub struct Gossip {
    address: SocketAddr,
    stats: Arc<Stats>,
    announced: watch::Sender<Announced>,
    view: watch::Receiver<View>,
    seen: watch::Receiver<Vec<MemberStatus>>,
    failed: Arc<Mutex<Option<String>>>,
    leave: Option<oneshot::Sender<Leave>>,
    thread: Option<JoinHandle<()>>,
}

impl Gossip {
    /// Binds the socket and starts the thread. No other node needs to be reachable.
    pub fn start(options: Options) -> Result<Gossip, GossipError> {
        Gossip::tuned(options, TUNING)
    }

    fn tuned(options: Options, tuning: Tuning) -> Result<Gossip, GossipError> {
        options.member.check()?;
        let (socket, address) = bind(&options)?;
        let (leave, left) = oneshot::channel();
        let (announced, to_announce) = watch::channel(Announced::default());
        let (view_sender, view) =
            watch::channel(View { at: Instant::now(), seen: Vec::new(), claims: BTreeMap::new(), duplicate: None });
        let (seen_sender, seen) = watch::channel(Vec::new());
        let stats = Arc::new(Stats::default());
        let channels =
            Channels { tuning, stats: stats.clone(), announced: to_announce, view: view_sender, seen: seen_sender };
        let start = ThreadConfig::new(options, socket, address, channels);
        let runtime = runtime::Builder::new_current_thread().enable_all().build().map_err(GossipError::Thread)?;
        let failed = Arc::new(Mutex::new(None));
        let why = failed.clone();
        let work = move || {
            if let Err(error) = runtime.block_on(run(start, left)) {
                tracing::error!(%error, "gossip stopped unexpectedly");
                *why.lock().unwrap_or_else(PoisonError::into_inner) = Some(error);
            }
            // A pending name lookup must not delay the shutdown.
            runtime.shutdown_background();
        };
        let thread = thread::Builder::new().name("gossip".into()).spawn(work).map_err(GossipError::Thread)?;
        Ok(Gossip { address, stats, announced, view, seen, failed, leave: Some(leave), thread: Some(thread) })
    }

    /// Returns the address to which other nodes send their gossip datagrams.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Returns this node and all nodes seen alive since it started, in order of id. Dead nodes stay for 15 minutes.
    /// Each node is represented by its latest incarnation. If several processes share that incarnation, a live one is
    /// preferred. A node that is only known through others is not included.
    pub fn seen(&self) -> Vec<MemberStatus> {
        let view = self.view.borrow();
        let age = view.at.elapsed();
        view.seen.iter().cloned().map(|seen| MemberStatus { since: seen.since + age, ..seen }).collect()
    }

    /// Watches the list of [`Gossip::seen`] for changes. Each `since` is measured at the time of the change. The
    /// channel closes when gossip ends.
    pub fn watch(&self) -> watch::Receiver<Vec<MemberStatus>> {
        self.seen.clone()
    }

    /// Returns another running process that has this node's id, if there is one. That happens when a data directory was
    /// copied, and one of the two processes must then stop.
    pub fn duplicate(&self) -> Option<DuplicateNode> {
        self.view.borrow().duplicate.clone()
    }

    /// Announces this node's topology version to the other nodes.
    pub fn set_topology_version(&self, version: u64) {
        self.announced.send_modify(|announced| announced.topology_version = version);
    }

    /// Tells the others which groups this node leads.
    pub fn set_led_groups(&self, groups: impl IntoIterator<Item = GroupId>) {
        let leads = leaders::encode(groups);
        self.announced.send_modify(|announced| announced.leads = leads);
    }

    /// Returns the leader of each group, according to what the live nodes have announced. This is a hint, which lags by
    /// a few gossip rounds.
    pub fn leaders(&self) -> BTreeMap<GroupId, NodeId> {
        let view = self.view.borrow();
        leaders::of(&view.claims, &view.seen)
    }

    pub fn counters(&self) -> Counters {
        self.stats.counters()
    }

    /// Returns why gossip ended, if a fault here or in chitchat ended it. It cannot restart within this incarnation,
    /// because the other nodes have seen higher heartbeats. [`Gossip::seen`] is out of date from then on, and the
    /// channel of [`Gossip::watch`] is closed.
    pub fn failed(&self) -> Option<String> {
        let failed = self.failed.lock().unwrap_or_else(PoisonError::into_inner).clone();
        let panicked = || self.thread.as_ref().is_some_and(|thread| thread.is_finished());
        failed.or_else(|| panicked().then(|| "its thread has panicked".into()))
    }

    /// Announces the shutdown, so that the other nodes need not wait for a timeout, and ends within a tick.
    pub fn stop(mut self) {
        if let Some(leave) = self.leave.take() {
            let _ = leave.send(Leave);
        }
        if let Some(thread) = self.thread.take()
            && thread.join().is_err()
        {
            tracing::error!("the gossip thread panicked");
        }
    }
}

impl Membership for Gossip {
    fn seen(&self) -> Vec<MemberStatus> {
        Gossip::seen(self)
    }

    fn watch(&self) -> watch::Receiver<Vec<MemberStatus>> {
        Gossip::watch(self)
    }

    fn set_topology_version(&self, version: u64) {
        Gossip::set_topology_version(self, version);
    }
}

/// Binds the socket before the thread starts, so that `start` can report an address in use.
fn bind(options: &Options) -> Result<(UdpSocket, SocketAddr), GossipError> {
    let bind = options.bind;
    let refused = |error: io::Error| match error.kind() {
        io::ErrorKind::AddrInUse => GossipError::AddressInUse { bind },
        _ => GossipError::Bind { bind, error },
    };
    let socket = UdpSocket::bind(bind).map_err(refused)?;
    socket.set_nonblocking(true).map_err(refused)?;
    let bound = socket.local_addr().map_err(refused)?;
    let mut address = match &options.advertise {
        Some(advertise) => seeds::resolve(advertise, bound)
            .map_err(|error| GossipError::Advertise { advertise: advertise.clone(), error })?,
        None if bound.ip().is_unspecified() => return Err(GossipError::AdvertiseMissing { bind }),
        None => bound,
    };
    if address.port() == 0 {
        address.set_port(bound.port());
    }
    Ok((socket, address))
}
