//! Describes the replicas that differ, for `commons doctor` and the log.

use crate::admin::api::Finding;
use cluster::meta::Meta;
use cluster::meta::differences::{self, Difference};
use cluster::meta::eviction::names;
use cluster::topology::{Placement, ReplicaStage};

/// Returns one finding for each group whose replicas differ.
pub(crate) fn findings(meta: &Meta) -> Vec<Finding> {
    meta.topology.all().filter_map(|group| finding(&differences::of(meta, group))).collect()
}

/// Describes the differing replicas of one group, if there are any.
pub(super) fn finding(differing: &[(Placement, Difference)]) -> Option<Finding> {
    let (group, how) = differing.first().map(|(placed, how)| (placed.group.0, *how))?;
    let nodes = |separator| names(differing.iter().map(|(placed, _)| &placed.node), separator);
    let rows = format!("the rows of group {group} on {}", nodes(" and "));
    let command = format!("commons replicas replace --group {group}");
    let (what, mut mend) = match how {
        Difference::Minority => {
            (format!("{rows} differ from those of the other replicas"), format!("{command} {}", nodes(" ")))
        }
        Difference::Undecided => (
            format!("{rows} differ from each other, and no majority shows which are right"),
            format!("restore a backup, or choose the node to trust and name all others in {command} NODE..."),
        ),
    };
    if differing.iter().any(|(placed, _)| placed.stage == ReplicaStage::Leaving) {
        mend = "wait for the replacement that has begun; commons moves shows its progress".into();
    }
    Some(Finding { severity: "error".into(), what, mend })
}
