//! The gossip thread. It runs chitchat, and on every tick passes chitchat's state to the failure detector and publishes
//! the result.

use super::counters::{DropReason, Stats};
use super::failure_detector::{DuplicateNode, FailureDetector, InstanceId, Observation};
use super::leaders::Claims;
use super::member::{LEADS, Liveness, Member, MemberStatus, TOPOLOGY};
use super::seeds::{ContactRotation, Seeds, keep_resolving};
use super::session::{Identity, Keys, Session};
use super::socket::{BoundTransport, EncryptedSocket};
use super::{Options, Tuning};
use chitchat::{Chitchat, ChitchatConfig, ChitchatHandle, ChitchatId, FailureDetectorConfig, spawn_chitchat};
use rand::{TryRngCore, rngs::OsRng};
use std::collections::BTreeSet;
use std::net::{SocketAddr, UdpSocket};
use std::sync::Arc;
use tokio::sync::{oneshot, watch};
use tokio::time::{Instant, MissedTickBehavior, interval};
use wire::ids::{ClusterId, Incarnation, NodeId};

/// The most newly live nodes that are contacted in one round.
const NEW_CONTACTS_MAX: usize = 3;
/// The most rounds that chitchat may make up for after the process was paused.
const MISSED_ROUNDS_MAX: u32 = 100;

/// Everything that the gossip thread needs.
pub struct ThreadConfig {
    pub cluster: ClusterId,
    pub member: Member,
    pub advertise: SocketAddr,
    pub socket: UdpSocket,
    pub keys: Keys,
    pub seeds: Seeds,
    pub tuning: Tuning,
    pub stats: Arc<Stats>,
    pub announced: watch::Receiver<Announced>,
    pub view: watch::Sender<View>,
    pub seen: watch::Sender<Vec<MemberStatus>>,
}

impl ThreadConfig {
    pub fn new(options: Options, socket: UdpSocket, advertise: SocketAddr, channels: Channels) -> ThreadConfig {
        let keyring = options.keyring;
        let keys: Keys = Arc::new(move || keyring.gossip_keys().into_iter().map(|(id, key)| (id.0, key)).collect());
        let Channels { tuning, stats, announced, view, seen } = channels;
        let Options { cluster, member, seeds, .. } = options;
        ThreadConfig { cluster, member, advertise, socket, keys, seeds, tuning, stats, announced, view, seen }
    }
}

/// The channels between the gossip thread and its owner.
pub struct Channels {
    pub tuning: Tuning,
    pub stats: Arc<Stats>,
    pub announced: watch::Receiver<Announced>,
    pub view: watch::Sender<View>,
    pub seen: watch::Sender<Vec<MemberStatus>>,
}

/// The parts of this node's published state that change while it runs.
#[derive(Clone, Default)]
pub struct Announced {
    pub topology_version: u64,
    /// The encoded set of groups that it leads.
    pub leads: String,
}

/// The thread's latest view and the time at which it was taken, from which current ages are computed.
#[derive(Clone, Debug)]
pub struct View {
    pub at: Instant,
    pub seen: Vec<MemberStatus>,
    pub claims: Claims,
    pub duplicate: Option<DuplicateNode>,
}

/// Asks the thread to announce the shutdown and end. If the sender is dropped instead, it ends silently.
pub struct Leave;

/// Runs until it is asked to leave or chitchat fails.
pub async fn run(start: ThreadConfig, leave: oneshot::Receiver<Leave>) -> Result<(), String> {
    let ThreadConfig { cluster, member, advertise, socket, keys, seeds, tuning, stats, announced, view, seen } = start;
    let token = OsRng.try_next_u64().map_err(|error| error.to_string())?.max(1);
    let identity = Identity { cluster, node: member.node, incarnation: member.incarnation, token };
    let socket = tokio::net::UdpSocket::from_std(socket).map_err(|error| error.to_string())?;
    let encrypted =
        EncryptedSocket::new(socket, Session::new(identity, keys), stats.clone()).map_err(|error| error.to_string())?;
    let (config, bound) = (config(cluster, &member, advertise, &tuning), BoundTransport(encrypted.clone()));
    let chitchat = spawn_chitchat(config, member.state(), &bound).await.map_err(|error| error.to_string())?;
    let (found, contacts) = watch::channel(BTreeSet::new());
    tokio::spawn(keep_resolving(seeds, tuning.resolve, stats.clone(), found));
    let me = InstanceId { node: member.node, incarnation: member.incarnation, address: advertise };
    let detector = FailureDetector::new(me, tuning);
    let rounds = ContactRotation::default();
    let live = Vec::new();
    let gossip_loop = GossipLoop {
        cluster,
        chitchat,
        encrypted,
        detector,
        rounds,
        contacts,
        announced,
        member,
        advertise,
        live,
        tuning,
        stats,
        view,
        seen,
    };
    gossip_loop.run(leave).await
}

