//! Checks the nodes' secret sources. A rotation of the cluster secret is refused until each lists the new secret (P19).

use crate::member::{Member, MemberState};
use crate::meta::Meta;
use crate::meta::request::{MetaRequest, MetaResponse};
use crate::trust::rotation::Begin;
use crate::trust::source::{self, Source};
use crate::trust::{KeyId, Keyring};
use std::collections::BTreeSet;
use wire::ids::NodeId;

/// What the meta leader knows about a node's source.
enum Listing {
    /// The node keeps its secret in its data directory.
    NoSource,
    Lists(Vec<KeyId>),
    /// The node did not answer, or could not be asked.
    Unknown,
}

impl Member {
    /// Returns the running nodes whose source cannot be read, or lacks the cluster's secret.
    pub async fn stale_secret_sources(&self) -> Vec<NodeId> {
        let (inner, meta) = (&self.inner, self.inner.current_meta());
        let Some(current) = inner.network.keyring().map(|keyring| keyring.current().key_id()) else { return vec![] };
        let running = meta.secret_sources.iter().copied().filter(|node| inner.address_if_alive(*node).is_some());
        let asked = running.map(|node| async move {
            matches!(inner.listing_of(node).await, Listing::Lists(ids) if !ids.contains(&current)).then_some(node)
        });
        futures::future::join_all(asked).await.into_iter().flatten().collect()
    }
}

impl MemberState {
    /// Returns the ids of the secrets that this node's source lists now, or `None` if the node has no source.
    pub(in crate::member) fn listed_secrets(&self) -> Option<Vec<KeyId>> {
        let vault = self.network.keyring()?.secrets().vault?;
        match Source::read(vault.source.path()) {
            Ok(source) => Some(source.secrets().iter().map(|secret| secret.key_id()).collect()),
            Err(why) => {
                tracing::error!(%why, "cannot read the secret source");
                Some(Vec::new())
            }
        }
    }

    /// Tells meta whether this node has a source, so that a rotation waits for the node even while it is down.
    pub(super) async fn report_source(&self, keyring: &Keyring, meta: &Meta) {
        let (node, has_source) = (self.me(), keyring.secrets().vault.is_some());
        let is_recorded = meta.secret_sources.contains(&node) == has_source;
        if is_recorded || !source::is_supported(meta.active) || self.registered.borrow().is_err() {
            return;
        }
        // The report is repeated on every tick until meta records it.
        let answer = self.ask_leader(&MetaRequest::RecordSource { node, has_source }).await;
        if let Ok(MetaResponse::Refused(why)) | Err(why) = answer {
            tracing::debug!(why, "could not report this node's secret source to the meta leader");
        }
    }

    pub(in crate::member) async fn record_source(&self, node: NodeId, has_source: bool) -> MetaResponse {
        let recorded = self.update(move |meta| {
            meta.secret_sources.retain(|listed| *listed != node);
            meta.secret_sources.extend(has_source.then_some(node));
            Ok(())
        });
        recorded.await.map_or_else(|answer| answer, |((), meta)| MetaResponse::Meta(Some(meta)))
    }

    /// Asks all nodes about their sources, and returns why the rotation must not begin yet.
    pub(super) async fn check_sources(&self, meta: &Meta, asked: &Begin) -> Result<(), String> {
        let can_ask = source::is_supported(meta.active);
        let listings = meta.nodes.iter().map(|row| async move {
            (
                row.node,
                if can_ask || row.node == self.me() { self.listing_of(row.node).await } else { Listing::Unknown },
            )
        });
        check(&futures::future::join_all(listings).await, &meta.secret_sources, asked.from, asked.to)
    }

    async fn listing_of(&self, node: NodeId) -> Listing {
        if node == self.me() {
            return self.listed_secrets().map_or(Listing::NoSource, Listing::Lists);
        }
        let Ok(body) = wire::codec::encode(&MetaRequest::SecretSource) else { return Listing::Unknown };
        match self.call(node, &body.into()).await {
            Ok(MetaResponse::SecretSource(listed)) => listed.map_or(Listing::NoSource, Listing::Lists),
            _ => Listing::Unknown,
        }
    }
}

/// A source needs the old secret too, because its node may restart before it has learned of the rotation. A cluster
/// without sources rotates even while a node is down. `recorded` names the nodes that had a source when they last ran.
fn check(listings: &[(NodeId, Listing)], recorded: &BTreeSet<NodeId>, from: KeyId, to: KeyId) -> Result<(), String> {
    let has_source = |(node, listing): &(NodeId, Listing)| match listing {
        Listing::NoSource => false,
        Listing::Lists(_) => true,
        Listing::Unknown => recorded.contains(node),
    };
    if !listings.iter().any(has_source) {
        return Ok(());
    }
    let obstacle = |(node, listing): &(NodeId, Listing)| match listing {
        Listing::Lists(ids) if !ids.contains(&to) => Some(format!("the source of {node} lacks the new secret {to}")),
        Listing::Lists(ids) if !ids.contains(&from) => {
            Some(format!("the source of {node} lacks the old secret {from}"))
        }
        Listing::Unknown => Some(format!("{node} is down, or the cluster's upgrade is not finished")),
        Listing::NoSource | Listing::Lists(_) => None,
    };
    let obstacles: Vec<String> = listings.iter().filter_map(obstacle).collect();
    if obstacles.is_empty() {
        return Ok(());
    }
    Err(format!(
        "the rotation has not begun, because {}. Run this command on a node that has a --secret-source, while all \
         nodes run and every source lists the new secret on its first line and the old one below it. A node reads a \
         changed systemd credential only when it restarts",
        obstacles.join(", and ")
    ))
}

#[cfg(test)]
mod tests {
    use super::Listing::{Lists, NoSource, Unknown};
    use super::*;

    #[test]
    fn a_rotation_needs_both_secrets_in_every_source_and_an_answer_from_every_node() {
        let (old, new) = (KeyId(1), KeyId(2));
        let both = || Lists(vec![new, old]);
        for (first, second, obstacle) in [
            (NoSource, Unknown, None),
            (both(), NoSource, None),
            (both(), both(), None),
            (both(), Unknown, Some("n2 is down")),
            (NoSource, Lists(vec![old]), Some("n2 lacks the new secret")),
            (Lists(vec![new]), both(), Some("n1 lacks the old secret")),
            (both(), Lists(vec![]), Some("n2 lacks the new secret")),
        ] {
            let refused = check(&[(NodeId(1), first), (NodeId(2), second)], &BTreeSet::new(), old, new).err();
            assert_eq!(refused.is_some(), obstacle.is_some(), "{refused:?}");
            assert!(refused.unwrap_or_default().contains(obstacle.unwrap_or_default()), "{obstacle:?}");
        }
    }

    #[test]
    fn a_rotation_waits_for_the_only_node_with_a_source_while_it_is_down() {
        let recorded = BTreeSet::from([NodeId(2)]);
        let rotate = |second| check(&[(NodeId(1), NoSource), second], &recorded, KeyId(1), KeyId(2));
        assert!(rotate((NodeId(2), Unknown)).unwrap_err().contains("n2 is down"));
        // The record does not count once the node has given up its source, or has left the cluster.
        assert_eq!(rotate((NodeId(2), NoSource)), Ok(()));
        assert_eq!(rotate((NodeId(3), Unknown)), Ok(()));
    }
}
