//! Builds a node from its storage engines, consensus, network, metadata and actors. The listeners are started
//! afterwards, in front of the result.

mod copied;
mod peers;
mod read_damage;
pub(crate) mod row_hashes;
pub(crate) mod scrub;

pub(crate) use read_damage::RESTORE;

use crate::VERSION;
use crate::accounts::pause::Pauses;
use crate::accounts::tenant::Tenants;
use crate::backup_clock::BackupClock;
use crate::backups::{self, Backups};
use crate::bootstrap::cached_meta::{self, CachedMeta};
use crate::bootstrap::refused_jump::JumpFile;
use crate::bootstrap::{formats, removed_nodes};
use crate::disk;
use crate::settings::{Replica, replacement};
use crate::status::NodeStatus;
use actors::node_services::NodeConfig;
use actors::router::{GroupEntry, Router};
use cluster::consensus::Settings;
use cluster::gossip::Gossip;
use cluster::group::Group;
use cluster::member::{self, Member};
use cluster::meta::layouts::{Layouts, groups_created};
use cluster::meta::{self, DataKey, Meta, NodeRow, Services};
use cluster::runtime::threads::{self, OnFatal, Running};
use cluster::runtime::{Fsync, Origin, RuntimeParts};
use cluster::topology::Topology;
use cluster::transport::{self, Network};
use cluster::trust::rotation::FollowError;
use cluster::trust::{Keyring, TrustError};
use node_egress::Reach;
use peers::{Incoming, OnTelemetry, PeerClient, PeerHandler, outward};
use rand::rngs::StdRng;
use rand::{Rng, SeedableRng};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};
use storage::data_dir::location::Provenance;
use storage::disk::Disk;
use storage::log::{Log, Options, Recovered};
use storage::state::Engine;
use wire::ids::{ClusterId, GroupId, Incarnation, NodeId, ReplicaId};

/// Log bytes kept in memory for one replica before the entries that have been flushed are purged.
const WINDOW_BYTES_MAX: usize = 4 << 20;
/// How long a single-node cluster waits at startup to lead all of its groups, so that it can answer at once. After that
/// it logs what it is waiting for.
const ALONE_WITHIN: Duration = Duration::from_secs(10);

/// The components and settings from which a node is built.
pub struct NodeParts {
    pub engine: Arc<dyn Engine>,
    pub disk: Arc<dyn Disk>,
    /// The data directory, which holds the cached cluster metadata.
    pub folder: PathBuf,
    pub cluster: ClusterId,
    pub node: NodeId,
    pub incarnation: Incarnation,
    /// Whether to create the log. That is allowed only in a new data directory, because recreating a log would lose the
    /// node's Raft votes.
    pub is_new: bool,
    /// Whether the data directory is a copy (P44).
    pub provenance: Provenance,
    /// The cached cluster metadata, or `None` if this node creates the cluster.
    pub kept: Option<CachedMeta>,
    /// The cluster token, which every node accepts.
    pub token: String,
    /// The number of groups and the replication factor, which apply only if the cluster is created now.
    pub groups: u16,
    pub replication: u8,
    /// The URL at which browsers reach the cluster.
    pub public_url: String,
    /// The addresses that are advertised to other nodes.
    pub http: String,
    pub listen: String,
    pub zone: String,
    /// The node's relative share of replicas, at least 1.
    pub weight: u32,
    /// The services whose handlers and jobs this node runs.
    pub services: Services,
    /// The addresses that this node's handlers may call.
    pub outbound: Reach,
    /// The bytes that are reserved for deletes on a full disk, if the operator has set a size.
    pub ballast: Option<u64>,
    /// The bytes per second that this node may send for joins and drains.
    pub move_rate: u64,
    pub keyring: Keyring,
}

/// A node whose log and state engines are open and consistent with each other. Nothing is running yet.
pub struct Opened {
    node_parts: NodeParts,
    parts: RuntimeParts,
    started: Instant,
    random: StdRng,
}

