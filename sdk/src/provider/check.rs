//! The internal endpoint through which `commons config check` tests a service's provider.

use crate::runtime::Run;
use crate::{Cx, Endpoint, Request, Result};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use wire::endpoint::{encode, kind};

/// Asks a service to try its provider. Call it at the endpoint that [`Service::check_endpoint`](crate::Service::check_endpoint) returns.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct CheckRequest {}

/// The result of a successful check.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct CheckResponse {
    /// What was tried, such as `open-meteo returned a forecast`.
    pub detail: String,
}

impl Request for CheckRequest {
    type Response = CheckResponse;
    type Kind = kind::Handler;
    const SERVICE: &'static str = "~";
    const ENDPOINT: &'static str = "~Check";
    const INTERNAL: bool = true;
}

pub(crate) fn endpoint<F, Fut>(service: &'static str, check: F) -> (Endpoint, Run)
where
    F: Fn(Cx) -> Fut + Copy + Send + Sync + 'static,
    Fut: Future<Output = Result<String>> + Send + 'static,
{
    let mut endpoint = Endpoint::of::<CheckRequest>();
    endpoint.service = service;
    let run = Run::Handler(Arc::new(move |cx, _| {
        Box::pin(async move { encode(&CheckResponse { detail: check(cx).await? }) })
    }));
    (endpoint, run)
}
