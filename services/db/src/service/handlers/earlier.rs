//! Answers an end user's `Aggregate` that a node of release 0.1.1 forwards. That release sends it to the end-user
//! function of `AggregateV2`, which `AggregateV3` has replaced.

use super::reads;
use crate::api::{AggregateResponse, AggregateV2Request};
use sdk::EndUser;
use sdk::prelude::*;
use wire::endpoint::{Request, kind};

#[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct UserAggregateRequest {
    pub user: EndUser,
    pub request: AggregateV2Request,
}

impl Request for UserAggregateRequest {
    type Response = AggregateResponse;
    type Kind = kind::Handler;
    const SERVICE: &'static str = "db";
    const ENDPOINT: &'static str = "AggregateV2~User";
    const INTERNAL: bool = true;
    const READS: bool = true;
}

pub async fn user_aggregate(cx: Cx, req: UserAggregateRequest) -> Result<AggregateResponse> {
    reads::aggregate_as(&cx, Some(&req.user), req.request).await
}
