//! The serving stage of a node: it builds the ingress, answers calls until shutdown, and then drains the listeners.

use super::readiness::Readiness;
use super::{Budget, Config, Listeners, Mode, OnReady, Options};
use crate::accounts::{self, Access};
use crate::admin::api::Finding;
use crate::assembly::Assembled;
use crate::assembly::scrub::{self, Scrubber};
use crate::ingress::{Catalogue, DRAIN, Identity, IngressState, http, rpc};
use crate::replicas::Comparer;
use crate::settings::SettingsAdmin;
use crate::status::{NodeStatus, Status};
use crate::system::{SystemDispatch, SystemParts};
use crate::telemetry::{CertificateCheck, NodeGauge, Observer};
use crate::{domains, shutdown};
use actors::router::Invocations;
use cluster::member::Member;
use cluster::meta::differences;
use cluster::transport::Network;
use cluster::trust::Keyring;
use sdk::Service;
use sdk::memory::{ContentCache, Pool, WorkMemory};
use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::task::JoinSet;
use wire::ids::GroupId;

/// How long a stopping node whose listeners are closed waits for the calls that other nodes forwarded to it.
const PEER_DRAIN: Duration = Duration::from_secs(3);
/// How long a stopping node waits for other nodes to take over the groups that it leads.
const HAND_OVER: Duration = Duration::from_secs(5);

fn scrub_interval(options: &Options) -> Option<Duration> {
    Some(options.scrub_interval.unwrap_or(scrub::INTERVAL)).filter(|interval| !interval.is_zero())
}

/// Compares replicas in the background until the result is dropped, unless scrubbing is turned off.
pub fn start_comparisons(node: &Assembled, options: &Options) -> JoinSet<()> {
    let meta_group = node.status.handles[&GroupId::META].clone();
    scrub_interval(options).map(|interval| Comparer::of(node).run(meta_group, interval)).into_iter().collect()
}

/// Starts the background check of stored rows, unless it is turned off.
pub fn scrubber(node: &Assembled, options: &Options) -> Option<Scrubber> {
    let interval = scrub_interval(options)?;
    let status = node.status.clone();
    let is_redundant = move || status.ready().is_ok() && status.status()["tolerates_failures"].as_u64() > Some(0);
    let started = Scrubber::start(node.status.engine.clone(), interval, Box::new(is_redundant));
    started.inspect_err(|error| tracing::error!(%error, "cannot start the scrubber")).ok()
}

/// Starts the tasks that read the cluster's domain names and order their certificates. The tasks run until the result
/// is dropped. This also registers the domains and the certificate check as resources of the node.
pub fn start_domains(node: &Assembled, config: &Config, listeners: &Listeners, services: &[Service]) -> JoinSet<()> {
    let domains = listeners.domains.clone();
    node.resources.insert(domains.clone());
    let without_tls = CertificateCheck(Box::new(move |node| {
        domains.uses_acme().then(|| Finding {
            severity: "warning".into(),
            what: format!("tls.domains is set, but {node} does not serve HTTPS"),
            mend: "start that node with --https".into(),
        })
    }));
    node.resources.insert(Arc::new(listeners.tls.as_ref().map_or(without_tls, http::tls::Tls::certificate_check)));
    let parts = domains::Node {
        router: Arc::new(node.router.clone()),
        resources: node.resources.clone(),
        meta: node.member.meta(),
        meta_group: node.status.handles[&GroupId::META].clone(),
        public_url: config.browser_url(),
    };
    listeners.domains.start(parts, services)
}

fn memory_pool(node: &Assembled) -> Pool {
    node.resources.get::<WorkMemory>().expect("the budget has been provided").pool().clone()
}

/// Evicts unused entries from the cache of served content until the result is dropped.
pub fn start_cache_sweeps(node: &Assembled) -> JoinSet<()> {
    let (cache, mut tasks) = (memory_pool(node).cache(), JoinSet::<()>::new());
    tasks.spawn(async move {
        loop {
            // tidy: sleep because the sweep is periodic
            tokio::time::sleep(ContentCache::SWEEP_INTERVAL).await;
            cache.sweep();
        }
    });
    tasks
}

