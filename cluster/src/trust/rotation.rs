//! Rotates the cluster secret while the cluster runs (P19).
//!
//! A rotation has two steps, so that no node is addressed under a secret that it does not know. First every node
//! *accepts* the new secret. Then all nodes *use* it, and still accept the old one for a while, for nodes that were
//! down and clients that have the old certificate. The rotation in progress is a row in meta, where nodes also record
//! their progress, so it survives a change of leader. This module is plain functions over that row: the meta leader
//! runs [`begin`], [`confirm`] and [`advance`], and every node runs [`Rotation::wants`].
//!
//! The new secret is distributed encrypted under the old one. A rotation therefore locks out someone who finds the old
//! secret afterwards, but not someone who already has it. In that case the cluster needs new nodes.

use super::file::Secrets;
use super::{KeyId, Keyring, Secret, TrustError};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::time::Duration;
use wire::ids::NodeId;

/// The longest that the first phase waits for a node that is down.
const ACCEPT_WITHIN: Duration = Duration::from_secs(600);
/// How long the old secret stays accepted by default.
pub const WINDOW: Duration = Duration::from_secs(24 * 3600);

/// The request that starts a rotation. Its sender holds the cluster secret and has created the new one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Begin {
    pub from: KeyId,
    pub to: KeyId,
    pub sealed: Vec<u8>,
    pub window_s: u64,
}

/// A rotation of the secret, as meta stores it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rotation {
    /// The sequence number of the rotation.
    pub number: u64,
    pub phase: Phase,
    pub from: KeyId,
    pub to: KeyId,
    /// The new secret, encrypted under the old one. It is empty once the rotation is closed.
    pub sealed: Vec<u8>,
    pub window_s: u64,
    /// When the current phase began, by the clock of the meta leader at the time.
    pub since_s: u64,
    /// The nodes that have durably completed the current phase.
    pub done: BTreeSet<NodeId>,
}

/// The phase of a rotation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Phase {
    /// The new secret is accepted beside the old one.
    Accept,
    /// The new secret is used, and the old one is still accepted.
    Use,
    /// The old secret is no longer accepted.
    Closed,
}

/// This node cannot follow the rotation, because it was down throughout or was given another secret.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "this node holds the secret {holds}, but its cluster now uses {uses}: stop the node, give it the cluster's \
     secret (`commons secret show` on a healthy node, piped into `commons secret set --data DIR` here), and start it"
)]
pub struct Missed {
    pub holds: KeyId,
    pub uses: KeyId,
}

impl Begin {
    /// Creates the request to rotate from the keyring's current secret to `new`.
    pub fn new(keyring: &Keyring, new: &Secret, window: Duration) -> Begin {
        let from = keyring.current().key_id();
        Begin { from, to: new.key_id(), sealed: keyring.wrap(new.text().as_bytes()), window_s: window.as_secs() }
    }
}

/// Starts a rotation, with the leader's `keyring`. Only one runs at a time, and starting the same one again succeeds.
pub fn begin(row: &mut Option<Rotation>, begin: Begin, keyring: &Keyring, now_s: u64) -> Result<(), String> {
    match row {
        Some(current_rotation) if current_rotation.phase != Phase::Closed && current_rotation.to == begin.to => {
            return Ok(());
        }
        Some(current_rotation) if current_rotation.phase != Phase::Closed => {
            let (from, to) = (current_rotation.from, current_rotation.to);
            let mut why = format!("the cluster is still changing its secret from {from} to {to}: try again later");
            let is_in_window = current_rotation.phase == Phase::Use;
            let lasted_s = if is_in_window { now_s.saturating_sub(current_rotation.since_s) } else { 0 };
            if let minutes @ 1.. = current_rotation.window_s.saturating_sub(lasted_s) / 60 {
                why += &format!(". Its --window lasts at least {} h {} min more", minutes / 60, minutes % 60);
            }
            return Err(why);
        }
        _ => {}
    }
    let current = keyring.current().key_id();
    if begin.from != current {
        return Err(format!("the request replaces the secret {}, but the cluster's secret is {current}", begin.from));
    }
    let secret = opened(keyring.unwrap(&begin.sealed)).map_err(|why| why.to_string())?;
    if secret.key_id() != begin.to || begin.to == begin.from {
        return Err("the decrypted secret is not the announced new secret".into());
    }
    let number = row.as_ref().map_or(0, |before| before.number) + 1;
    let Begin { from, to, sealed, window_s } = begin;
    let (phase, done) = (Phase::Accept, BTreeSet::new());
    *row = Some(Rotation { number, phase, from, to, sealed, window_s, since_s: now_s, done });
    Ok(())
}

