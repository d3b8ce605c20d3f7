//! Joins an existing cluster. A node with an empty data directory asks the `--join` addresses until one of them assigns
//! it a node id.
//!
//! The node never creates a cluster, however long it has to wait (P20). While it waits, it logs which nodes it is
//! waiting for, how long it has waited, and what the operator can do.

use crate::bootstrap::formats;
use cluster::member::kind;
use cluster::meta::Meta;
use cluster::meta::request::{MetaRequest, MetaResponse};
use cluster::transport::{self, Me};
use cluster::trust::Keyring;
use serde::de::DeserializeOwned;
use std::time::{Duration, Instant};
use tokio::time::sleep_until;
use wire::ids::{ClusterId, NodeId};

const EVERY: Duration = Duration::from_millis(200);
const ANSWER_WITHIN: Duration = Duration::from_secs(5);
/// If every address reports a different secret or format for this long, this node's own secret or format is assumed to
/// be wrong.
const REJECTED_FOR: Duration = Duration::from_secs(2);
/// A wait shorter than this is logged as information and not as a warning, because it is normal for nodes that start
/// together to wait for each other.
const USUAL_WAIT: Duration = Duration::from_secs(20);
const SAY_FIRST: Duration = Duration::from_secs(1);
const SAY_EVERY: Duration = Duration::from_secs(5);

/// The identity and cluster state that a node receives when it joins.
pub struct Joined {
    pub cluster: ClusterId,
    pub node: NodeId,
    pub meta: Meta,
    /// The cluster token, which every node accepts.
    pub token: String,
}

/// A permanent refusal. The node will never be admitted with its current configuration.
#[derive(Debug, thiserror::Error)]
#[error("{by} refused: {why}")]
pub struct Refused {
    pub by: String,
    pub why: String,
}

/// Retries the join request until the node is admitted or refused.
pub async fn join(seeds: &[String], keyring: &Keyring) -> Result<Joined, Refused> {
    let mut joiner = Joiner::new(seeds, keyring);
    loop {
        let waits = match joiner.ask().await? {
            Ok(joined) => return Ok(joined),
            Err(waits) => waits,
        };
        joiner.check_rejections(waits.iter(), waits.len())?;
        joiner.say(&waits, || {
            "waiting to join the cluster; start a node at one of these addresses, or correct --join".into()
        });
        sleep_until((Instant::now() + EVERY).into()).await;
    }
}

/// The state of a join attempt: the addresses to ask, when it started, and when to log its progress next.
pub struct Joiner<'a> {
    seeds: &'a [String],
    keyring: &'a Keyring,
    addresses: Vec<String>,
    started: Instant,
    say_at: Instant,
}

impl<'a> Joiner<'a> {
    pub fn new(seeds: &'a [String], keyring: &'a Keyring) -> Joiner<'a> {
        let started = Instant::now();
        // Delay the first log message, because a node that was started at the same time will answer soon.
        Joiner { seeds, keyring, addresses: seeds.to_vec(), started, say_at: started + SAY_FIRST }
    }

    /// Asks every address once, including those that the answers redirect to. If the node has to keep waiting, the
    /// inner error gives the reason for each address.
    pub async fn ask(&mut self) -> Result<Result<Joined, Vec<String>>, Refused> {
        let body =
            wire::codec::encode(&MetaRequest::Join(formats::known())).map(bytes::Bytes::from).unwrap_or_default();
        let mut waits = Vec::new();
        let mut at = 0;
        while let Some(address) = self.addresses.get(at).cloned() {
            at += 1;
            match said_by(&address, self.keyring, kind::META, &body).await {
                Ok(MetaResponse::Joined { cluster, node, meta, token }) => {
                    return Ok(Ok(Joined { cluster, node, meta, token }));
                }
                Ok(MetaResponse::Refused(why)) => return Err(Refused { by: address, why }),
                Ok(MetaResponse::NotYet(why)) => waits.push(format!("{address}: {why}")),
                Ok(MetaResponse::Elsewhere(Some((node, listen)))) => {
                    waits.push(format!("{address}: it redirects to {node} at {listen}"));
                    if !self.addresses.contains(&listen) {
                        self.addresses.push(listen);
                    }
                }
                Ok(MetaResponse::Elsewhere(None)) => {
                    waits.push(format!("{address}: its cluster has no leader just now"))
                }
                Ok(other) => waits.push(format!("{address}: unexpected answer: {other:?}")),
                Err(why) => waits.push(format!("{address}: {why}")),
            }
        }
        // Drop excess addresses that came from redirects. The configured addresses stay, and are tried first.
        self.addresses.truncate(self.seeds.len().max(4));
        Ok(Err(waits))
    }

    /// Fails if all of the `asked` nodes report a different secret or format, and [`REJECTED_FOR`] has passed since the
    /// start.
    pub fn check_rejections<'b>(&self, waits: impl Iterator<Item = &'b String>, asked: usize) -> Result<(), Refused> {
        let waits: Vec<&String> = waits.collect();
        let all = |mark: &str| waits.len() == asked && waits.iter().all(|wait| wait.contains(mark));
        if asked == 0 || self.started.elapsed() < REJECTED_FOR {
            return Ok(());
        }
        let why = if all(transport::OTHER_SECRET) {
            "wrong secret: the cluster uses a different one. Give this node that secret with --secret-file".into()
        } else if all(transport::OTHER_FORMAT) {
            waits[0].clone()
        } else {
            return Ok(());
        };
        Err(Refused { by: self.seeds.join(", "), why })
    }

    /// Periodically logs which nodes this node is waiting for.
    pub fn say(&mut self, waits: &[String], what: impl FnOnce() -> String) {
        if Instant::now() >= self.say_at {
            self.say_at = Instant::now() + SAY_EVERY;
            let (waited, waits) = (self.started.elapsed(), waits.join("; "));
            match waited < USUAL_WAIT {
                true => tracing::info!(since_s = waited.as_secs(), waits, "{}", what()),
                false => tracing::warn!(since_s = waited.as_secs(), waits, "{}", what()),
            }
        }
    }
}

/// Sends one request as a node that has no cluster, and returns the answer.
pub async fn said_by<A: DeserializeOwned>(
    address: &str,
    keyring: &Keyring,
    kind: u8,
    body: &bytes::Bytes,
) -> Result<A, String> {
    let nobody = Me::asking(None, formats::known());
    let deadline = Instant::now() + ANSWER_WITHIN;
    let answer = transport::ask(address, keyring, nobody, kind, body.clone(), deadline).await;
    let answer = answer.map_err(|error| error.to_string())?;
    wire::codec::decode(&answer).map_err(|why| format!("its answer does not decode: {why}"))
}
