//! Probes which other nodes of the cluster are still running.

use crate::bootstrap::formats;
use cluster::member::kind;
use cluster::meta::Meta;
use cluster::meta::request::{MetaRequest, MetaResponse};
use cluster::transport::{self, Me};
use cluster::trust::Keyring;
use futures::future::join_all;
use std::collections::BTreeSet;
use std::fmt;
use std::time::{Duration, Instant};
use storage::data_dir::Identity;
use tokio::time::sleep_until;
use wire::ids::{Incarnation, NodeId};

const ANSWER_WITHIN: Duration = Duration::from_secs(3);
/// How many times a node is probed. One that does not answer may just be busy or starting.
const TRIES: usize = 3;
const EVERY: Duration = Duration::from_millis(700);

/// A node and the result of probing it.
#[derive(Clone, Debug)]
pub struct Other {
    pub node: NodeId,
    pub listen: String,
    pub reachability: Reachability,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Reachability {
    /// The node is running and belongs to this cluster.
    Answers,
    /// A process answered at the address, but it holds a different cluster secret.
    Stranger(String),
    /// Nothing answered, or a node of another cluster did.
    Silent(String),
}

impl fmt::Display for Other {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} at {}", self.node, self.listen)
    }
}

/// Probes every other node that `meta` lists. If a probe returns newer cluster metadata, the nodes in it are probed
/// too.
pub async fn ask(mut meta: Meta, me: &Identity, keyring: &Keyring) -> (Meta, Vec<Other>) {
    let mut reachability: Vec<Other> = Vec::new();
    loop {
        let asked: BTreeSet<(NodeId, &String)> = reachability.iter().map(|other| (other.node, &other.listen)).collect();
        let fresh = meta.nodes.iter().filter(|row| row.node != me.node && !asked.contains(&(row.node, &row.listen)));
        let knocks = join_all(fresh.map(|row| knock(row.node, row.listen.clone(), me, keyring))).await;
        if knocks.is_empty() {
            reachability.retain(|other| meta.node(other.node).is_some_and(|row| row.listen == other.listen));
            return (meta, reachability);
        }
        reachability.extend(knocks);
        for other in reachability.iter().filter(|other| other.reachability == Reachability::Answers) {
            if let Some(newer) = newer(&other.listen, &meta, me, keyring).await {
                meta = newer;
            }
        }
    }
}

fn nobody(me: &Identity) -> Me {
    Me { cluster: Some(me.cluster), node: NodeId(0), incarnation: Incarnation(0), formats: formats::known() }
}

async fn knock(node: NodeId, listen: String, me: &Identity, keyring: &Keyring) -> Other {
    let mut reachability = Reachability::Silent(String::new());
    for attempt in 0..TRIES {
        if attempt > 0 {
            sleep_until((Instant::now() + EVERY).into()).await;
        }
        reachability = match transport::knock(&listen, keyring, nobody(me)).await {
            Ok(None) => Reachability::Answers,
            Ok(Some(refusal)) => match refusal.label() {
                "trust" => Reachability::Stranger(refusal.to_string()),
                "joining" | "other_cluster" | "stranger" => Reachability::Silent(refusal.to_string()),
                // The peer rejected the connection for another reason, but it is running and holds this cluster's
                // secret.
                _ => Reachability::Answers,
            },
            Err(why) => Reachability::Silent(why),
        };
        if !matches!(reachability, Reachability::Silent(_)) {
            break;
        }
    }
    Other { node, listen, reachability }
}

/// Fetches a node's metadata if it is newer than `meta`. A node that does not answer this request still counts as
/// running.
async fn newer(listen: &str, meta: &Meta, me: &Identity, keyring: &Keyring) -> Option<Meta> {
    let body = wire::codec::encode(&MetaRequest::Get { newer_than: meta.version() }).ok()?;
    let deadline = Instant::now() + ANSWER_WITHIN;
    let answer = transport::ask(listen, keyring, nobody(me), kind::META, body.into(), deadline).await.ok()?;
    match wire::codec::decode(&answer).ok()? {
        MetaResponse::Meta(newer) => newer,
        _ => None,
    }
}
