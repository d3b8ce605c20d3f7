//! Asks the `--join` addresses for the cluster's metadata while a node cannot find its cluster. All the nodes that it
//! knows may have been removed since it last heard from them.

use crate::bootstrap::formats;
use cluster::member::{Member, kind};
use cluster::meta::request::{MetaRequest, MetaResponse};
use cluster::transport::{self, Me};
use cluster::trust::Keyring;
use std::time::{Duration, Instant};
use tokio::time::MissedTickBehavior;
use wire::ids::{ClusterId, GroupId};

const EVERY: Duration = Duration::from_secs(2);

/// Polls `addresses` for the metadata whenever this node cannot find its cluster, until the node stops.
pub async fn watch(member: Member, cluster: ClusterId, addresses: Vec<String>, keyring: Keyring) {
    let mut ticker = tokio::time::interval_at((Instant::now() + EVERY).into(), EVERY);
    ticker.set_missed_tick_behavior(MissedTickBehavior::Delay);
    while !addresses.is_empty() && !member.is_stopping() {
        ticker.tick().await;
        if member.registered().borrow().is_ok() && member.reaches(GroupId::META, EVERY) {
            continue;
        }
        for address in &addresses {
            let request = MetaRequest::Get { newer_than: member.meta().borrow().version() };
            let Ok(body) = wire::codec::encode(&request) else { return };
            let me = Me::asking(Some(cluster), formats::known());
            let answer = transport::ask(address, &keyring, me, kind::META, body.into(), Instant::now() + EVERY).await;
            if let Ok(Ok(MetaResponse::Meta(Some(meta)))) = answer.map(|body| wire::codec::decode(&body)) {
                member.offer_meta(&meta);
            }
        }
    }
}
