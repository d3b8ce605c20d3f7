//! `_.SpreadGroups`, with which an operator begins the next regrouping.

use super::tasks::{self, Task};
use crate::call::Call;
use crate::system::System;
use sdk::Result;
use wire::endpoint::{decode, encode};
use wire::ids::GroupId;
use wire::{Reason, api_types};

const REFUSED: Reason = Reason::bad_request("refused");

crate::system_endpoints! {
    "SpreadGroups": SpreadGroupsRequest => SpreadGroupsResponse;
}

api_types! {
    /// Begins to spread the cluster's data over more groups, while it serves. This cannot be undone. `_.Moves` shows
    /// the progress.
    pub struct SpreadGroupsRequest {
        /// The next number of groups, which `_.Groups` returns as `next`. A repeated call thus begins nothing more.
        pub groups: u32,
    }

    /// The regrouping has begun, or has already ended.
    pub struct SpreadGroupsResponse {}
}

pub(in crate::system) async fn spread(system: &System, call: Call) -> Result<Vec<u8>> {
    let (SpreadGroupsRequest { groups }, meta) = (decode(&call.body)?, system.cluster.meta());
    let serving = meta.layout();
    let Some(layouts) = &meta.layouts else {
        let count = serving.count();
        return Err(REFUSED.refuse(format!(
            "this cluster has the fixed number of {count} groups, which only `commons restore --groups` changes"
        )));
    };
    match layouts.next().map(|next| u32::from(next.count())) {
        _ if groups == u32::from(serving.count()) => {}
        Some(next) if groups == next => {
            tasks::run::<()>(system, GroupId::META, &Task::Spread(serving.first())).await?;
            // Otherwise the caller's next look would find no regrouping, and take it for ended.
            let shown = system.cluster.wait_for_meta(|meta| meta.regrouping().is_some() || meta.layout() != serving);
            let _ = tokio::time::timeout_at(call.deadline.into(), shown).await;
        }
        Some(next) => return Err(REFUSED.refuse(format!("groups: the next number of groups is {next}"))),
        None => {
            let count = serving.count();
            return Err(REFUSED.refuse(format!(
                "this cluster has reached its last layout of {count} groups; only `commons restore --groups` adds more"
            )));
        }
    }
    encode(&SpreadGroupsResponse {})
}
