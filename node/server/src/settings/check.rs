//! Runs the services' provider checks for `commons config check`.

use super::api::{CheckProvidersRequest, CheckProvidersResponse, ProviderCheck};
use crate::suggest::did_you_mean;
use actors::call::{Answer, Call, Dispatch};
use sdk::provider::{CheckRequest, CheckResponse};
use sdk::settings::NOT_CONFIGURED;
use std::collections::BTreeMap;
use std::time::Duration;
use wire::endpoint::{decode, encode};
use wire::error::reasons;
use wire::rpc::RequestId;
use wire::{Endpoint, Error};

/// The checks time out this long before the call does, so that an unresponsive provider does not hide the other
/// results.
pub(crate) const REPLY_TIME: Duration = Duration::from_millis(500);

pub async fn run(
    checks: &BTreeMap<&'static str, Option<Endpoint>>,
    router: &dyn Dispatch,
    request: CheckProvidersRequest,
    call: &Call,
) -> Result<CheckProvidersResponse, Error> {
    let name = request.service.trim().to_ascii_lowercase();
    let wanted: Vec<&Endpoint> = match checks.get(name.as_str()) {
        _ if name.is_empty() => checks.values().flatten().collect(),
        Some(Some(check)) => vec![check],
        Some(None) => return Err(reasons::BAD_FIELD.refuse(format!("service: {name} has no provider to check"))),
        None => {
            let nearest = did_you_mean(&name, checks.keys().copied());
            return Err(reasons::NO_SUCH_SERVICE.refuse(format!("there is no service {name:?}{nearest}")));
        }
    };
    let results = wanted.into_iter().map(|endpoint| async {
        let (status, detail) = match check(router, endpoint, call).await {
            Ok(detail) => ("ok", detail),
            Err(error) if error.is(&NOT_CONFIGURED) => ("not_configured", error.detail),
            Err(error) if error.is(&reasons::DEADLINE) => ("failed", "the provider did not answer in time".into()),
            Err(error) => ("failed", error.detail),
        };
        ProviderCheck { service: endpoint.service.into(), status: status.into(), detail }
    });
    Ok(CheckProvidersResponse { checks: futures::future::join_all(results).await })
}

async fn check(router: &dyn Dispatch, endpoint: &Endpoint, call: &Call) -> Result<String, Error> {
    let check = Call {
        endpoint: crate::accounts::callable(endpoint.clone()),
        body: encode(&CheckRequest::default())?.into(),
        request_id: RequestId::None,
        deadline: call.deadline.checked_sub(REPLY_TIME).unwrap_or(call.deadline),
        ..call.clone()
    };
    match router.call(check).await? {
        Answer::Reply(reply) | Answer::Stale(reply) => Ok(decode::<CheckResponse>(&reply)?.detail),
        Answer::Items(_) => unreachable!("a provider check never returns a stream"),
    }
}