/// Records that a node has completed a phase. A late confirmation is ignored.
pub fn confirm(row: &mut Option<Rotation>, node: NodeId, number: u64, phase: Phase) {
    if let Some(rotation) = row.as_mut().filter(|rotation| rotation.number == number && rotation.phase == phase) {
        rotation.done.insert(node);
    }
}

/// Moves to the next phase if it is due. `nodes` are all nodes in meta.
pub fn advance(row: &mut Option<Rotation>, nodes: &BTreeSet<NodeId>, now_s: u64) {
    let Some(rotation) = row else { return };
    let lasted = Duration::from_secs(now_s.saturating_sub(rotation.since_s));
    let next = match rotation.phase {
        Phase::Accept if rotation.waits_for(nodes).is_empty() || lasted >= ACCEPT_WITHIN => Phase::Use,
        Phase::Use if lasted >= Duration::from_secs(rotation.window_s) => Phase::Closed,
        _ => return,
    };
    if next == Phase::Closed {
        rotation.sealed.clear();
    }
    (rotation.phase, rotation.since_s) = (next, now_s);
    rotation.done.clear();
}

impl Rotation {
    /// Returns the nodes that have not completed the current phase.
    pub fn waits_for(&self, nodes: &BTreeSet<NodeId>) -> Vec<NodeId> {
        nodes.difference(&self.done).copied().collect()
    }

    /// Returns the secrets that a node with `held` should switch to, or `None` if it is up to date.
    pub fn wants(&self, held: &Secrets) -> Result<Option<Secrets>, FollowError> {
        let all = || std::iter::once(&held.current).chain(&held.accepted);
        let known = |id: KeyId| all().find(|secret| secret.key_id() == id).cloned();
        let missed = || Missed { holds: held.current.key_id(), uses: self.to };
        let (old, new) = (known(self.from), known(self.to));
        let new = match (new, &old) {
            (Some(new), _) => new,
            (None, Some(old)) if self.phase != Phase::Closed => {
                opened(super::sealed::unwrap(std::iter::once(old), &self.sealed))?
            }
            _ => return Err(missed().into()),
        };
        let (current, accepted) = match (self.phase, old) {
            // A node whose file was changed by hand ahead of time keeps the new secret as its current one.
            (Phase::Accept, Some(old)) if held.current != new => (old, vec![new]),
            (Phase::Accept | Phase::Use, old) => (new, old.into_iter().collect()),
            // A node that missed the previous phase completes that phase first, so that nothing stays encrypted under
            // the old secret.
            (Phase::Closed, Some(old)) if held.current != new => (new, vec![old]),
            (Phase::Closed, _) => (new, Vec::new()),
        };
        let same = held.current == current && held.accepted == accepted;
        Ok((!same).then(|| held.with(current, accepted)))
    }
}

