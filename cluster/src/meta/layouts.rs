//! The layouts of a cluster that can grow, and its part of a regrouping (P45). `actors::system::regroup` runs one.

use super::Meta;
use super::eviction::Rebuild;
use crate::layout::{Layout, Phase};
use serde::{Deserialize, Serialize};
use std::cmp::Ordering;
use std::collections::BTreeMap;
use wire::ids::GroupId;

/// In place of a number of groups, this asks for a cluster that grows.
pub const AUTO: u16 = 0;
/// The number of groups in each layout of such a cluster.
const SIZES: [u16; 3] = [1, 8, 32];
/// The number of nodes for which each layout is meant. Four do not suffice for the second, because the replacement of
/// one of three nodes begins with a fourth.
const NODES_MIN: [usize; 3] = [1, 5, 9];

/// All layouts of a cluster. Their groups exist from its creation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Layouts {
    /// The number of groups in each. It is a multiple of the one before, so a group has one predecessor.
    pub sizes: Vec<u16>,
    /// The position of the layout to which calls are sent.
    pub serving: usize,
    /// The only round that can still lead to a switch. It never decreases.
    pub round: u64,
    pub regrouping: Option<Regrouping>,
}

/// The move of all rows from one layout to the next.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Regrouping {
    /// Whether the switch is decided. [`Layouts::serving`] then names the new layout, whose groups serve as soon as
    /// all old ones have retired.
    pub is_decided: bool,
    /// The rebuilds after which the groups have been searched for a decision that meta has lost.
    pub rebuilds: BTreeMap<GroupId, Rebuild>,
    /// An estimate of how much has been copied. Like the next field, it is only shown.
    pub percent: u8,
    pub waits_for: Option<Wait>,
}

/// What keeps a regrouping from going on.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Wait {
    pub what: String,
    /// What an operator can do. It is empty if the wait ends by itself.
    pub remedy: String,
}

/// Returns the number of data groups of a cluster that is created with this number, which may be [`AUTO`].
pub fn groups_created(groups: u16) -> u16 {
    if groups == AUTO { SIZES.iter().sum() } else { groups }
}

impl Layouts {
    pub fn new(sizes: Vec<u16>) -> Layouts {
        assert!(sizes.windows(2).all(|pair| pair[1].is_multiple_of(pair[0])), "a group has one predecessor");
        Layouts { sizes, serving: 0, round: 0, regrouping: None }
    }

    /// Returns the layouts of a cluster that is created with this number of groups, if that is [`AUTO`].
    pub fn created_with(groups: u16) -> Option<Layouts> {
        (groups == AUTO).then(|| Layouts::new(SIZES.into()))
    }

    pub fn all(&self) -> impl Iterator<Item = Layout> + '_ {
        self.sizes.iter().scan(Layout::of(0), |last, count| {
            *last = last.followed_by(*count);
            Some(*last)
        })
    }

    /// Returns the layout after the serving one.
    pub fn next(&self) -> Option<Layout> {
        self.all().nth(self.serving + 1)
    }

    /// Returns the old and the new layout of the regrouping.
    pub fn moving(&self) -> Option<(Layout, Layout)> {
        let old = self.serving - usize::from(self.regrouping.as_ref()?.is_decided);
        self.all().nth(old).zip(self.all().nth(old + 1))
    }

    pub fn is_decided(&self) -> bool {
        self.regrouping.as_ref().is_some_and(|regrouping| regrouping.is_decided)
    }

    /// Decides the switch to the next layout, unless that has been done. It cannot be undone.
    pub fn decide(&mut self) {
        if let Some(regrouping) = self.regrouping.as_mut().filter(|regrouping| !regrouping.is_decided) {
            *regrouping = Regrouping { is_decided: true, percent: 100, ..Regrouping::default() };
            self.serving += 1;
        }
    }

    /// Records the decision of the regrouping if a group's phase proves it.
    pub fn learn_decision(&mut self, group: GroupId, phase: Option<Phase>) {
        match (self.moving(), phase) {
            (Some((old, _)), Some(Phase::Retired)) if old.contains(group) => self.decide(),
            (Some((_, new)), Some(Phase::Serving)) if new.contains(group) => self.decide(),
            _ => {}
        }
    }

    /// Returns the phase into which a group must change. An outdated copy of the layouts never asks for a wrong one.
    pub fn next_phase(&self, group: GroupId, phase: Option<Phase>) -> Option<Phase> {
        let position = self.all().position(|layout| layout.contains(group))?;
        match (position.cmp(&self.serving), phase) {
            (Ordering::Less, Some(Phase::Retired)) | (Ordering::Greater, _) => None,
            (Ordering::Less, _) => Some(Phase::Retired),
            (Ordering::Equal, Some(Phase::Frozen(round))) => (round < self.round).then_some(Phase::Serving),
            (Ordering::Equal, Some(Phase::Serving | Phase::Retired)) => None,
            // A group without a phase has been rebuilt without its rows.
            (Ordering::Equal, None | Some(Phase::Filling | Phase::Filled(_))) => {
                (position > 0 && !self.is_decided()).then_some(Phase::Serving)
            }
        }
    }
}

