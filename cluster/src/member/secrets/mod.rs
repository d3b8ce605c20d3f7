//! Follows a rotation of the cluster secret. On the meta leader it also advances the rotation from phase to phase
//! (P19).

mod sources;

use super::{MemberState, now_ns};
use crate::meta::request::{MetaRequest, MetaResponse};
use crate::meta::{Meta, rewrap};
use crate::transport::RejectionRecord;
use crate::trust::rotation::{self, Begin, FollowError, Phase, Rotation};
use crate::trust::{Keyring, Secret};
use std::collections::BTreeSet;
use std::io;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::MissedTickBehavior;
use wire::ids::NodeId;

const TICK: Duration = Duration::from_millis(500);
/// Connection rejections older than this are ignored, because they may no longer apply.
const REJECTION_MAX_AGE: Duration = Duration::from_secs(10);

/// Why a node could not take the next step of a rotation.
#[derive(Debug, thiserror::Error)]
enum RotationError {
    #[error("{0}")]
    Follow(#[from] FollowError),
    #[error("could not save the cluster metadata under the new secret: {0}")]
    SaveMeta(#[from] io::Error),
}

/// Follows rotations for as long as the member runs. Simulations have no keyring, and then this returns at once.
pub(super) async fn follow(inner: Arc<MemberState>) {
    let Some(keyring) = inner.network.keyring().cloned() else { return };
    let mut ticker = tokio::time::interval(TICK);
    ticker.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let (mut logged_at, mut was_locked_out) = (None, false);
    loop {
        ticker.tick().await;
        let meta = inner.current_meta();
        let locked_out = is_locked_out(inner.others(&meta).len(), &inner.network.rejections());
        if locked_out && !was_locked_out {
            let current = keyring.current().key_id();
            tracing::error!(
                %current,
                "no other node holds this node's secret: the cluster changed it while this node was down. Stop this \
                 node, give it the secret of a healthy node (`commons secret show` there, piped into \
                 `commons secret set --data DIR` here), and start it"
            );
        }
        was_locked_out = locked_out;
        inner.report_source(&keyring, &meta).await;
        let Some(rotation) = &meta.rotation else {
            inner.advance(&keyring, &meta).await;
            continue;
        };
        // A secret that the rotation does not know may be from a later one that this node has missed. It is kept until
        // the node has registered, and so knows the current meta.
        let is_foreign = |secret: &Secret| ![rotation.from, rotation.to].contains(&secret.key_id());
        if inner.registered.borrow().is_err() && keyring.secrets().all().any(is_foreign) {
            continue;
        }
        let at = Some((rotation.number, rotation.phase));
        match inner.step(&keyring, rotation, &meta) {
            Ok(true) => {
                let (phase, current) = (rotation.phase, keyring.current().key_id());
                tracing::info!(?phase, %current, "the secret rotation reached a new phase on this node");
            }
            Ok(false) => {}
            Err(why) => {
                if logged_at != at {
                    tracing::error!(%why, "this node cannot follow the secret rotation");
                }
                logged_at = at;
                continue;
            }
        }
        inner.report_phase(rotation).await;
        inner.advance(&keyring, &meta).await;
    }
}

impl MemberState {
    /// Brings the keyring up to date with the rotation, and returns whether it changed.
    fn step(&self, keyring: &Keyring, rotation: &Rotation, meta: &Meta) -> Result<bool, RotationError> {
        let mut changed = false;
        while keyring.is_behind(rotation)? {
            // Save meta both before and after changing the keyring, so that the saved meta is always encrypted under a
            // secret that the node holds.
            (self.parts.save)(meta)?;
            changed |= keyring.follow(rotation)?;
            (self.parts.save)(meta)?;
        }
        Ok(changed)
    }

    /// Reports to meta that this node has completed the current phase, unless meta already shows that.
    async fn report_phase(&self, rotation: &Rotation) {
        let (node, number, phase) = (self.me(), rotation.number, rotation.phase);
        if phase == Phase::Closed || rotation.done.contains(&node) || self.registered.borrow().is_err() {
            return;
        }
        // The report is repeated on every tick until meta records it.
        let answer = self.ask_leader(&MetaRequest::Followed { node, number, phase }).await;
        if let Ok(MetaResponse::Refused(why)) | Err(why) = answer {
            tracing::debug!(why, "could not report progress of the secret rotation to the meta leader");
        }
    }

    /// Advances the rotation if this node leads meta and the next phase is due.
    async fn advance(&self, keyring: &Keyring, meta: &Meta) {
        let (now_s, mut trial) = (now_s(), meta.clone());
        // Try the change on a copy of meta first, because there is usually nothing to write. (Encrypting the data key
        // again gives different bytes each time.)
        if !self.leads_meta() || advance_rotation(&mut trial, keyring, now_s).is_err() || trial == *meta {
            return;
        }
        let done = self.update(|meta| advance_rotation(meta, keyring, now_s));
        if let Err(answer) = done.await {
            tracing::debug!(?answer, "could not advance the secret rotation; will retry");
        }
    }

    pub(super) async fn begin_rotation(&self, asked: Begin) -> MetaResponse {
        let Some(keyring) = self.network.keyring() else {
            return MetaResponse::Refused("this node runs without a cluster secret".into());
        };
        let meta = self.current_meta();
        if !self.leads_meta() {
            return self.redirect();
        }
        let is_repeated = meta.rotation.as_ref().is_some_and(|rotation| rotation.to == asked.to);
        if !is_repeated && let Err(why) = self.check_sources(&meta, &asked).await {
            return MetaResponse::Refused(why);
        }
        let begun = self.update(move |meta| rotation::begin(&mut meta.rotation, asked, keyring, now_s()));
        begun.await.map_or_else(|answer| answer, |((), meta)| MetaResponse::Meta(Some(meta)))
    }

    pub(super) async fn confirm_rotation(&self, node: NodeId, number: u64, phase: Phase) -> MetaResponse {
        let confirmed = self.update(move |meta| {
            rotation::confirm(&mut meta.rotation, node, number, phase);
            Ok(())
        });
        confirmed.await.map_or_else(|answer| answer, |((), _)| MetaResponse::Meta(None))
    }
}

/// Re-encrypts the data key under the secret in use, and advances the rotation. The old secret is retired only after
/// the key has been re-encrypted.
fn advance_rotation(meta: &mut Meta, keyring: &Keyring, now_s: u64) -> Result<(), String> {
    let is_rewrapped = rewrap(meta, keyring).map_err(|why| format!("could not decrypt the data key: {why}"))?;
    let gives_up = meta.rotation.as_ref().is_some_and(|rotation| rotation.phase == Phase::Use);
    if is_rewrapped || !gives_up {
        let nodes = nodes(meta);
        rotation::advance(&mut meta.rotation, &nodes, now_s);
    }
    Ok(())
}

/// Whether every other node is reachable but fails authentication, which means that this node missed a rotation.
fn is_locked_out(others: usize, rejections: &[RejectionRecord]) -> bool {
    let lately = |refused: &&RejectionRecord| refused.ago < REJECTION_MAX_AGE && refused.times > 1;
    let dialled: Vec<&RejectionRecord> =
        rejections.iter().filter(lately).filter(|refused| refused.address.contains(':')).collect();
    others > 0 && dialled.len() >= others && dialled.iter().all(|refused| refused.rejection.label() == "trust")
}

fn nodes(meta: &Meta) -> BTreeSet<NodeId> {
    meta.nodes.iter().map(|row| row.node).collect()
}

fn now_s() -> u64 {
    u64::try_from(now_ns() / 1_000_000_000).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::transport::Rejection;

    #[test]
    fn a_node_is_locked_out_when_authentication_fails_with_every_other_node() {
        let refused = |address: &str, rejection, ago| RejectionRecord {
            address: address.into(),
            rejection,
            ago: Duration::from_secs(ago),
            times: 2,
        };
        let stranger = |at| refused(at, Rejection::Trust("UnknownIssuer".into()), 1);
        let (one, two) = (stranger("n1:7070"), stranger("n2:7070"));
        assert!(is_locked_out(2, &[one.clone(), two.clone()]));
        assert!(!is_locked_out(0, &[]));
        // The node is not locked out if one peer still trusts it or is merely down, or if the rejected connection was
        // incoming.
        assert!(!is_locked_out(2, std::slice::from_ref(&one)));
        assert!(!is_locked_out(2, &[one.clone(), stranger("10.0.0.1")]));
        assert!(!is_locked_out(2, &[one.clone(), refused("n2:7070", Rejection::Joining, 1)]));
        assert!(!is_locked_out(2, &[one.clone(), refused("n2:7070", Rejection::Trust(String::new()), 60)]));
        assert!(!is_locked_out(2, &[one, RejectionRecord { times: 1, ..two }]));
    }
}
