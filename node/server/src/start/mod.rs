//! Runs a node, from opening its data directory to closing it.
//!
//! [`run`] goes through these stages:
//!
//! 1. `prepare` validates the configuration, locks the data directory, loads the cluster secret and binds the ports.
//! 2. `identity::establish` creates or joins a cluster if the directory is empty.
//! 3. `refuse_duplicate` checks that no other process runs as this node. A restored node also looks for other copies.
//! 4. `engines::open_or_replace` opens the log and the state engine.
//! 5. `launch` starts consensus, the actors and gossip.
//! 6. `serve::until_stopped` answers calls, and on shutdown hands over leaderships and drains the listeners.
//! 7. `close` stops the actors, the engines and gossip.

pub mod allocator;
mod budget;
mod config;
mod engines;
mod identity;
mod ignored_flags;
mod memory;
mod open_files;
mod own_name;
mod readiness;
mod removed;
mod secret_source;
mod serve;

pub use budget::MEMORY_MIN;
pub use config::{Config, Mode, Options};
pub use readiness::SHUTDOWN_DELAY;

use crate::assembly::{Assembled, Opened};
use crate::bootstrap::cached_meta::{self, CachedMeta};
use crate::bootstrap::formation::List;
use crate::bootstrap::{address, discovery, duplicates, formats, old_peers, rediscovery, restored_copies, token};
use crate::domains::Domains;
use crate::error::StartError;
use crate::ingress::{IngressState, http, rpc};
use crate::recovery::damage;
use crate::shutdown::Stop;
use crate::telemetry::{Observer, RequestFile};
use crate::{accounts, disk};
use budget::Budget;
use cluster::gossip::Gossip;
use cluster::runtime::threads::OnFatal;
use cluster::trust::Keyring;
use futures::future::BoxFuture;
use rustix::io::Errno;
use sdk::Service;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;
use std::sync::{Arc, OnceLock};
use storage::data_dir::{DataDir, Identity};
use tokio::net::TcpListener;
use wire::ids::NodeId;

/// Called once, when the node first answers calls.
pub type OnReady = Box<dyn FnOnce(&IngressState) + Send>;

/// The node's bound ports.
struct Listeners {
    http: TcpListener,
    https: Option<TcpListener>,
    /// The TLS certificates of the `https` listener. Without that listener they apply to `http`, which then accepts
    /// only TLS.
    tls: Option<http::tls::Tls>,
    /// The domains that the listeners serve. They are read once the node runs.
    domains: Arc<Domains>,
    rpc: TcpListener,
    http_limits: http::Limits,
    rpc_limits: rpc::Limits,
}

/// The result of the first stage of startup, before any storage engine is opened.
struct Prepared {
    folder: DataDir,
    /// The nodes that `--expect` waits for, if the data directory is empty.
    expected: Option<List>,
    keyring: Keyring,
    cached: Option<CachedMeta>,
    listeners: Listeners,
}

/// Runs a node that offers `services` until `stop` fires; then lets the calls in flight finish and closes the node.
pub async fn run(config: Config, services: Vec<Service>, stop: Stop, ready: OnReady) -> Result<(), StartError> {
    run_with(config, Options::default(), services, stop, ready).await
}

/// Like [`run`], with optional settings.
pub async fn run_with(
    config: Config,
    options: Options,
    services: Vec<Service>,
    stop: Stop,
    ready: OnReady,
) -> Result<(), StartError> {
    boxed_stages(config, options, services, stop, ready).await
}

/// The body of an `async fn` is compiled in the crate that awaits it. Boxing the future here makes the node's loops
/// compile in this crate and not in the CLI crate, which is optimised for size.
#[inline(never)]
fn boxed_stages(
    config: Config,
    options: Options,
    services: Vec<Service>,
    stop: Stop,
    ready: OnReady,
) -> BoxFuture<'static, Result<(), StartError>> {
    Box::pin(stages(config, options, services, stop, ready))
}

