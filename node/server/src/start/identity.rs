//! Gives a data directory its identity: the cluster secret, a cluster id and a node id. An empty directory gets them by
//! creating a cluster or by joining one.

use super::{Config, Options, secret_source};
use crate::bootstrap::cached_meta::{self, CachedMeta};
use crate::bootstrap::formation::waiting::Waiting;
use crate::bootstrap::formation::{self, Formed, List};
use crate::bootstrap::join::{self, Joined};
use crate::bootstrap::{formats, restored_copies, token};
use crate::error::StartError;
use crate::ingress::rpc;
use crate::shutdown;
use cluster::meta::Meta;
use cluster::transport::{Me, Network};
use cluster::trust::source::Source;
use cluster::trust::{Keyring, file as secrets};
use rand::rngs::StdRng;
use rand::{Rng, SeedableRng};
use std::sync::Arc;
use std::time::Duration;
use storage::data_dir::{DataDir, Identity};
use tokio::net::TcpListener;
use wire::ids::{ClusterId, NodeId};

/// How long a node that has lost the operator token asks each other node for it. This is enough for an election.
const TOKEN_WAIT: Duration = Duration::from_secs(5);

/// Returns the keyring of the cluster secret. The node that creates a cluster generates the secret, and all others must
/// be given it.
pub fn keyring(config: &Config, options: &Options, settled: bool, founds: bool) -> Result<Keyring, StartError> {
    let data = &config.data;
    match (&options.secret_source, &config.secret_file) {
        (Some(_), Some(_)) => {
            return Err(StartError::File("--secret-source", std::io::Error::other("it excludes --secret-file")));
        }
        (Some(source), None) => return secret_source::open(data, Source::read(source)?, settled),
        (None, _) if !secrets::is_encrypted(&data.join(secrets::FILE)) => {}
        // The node keeps its source without the flag, so that forgetting it never puts the secret on the disk.
        (None, None) => {
            let vault = secrets::load_directory(data, None)?.vault.expect("an encrypted secret file names its source");
            return secret_source::open(data, vault.source, settled);
        }
        (None, Some(given)) => secret_source::leave(data, given).or_else(|e| if settled { Err(e) } else { Ok(()) })?,
    }
    let fresh = if founds { secrets::Fresh::MayCreate } else { secrets::Fresh::MustExist };
    if let Some(given) = config.secret_file.as_ref().filter(|_| !settled) {
        // The directory has no identity yet, so a secret that an earlier attempt left there may be wrong.
        secrets::save(&config.data.join(secrets::FILE), &secrets::load(given)?)?;
    }
    let secrets = secrets::init(&config.data, config.secret_file.as_deref(), fresh)?;
    Ok(secrets.keyring()?)
}

/// Gives an empty data directory a node identity, either by creating a new cluster or by joining an existing one.
pub async fn establish(
    folder: &mut DataDir,
    cached: Option<CachedMeta>,
    list: Option<List>,
    config: &Config,
    keyring: &Keyring,
    listener: &TcpListener,
    mut stop: shutdown::Stop,
) -> Result<Option<CachedMeta>, StartError> {
    if folder.identity().is_some() {
        return Ok(cached);
    }
    let formed = match &list {
        None if config.join.is_empty() => Formed::Founds,
        _ => tokio::select! {
            biased;
            () = stop.wait() => return Ok(None),
            formed = wait_for_cluster(list, config, keyring, listener) => formed?,
        },
    };
    let Formed::Joined(joined) = formed else {
        secret_source::settle(&config.data, keyring, None)?;
        folder.settle(formats::known().newest, ClusterId(StdRng::from_os_rng().random()), NodeId(1))?;
        return Ok(None);
    };
    let Joined { cluster, node, meta, token } = *joined;
    tracing::info!(%cluster, %node, "this node was admitted to the cluster");
    let (active, floor) = (meta.active, meta.topology.next_replica);
    let cached = CachedMeta { floor, lost: false, meta };
    secret_source::settle(&config.data, keyring, Some(&cached.meta))?;
    // All nodes of a cluster accept the same token.
    token::keep(&config.data, keyring, &token).map_err(|e| StartError::File("the token", e))?;
    // The metadata is saved before the identity, so that a joined node with an identity always has its cluster's
    // metadata.
    cached_meta::save(&config.data, keyring, &cached)
        .map_err(|e| StartError::File("the cached cluster metadata", e))?;
    folder.settle(active, cluster, node)?;
    Ok(Some(cached))
}

/// Fetches the operator token from the other nodes if its file is missing. It stays missing if they do not answer.
///
/// The node asks to join, because nodes of every release send the token in their answer. The node id that comes with it
/// is never used.
pub async fn fetch_lost_token(
    me: &Identity,
    meta: &Meta,
    config: &Config,
    keyring: &Keyring,
) -> Result<(), StartError> {
    let others: Vec<_> = meta.nodes.iter().filter(|row| row.node != me.node).map(|row| [row.listen.clone()]).collect();
    if others.is_empty() || !token::is_missing(&config.data, keyring) {
        return Ok(());
    }
    for address in &others {
        if let Ok(Ok(joined)) = tokio::time::timeout(TOKEN_WAIT, join::join(address, keyring)).await
            && joined.cluster == me.cluster
        {
            tracing::warn!("the operator token was missing, so it was fetched from another node");
            return token::keep(&config.data, keyring, &joined.token).map_err(|e| StartError::File("the token", e));
        }
    }
    Ok(())
}

/// Waits until there is a cluster to create or join, and meanwhile answers the other nodes that are waiting too.
async fn wait_for_cluster(
    list: Option<List>,
    config: &Config,
    keyring: &Keyring,
    listener: &TcpListener,
) -> Result<Formed, StartError> {
    let waiting = Waiting::new(list);
    let nobody = Me::asking(None, formats::known());
    let book = Arc::new(|_: NodeId| None);
    let network = Network::start(nobody, keyring.clone(), book, Arc::new(waiting.clone()), config.move_rate)
        .map_err(|e| StartError::File("the network between nodes", e))?;
    let trust = super::serve::trust(keyring.clone(), &network);
    let formed = async {
        match &waiting.list {
            Some(list) => formation::form(list, &waiting, keyring).await,
            None => join::join(&config.join, keyring).await.map(|joined| Formed::Joined(Box::new(joined))),
        }
    };
    let formed = tokio::select! {
        biased;
        formed = formed => formed,
        never = rpc::serve_waiting(listener, &trust) => match never {},
    };
    network.stop();
    Ok(formed?)
}

/// Fails if a node at a `--join` address runs on another copy of this restored node's data. This node answers other
/// nodes during the check, so that copies which start at the same moment find each other too.
pub async fn refuse_other_copies(
    &Identity { cluster, node, incarnation, .. }: &Identity,
    config: &Config,
    keyring: &Keyring,
    listener: &TcpListener,
) -> Result<(), StartError> {
    if config.join.is_empty() {
        return Ok(());
    }
    let me = Me { cluster: Some(cluster), node, incarnation, formats: formats::known() };
    let (book, inbound) = (Arc::new(|_: NodeId| None), Arc::new(restored_copies::Starting));
    let network = Network::start(me, keyring.clone(), book, inbound, config.move_rate)
        .map_err(|e| StartError::File("the network between nodes", e))?;
    let trust = super::serve::trust(keyring.clone(), &network);
    let checked = tokio::select! {
        biased;
        checked = restored_copies::refuse_others(&config.data, cluster, &config.join, keyring) => checked,
        never = rpc::serve_waiting(listener, &trust) => match never {},
    };
    network.stop();
    Ok(checked?)
}