impl Meta {
    /// Returns the layout to which calls are sent.
    pub fn layout(&self) -> Layout {
        let serving = self.layouts.as_ref().and_then(|layouts| layouts.all().nth(layouts.serving));
        serving.unwrap_or(Layout::of(self.topology.groups))
    }

    /// Returns the number of groups with which the cluster was created, which may be [`AUTO`].
    pub fn groups_option(&self) -> u16 {
        if self.layouts.is_some() { AUTO } else { self.topology.groups }
    }

    /// Returns the layout to which a data group belongs. That never changes.
    pub fn layout_of(&self, group: GroupId) -> Layout {
        let found = self.layouts.as_ref().and_then(|layouts| layouts.all().find(|layout| layout.contains(group)));
        found.unwrap_or(Layout::of(self.topology.groups))
    }

    /// Whether a group is the meta group, serves, or takes part in a regrouping.
    pub fn may_have_rows(&self, group: GroupId) -> bool {
        let moving = self.layouts.as_ref().and_then(Layouts::moving);
        let is_moving = moving.is_some_and(|(old, new)| old.contains(group) || new.contains(group));
        group == GroupId::META || self.layout().contains(group) || is_moving
    }

    /// Returns the sets of groups whose replicas and leaders are balanced together. Otherwise a node could lead only
    /// empty groups.
    pub fn balanced_groups(&self) -> Vec<Vec<GroupId>> {
        let Some(layouts) = &self.layouts else { return vec![self.topology.all().collect()] };
        let mut sets: Vec<Vec<GroupId>> = layouts.all().map(|layout| layout.groups().collect()).collect();
        sets[0].insert(0, GroupId::META);
        sets
    }

    pub fn regrouping(&self) -> Option<&Regrouping> {
        self.layouts.as_ref()?.regrouping.as_ref()
    }

    /// Whether a group was rebuilt during a regrouping, so that meta may have lost its decision.
    pub fn may_lack_decision(&self) -> bool {
        self.regrouping().is_some_and(|regrouping| !regrouping.is_decided && regrouping.rebuilds != self.rebuilds)
    }

    /// Whether the cluster has enough nodes for its next layout.
    pub fn has_outgrown_layout(&self) -> bool {
        let runs = |node| !self.duties.contains_key(&node) && !self.absent.contains_key(&node);
        let nodes = self.nodes.iter().filter(|row| runs(row.node)).count();
        let next = self.layouts.as_ref().filter(|layouts| layouts.next().is_some()).map(|layouts| layouts.serving + 1);
        next.and_then(|next| NODES_MIN.get(next)).is_some_and(|needed| nodes >= *needed)
    }