async fn stages(
    mut config: Config,
    mut options: Options,
    services: Vec<Service>,
    stop: Stop,
    ready: OnReady,
) -> Result<(), StartError> {
    let mut budget = Budget::of(&options);
    let Prepared { mut folder, expected, keyring, cached, listeners } = prepare(&mut config, &options, budget).await?;
    if !own_name::resolves(&config.advertised(), config.listen, stop.clone()).await? {
        return Ok(());
    }
    let given = ignored_flags::Given::of(&config, &options, folder.identity().is_some());
    let cached =
        identity::establish(&mut folder, cached, expected, &config, &keyring, &listeners.rpc, stop.clone()).await?;
    let Some(identity) = folder.identity() else {
        // The node was stopped before a cluster admitted it.
        return Ok(());
    };
    removed::refuse_start(&config.data, identity.node)?;
    if let Some(CachedMeta { meta, .. }) = &cached {
        if meta.keeps_format_4_defaults() {
            budget.has_large_buffers = options.memory_bytes.is_some();
            options.shutdown_delay.get_or_insert_default();
        }
        let mut stop = stop.clone();
        tokio::select! {
            biased;
            fetched = identity::fetch_lost_token(identity, meta, &config, &keyring) => fetched?,
            () = stop.wait() => return Ok(()),
        }
    }
    let nodes = match &cached {
        Some(cached) => cached.meta.nodes.len(),
        // Without cached metadata the number of nodes is unknown. Any node but the first has joined a cluster, which
        // therefore had at least two nodes.
        None if identity.node != NodeId(1) => 2,
        None => identity.complete.into(),
    };
    let token = token::load_for_start(&config.data, &keyring, nodes).map_err(|e| StartError::File("the token", e))?;
    refuse_duplicate(identity, cached.as_ref(), &config, &keyring).await?;
    if cached.as_ref().is_some_and(|cached| restored_copies::is_lone_copy(&cached.meta)) {
        identity::refuse_other_copies(identity, &config, &keyring, &listeners.rpc).await?;
    }
    let opened = engines::open_or_replace(folder, &config, budget, cached, &keyring, &token, stop.clone()).await?;
    let Some((folder, opened)) = opened else { return Ok(()) };
    let identity = folder.identity().expect("an opened data directory has an identity").clone();
    let node = launch(opened, &services, &config, &identity, &keyring).await?;
    given.warn_when_registered(&node.member);
    options.engine.iter().for_each(|engine| node.resources.insert(Arc::new(engine.clone())));
    if let Some(engine) = &options.sql_engine {
        engine.0.set_memory_budget(budget.memory_bytes);
        node.resources.insert(Arc::new(engine.clone()));
    }
    options.workbook_reader.iter().for_each(|reader| node.resources.insert(Arc::new(*reader)));
    budget.provide(&node.resources);
    let domain_tasks = serve::start_domains(&node, &config, &listeners, &services);
    let scrubber = serve::scrubber(&node, &options);
    let comparisons = serve::start_comparisons(&node, &options);
    let cache_sweeps = serve::start_cache_sweeps(&node);
    let gauges = serve::gauges(&node, budget, &listeners, scrubber.as_ref());
    let observer = Observer::start_with(&node, &config.observe, budget.admission(), gauges);
    let request_file = RequestFile::start(&node, &config.data);
    let (ingress, readiness) = serve::ingress_state(&config, options, &node, observer, &services, &token);
    node.resources.insert(Arc::new(crate::ingress::gateway::of(&ingress, node.resources.get())));
    address::publish(&config.data, config.listen);
    let served = serve::until_stopped(listeners, (ingress, readiness), &node, &services, keyring, stop, ready).await;
    address::withdraw(&config.data);
    drop((scrubber, comparisons, domain_tasks, cache_sweeps));
    request_file.close().await;
    close(node).await;
    // The directory stays locked until the engines are closed.
    drop(folder);
    served.map_err(|e| StartError::File("a listener", e))
}

/// Performs the fallible startup steps that do not need the storage engines. Sets `config.listen` to the address that
/// was actually bound.
async fn prepare(config: &mut Config, options: &Options, budget: Budget) -> Result<Prepared, StartError> {
    config.validate()?;
    if let Some(https) = options.https {
        if config.access == Mode::Dev {
            return Err(StartError::Tls("--https cannot be used in dev mode, where calls need no token".into()));
        }
        config.public_url.get_or_insert_with(|| config::url_of("https", https));
    }
    let domains = Arc::<Domains>::default();
    let has_tls = config.tls.is_some() || options.https.is_some();
    let tls = has_tls.then(|| http::tls::Tls::new(config.tls.clone(), domains.clone()));
    let tls = tls.transpose().map_err(StartError::Tls)?;
    if let Some(address) = old_peers::find(&config.data).await {
        return Err(StartError::OldPeer(address));
    }
    disk::make_way(&config.data);
    let folder = DataDir::open(&config.data, formats::known())?;
    let has_identity = folder.identity().is_some();
    // A directory that has an identity ignores --join and --expect, because its identity never changes.
    let expect = config.expect.filter(|_| !has_identity);
    let expected = expect.map(|nodes| List::of(nodes, &config.join, &config.advertised())).transpose()?;
    let creates_cluster = !has_identity && expected.as_ref().map_or(config.join.is_empty(), List::is_alone);
    let keyring = identity::keyring(config, options, has_identity, creates_cluster)?;
    // An interrupted join may have left metadata in a directory without an identity. It is ignored.
    let cached = if has_identity { cached_meta::load(&config.data, &keyring)? } else { None };
    // The ports are bound first, because a node that cannot be reached need not open its engines.
    let listeners = Listeners {
        http: listen(config.http).await?,
        https: futures::future::OptionFuture::from(options.https.map(listen)).await.transpose()?,
        tls,
        domains,
        rpc: listen(config.listen).await?,
        http_limits: budget.http(options),
        rpc_limits: budget.rpc(),
    };
    config.listen = listeners.rpc.local_addr().map_err(|e| StartError::Listen(config.listen, e))?;
    write_pid(&config.data).map_err(|e| StartError::File("the pid file", e))?;
    Ok(Prepared { folder, expected, keyring, cached, listeners })
}

