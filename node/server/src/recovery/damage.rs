//! Recovers a node whose stored data is damaged while other nodes hold intact copies. Its engines are moved aside, and
//! the cluster gives it new replicas. The old replicas never vote again (P17).

use crate::bootstrap::cached_meta::{self, CachedMeta};
use crate::bootstrap::formats;
use crate::error::StartError;
use cluster::member::kind;
use cluster::meta::request::{MetaRequest, MetaResponse};
use cluster::runtime::Fatal;
use cluster::transport::{self, Me};
use cluster::trust::Keyring;
use std::path::Path;
use std::time::{Duration, Instant};
use storage::data_dir::DataDir;
use tokio::time::sleep_until;

/// The name of the file that tells the next start which damage stopped the node.
const NOTE: &str = "damaged";
const EVERY: Duration = Duration::from_millis(300);
const ANSWER_WITHIN: Duration = Duration::from_secs(5);
const SAY_EVERY: Duration = Duration::from_secs(5);

/// If damage has stopped the node, logs the remedy and records the damage in a file. The next start needs that record,
/// because it might not read the damaged data and so would not detect the damage itself.
pub fn note(data: &Path, fatal: &Fatal) {
    let damaged = match fatal {
        Fatal::State(error) => error.is_damage(),
        Fatal::Replica(error) => error.is_damage(),
        Fatal::RolledBack(_) => true,
        _ => false,
    };
    if !damaged {
        return;
    }
    if let Err(error) = std::fs::write(data.join(NOTE), format!("{fatal}\n")) {
        tracing::error!(%error, "cannot record the damage for the next start");
    }
    tracing::error!("{}", super::remedy::after_stop(data));
}

/// Returns the damage that the node's previous run recorded, if any.
pub fn noted(data: &Path) -> Option<String> {
    std::fs::read_to_string(data.join(NOTE)).ok().map(|note| note.trim().to_string())
}

/// Deletes the record of damage, once the node has opened its engines successfully.
pub fn forget(data: &Path) {
    // The file usually does not exist. If it cannot be removed, the next start sees the same damage report again.
    let _ = std::fs::remove_file(data.join(NOTE));
}

/// Moves the storage engines' files aside, and asks the cluster to replace the replicas that they held. Waits until a
/// quorum has confirmed the replacement.
pub async fn replace(
    folder: &mut DataDir,
    before: &CachedMeta,
    data: &Path,
    seeds: &[String],
    keyring: &Keyring,
) -> Result<CachedMeta, StartError> {
    let keep = |cached: &CachedMeta| {
        cached_meta::save(data, keyring, cached).map_err(|e| StartError::File("the cached cluster metadata", e))
    };
    // `before.lost` is set. Save it first, so that any later start resumes the replacement and never opens the old
    // replicas.
    keep(before)?;
    let aside = folder.set_aside()?;
    let identity = folder.identity().expect("the node's identity is set before the engines are opened").clone();
    let places: Vec<String> = aside.iter().map(|path| path.display().to_string()).collect();
    tracing::warn!(aside = places.join(", "), "the damaged files were set aside; delete them when you need the space");
    let ask = MetaRequest::Lost(identity.node);
    let body = wire::codec::encode(&ask).map(bytes::Bytes::from).unwrap_or_default();
    let others: Vec<String> =
        before.meta.nodes.iter().filter(|row| row.node != identity.node).map(|row| row.listen.clone()).collect();
    let addresses: Vec<String> = others.into_iter().chain(seeds.iter().cloned()).collect();
    let (started, mut said) = (Instant::now(), None::<Instant>);
    loop {
        let mut waits = Vec::new();
        for address in &addresses {
            let nobody = Me::asking(Some(identity.cluster), formats::known());
            let deadline = Instant::now() + ANSWER_WITHIN;
            let asked = transport::ask(address, keyring, nobody, kind::META, body.clone(), deadline).await;
            match asked.map_err(|e| e.to_string()).and_then(|answer| {
                wire::codec::decode(&answer).map_err(|why| format!("cannot decode the node's reply: {why}"))
            }) {
                Ok(MetaResponse::Lost { floor, meta }) => {
                    let cached = CachedMeta { floor, lost: false, meta };
                    keep(&cached)?;
                    return Ok(cached);
                }
                Ok(answer) => waits.push(format!("{address}: {}", shown(&answer))),
                Err(why) => waits.push(format!("{address}: {why}")),
            }
        }
        if said.is_none_or(|said| said.elapsed() >= SAY_EVERY) {
            said = Some(Instant::now());
            tracing::warn!(
                since_s = started.elapsed().as_secs(),
                waits = waits.join("; "),
                "waiting for a quorum of the other nodes to replace this node's lost replicas; start them"
            );
        }
        sleep_until((Instant::now() + EVERY).into()).await;
    }
}

fn shown(answer: &MetaResponse) -> String {
    match answer {
        MetaResponse::Elsewhere(Some((node, listen))) => format!("{node} at {listen} may be the meta group's leader"),
        MetaResponse::Elsewhere(None) => "no leader of the meta group is known".into(),
        MetaResponse::NotYet(why) | MetaResponse::Refused(why) => why.clone(),
        other => format!("unexpected answer: {other:?}"),
    }
}
