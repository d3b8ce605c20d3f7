//! A *layout* is a run of consecutive groups that together own all hash slots. One layout of a cluster serves at a
//! time, and [`crate::meta::layouts`] says which.

use serde::{Deserialize, Serialize};
use wire::ids::GroupId;
use wire::slot::{self, SLOTS};

/// Consecutive groups, each of which owns an equal range of the slots.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Layout {
    /// The number of data groups in the layouts before this one.
    offset: u64,
    count: u16,
}

impl Layout {
    /// Returns a cluster's first layout, whose ids start at 1.
    pub const fn of(count: u16) -> Layout {
        Layout { offset: 0, count }
    }

    /// Returns the layout whose ids follow those of this one.
    pub fn followed_by(self, count: u16) -> Layout {
        Layout { offset: self.offset + u64::from(self.count), count }
    }

    pub fn count(self) -> u16 {
        self.count
    }

    /// Whether the cluster has served from this layout since its creation, unless it has moved on.
    pub fn is_initial(self) -> bool {
        self.offset == 0
    }

    pub fn first(self) -> GroupId {
        GroupId(self.offset + 1)
    }

    pub fn groups(self) -> impl Iterator<Item = GroupId> + Clone + use<> {
        (self.offset + 1..=self.offset + u64::from(self.count)).map(GroupId)
    }

    pub fn contains(self, group: GroupId) -> bool {
        self.position(group).is_some()
    }

    /// Returns the number of a group within the layout, counted from 1.
    pub fn position(self, group: GroupId) -> Option<u64> {
        group.0.checked_sub(self.offset).filter(|position| (1..=u64::from(self.count)).contains(position))
    }

    /// Returns the group that owns an entity.
    pub fn owner(self, account: &str, service: &str, key: &str) -> GroupId {
        GroupId(self.offset + slot::owner(self.count, account, service, key).0)
    }

    /// Returns the groups of `next` that own any slot of `group`, which must belong to this layout.
    pub fn successors(self, group: GroupId, next: Layout) -> impl Iterator<Item = GroupId> + Clone + use<> {
        let (slots, position) = (u64::from(SLOTS), group.0 - self.offset);
        let first_slot = |position: u64| ((position - 1) * slots).div_ceil(self.count.into());
        let owner = |slot: u64| next.offset + 1 + slot * u64::from(next.count) / slots;
        (owner(first_slot(position))..=owner(first_slot(position + 1) - 1)).map(GroupId)
    }
}

/// What a group does with its rows. A *round* is one attempt to switch to the next layout.
/// [`crate::runtime::phase`] stores it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Phase {
    /// It receives a copy of its predecessor's rows.
    Filling,
    /// It has all rows that its predecessor had when that was frozen in this round.
    Filled(u64),
    Serving,
    /// Its rows can be read, and do not change until the meta group has ended this round.
    Frozen(u64),
    /// Its successors have its rows, and its own are deleted.
    Retired,
}

impl Phase {
    pub fn round(self) -> Option<u64> {
        match self {
            Phase::Filled(round) | Phase::Frozen(round) => Some(round),
            Phase::Filling | Phase::Serving | Phase::Retired => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_group_owns_an_even_share_of_the_slots() {
        let layout = Layout::of(3).followed_by(16);
        let mut owned = [0; 20];
        (0..16_000).for_each(|n| owned[layout.owner("local", "cache", &n.to_string()).0 as usize] += 1);
        assert_eq!(owned[..4], [0; 4]);
        assert!(owned[4..].iter().all(|n| (850..1150).contains(n)), "{owned:?}");
    }

    #[test]
    fn an_entity_moves_to_a_successor_of_its_group() {
        for (old, new) in [(1, 8), (8, 32), (16, 3), (5, 7)] {
            let old = Layout::of(2).followed_by(old);
            let new = old.followed_by(new);
            for key in (0..2000).map(|n| n.to_string()) {
                let mut successors = old.successors(old.owner("a", "db", &key), new);
                assert!(successors.any(|group| group == new.owner("a", "db", &key)), "{old:?} {new:?} {key}");
            }
        }
    }

    #[test]
    fn each_group_of_a_multiple_has_one_predecessor() {
        let old = Layout::of(1).followed_by(8);
        let new = old.followed_by(32);
        assert!(old.groups().flat_map(|group| old.successors(group, new)).eq(new.groups()));
    }
}