fn config(cluster: ClusterId, member: &Member, advertise: SocketAddr, tuning: &Tuning) -> ChitchatConfig {
    ChitchatConfig {
        chitchat_id: ChitchatId::new(member.node.0.to_string(), member.incarnation.0, advertise),
        cluster_id: cluster.to_string(),
        gossip_interval: tuning.round,
        listen_addr: advertise,
        seed_nodes: Vec::new(),
        // This only decides whom chitchat contacts and when it drops an entry. Our own detector decides who is dead.
        failure_detector_config: FailureDetectorConfig {
            phi_threshold: 50.0,
            sampling_window_size: 100,
            max_interval: tuning.suspect * 4,
            initial_interval: tuning.round,
            dead_node_grace_period: tuning.drop,
        },
        marked_for_deletion_grace_period: tuning.forget,
        catchup_callback: None,
        extra_liveness_predicate: None,
    }
}

struct GossipLoop {
    cluster: ClusterId,
    chitchat: ChitchatHandle,
    encrypted: Arc<EncryptedSocket>,
    detector: FailureDetector,
    rounds: ContactRotation,
    contacts: watch::Receiver<BTreeSet<SocketAddr>>,
    announced: watch::Receiver<Announced>,
    member: Member,
    advertise: SocketAddr,
    /// The nodes that chitchat considers live and contacts by itself. chitchat needs one more heartbeat than our
    /// detector to consider a node live, so until then this thread contacts that node.
    live: Vec<SocketAddr>,
    tuning: Tuning,
    stats: Arc<Stats>,
    view: watch::Sender<View>,
    seen: watch::Sender<Vec<MemberStatus>>,
}

impl GossipLoop {
    async fn run(mut self, mut leave: oneshot::Receiver<Leave>) -> Result<(), String> {
        let ended = self.chitchat.termination_watcher();
        tokio::pin!(ended);
        let mut tick = interval(self.tuning.tick);
        tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let (mut last, mut ticks) = (Instant::now(), 0u32);
        loop {
            tokio::select! { biased;
                left = &mut leave => {
                    if left.is_ok() {
                        self.encrypted.bye();
                    }
                    self.chitchat.abort();
                    return Ok(());
                }
                end = &mut ended => {
                    return Err(end.err().map_or_else(|| "chitchat ended by itself".into(), |error| error.to_string()));
                }
                now = tick.tick() => {
                    // The ticker returns the time at which the tick was due, so read the actual time instead.
                    let _ = now;
                    let now = Instant::now();
                    if now.saturating_duration_since(last) > self.tuning.round * MISSED_ROUNDS_MAX {
                        self.skip_missed_rounds().await?;
                        ended.set(self.chitchat.termination_watcher());
                    }
                    self.poll(now.saturating_duration_since(last)).await;
                    last = now;
                    ticks = ticks.wrapping_add(1);
                    if ticks.is_multiple_of(2) {
                        self.contact_others()?;
                    }
                }
            }
        }
    }

    /// Moves chitchat's state to a new server. The old one would run every round that it has missed, without a break,
    /// and has no setting against that.
    async fn skip_missed_rounds(&mut self) -> Result<(), String> {
        self.chitchat.abort();
        let state = self.chitchat.chitchat();
        let mut state = state.lock().await;
        let config = config(self.cluster, &self.member, self.advertise, &self.tuning);
        let bound = BoundTransport(self.encrypted.clone());
        self.chitchat = spawn_chitchat(config, self.member.state(), &bound).await.map_err(|error| error.to_string())?;
        self.chitchat.with_chitchat(|fresh| std::mem::swap(fresh, &mut *state)).await;
        Ok(())
    }

    async fn poll(&mut self, after: std::time::Duration) {
        let Announced { topology_version, leads } = self.announced.borrow().clone();
        for (node, incarnation) in self.encrypted.departures() {
            self.detector.left(node, incarnation);
        }
        let stats = self.stats.clone();
        let (observations, claims, live, entries) = self
            .chitchat
            .with_chitchat(|chitchat| {
                let state = chitchat.self_node_state();
                state.set(TOPOLOGY, topology_version);
                if state.get(LEADS).unwrap_or_default() != leads {
                    state.set(LEADS, &leads);
                }
                let live = chitchat.live_nodes().map(|id| id.gossip_advertise_addr);
                (observations(chitchat, &stats), claims(chitchat), live.collect(), chitchat.node_states().len() as u64)
            })
            .await;
        self.live = live;
        self.live.retain(|address| *address != self.advertise);
        let late = self.detector.poll(after, observations);
        {
            let mut counters = self.stats.count();
            counters.entries = entries;
            counters.late += u64::from(late);
            counters.longest_gap = counters.longest_gap.max(after);
            counters.longest_silence = self.detector.longest_silence();
        }
        self.publish(topology_version, claims);
    }