/// A running node, without its listeners.
pub struct Assembled {
    /// Keeps alive what [`Pauses`] reads accounts through.
    tenants: Arc<Tenants>,
    pub router: Router,
    /// The objects that the node shares with its services.
    pub resources: sdk::Resources,
    pub status: Arc<NodeStatus>,
    pub network: Network,
    pub member: Member,
    pub(crate) settings: Arc<Replica>,
    reading_settings: tokio::task::JoinHandle<()>,
    pub backups: Arc<Backups>,
    pub(crate) hasher: Arc<row_hashes::Hasher>,
    watch: disk::Watch,
    running: Running,
    living: tokio::task::JoinHandle<()>,
    settling_copy: Option<tokio::task::JoinHandle<()>>,
    /// Keeps the handlers alive, because the network holds only a weak reference to them.
    incoming: Arc<Incoming>,
}

/// The reason why a node cannot start. Each message says what to do.
#[derive(Debug, thiserror::Error)]
pub enum AssemblyError {
    #[error("{0}")]
    Log(#[from] storage::log::OpenError),
    #[error("{0}")]
    Owner(#[from] storage::replica::OwnerError),
    #[error("{0}")]
    Parts(#[from] cluster::runtime::OpenError),
    #[error("{0}")]
    Meta(#[from] meta::MetaError),
    #[error("{0}")]
    Actors(#[from] actors::router::StartError),
    #[error("cannot start the network between nodes: {0}")]
    Network(std::io::Error),
    #[error("cannot monitor the disk's free space: {0}")]
    Room(std::io::Error),
    #[error("cannot access this node's copy of the cluster metadata: {0}")]
    Kept(std::io::Error),
    #[error("cannot use the cluster's key: {0}")]
    Key(#[from] TrustError),
    #[error("{0}")]
    Secret(#[from] FollowError),
}

impl AssemblyError {
    /// Returns whether this node's stored data is damaged or missing. Its peers may still have that data.
    pub fn is_damage(&self) -> bool {
        use cluster::runtime::OpenError;
        match self {
            AssemblyError::Log(error) => error.damage().is_some() || matches!(error, storage::log::OpenError::NoLog),
            AssemblyError::Parts(OpenError::State(error)) => error.is_damage(),
            AssemblyError::Parts(OpenError::Damage(_) | OpenError::StateLost | OpenError::LogLost(_)) => true,
            // A newer binary may have written this data and can still read it, so it does not count as damage.
            AssemblyError::Parts(OpenError::Members(..)) => false,
            AssemblyError::Owner(storage::replica::OwnerError::Rows(error)) => error.is_damage(),
            _ => false,
        }
    }
}

impl Opened {
    /// Recovers the engines' data, or creates a single-node cluster in them. A new cluster is on disk when this
    /// returns.
    pub fn new(node_parts: NodeParts) -> Result<Opened, AssemblyError> {
        Opened::within(node_parts, Settings::default())
    }

    /// Like [`Opened::new`], with the given limits on the memory of log entries.
    pub(crate) fn within(node_parts: NodeParts, limits: Settings) -> Result<Opened, AssemblyError> {
        let mut random = StdRng::from_os_rng();
        // Check first that the data belongs to this node, because opening the log writes to it.
        storage::replica::claim(&*node_parts.engine, node_parts.cluster, node_parts.node, node_parts.is_new)?;
        let (log, recovered) = open_log(&node_parts, random.random())?;
        report(&recovered);
        let settings = Settings {
            boot: node_parts.incarnation.0,
            seed: random.random(),
            is_copy: node_parts.provenance.may_be_old(),
            window_bytes_max: WINDOW_BYTES_MAX,
            archive_start_hold: std::time::Duration::from_secs(30),
            ..limits
        };
        let started = Instant::now();
        let origin = match &node_parts.kept {
            Some(cached) => Origin::Joined(cached.meta.topology.groups),
            None if node_parts.is_new => Origin::Founded(groups_created(node_parts.groups)),
            // The node created a cluster but stopped before caching its metadata. Anything that is missing now counts
            // as data loss.
            None => Origin::Joined(0),
        };
        let parts =
            RuntimeParts::open_as(origin, node_parts.engine.clone(), log, recovered, settings, started.elapsed())?;
        Ok(Opened { node_parts, parts, started, random })
    }

    /// Starts the threads, the network and the actors. In a cluster with other nodes it returns at once. A single node
    /// first waits until it leads every group and has applied their logs.
    pub async fn start(
        self,
        services: Vec<sdk::Service>,
        gossip: Arc<OnceLock<Gossip>>,
        on_fatal: OnFatal,
    ) -> Result<Assembled, AssemblyError> {
        let Opened { node_parts, parts, started, mut random } = self;
        let me = node_parts.row();
        let running = threads::start(parts, node_parts.engine.clone(), started, on_fatal.clone());
        // Start monitoring before anything is written, because the disk may already be full.
        let watch =
            disk::watch(&node_parts.folder, node_parts.ballast, node_parts.engine.clone(), &running, on_fatal.clone())
                .map_err(AssemblyError::Room)?;
        let cached = match node_parts.kept.clone() {
            Some(cached) => cached,
            None => {
                let meta = found(&running, &me, &node_parts, &mut random).await?;
                let cached = CachedMeta { floor: ReplicaId(0), lost: false, meta };
                cached_meta::save(&node_parts.folder, &node_parts.keyring, &cached).map_err(AssemblyError::Kept)?;
                cached
            }
        };
        let key = open_key(&node_parts, &cached)?;
        let incoming = Arc::new(Incoming::default());
        let _ = incoming.driver.set(running.driver.clone());
        let _ = incoming.receiver.set(running.receiver.clone());
        let network = node_parts.network(&incoming, gossip.clone()).map_err(AssemblyError::Network)?;
        let alone = cached.meta.nodes.iter().all(|row| row.node == node_parts.node);
        let last_format = cached.meta.active;
        let member =
            Member::new(node_parts.member(cached, me).map_err(AssemblyError::Kept)?, &running, network.clone());
        let (jump_file, refused) = JumpFile::open(&node_parts.folder).map_err(AssemblyError::Kept)?;
        member.set_refused_jump(refused);
        read_damage::watch(&*node_parts.engine, node_parts.node, member.meta(), on_fatal);
        let _ = incoming.member.set(member.clone());
        let _ = running.way.set(outward(&network, &member, tokio::runtime::Handle::current()));
        let living = tokio::spawn(member.clone().run());
        if alone {
            wait_alone(&running, &member).await;
        }
        let NodeParts { node, cluster, token, keyring, incarnation, outbound, public_url, .. } = node_parts;
        let identity = backups::Identity { node, cluster, token, keyring, data_key: key };
        let backup_clock = BackupClock::default();
        let (agent, groups) = backups::agent(identity, seats(&running), &member, &network, backup_clock.clone());
        let _ = incoming.backup.set(agent.clone());
        let settle_copy = || tokio::spawn(copied::settle(member.clone(), agent.clone(), node_parts.folder.clone()));
        let settling_copy = node_parts.provenance.may_be_old().then(settle_copy);
        let hasher = incoming.hasher.get_or_init(|| row_hashes::Hasher::new(groups.clone(), member.yields())).clone();
        let others = PeerClient { me: node, network: network.clone(), member: member.clone(), jump_file, last_format };
        let resources = sdk::Resources::default();
        let settings = Replica::new(&resources, &services, &member.meta().borrow());
        let backups = Backups::start(agent, backup_clock.clone(), &member, &running, node_parts.cluster, &resources);
        replacement::follow(&member, resources.get_or_default());
        let meta = member.meta();
        let outbound = node_egress::Client::for_node(
            outbound,
            Arc::new(move || {
                let meta = meta.borrow();
                meta.nodes.iter().flat_map(|row| node_egress::reached_at(&row.listen, &row.http)).collect()
            }),
            &resources,
        );
        let env = Arc::new(actors::env::SystemEnv);
        let me = NodeConfig {
            node,
            incarnation,
            public_url: public_url.into(),
            outbound,
            env,
            resources: resources.clone(),
        };
        let pauses = Pauses::install(&resources, &services);
        let router = Router::start(services, groups, member.meta(), key, Arc::new(others), me).await?;
        backup_clock.connect(router.clock());
        let _ = incoming.router.set(router.clone());
        let reading_settings = tokio::spawn(settings.clone().run(router.clone(), member.meta()));
        let status = NodeStatus {
            cluster: node_parts.cluster,
            node: node_parts.node,
            engine: node_parts.engine,
            handles: running.handles.clone(),
            slots: running.slots.clone(),
            log: running.log_counters.clone(),
            member: member.clone(),
            network: network.clone(),
            gossip,
            hot: router.hot(),
            backup_clock,
            reports: Default::default(),
            catching_up: Default::default(),
        };
        let status = Arc::new(status);
        let tenants = Tenants::new(Arc::new(router.clone()));
        // Queued mail begins to go out with the next line.
        crate::accounts::previews::connect(&resources, &tenants);
        pauses.connect(&tenants);
        crate::accounts::tenant::connect_egress(&resources, &tenants);
        Ok(Assembled {
            tenants,
            router,
            resources,
            settings,
            reading_settings,
            backups,
            hasher,
            status,
            network,
            member,
            watch,
            running,
            living,
            settling_copy,
            incoming,
        })
    }
}

impl Assembled {
    /// Installs `on_telemetry`, which answers other nodes' telemetry requests, and `on_fsync`, which is notified of the
    /// log's syncs.
    pub(crate) fn report_to(&self, on_telemetry: OnTelemetry, on_fsync: Box<dyn Fn(Fsync) + Send + Sync>) {
        let _ = self.incoming.telemetry.set(on_telemetry);
        let _ = self.running.on_fsync.set(on_fsync);
    }

    /// Lets actors and threads finish their work, then closes the engines. Close the listeners first.
    pub fn stop(self) {
        self.reading_settings.abort();
        self.settling_copy.iter().for_each(|task| task.abort());
        self.backups.stop();
        self.hasher.stop();
        self.router.stop();
        self.living.abort();
        self.network.stop();
        drop((self.tenants, self.status, self.member, self.watch, self.hasher, self.incoming));
        self.running.stop();
    }
}

impl NodeParts {
    fn row(&self) -> NodeRow {
        NodeRow {
            node: self.node,
            incarnation: self.incarnation,
            listen: self.listen.clone(),
            http: self.http.clone(),
            version: VERSION.into(),
            zone: self.zone.clone(),
            weight: self.weight,
            services: self.services.clone(),
            formats: formats::known(),
        }
    }

    fn member(&self, cached: CachedMeta, me: NodeRow) -> std::io::Result<member::MemberParts> {
        let (folder, keyring, floor) = (self.folder.clone(), self.keyring.clone(), cached.floor);
        let data = folder.clone();
        Ok(member::MemberParts {
            evicted: removed_nodes::load(&data)?,
            save_evicted: Box::new(move |nodes| removed_nodes::add(&data, nodes)),
            cluster: self.cluster,
            me,
            floor,
            provenance: self.provenance,
            engine: self.engine.clone(),
            token: self.token.clone(),
            meta: Arc::new(cached.meta),
            save: Box::new(move |meta| {
                // Raise the directory's format first, because the cached metadata and all later writes may use the new
                // format.
                storage::data_dir::raise(&folder, meta.active).map_err(std::io::Error::other)?;
                cached_meta::save(&folder, &keyring, &CachedMeta { floor, lost: false, meta: meta.clone() })
            }),
        })
    }

    fn network(&self, incoming: &Arc<Incoming>, gossip: Arc<OnceLock<Gossip>>) -> std::io::Result<Network> {
        let me = transport::Me {
            cluster: Some(self.cluster),
            node: self.node,
            incarnation: self.incarnation,
            formats: formats::known(),
        };
        // Prefer the address from gossip, which learns a node's new address before the meta group can record it. That
        // matters when the addresses of all nodes have changed.
        let known = Arc::downgrade(incoming);
        let book = Arc::new(move |node: NodeId| {
            let seen = gossip.get().and_then(|gossip| gossip.seen().into_iter().find(|s| s.member.node == node));
            let row = known.upgrade().and_then(|known| known.member.get()?.meta().borrow().node(node).cloned());
            match (seen, row) {
                (Some(seen), Some(row)) if seen.member.incarnation < row.incarnation => Some(row.listen),
                (Some(seen), _) => Some(seen.member.listen),
                (None, row) => row.map(|row| row.listen),
            }
        });
        Network::start(me, self.keyring.clone(), book, Arc::new(PeerHandler(Arc::downgrade(incoming))), self.move_rate)
    }
}

fn open_log(node_parts: &NodeParts, log_id: u64) -> Result<(Log, Recovered), storage::log::OpenError> {
    let options = Options::new(node_parts.cluster, node_parts.node);
    let options = if node_parts.is_new { options.create(log_id) } else { options };
    Log::open(node_parts.disk.clone(), &options)
}

fn report(recovered: &Recovered) {
    if let Some(torn) = &recovered.torn {
        tracing::info!(
            ?torn,
            "removed a partly written batch from the end of the log; none of it had been acknowledged"
        );
    }
}

async fn found(
    running: &Running,
    me: &NodeRow,
    node_parts: &NodeParts,
    random: &mut StdRng,
) -> Result<Meta, meta::MetaError> {
    let missing = || meta::MetaError::Missing("replica here");
    let group = running.handles.get(&GroupId::META).ok_or_else(missing)?;
    let store = running.stores.get(&GroupId::META).ok_or_else(missing)?;
    let now_ns = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_nanos() as i64;
    let founded = Topology::founded(node_parts.node, groups_created(node_parts.groups));
    let topology = Topology { replication: node_parts.replication, ..founded };
    let key = DataKey::founding(random.random(), me.formats.newest, &node_parts.keyring);
    let meta = Meta { layouts: Layouts::created_with(node_parts.groups), ..Meta::founding(me.clone(), topology, key) };
    meta::bootstrap(group, store, &meta, random.random(), now_ns).await
}

/// Decrypts the cluster's data key. A node that joined under the previous secret first catches up with the rotation.
fn open_key(node_parts: &NodeParts, cached: &CachedMeta) -> Result<[u8; 32], AssemblyError> {
    let (keyring, key) = (&node_parts.keyring, &cached.meta.data_key);
    if let (Err(TrustError::OtherSecret(_)), Some(rotation)) = (key.open(keyring), &cached.meta.rotation) {
        while keyring.follow(rotation)? {
            cached_meta::save(&node_parts.folder, keyring, cached).map_err(AssemblyError::Kept)?;
        }
    }
    Ok(key.open(keyring)?)
}

/// Waits until a single node leads all of its groups, so that it answers as soon as it has started. That no longer
/// matters if other nodes have joined in the meantime.
async fn wait_alone(running: &Running, member: &Member) {
    let mut registered = member.registered();
    let all = async {
        let _ = registered.wait_for(Result::is_ok).await;
        for handle in running.handles.values() {
            while meta::caught_up(handle).await.is_err() && handle.leader().is_none() {
                tokio::task::yield_now().await;
            }
        }
    };
    if tokio::time::timeout(ALONE_WITHIN, all).await.is_err() {
        tracing::warn!(waits = ?*member.registered().borrow(), "this node does not lead all of its groups yet");
    }
}

fn seats(running: &Running) -> BTreeMap<GroupId, GroupEntry> {
    let seat = |(group, handle): (&GroupId, &cluster::runtime::GroupHandle)| {
        let rows = running.slots.get(group)?.clone();
        let handle: Arc<dyn Group> = Arc::new(handle.clone());
        Some((*group, GroupEntry { handle, rows }))
    };
    running.handles.iter().filter_map(seat).collect()
}
