//! Quarantine: calls to an entity whose commands keep panicking are rejected for a while.
//!
//! It applies to one account's calls to one entity, and never to a whole service (P2).

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// An entity is quarantined after this many panics in a row.
const PANICS_ALLOWED: u32 = 3;
const QUARANTINE_MIN: Duration = Duration::from_millis(100);
const QUARANTINE_MAX: Duration = Duration::from_secs(10);
/// The most entities that are tracked. Further ones are not quarantined.
const ENTITIES_MAX: usize = 1024;

#[derive(Default)]
pub(super) struct Quarantine {
    entities: BTreeMap<(Arc<str>, Arc<str>), (u32, Instant)>,
}

/// A quarantined entity.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QuarantineEntry {
    pub account: Arc<str>,
    pub entity: Arc<str>,
    /// The number of panics in a row.
    pub panics: u32,
    pub left: Duration,
}

impl Quarantine {
    pub(super) fn all(&self, now: Instant) -> Vec<QuarantineEntry> {
        let mut quarantined = vec![];
        for ((account, entity), &(panics, until)) in &self.entities {
            if panics >= PANICS_ALLOWED && until > now {
                let (account, entity) = (account.clone(), entity.clone());
                quarantined.push(QuarantineEntry { account, entity, panics, left: until - now });
            }
        }
        quarantined
    }

    /// The remaining time of the entity's quarantine.
    pub(super) fn remaining(&self, account: &Arc<str>, entity: &Arc<str>, now: Instant) -> Option<Duration> {
        if self.entities.is_empty() {
            return None;
        }
        let (panics, until) = self.entities.get(&(account.clone(), entity.clone()))?;
        (*panics >= PANICS_ALLOWED && *until > now).then(|| *until - now)
    }

    pub(super) fn panicked(&mut self, account: Arc<str>, entity: Arc<str>, now: Instant) {
        if self.entities.len() >= ENTITIES_MAX {
            self.entities.retain(|_, (_, until)| *until > now);
            if self.entities.len() >= ENTITIES_MAX {
                return;
            }
        }
        let (panics, until) = self.entities.entry((account, entity)).or_insert((0, now));
        *panics += 1;
        let doubled = QUARANTINE_MIN * 2_u32.pow(panics.saturating_sub(PANICS_ALLOWED).min(10));
        *until = now + doubled.min(QUARANTINE_MAX);
    }

    pub(super) fn succeeded(&mut self, account: &Arc<str>, entity: &Arc<str>) {
        if !self.entities.is_empty() {
            self.entities.remove(&(account.clone(), entity.clone()));
        }
    }
}
