//! Refuses a rotation of the cluster secret until the secret source of every node lists the new secret (P19).

use crate::member::MemberState;
use crate::meta::Meta;
use crate::meta::request::{MetaRequest, MetaResponse};
use crate::trust::KeyId;
use crate::trust::rotation::Begin;
use crate::trust::source::{self, Source};
use wire::ids::NodeId;

/// What the meta leader knows about a node's source.
enum Listing {
    /// The node keeps its secret in its data directory.
    NoSource,
    Lists(Vec<KeyId>),
    /// The node did not answer, or could not be asked.
    Unknown,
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

    /// Asks all nodes about their sources, and returns why the rotation must not begin yet.
    pub(super) async fn check_sources(&self, meta: &Meta, asked: &Begin) -> Result<(), String> {
        let can_ask = source::is_supported(meta.active);
        let listings = meta.nodes.iter().map(|row| async move {
            let listing = match row.node {
                node if node == self.me() => self.listed_secrets().map_or(Listing::NoSource, Listing::Lists),
                node if can_ask => self.listing_of(node).await,
                _ => Listing::Unknown,
            };
            (row.node, listing)
        });
        check(&futures::future::join_all(listings).await, asked.from, asked.to)
    }

    async fn listing_of(&self, node: NodeId) -> Listing {
        let Ok(body) = wire::codec::encode(&MetaRequest::SecretSource) else { return Listing::Unknown };
        match self.call(node, &body.into()).await {
            Ok(MetaResponse::SecretSource(listed)) => listed.map_or(Listing::NoSource, Listing::Lists),
            _ => Listing::Unknown,
        }
    }
}

/// A source needs the old secret too, because its node may restart before it has learned of the rotation. A cluster in
/// which no node reports a source rotates even while a node is down.
fn check(listings: &[(NodeId, Listing)], from: KeyId, to: KeyId) -> Result<(), String> {
    if !listings.iter().any(|(_, listing)| matches!(listing, Listing::Lists(_))) {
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
            let refused = check(&[(NodeId(1), first), (NodeId(2), second)], old, new).err();
            assert_eq!(refused.is_some(), obstacle.is_some(), "{refused:?}");
            assert!(refused.unwrap_or_default().contains(obstacle.unwrap_or_default()), "{obstacle:?}");
        }
    }
}
