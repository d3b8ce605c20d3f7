//! Finds the entities that receive the most calls on this node.
//!
//! Calls are counted in a bounded map (Misra and Gries, 1982). An entity that receives more than one in every
//! [`TRACKED`] calls is never missed, and counts are never overestimated.

use crate::lookup::LookupMap;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::hash::BuildHasher;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};
use wire::Endpoint;

/// The report covers the last complete window of this length.
const WINDOW: Duration = Duration::from_secs(10);
const TRACKED: usize = 1024;
/// How many entities are reported.
const REPORTED: usize = 20;

struct Counted {
    calls: u64,
    service: &'static str,
    account: Arc<str>,
    entity: Arc<str>,
}

/// An entity that receives many calls.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct HotEntity {
    /// its service
    pub service: String,
    /// the calling account
    pub account: String,
    /// the entity
    pub entity: String,
    /// calls a second, on this node
    pub per_second: u64,
}

/// Counts the calls to entities on a node.
pub struct HotEntities(Mutex<State>);

struct State {
    began: Instant,
    /// The entities by the hash of their names.
    counts: LookupMap<u64, Counted>,
    /// The report of the previous window.
    last: Vec<HotEntity>,
}

impl HotEntities {
    pub(crate) fn new(now: Instant) -> HotEntities {
        HotEntities(Mutex::new(State { began: now, counts: LookupMap::default(), last: vec![] }))
    }

    /// Counts a call. Entities of sensitive endpoints may be people's addresses, so they are counted together without a
    /// name.
    pub(crate) fn record(&self, endpoint: &Endpoint, account: &Arc<str>, entity: &Arc<str>, now: Instant) {
        let hidden: Option<Arc<str>> = endpoint.sensitive.then(|| "…".into());
        let (service, entity) = (endpoint.service, hidden.as_ref().unwrap_or(entity));
        let mut state = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        state.roll_window(now);
        let hash = state.counts.hasher().hash_one((entity, service, account));
        let first = || Counted { calls: 0, service, account: account.clone(), entity: entity.clone() };
        state.counts.entry(hash).or_insert_with(first).calls += 1;
        if state.counts.len() > TRACKED {
            state.counts.retain(|_, counted| {
                counted.calls -= 1;
                counted.calls > 0
            });
        }
    }

    /// The busiest entities, in descending order.
    pub fn busiest(&self, now: Instant) -> Vec<HotEntity> {
        let mut state = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        state.roll_window(now);
        // A node that has just started has no complete window yet.
        if state.last.is_empty() { state.top(now) } else { state.last.clone() }
    }
}

impl State {
    fn roll_window(&mut self, now: Instant) {
        let lasted = now.saturating_duration_since(self.began);
        if lasted >= WINDOW {
            // Discard a window that ended long ago, because its counts are out of date.
            self.last = if lasted < 2 * WINDOW { self.top(now) } else { vec![] };
            (self.began, self.counts) = (now, LookupMap::default());
        }
    }

    fn top(&self, now: Instant) -> Vec<HotEntity> {
        let millis = now.saturating_duration_since(self.began).as_millis().max(1000) as u64;
        let mut all: Vec<(&u64, &Counted)> = self.counts.iter().collect();
        all.sort_by_key(|(hash, counted)| (std::cmp::Reverse(counted.calls), **hash));
        all.truncate(REPORTED);
        let describe = |(_, Counted { calls, service, account, entity }): (&u64, &Counted)| HotEntity {
            service: service.to_string(),
            account: account.to_string(),
            entity: entity.to_string(),
            per_second: (*calls * 1000).div_ceil(millis),
        };
        all.into_iter().map(describe).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_service::{BumpRequest, WhisperRequest};

    #[test]
    fn the_busiest_entities_are_reported_however_many_entities_there_are() {
        let began = Instant::now();
        let (hot, account): (_, Arc<str>) = (HotEntities::new(began), "a".into());
        let bump = Endpoint::of::<BumpRequest>();
        let call = |entity: &str, at| hot.record(&bump, &account, &entity.into(), began + at);
        for n in 0..50_000 {
            call(&format!("once-{n}"), Duration::ZERO);
            if n % 10 == 0 {
                call("hot", Duration::ZERO);
            }
            if n % 20 == 0 {
                call("warm", Duration::ZERO);
            }
        }
        let busiest = hot.busiest(began + WINDOW);
        let names: Vec<&str> = busiest.iter().map(|hottest| hottest.entity.as_str()).collect();
        assert_eq!((&names[..2], busiest.len()), (&["hot", "warm"][..], REPORTED));
        assert!((400..=500).contains(&busiest[0].per_second), "{busiest:?}");
        assert_eq!(hot.busiest(began + 4 * WINDOW), [], "counts from an old window must not be reported");
    }

    #[test]
    fn a_new_node_reports_its_incomplete_window() {
        let began = Instant::now();
        let hot = HotEntities::new(began);
        (0..30).for_each(|_| hot.record(&Endpoint::of::<WhisperRequest>(), &"a".into(), &"k".into(), began));
        let busiest = &hot.busiest(began + Duration::from_secs(3))[0];
        assert_eq!(
            (busiest.per_second, busiest.entity.as_str()),
            (10, "…"),
            "the entity of a sensitive endpoint must be reported without its name"
        );
    }
}