/// The reason why a node cannot apply a step of a secret rotation.
#[derive(Debug, thiserror::Error)]
pub enum FollowError {
    #[error("{0}")]
    Missed(#[from] Missed),
    #[error("the new secret cannot be decrypted: {0}")]
    Sealed(#[from] TrustError),
    #[error("the decrypted value is not a valid secret")]
    NoSecret,
    #[error("{0}")]
    File(#[from] super::file::FileError),
}

fn opened(plain: Result<Vec<u8>, TrustError>) -> Result<Secret, FollowError> {
    let plain = plain?;
    let text = std::str::from_utf8(&plain).map_err(|_| FollowError::NoSecret)?;
    Secret::parse(text).map_err(|_| FollowError::NoSecret)
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: u64 = 3600;

    fn nodes(ids: &[u64]) -> BTreeSet<NodeId> {
        ids.iter().copied().map(NodeId).collect()
    }

    fn only(secret: &Secret) -> Secrets {
        Secrets::new(secret.clone(), Vec::new())
    }

    fn both(current: &Secret, accepted: &Secret) -> Secrets {
        Secrets::new(current.clone(), vec![accepted.clone()])
    }

    /// Returns a rotation from one secret to another in the given phase, with a window of one hour.
    fn rotation(old: &Secret, new: &Secret, phase: Phase) -> Rotation {
        let keyring = Keyring::new(old.clone()).unwrap();
        let mut row = None;
        begin(&mut row, Begin::new(&keyring, new, Duration::from_secs(HOUR)), &keyring, 0).unwrap();
        while row.as_ref().unwrap().phase != phase {
            let later = row.as_ref().unwrap().since_s + HOUR;
            advance(&mut row, &nodes(&[]), later);
        }
        row.unwrap()
    }

    #[test]
    fn a_rotation_advances_when_all_nodes_confirm_and_closes_after_its_window() {
        let (old, new) = (Secret::random(), Secret::random());
        let (mut row, all) = (Some(rotation(&old, &new, Phase::Accept)), nodes(&[1, 2, 3]));
        let phase = |row: &Option<Rotation>| row.as_ref().unwrap().phase;
        for node in [1, 2] {
            confirm(&mut row, NodeId(node), 1, Phase::Accept);
        }
        // A confirmation of another phase or of another rotation does not count.
        confirm(&mut row, NodeId(3), 1, Phase::Use);
        confirm(&mut row, NodeId(3), 2, Phase::Accept);
        advance(&mut row, &all, 1);
        assert_eq!((phase(&row), row.as_ref().unwrap().waits_for(&all)), (Phase::Accept, vec![NodeId(3)]));
        confirm(&mut row, NodeId(3), 1, Phase::Accept);
        advance(&mut row, &all, 2);
        assert_eq!((phase(&row), row.as_ref().unwrap().waits_for(&all).len()), (Phase::Use, 3));
        for node in [1, 2, 3] {
            confirm(&mut row, NodeId(node), 1, Phase::Use);
        }
        // All nodes have confirmed, but the window stays open for clients with the old certificate.
        advance(&mut row, &all, 1 + HOUR);
        assert_eq!(phase(&row), Phase::Use);
        advance(&mut row, &all, 2 + HOUR);
        assert_eq!((phase(&row), row.as_ref().unwrap().sealed.len()), (Phase::Closed, 0));
        let closed = row.clone();
        advance(&mut row, &all, 9 * HOUR);
        assert_eq!(row, closed);
    }

    #[test]
    fn a_node_that_is_down_delays_a_rotation_only_until_a_timeout() {
        let (mut row, all) = (Some(rotation(&Secret::random(), &Secret::random(), Phase::Accept)), nodes(&[1, 2]));
        confirm(&mut row, NodeId(1), 1, Phase::Accept);
        advance(&mut row, &all, 599);
        assert_eq!(row.as_ref().unwrap().phase, Phase::Accept);
        advance(&mut row, &all, 600);
        assert_eq!(row.as_ref().unwrap().phase, Phase::Use);
    }

    #[test]
    fn only_one_rotation_runs_at_a_time_and_it_starts_from_the_current_secret() {
        let (old, new, other) = (Secret::random(), Secret::random(), Secret::random());
        let keyring = Keyring::new(old.clone()).unwrap();
        let asked = Begin::new(&keyring, &new, WINDOW);
        let mut row = None;
        begin(&mut row, asked.clone(), &keyring, 5).unwrap();
        let begun = row.clone();
        begin(&mut row, asked.clone(), &keyring, 9).unwrap();
        assert!(
            begin(&mut row, Begin::new(&keyring, &other, WINDOW), &keyring, 9).unwrap_err().contains("still changing")
        );
        assert_eq!(row, begun);
        let mut after = Some(rotation(&old, &new, Phase::Closed));
        let moved = Keyring::new(new.clone()).unwrap();
        let refused = begin(&mut after, asked.clone(), &moved, 9).unwrap_err();
        assert!(refused.contains(&format!("the cluster's secret is {}", new.key_id())), "{refused}");
        begin(&mut after, Begin::new(&moved, &other, WINDOW), &moved, 9).unwrap();
        assert_eq!((after.as_ref().unwrap().number, after.unwrap().phase), (2, Phase::Accept));
        for wrong in [
            Begin { to: other.key_id(), ..asked.clone() },
            Begin { sealed: keyring.wrap(b"cms_"), ..asked.clone() },
            Begin { sealed: asked.sealed[1..].to_vec(), ..asked.clone() },
            Begin::new(&keyring, &old, WINDOW),
        ] {
            let mut row = None;
            begin(&mut row, wrong, &keyring, 9).unwrap_err();
            assert_eq!(row, None);
        }
    }

    #[test]
    fn a_node_catches_up_with_a_rotation_from_any_phase() {
        let (old, new, other) = (Secret::random(), Secret::random(), Secret::random());
        let (before, told, moved, after) = (only(&old), both(&old, &new), both(&new, &old), only(&new));
        for (phase, held, wanted) in [
            (Phase::Accept, &before, Some(&told)),
            (Phase::Accept, &told, None),
            // The node was stopped and given the new secret manually.
            (Phase::Accept, &after, None),
            (Phase::Use, &before, Some(&moved)),
            (Phase::Use, &told, Some(&moved)),
            (Phase::Use, &moved, None),
            (Phase::Use, &after, None),
            // The node had accepted the new secret, and was then down while all others switched to it.
            (Phase::Closed, &told, Some(&moved)),
            (Phase::Closed, &moved, Some(&after)),
            (Phase::Closed, &after, None),
        ] {
            let rotation = rotation(&old, &new, phase);
            assert_eq!(rotation.wants(held).unwrap().as_ref(), wanted, "{phase:?} {held:?}");
        }
        for (phase, held) in [(Phase::Closed, &before), (Phase::Accept, &only(&other)), (Phase::Use, &only(&other))] {
            let refused = rotation(&old, &new, phase).wants(held).unwrap_err();
            assert!(matches!(&refused, FollowError::Missed(missed) if missed.uses == new.key_id()), "{refused:?}");
            assert!(refused.to_string().contains("commons secret set"), "{refused}");
        }
    }

    #[test]
    fn a_rotation_step_is_written_to_disk_before_it_takes_effect() {
        let folder = std::env::temp_dir().join(format!("commons-rotation-{}", std::process::id()));
        std::fs::create_dir_all(&folder).unwrap();
        let path = folder.join(super::super::file::FILE);
        let load = || super::super::file::load(&path).unwrap();
        let keyring = super::super::file::load_or_create(&path).unwrap().keyring().unwrap();
        let (old, new) = (keyring.current(), Secret::random());
        for (phase, holds) in
            [(Phase::Accept, both(&old, &new)), (Phase::Use, both(&new, &old)), (Phase::Closed, only(&new))]
        {
            let rotation = rotation(&old, &new, phase);
            assert!(keyring.follow(&rotation).unwrap());
            assert_eq!((keyring.secrets(), load()), (holds.clone(), holds), "{phase:?}");
            assert!(!keyring.follow(&rotation).unwrap(), "{phase:?}");
        }
        // If the directory cannot be written, the node keeps the secrets that are in its file.
        let next = rotation(&new, &old, Phase::Accept);
        std::fs::remove_dir_all(&folder).unwrap();
        assert!(matches!(keyring.follow(&next), Err(FollowError::File(_))));
        assert_eq!(keyring.secrets(), only(&new));
    }
}
