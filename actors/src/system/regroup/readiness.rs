//! What a regrouping waits for, and what the replicas of both layouts report.

use super::tasks::{self, Report, Scanned};
use crate::system::System;
use cluster::layout::Layout;
use cluster::meta::layouts::Wait;
use cluster::meta::{Meta, planning};
use cluster::runtime::Phase;
use futures::future::try_join_all;
use sdk::Error;
use std::collections::BTreeMap;
use wire::ids::{GroupId, NodeId};

/// A copy begins only with room for this many times its size, because its rows are also logged and compacted.
const ROOM_FACTOR: u64 = 2;

/// Returns a wait that ends by itself.
pub(super) fn wait(what: impl Into<String>) -> Wait {
    Wait { what: what.into(), remedy: String::new() }
}

/// Returns the wait after a step has failed.
pub(super) fn after_failure(error: Error) -> Wait {
    wait(format!("another attempt, because {}", error.detail))
}

/// Fails while nodes or replicas come and go. Leaders change meanwhile, and each change would end a copy.
pub(super) fn check_nodes(meta: &Meta) -> Result<(), Wait> {
    if let Some(node) = meta.absent.keys().find(|node| meta.topology.placed.iter().any(|it| it.node == **node)) {
        return Err(Wait { what: format!("{node}, which is down"), remedy: "start it, or remove it".into() });
    }
    if planning::departing(meta).is_empty() { Ok(()) } else { Err(wait("the moves of replicas")) }
}

/// The bytes that targets will have in the end, and those that they have now.
#[derive(Clone, Copy, Default)]
struct Share {
    expected: u64,
    copied: u64,
}

impl Share {
    fn sum(shares: impl Iterator<Item = Share>) -> Share {
        shares.fold(Share::default(), |sum, share| Share {
            expected: sum.expected + share.expected,
            copied: sum.copied + share.copied,
        })
    }
}

/// The reports of all replicas of the old and the new layout.
pub(super) struct Reports {
    old: Layout,
    new: Layout,
    of_nodes: BTreeMap<NodeId, Vec<(GroupId, Report)>>,
}

impl Reports {
    /// Fails unless every replica has caught up with its leader, and every node knows of the regrouping.
    pub(super) async fn collect(system: &System, meta: &Meta, old: Layout, new: Layout) -> Result<Reports, Wait> {
        let mut held = BTreeMap::<NodeId, Vec<GroupId>>::new();
        for placed in meta.topology.placed.iter().filter(|it| old.contains(it.group) || new.contains(it.group)) {
            held.entry(placed.node).or_default().push(placed.group);
        }
        let ask = |(node, groups)| async move {
            let reports = tasks::inspect(system, node, groups).await.ok();
            let is_informed = |(_, report): &(GroupId, Report)| report.known_source == Some(old.first());
            let reports = reports.filter(|reports| reports.iter().all(is_informed));
            reports.map(|reports| (node, reports)).ok_or_else(|| wait(format!("the replicas on {node} to catch up")))
        };
        let of_nodes = try_join_all(held.into_iter().map(ask)).await?.into_iter().collect();
        Ok(Reports { old, new, of_nodes })
    }

    fn all(&self) -> impl Iterator<Item = &(GroupId, Report)> {
        self.of_nodes.values().flatten()
    }

    fn of_group(&self, group: GroupId) -> impl Iterator<Item = &Report> {
        self.all().filter(move |(of, _)| *of == group).map(|(_, report)| report)
    }

    /// Returns how far the copy of a source has come. The sizes of the replicas cannot tell, because a node knows the size
    /// of its large values only in total.
    fn scanned(&self, source: GroupId) -> Scanned {
        let largest = self.of_group(source).map(|report| report.bytes).max().unwrap_or(0);
        self.of_group(source).find_map(|report| report.scanned).unwrap_or(Scanned { bytes: 0, source_bytes: largest })
    }

