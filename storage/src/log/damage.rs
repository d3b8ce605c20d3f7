//! The description of damage in a log: its kind, its position and the entries that may be lost with it.

use super::page::PagePosition;
use std::collections::BTreeMap;
use std::fmt;
use wire::ids::{Index, ReplicaId};

/// A kind of damage: something found on disk that no crash can explain.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DamageKind {
    /// A page that was not written for this position, and is neither all zeros nor left over from an earlier segment.
    Page(&'static str),
    /// A page that is not part of the write group expected at its position, or that follows a gap in the acknowledged
    /// write groups.
    Order(&'static str),
    /// An incomplete write group is followed by pages of later write groups. This proves that it was once complete and
    /// acknowledged.
    Hole,
    /// A segment that is not the last one has no end marker.
    NoEndMarker,
    Missing,
    Short {
        bytes: u64,
        expected: u64,
    },
    /// The manifest is unreadable, or older than the segments.
    Manifest(String),
    /// The checksums are valid, but the content breaks the log's rules.
    Contradiction(String),
}

/// One instance of damage, and the entries that it affects.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Damage {
    pub place: PagePosition,
    pub found: DamageKind,
    /// For each replica, the index of its last intact entry before the damaged position.
    pub whole: BTreeMap<ReplicaId, Index>,
    /// For each replica, the index of its last readable entry after the damaged position. A repair discards the entries
    /// after the damage too.
    pub behind: BTreeMap<ReplicaId, Index>,
}

impl fmt::Display for DamageKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            DamageKind::Page(what) | DamageKind::Order(what) => write!(f, "a page is bad: {what}"),
            DamageKind::Hole => write!(f, "an acknowledged batch is incomplete"),
            DamageKind::NoEndMarker => write!(f, "the segment has no end marker"),
            DamageKind::Missing => write!(f, "the segment's file is missing"),
            DamageKind::Short { bytes, expected } => write!(f, "the segment's file has {bytes} of {expected} bytes"),
            DamageKind::Manifest(what) => write!(f, "the manifest cannot be used: {what}"),
            DamageKind::Contradiction(what) => write!(f, "the log's content is inconsistent: {what}"),
        }
    }
}

impl fmt::Display for Damage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the log is damaged at {}: {}. ", self.place, self.found)?;
        if self.whole.is_empty() {
            write!(f, "No replica's log can be trusted")?;
        } else {
            write!(f, "Intact before the damage: ")?;
            list(f, &self.whole)?;
            write!(f, "; any of these replicas may have lost later entries or votes")?;
        }
        if !self.behind.is_empty() {
            write!(f, "; seen after it: ")?;
            list(f, &self.behind)?;
        }
        write!(f, ". These replicas must not vote again")
    }
}

fn list(f: &mut fmt::Formatter<'_>, ends: &BTreeMap<ReplicaId, Index>) -> fmt::Result {
    // A node may have a thousand replicas. The message lists only the first few, and the struct has all of them.
    const SHOWN: usize = 12;
    for (at, (replica, index)) in ends.iter().take(SHOWN).enumerate() {
        write!(f, "{}{replica} up to {index}", if at == 0 { "" } else { ", " })?;
    }
    if ends.len() > SHOWN {
        write!(f, " and {} more", ends.len() - SHOWN)?;
    }
    Ok(())
}

pub(super) fn damage(place: PagePosition, found: DamageKind) -> Box<Damage> {
    Box::new(Damage { place, found, whole: BTreeMap::new(), behind: BTreeMap::new() })
}
