//! `_.ForceRemove`, which removes nodes that are down and rebuilds the groups that lost their quorum with them.

use super::{NO_ANSWER, REFUSED};
use crate::health::LINK_REMEDY;
use crate::status::NodeStatus;
use cluster::member::{EvictError, PlannedEviction};
use cluster::meta::Meta;
use cluster::meta::eviction::{Eviction, names};
use std::collections::BTreeSet;
use std::time::Duration;
use wire::ids::NodeId;
use wire::{Error, Outcome, api_types};

actors::system_endpoints! {
    "ForceRemove": ForceRemoveRequest => ForceRemoveResponse;
}

api_types! {
    /// Permanently removes nodes that are down, and rebuilds each group that lost its quorum from its newest surviving
    /// replica. Those groups may lose their last writes. The call needs no quorum, and can be repeated.
    pub struct ForceRemoveRequest {
        /// The ids of all nodes that are down.
        pub nodes: Vec<u64>,
        /// Whether to only report what would be done.
        pub dry_run: bool,
        /// Whether groups without any surviving replica may start again empty.
        pub allow_empty: bool,
    }

    /// What was done, or would be.
    pub struct ForceRemoveResponse {
        /// False if no group has lost its quorum. In that case nothing was done, and `Remove` can remove the nodes
        /// without losing data.
        pub needed: bool,
        /// The nodes that are removed.
        pub nodes: Vec<u64>,
        /// The groups that are rebuilt, except idle ones, which have no data.
        pub groups: Vec<RebuiltGroup>,
        /// In a dry run, the milliseconds for which the nodes must still stay silent before they can be removed.
        pub wait_ms: u64,
    }

    /// A group that lost its quorum.
    pub struct RebuiltGroup {
        /// The group's id. Group 0 holds the cluster's metadata.
        pub group: u64,
        /// The node on which the group continues.
        pub node: u64,
        /// The last log index that survived, or 0 if no replica did. Any later entries are lost.
        pub last: u64,
    }
}

pub(crate) async fn force_remove(
    status: &NodeStatus,
    request: ForceRemoveRequest,
) -> Result<ForceRemoveResponse, Error> {
    let member = &status.member;
    let meta = member.meta().borrow().clone();
    let named: BTreeSet<NodeId> = request.nodes.iter().copied().map(NodeId).collect();
    if named.is_empty() {
        return Err(REFUSED.refuse("nodes: name the nodes that are down, such as [4, 5]"));
    }
    if let Some(unknown) = named.iter().find(|node| meta.node(**node).is_none() && !meta.removed.contains(node)) {
        let known = names(meta.nodes.iter().map(|row| &row.node), ", ");
        return Err(REFUSED.refuse(format!("{unknown} is not a node of this cluster; its nodes are {known}")));
    }
    let planned = member.plan_eviction(&named).await;
    // The plan takes every node that does not answer for lost, and so does the advice in its errors.
    let running = names(&status.health().network.unreachable, ", ");
    if !running.is_empty() && !matches!(planned, Ok(None)) {
        return Err(REFUSED.refuse(format!(
            "these nodes are running but unreachable: {running}. Nothing was changed. To lose no data, {LINK_REMEDY}. \
             To give such a node up, stop it first"
        )));
    }
    let Some(PlannedEviction { eviction, meta, wait }) = planned.map_err(refusal)? else {
        return Ok(ForceRemoveResponse::default());
    };
    let response = describe(&eviction, &meta, wait);
    if request.dry_run {
        return Ok(response);
    }
    let emptied: Vec<String> = eviction.emptied(&meta).map(|group| group.0.to_string()).collect();
    if !emptied.is_empty() && !request.allow_empty {
        return Err(REFUSED.refuse(format!(
            "no replica survived of these groups: {}. Nothing was changed. Restore a backup, or add --allow-empty to \
             give up all of their rows",
            emptied.join(", ")
        )));
    }
    if !wait.is_zero() {
        let detail = "the nodes were in contact a moment ago, and their leases have not expired yet";
        return Err(NO_ANSWER.refuse(detail).retry_after_ms(response.wait_ms.try_into().unwrap_or_default()));
    }
    member.evict(eviction).await.map(|()| response).map_err(refusal)
}

fn describe(eviction: &Eviction, meta: &Meta, wait: Duration) -> ForceRemoveResponse {
    let groups = eviction.rebuilt_with_rows(meta);
    ForceRemoveResponse {
        needed: true,
        nodes: eviction.lost.iter().map(|node| node.0).collect(),
        groups: groups
            .map(|(group, from)| RebuiltGroup { group: group.0, node: from.node.0, last: from.last.1.0 })
            .collect(),
        wait_ms: wait.as_micros().div_ceil(1000) as u64,
    }
}

fn refusal(error: EvictError) -> Error {
    match error {
        EvictError::Refused(why) => REFUSED.refuse(why),
        EvictError::NotYet(why) => {
            NO_ANSWER.refuse(format!("the removal is not finished ({why}); repeat it")).with_outcome(Outcome::Unknown)
        }
    }
}
