//! Compatibility with earlier releases. Their nodes forward an end user's call to an internal endpoint that is named
//! after the newest version that they know, such as `ReadV2~User`. This module still answers those endpoints, although
//! third versions have replaced them.

use super::reads;
use crate::api::*;
use crate::service::unparsed;
use sdk::EndUser;
use sdk::prelude::*;
use wire::endpoint::{Request, kind};

macro_rules! forwarded {
    ($($endpoint:literal: $handler:ident($name:ident, $request:ty) -> $response:ty = $run:path;)+) => {$(
        #[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
        pub struct $name {
            pub user: EndUser,
            pub request: $request,
        }

        impl Request for $name {
            type Response = $response;
            type Kind = kind::Handler;
            const SERVICE: &'static str = "db";
            const ENDPOINT: &'static str = $endpoint;
            const INTERNAL: bool = true;
            const READS: bool = true;
        }

        pub async fn $handler(cx: Cx, req: $name) -> Result<$response> {
            $run(&cx, Some(&req.user), req.request).await
        }
    )+};
}

forwarded! {
    "AggregateV2~User": user_aggregate(UserAggregateRequest, AggregateV2Request) -> AggregateResponse
        = reads::aggregate_as;
    "ReadV2~User": user_read(UserReadRequest, ReadV2Request) -> unparsed::Page = reads::read_v2_as;
    "CountV2~User": user_count(UserCountRequest, CountV2Request) -> CountResponse = reads::count_v2_as;
}