    /// Begins the regrouping that leaves the layout `from`. It does nothing if that has begun before.
    pub fn begin_regrouping(&mut self, from: Layout) {
        let (is_serving, rebuilds) = (self.layout() == from, self.rebuilds.clone());
        if let Some(layouts) = self.layouts.as_mut().filter(|layouts| is_serving && layouts.next().is_some()) {
            layouts.regrouping.get_or_insert(Regrouping { rebuilds, ..Regrouping::default() });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::meta::DesiredState;
    use crate::meta::controller::{join, register};
    use crate::meta::tests::{finish_moves, founded, row};
    use wire::ids::NodeId;

    fn cluster(nodes: u64) -> Meta {
        let mut meta = Meta { layouts: Layouts::created_with(AUTO), ..founded(groups_created(AUTO)) };
        for _ in 1..nodes {
            let node = join(&mut meta, wire::Formats::KNOWN).unwrap();
            register(&mut meta, row(node.0, 1)).unwrap();
        }
        finish_moves(&mut meta);
        meta
    }

    #[test]
    fn five_working_nodes_outgrow_one_group_and_nine_outgrow_eight() {
        let outgrows = |nodes, serving| {
            let mut meta = cluster(nodes);
            meta.layouts.as_mut().unwrap().serving = serving;
            meta.has_outgrown_layout()
        };
        assert_eq!([outgrows(4, 0), outgrows(5, 0), outgrows(8, 1), outgrows(9, 1)], [false, true, false, true]);
        assert!(!outgrows(12, 2));
        let mut drained = cluster(5);
        drained.duties.insert(NodeId(2), DesiredState::Drain);
        assert!(!drained.has_outgrown_layout());
    }

    #[test]
    fn every_node_holds_its_share_of_each_layout() {
        let meta = cluster(6);
        for layout in meta.layouts.as_ref().unwrap().all().skip(1) {
            for node in (1..=6).map(NodeId) {
                let held = meta.topology.placed.iter().filter(|it| it.node == node && layout.contains(it.group));
                assert_eq!(held.count(), usize::from(layout.count()) / 2, "{node} in {layout:?}");
            }
        }
    }

    #[test]
    fn a_frozen_group_serves_again_only_after_its_round_and_no_new_group_before_the_old_ones_have_retired() {
        let (mut meta, old, new) = (cluster(1), GroupId(1), GroupId(2));
        meta.begin_regrouping(meta.layout());
        let layouts = meta.layouts.as_mut().unwrap();
        layouts.round = 4;
        assert_eq!(layouts.next_phase(old, None), None);
        assert_eq!(layouts.next_phase(old, Some(Phase::Frozen(3))), Some(Phase::Serving));
        assert_eq!(layouts.next_phase(old, Some(Phase::Frozen(4))), None);
        assert_eq!(layouts.next_phase(old, Some(Phase::Frozen(5))), None);
        assert_eq!(layouts.next_phase(new, Some(Phase::Filled(4))), None);
        layouts.decide();
        assert_eq!(layouts.next_phase(old, Some(Phase::Frozen(4))), Some(Phase::Retired));
        assert_eq!(layouts.next_phase(new, Some(Phase::Filled(4))), None);
        layouts.regrouping = None;
        assert_eq!(layouts.next_phase(new, Some(Phase::Filled(4))), Some(Phase::Serving));
        assert_eq!(layouts.next_phase(new, None), Some(Phase::Serving));
        assert_eq!(layouts.next_phase(GroupId(10), None), None);
    }

    #[test]
    fn a_repeated_request_does_not_begin_a_second_regrouping() {
        let mut meta = cluster(1);
        let first = meta.layout();
        meta.begin_regrouping(first);
        let layouts = meta.layouts.as_mut().unwrap();
        layouts.decide();
        layouts.regrouping = None;
        meta.begin_regrouping(first);
        assert_eq!((meta.layout().count(), meta.regrouping()), (8, None));
    }
}