    fn publish(&self, topology_version: u64, claims: Claims) {
        let me = MemberStatus {
            member: self.member.clone(),
            health: Liveness::Alive,
            since: self.detector.awake(),
            topology_version,
        };
        let mut seen = self.detector.others();
        let at = seen.partition_point(|other| other.member.node < me.member.node);
        seen.insert(at, me);
        let duplicate = self.detector.duplicate();
        let had_duplicate = self.view.borrow().duplicate.is_some();
        if let (Some(duplicate), false) = (&duplicate, had_duplicate) {
            let (node, mine) = (self.member.node, self.member.incarnation);
            tracing::error!(
                %node, at = %duplicate.address, listen = duplicate.listen,
                theirs = %duplicate.incarnation, ours = %mine,
                "another process is running as this node: the data directory was copied; stop one of them"
            );
        }
        self.seen.send_if_modified(|before| {
            log_changes(before, &seen);
            let changed = before.len() != seen.len() || !before.iter().zip(&seen).all(|(a, b)| a.same(b));
            if changed {
                before.clone_from(&seen);
            }
            changed
        });
        self.view.send_replace(View { at: Instant::now(), seen, claims, duplicate });
    }

    /// Contacts the nodes that chitchat does not contact by itself: seeds, dead nodes, and live nodes that chitchat
    /// does not count as live yet.
    fn contact_others(&mut self) -> Result<(), String> {
        let mut contacts = self.contacts.borrow_and_update().clone();
        contacts.extend(self.detector.addresses(Liveness::Dead));
        contacts.remove(&self.advertise);
        let fresh = self.detector.addresses(Liveness::Alive).into_iter().filter(|address| !self.live.contains(address));
        let fresh: BTreeSet<_> = fresh.take(NEW_CONTACTS_MAX).collect();
        let rounds_a_second = 1000 / self.tuning.round.as_millis().max(1) as u64;
        let chosen = self.rounds.round(&contacts, &self.live, rounds_a_second);
        for address in fresh.into_iter().chain(chosen) {
            self.chitchat.gossip(address).map_err(|error| error.to_string())?;
        }
        Ok(())
    }
}

fn log_changes(before: &[MemberStatus], now: &[MemberStatus]) {
    for MemberStatus { member, health, .. } in now {
        let is =
            |seen: &&MemberStatus| (seen.member.node, seen.member.incarnation) == (member.node, member.incarnation);
        if before.iter().find(is).map(|seen| seen.health) != Some(*health) {
            let Member { node, incarnation, listen, .. } = member;
            let is_new = before.iter().all(|seen| seen.member.node != *node);
            match health {
                Liveness::Alive if is_new => tracing::debug!(%node, %incarnation, listen, "gossip discovered a node"),
                Liveness::Alive => tracing::info!(%node, %incarnation, listen, "a node is up again"),
                Liveness::Dead => tracing::info!(%node, %incarnation, listen, "a node appears to be down"),
            }
        }
    }
}

/// Returns an observation of every other process whose state has arrived completely.
fn observations(chitchat: &Chitchat, stats: &Stats) -> Vec<Observation> {
    let me = chitchat.self_chitchat_id();
    let others = chitchat.node_states().iter().filter(|(id, _)| *id != me);
    others
        .filter_map(|(id, state)| {
            let address = id.gossip_advertise_addr;
            let incarnation = Incarnation(id.generation_id);
            let read = id.node_id.parse().ok().map(|node| Member::read(NodeId(node), incarnation, state.key_values()));
            let Some(Ok(read)) = read else {
                stats.refuse(DropReason::BadState, address.ip());
                return None;
            };
            let (member, topology_version) = read?;
            let id = InstanceId { node: member.node, incarnation, address };
            Some(Observation { id, heartbeat: state.heartbeat().into(), member, topology_version })
        })
        .collect()
}

fn claims(chitchat: &Chitchat) -> Claims {
    let states = chitchat.node_states().iter();
    let claimed = states.filter_map(|(id, state)| {
        Some(((NodeId(id.node_id.parse().ok()?), Incarnation(id.generation_id)), state.get(LEADS)?.to_string()))
    });
    claimed.collect()
}
