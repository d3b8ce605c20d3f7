//! The description of damage in a log: its kind, its position and the entries that may be lost with it.

use super::manifest::PagePosition;
use std::collections::BTreeMap;
use std::fmt;
use wire::ids::{Index, ReplicaId};

/// A kind of damage: something found on disk that no crash can explain.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DamageKind {
    /// A page that is neither new nor old.
    Page(&'static str),
    /// A page that does not belong to the write group due there, or comes after a hole in acknowledged write groups.
    Order(&'static str),
    /// A write group that is not whole, with pages of later write groups after it: it was acknowledged.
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
    /// The checksums hold, but what is written breaks the log's rules.
    Contradiction(String),
}

/// One finding, and its consequences.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Damage {
    pub place: PagePosition,
    pub found: DamageKind,
    /// Up to where each replica's log is whole before the damage.
    pub whole: BTreeMap<ReplicaId, Index>,
    /// Up to where each replica has entries after it, as far as they can still be read. Cut with the damage.
    pub behind: BTreeMap<ReplicaId, Index>,
}

impl fmt::Display for DamageKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            DamageKind::Page(what) | DamageKind::Order(what) => write!(f, "a page is bad: {what}"),
            DamageKind::Hole => write!(f, "an acknowledged batch is not whole"),
            DamageKind::NoEndMarker => write!(f, "the segment has no seal"),
            DamageKind::Missing => write!(f, "the segment's file is missing"),
            DamageKind::Short { bytes, expected } => write!(f, "the segment's file has {bytes} of {expected} bytes"),
            DamageKind::Manifest(what) => write!(f, "the manifest cannot be used: {what}"),
            DamageKind::Contradiction(what) => write!(f, "what is written contradicts itself: {what}"),
        }
    }
}

impl fmt::Display for Damage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the log is damaged at {}: {}. ", self.place, self.found)?;
        if self.whole.is_empty() {
            write!(f, "No replica's log can be trusted")?;
        } else {
            write!(f, "Whole in front of it: ")?;
            list(f, &self.whole)?;
            write!(f, "; any of these may have had more, and may have voted")?;
        }
        if !self.behind.is_empty() {
            write!(f, "; seen behind it: ")?;
            list(f, &self.behind)?;
        }
        write!(f, ". These replicas must not vote again")
    }
}

fn list(f: &mut fmt::Formatter<'_>, ends: &BTreeMap<ReplicaId, Index>) -> fmt::Result {
    // A node may have a thousand replicas; the struct has them all.
    const SHOWN: usize = 12;
    for (at, (replica, index)) in ends.iter().take(SHOWN).enumerate() {
        write!(f, "{}{replica} up to {index}", if at == 0 { "" } else { ", " })?;
    }
    if ends.len() > SHOWN {
        write!(f, " and {} more", ends.len() - SHOWN)?;
    }
    Ok(())
}