    /// Estimates the size of each target, as an equal share of its source.
    fn shares(&self) -> BTreeMap<GroupId, Share> {
        let successors = u64::from(self.new.count() / self.old.count());
        let mut shares = BTreeMap::new();
        for source in self.old.groups() {
            let Scanned { bytes, source_bytes } = self.scanned(source);
            let share = Share { expected: source_bytes / successors, copied: bytes.min(source_bytes) / successors };
            shares.extend(self.old.successors(source, self.new).map(|target| (target, share)));
        }
        shares
    }

    /// Estimates how much has been copied.
    pub(super) fn percent(&self) -> u8 {
        let Share { expected, copied } = Share::sum(self.shares().into_values());
        (copied * 100 / expected.max(1)).min(99) as u8
    }

    /// Fails if a node lacks the room for the rest of its share of the copy.
    pub(super) fn check_room(&self, has_begun: bool) -> Result<(), Wait> {
        let shares = self.shares();
        for (node, reports) in &self.of_nodes {
            let targets = || reports.iter().filter(|(group, _)| self.new.contains(*group));
            let Some(spare) = targets().find_map(|(_, report)| report.spare_disk_bytes) else { continue };
            let Share { expected, copied } = Share::sum(targets().map(|(group, _)| shares[group]));
            let needed = if has_begun { expected } else { ROOM_FACTOR * expected }.saturating_sub(copied);
            if spare <= needed {
                let (mib, spare_mib) = ((ROOM_FACTOR * expected).div_ceil(1 << 20), spare >> 20);
                return Err(Wait {
                    what: format!("room for {mib} MiB on the disk of {node}, which can spare {spare_mib} MiB"),
                    remedy: "delete data, enlarge the disk, or add a node".into(),
                });
            }
        }
        Ok(())
    }

    /// Whether every replica has applied the end of a round. Whichever of them survives a forced removal then holds a
    /// whole copy, or refuses to change its rows.
    pub(super) fn have_ended(&self, round: u64) -> bool {
        let expected = |group| if self.old.contains(group) { Phase::Frozen(round) } else { Phase::Filled(round) };
        self.all().all(|(group, report)| report.phase == Some(expected(*group)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// One node holds a source of 100 MiB and both its successors, which have these sizes.
    fn reports_with(targets_mib: [u64; 2], copied_mib: u64, spare_mib: u64) -> Reports {
        let (old, spare_disk_bytes) = (Layout::of(1), Some(spare_mib << 20));
        let report =
            |mib: u64| Report { phase: None, bytes: mib << 20, spare_disk_bytes, known_source: None, scanned: None };
        let scanned = (copied_mib > 0).then_some(Scanned { bytes: copied_mib << 20, source_bytes: 100 << 20 });
        let replicas = [Report { scanned, ..report(100) }].into_iter().chain(targets_mib.map(report));
        let replicas = (1..).map(GroupId).zip(replicas).collect();
        Reports { old, new: old.followed_by(2), of_nodes: [(NodeId(1), replicas)].into() }
    }

    fn reports(copied_mib: u64, spare_mib: u64) -> Reports {
        reports_with([copied_mib / 2; 2], copied_mib, spare_mib)
    }

    #[test]
    fn a_copy_begins_with_twice_its_room_and_goes_on_while_its_rest_fits() {
        let wait = reports(0, 200).check_room(false).unwrap_err();
        assert_eq!(wait.what, "room for 200 MiB on the disk of n1, which can spare 200 MiB");
        assert!(reports(0, 201).check_room(false).is_ok());
        assert!(reports(60, 41).check_room(true).is_ok() && reports(60, 40).check_room(true).is_err());
        assert!(reports(100, 0).check_room(true).is_err());
        assert_eq!([reports(60, 0).percent(), reports(120, 0).percent()], [60, 99]);
    }

    #[test]
    fn progress_and_room_do_not_depend_on_the_sizes_that_the_targets_report() {
        for targets_mib in [[0, 0], [20, 0], [50, 50]] {
            assert_eq!(reports_with(targets_mib, 20, 0).percent(), 20);
            assert!(reports_with(targets_mib, 20, 81).check_room(true).is_ok());
            assert!(reports_with(targets_mib, 20, 80).check_room(true).is_err());
        }
    }
}