/// Returns gauges for the parts of the node that the telemetry module has no access to.
pub fn gauges(node: &Assembled, budget: Budget, listeners: &Listeners, scrubber: Option<&Scrubber>) -> Vec<NodeGauge> {
    let mut gauges =
        vec![NodeGauge::new("memory_budget_bytes", "The memory that this node may use", move || budget.memory_bytes)];
    let (pool, help) = (memory_pool(node), "The memory that pictures, functions, SQL and downloads have reserved");
    gauges.push(NodeGauge::new("memory_pool_used_bytes", help, move || pool.used_bytes()));
    let (pool, help) = (memory_pool(node), "Requests that are waiting for that memory");
    gauges.push(NodeGauge::new("memory_pool_waiting", help, move || pool.waiting() as u64));
    let help = "When the certificate of --tls-cert expires, in seconds since 1970, or 0 without one";
    let expiry = listeners.tls.as_ref().map(http::tls::Tls::expiry);
    gauges.push(NodeGauge::new("tls_expiry_timestamp_seconds", help, move || expiry.as_ref().map_or(0, |read| read())));
    let (hasher, help) = (node.hasher.clone(), "Hashes of replicas that this node has computed since it started");
    gauges.push(NodeGauge::new("replica_hashes", help, move || hasher.completed.load(Ordering::Relaxed)));
    let (meta, help) = (node.member.meta(), "Replicas in the cluster whose rows differ from the others of their group");
    gauges.push(NodeGauge::new("replicas_differing", help, move || differences::all(&meta.borrow()).count() as u64));
    if let Some(scrubber) = scrubber {
        let (progress, help) = (scrubber.progress.clone(), "Complete checks of all rows since this node started");
        gauges.push(NodeGauge::new("scrub_passes", help, move || progress.passes.load(Ordering::Relaxed)));
        let (progress, help) = (scrubber.progress.clone(), "1 while the scrubber finds damaged or unreadable rows");
        gauges.push(NodeGauge::new("scrub_failing", help, move || progress.is_failing.load(Ordering::Relaxed)));
    }
    gauges
}

/// Builds the state that both listeners share, and the readiness that it reports.
pub fn ingress_state(
    config: &Config,
    options: Options,
    node: &Assembled,
    observer: Arc<Observer>,
    services: &[Service],
    token: &str,
) -> (Arc<IngressState>, Arc<Readiness>) {
    let delay = options.shutdown_delay.or((config.access == Mode::Dev).then_some(Duration::ZERO));
    let readiness = Readiness::new(node.status.clone(), delay);
    let access = match config.access {
        Mode::Dev if !options.require_token => Access::dev(token, accounts::LOCAL),
        Mode::Dev | Mode::Token => Access::with_token(token, accounts::LOCAL),
    };
    let access = access.with_trusted_proxies(options.trusted_proxies).with_settings(node.resources.get_or_default());
    let access = access.with_once_effects(node.resources.get_or_default());
    let (gate, calls) = (observer.gate.clone(), observer.calls.clone());
    let dispatch = Arc::new(SystemDispatch(Arc::new(SystemParts {
        member: node.member.clone(),
        status: node.status.clone(),
        router: Arc::new(node.router.clone()),
        observer,
        settings: Arc::new(SettingsAdmin::new(services, Arc::new(node.router.clone()), node.settings.clone())),
        backups: node.backups.clone(),
        replicas: Comparer::of(node),
        domains: node.resources.get_or_default(),
        services: services.iter().map(Service::name).collect(),
        restore_steps: accounts::restores::steps(services),
    })));
    let ingress = Arc::new(IngressState {
        identity: Identity { cluster: node.status.cluster, node: node.status.node },
        catalogue: Catalogue::new(services),
        access: access.with_accounts(dispatch.clone()).with_allowed_origins(options.cors_origins),
        gate,
        calls,
        mcp: config.mcp.clone(),
        dispatch,
        status: readiness.clone(),
    });
    crate::ingress::http::mcp::warn_of_long_list(&ingress);
    (ingress, readiness)
}