/// Fails if another process runs as this node, which happens when a data directory was copied.
async fn refuse_duplicate(
    identity: &Identity,
    cached: Option<&CachedMeta>,
    config: &Config,
    keyring: &Keyring,
) -> Result<(), StartError> {
    match duplicates::find(identity, cached, &config.advertised(), keyring).await {
        Some(elsewhere) => Err(StartError::Twin { node: identity.node, elsewhere }),
        None => Ok(()),
    }
}

/// Starts consensus, the actors and gossip, and the tasks that end the process if this node is duplicated or removed.
async fn launch(
    opened: Opened,
    services: &[Service],
    config: &Config,
    identity: &Identity,
    keyring: &Keyring,
) -> Result<Assembled, StartError> {
    let gossip: Arc<OnceLock<Gossip>> = Arc::default();
    let accounts = match services.iter().find_map(Service::migration) {
        Some(migration) => accounts::service().migrated_by(migration),
        None => accounts::service(),
    };
    let routed = [services, &[accounts]].concat();
    let node = opened.start(routed, gossip.clone(), on_fatal(&config.data)).await?;
    let settings = discovery::Settings {
        data: &config.data,
        seeds: &config.join,
        listen: config.listen,
        advertise: config.advertise.clone(),
        http: config.http,
        zone: config.zone.clone(),
    };
    discovery::begin(settings, identity, &node.member, keyring, &gossip)?;
    tokio::spawn(duplicates::watch(config.data.clone(), gossip));
    tokio::spawn(removed::watch(node.member.clone(), identity.node, config.data.clone()));
    tokio::spawn(rediscovery::watch(node.member.clone(), identity.cluster, config.join.clone(), keyring.clone()));
    let (data, join) = (config.data.clone(), config.join.clone());
    tokio::spawn(restored_copies::watch(node.member.clone(), data, identity.cluster, join, keyring.clone()));
    Ok(node)
}

/// Stops the actors and the engines. It then stops gossip, unless a task still holds a reference to it.
async fn close(node: Assembled) {
    tracing::info!("all calls have finished; closing the storage engines");
    let gossip = node.status.gossip.clone();
    tokio::task::spawn_blocking(move || node.stop())
        .await
        .unwrap_or_else(|panic| std::panic::resume_unwind(panic.into_panic()));
    if let Some(gossip) = Arc::into_inner(gossip).and_then(OnceLock::into_inner) {
        gossip.stop();
    }
}

/// Binds a listener. `[::]` stands for all addresses, so it works on a kernel without IPv6 too.
async fn listen(address: SocketAddr) -> Result<TcpListener, StartError> {
    let lacks_family = |error: &std::io::Error| Errno::from_io_error(error) == Some(Errno::AFNOSUPPORT);
    let mut bound = TcpListener::bind(address).await;
    if address.ip().is_unspecified() && bound.as_ref().is_err_and(lacks_family) {
        bound = TcpListener::bind((Ipv4Addr::UNSPECIFIED, address.port())).await;
    }
    bound.map_err(|e| StartError::Listen(address, e))
}

fn write_pid(data: &Path) -> std::io::Result<()> {
    std::fs::write(data.join("pid"), format!("{}\n", std::process::id()))
}

/// Returns a handler that logs a fatal error and exits. A partly failed node would give stale answers or none at all.
fn on_fatal(data: &Path) -> OnFatal {
    let data = data.to_path_buf();
    Arc::new(move |fatal| {
        tracing::error!(%fatal, "this node is stopping, because it could otherwise acknowledge writes that are not on disk");
        damage::note(&data, &fatal);
        std::process::exit(1);
    })
}
