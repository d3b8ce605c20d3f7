//! Shows operators how far a regrouping has come, and what it waits for.

use super::api::MoveInfo;
use super::groups::leader;
use crate::status::{RegroupingProgress, regrouping_progress};
use cluster::meta::Meta;
use cluster::meta::request::Overview;

/// Returns one move for each group whose rows are being spread.
pub(super) fn moves(seen: &Overview) -> Vec<MoveInfo> {
    let moving = seen.meta.layouts.as_ref().and_then(|layouts| layouts.moving());
    let Some(((old, _), RegroupingProgress { percent, waits_for, remedy, .. })) =
        moving.zip(regrouping_progress(&seen.meta))
    else {
        return vec![];
    };
    let waits_for = if remedy.is_empty() { waits_for } else { format!("{waits_for}: {remedy}") };
    let shown = |group| MoveInfo {
        node: leader(seen, group).map_or(0, |(node, _)| node.0),
        group: group.0,
        replica: 0,
        step: "regrouping".into(),
        percent: percent.into(),
        waits_for: waits_for.clone(),
    };
    old.groups().map(shown).collect()
}

/// Describes a regrouping that waits for an operator, with the remedy.
pub(super) fn problem(meta: &Meta) -> Option<(String, String)> {
    let RegroupingProgress { from, to, waits_for, remedy, .. } =
        regrouping_progress(meta).filter(|progress| !progress.remedy.is_empty())?;
    Some((format!("the regrouping from {from} to {to} groups waits for {waits_for}"), remedy))
}
