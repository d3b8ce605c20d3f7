//! Compatibility with release 0.1.1. A node of that release forwards an end user's `Aggregate` call to the internal
//! endpoint `AggregateV2~User`. This module still answers that endpoint, although `AggregateV3` has replaced
//! `AggregateV2`.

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
