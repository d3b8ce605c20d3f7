//! Checks P1 to P3 on the probe service. An entity's items form one history, all replies agree with it in real-time
//! order, and no item that a reply included is ever lost.

use super::{EntityKey, decoded};
use crate::node::calls::{Call, Done, Kind, Reply};
use crate::oracle::EntityHistory;
use crate::probe::{Position, Seen};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Default)]
pub struct Histories {
    entities: BTreeMap<EntityKey, Entity>,
}

#[derive(Default)]
struct Entity {
    history: EntityHistory,
    /// The group's clock when an item was added.
    clocks: BTreeMap<u64, i64>,
}

impl Histories {
    pub fn floor(&self, key: &EntityKey) -> u64 {
        self.entities.get(key).map_or(0, |entity| entity.history.floor())
    }

    fn entity(&mut self, call: &Call) -> &mut Entity {
        self.entities.entry((call.account.clone(), call.entity.clone())).or_default()
    }

    /// Checks the position in the reply to a call that added an item or was rejected.
    pub fn position(&mut self, call: &Call, reply: &Reply) -> Result<(), String> {
        let Entity { history, clocks } = self.entity(call);
        if let (Kind::Refuse, Err(error)) = (&call.kind, reply) {
            let mut numbers = error.detail.split(' ').map(|word| word.parse::<u64>().unwrap_or_default());
            let (len, hash) = (numbers.next().unwrap_or_default(), numbers.next().unwrap_or_default());
            return history.told(len, hash, call.floor);
        }
        let Position { len, hash, now_ns } = decoded(reply)?;
        if len <= call.floor {
            return Err(format!("the new item is at position {len}, but {} items had already been seen", call.floor));
        }
        history.told(len, hash, call.floor)?;
        let earlier = clocks.range(..=len).next_back().is_some_and(|(_, clock)| *clock > now_ns);
        let later = clocks.range(len..).next().is_some_and(|(_, clock)| *clock < now_ns);
        if earlier || later {
            return Err(format!("the group's clock goes back at item {len}: it is {now_ns}, the others {clocks:?}"));
        }
        clocks.insert(len, now_ns);
        match history.item(len) {
            Some(token) if token != call.token => Err(format!("item {len} is already known to be from call {token}")),
            _ => Ok(()),
        }
    }

    /// Checks the reply to a call that read an entity's whole history.
    pub fn seen(&mut self, call: &Call, calls: &[Call], reply: &Reply) -> Result<(), String> {
        let seen: Seen = decoded(reply)?;
        self.entity(call).history.whole(call.floor, &seen)?;
        check_rows(call, calls, &seen)
    }

    /// Checks the final histories. An acknowledged item must be at the position in its reply, and the item of a call
    /// that did not run must be absent.
    pub fn at_rest(&self, calls: &[Call]) -> Result<(), String> {
        for call in calls.iter().filter(|call| call.endpoint.service == "probe") {
            let history = self.entities.get(&(call.account.clone(), call.entity.clone())).map(|entity| &entity.history);
            let is_present = history.is_some_and(|history| history.has(call.token));
            let violation = match (&call.done, call.kind.adds_item()) {
                (Some(Done::Ran(Ok(bytes))), true) => {
                    let position: Position = decoded(&Ok(bytes.clone()))?;
                    let at = history.and_then(|history| history.item(position.len));
                    (at != Some(call.token)).then_some("is not at the position that its reply gave")
                }
                (Some(Done::NotRun), true) => is_present.then_some("was reported as not run, but its item exists"),
                (_, false) => is_present.then_some("must not add an item, but its item exists"),
                _ => None,
            };
            if let Some(violation) = violation {
                return Err(format!("{} {violation}", call.names()));
            }
        }
        Ok(())
    }
}

/// Checks that an entity has no items of other entities, that all rows of its latest `Fill` call are there, and that
/// its expiring rows are visible exactly until they expire.
fn check_rows(call: &Call, calls: &[Call], seen: &Seen) -> Result<(), String> {
    let of = |token: &u64| calls.get((*token as usize).wrapping_sub(1));
    let (mut filling, mut lent) = (None, BTreeSet::new());
    for item in &seen.items {
        let added = of(item).filter(|other| other.kind.adds_item());
        let Some(added) = added.filter(|other| (&other.account, &other.entity) == (&call.account, &call.entity)) else {
            return Err(format!(
                "sees item {item}, which no call added to the entity: {:?}",
                of(item).map(Call::names)
            ));
        };
        match added.kind {
            Kind::Fill { rows, .. } => filling = Some((*item, u64::from(rows))),
            Kind::Lend { ttl_ms } => drop(lent.insert((*item, ttl_ms))),
            _ => {}
        }
    }
    let (marks, rows) = filling.map_or((vec![], 0), |(token, rows)| (vec![token], rows));
    if (&seen.filling, seen.filled) != (&marks, rows) {
        return Err(format!("sees {} rows from calls {:?}, expected {rows} from {marks:?}", seen.filled, seen.filling));
    }
    if let Some(foreign) = seen.lent.iter().find(|token| !lent.iter().any(|(lent, _)| lent == *token)) {
        return Err(format!("sees an expiring row of call {foreign}, which wrote none in this entity"));
    }
    for (token, ttl_ms) in lent {
        let Some(Some(Ok(bytes))) = of(&token).map(|call| call.reply.clone()) else { continue };
        let Position { now_ns, .. } = decoded(&Ok(bytes))?;
        let (due, is_present) = (now_ns + ttl_ms as i64 * 1_000_000, seen.lent.contains(&token));
        if is_present != (seen.now_ns < due) {
            return Err(format!("call {token}'s row expires at {due}, but at {} visible = {is_present}", seen.now_ns));
        }
    }
    Ok(())
}