/// Answers calls until `stop`. When it returns, the listeners are closed and usage is reported.
pub async fn until_stopped(
    listeners: Listeners,
    (ingress, readiness): (Arc<IngressState>, Arc<Readiness>),
    node: &Assembled,
    services: &[Service],
    keyring: Keyring,
    stop: shutdown::Stop,
    ready: OnReady,
) -> io::Result<()> {
    let reporting = tokio::spawn(report_readiness(ingress.clone(), node.status.clone(), ready));
    let trust = trust(keyring, &node.network);
    // The listeners have their own shutdown signal, because they stay open while Raft leaderships are transferred.
    let (closer, closing) = shutdown::channel();
    let routes =
        http::public_routes::Routes::new(services, node.router.site().clone(), node.resources.get_or_default());
    let public_url = sdk::fetch::Url::parse(node.router.site().url()).ok();
    let redirect_port = public_url.filter(|url| url.https && listeners.https.is_some()).map(|url| url.port);
    let routes =
        routes.with_memory(memory_pool(node)).with_https(http::Https { domains: listeners.domains, redirect_port });
    let (http_result, rpc_result, (), ()) = tokio::join!(
        http::serve_within(
            listeners.http,
            listeners.https,
            ingress.clone(),
            routes,
            listeners.tls,
            listeners.http_limits,
            closing.clone()
        ),
        rpc::serve_with(listeners.rpc, ingress.clone(), listeners.rpc_limits, Some(trust), closing.clone()),
        hand_over(closer, stop, &readiness, &node.member),
        ingress.access.meter.run(&*ingress.dispatch, closing),
    );
    node.resources.get_or_default::<Invocations>().finish(DRAIN).await;
    ingress.access.meter.report(&*ingress.dispatch, None).await;
    drop(ingress);
    if !node.network.drain(PEER_DRAIN).await {
        tracing::warn!("calls from other nodes did not finish within {} s", PEER_DRAIN.as_secs());
    }
    reporting.abort();
    http_result.and(rpc_result)
}

/// After `stop`, waits for load balancers and transfers this node's leaderships while the listeners still serve. It then
/// closes the listeners.
async fn hand_over(listeners: shutdown::Stopper, mut stop: shutdown::Stop, readiness: &Readiness, member: &Member) {
    stop.wait().await;
    readiness.withdraw().await;
    listeners.leave();
    let since = std::time::Instant::now();
    let left = member.transfer_all_leaderships(HAND_OVER).await;
    match left {
        0 => tracing::info!(
            after_ms = since.elapsed().as_millis(),
            "this node no longer leads any group; closing the listeners"
        ),
        _ => tracing::info!(groups = left, "no other node can take over these groups now; closing the listeners"),
    }
    listeners.stop();
}

/// Returns the RPC listener's trust settings: the keyring that authenticates peers, and the handler for connections
/// from nodes.
pub fn trust(keyring: Keyring, network: &Network) -> rpc::Trust {
    let network = network.clone();
    let nodes: rpc::Nodes = Arc::new(move |stream, peer| {
        let network = network.clone();
        Box::pin(async move {
            if let Err(why) = network.serve(stream, peer).await {
                tracing::debug!(%peer, %why, "a node's connection ended");
            }
        })
    });
    rpc::Trust { keyring, nodes: Some(nodes) }
}

/// Reports when the node is ready and, until then, what it is waiting for. Afterwards it regularly publishes the node's
/// state through gossip.
async fn report_readiness(ingress: Arc<IngressState>, status: Arc<NodeStatus>, ready: OnReady) {
    /// The duration of one round of gossip.
    const ANNOUNCE: Duration = Duration::from_millis(200);
    const LOOK: Duration = Duration::from_millis(20);
    const SAY: Duration = Duration::from_secs(5);
    /// A healthy node may wait this long for its peers and for elections.
    const USUAL_WAIT: Duration = Duration::from_secs(20);
    let started = std::time::Instant::now();
    let mut looks = tokio::time::interval(LOOK);
    let mut said = started;
    while let Err(waits) = status.ready() {
        looks.tick().await;
        // A migration needs to find the groups' leaders.
        if !status.member.meta().borrow().is_migrated() {
            status.announce();
        }
        if said.elapsed() >= SAY {
            said = std::time::Instant::now();
            let waited = started.elapsed();
            match waited < USUAL_WAIT {
                true => tracing::info!(since_s = waited.as_secs(), %waits, "not ready yet"),
                false => tracing::warn!(since_s = waited.as_secs(), %waits, "not ready yet"),
            }
        }
    }
    ready(&ingress);
    let mut rounds = tokio::time::interval(ANNOUNCE);
    rounds.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    loop {
        rounds.tick().await;
        status.announce();
    }
}
