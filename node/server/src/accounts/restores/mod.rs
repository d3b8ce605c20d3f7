//! The node's side of restoring one account, table or prefix into the running cluster. The command line drives such a
//! restore. The cluster records how far it has come, so that `commons doctor` reports one that was interrupted.

pub(super) mod accounts;
pub mod api;
pub(crate) mod lock;
mod rows;

use super::api::{NOT_FOUND, ReadRequest};
use super::installations::Installations;
use super::{SERVICE, SYSTEM, ask, ask_for, callable, separate};
use actors::call::{Answer, Call, Dispatch};
use actors::call_id::{CallId, Origin};
use actors::system::account_data::{ACCOUNT_BUSY, ResumeTimersRequest, ResumeTimersResponse};
use api::*;
use rows::{CheckFreeRequest, ReadRestoresRequest, UpdateRestoresRequest};
use sdk::Service;
use serde_json::{Value, json};
use std::time::{Duration, Instant};
use wire::endpoint::property::Property;
use wire::endpoint::{decode, encode};
use wire::error::reasons;
use wire::rpc::RequestId;
use wire::{Endpoint, Error, Format, JsonObject, Outcome};

/// The time limit for reading the restores, because `commons doctor` must answer even if the registry's group has no
/// leader.
const PROBLEMS_WITHIN: Duration = Duration::from_secs(2);

pub(super) fn declare(service: Service) -> Service {
    accounts::declare(lock::declare(rows::declare(service)))
}

/// Returns the endpoints of `services` that [`step`] may call.
pub(crate) fn steps(services: &[Service]) -> Vec<Endpoint> {
    let is_step =
        |endpoint: &&Endpoint| endpoint.has(Property::RestoreStep) || endpoint.has(Property::AuditedRestoreStep);
    let of_registry = accounts::endpoints();
    services.iter().flat_map(Service::endpoints).chain(&of_registry).filter(is_step).cloned().map(callable).collect()
}

fn is_named(endpoint: &Endpoint, name: &str) -> bool {
    name.split_once('.') == Some((endpoint.service, endpoint.name))
}

/// Answers `_.RestoreStep`.
pub(crate) async fn step(
    inside: &dyn Dispatch,
    steps: &[Endpoint],
    active: Format,
    call: Call,
) -> Result<RestoreStepResponse, Error> {
    let RestoreStepRequest { account, endpoint, request } = decode(&call.body)?;
    let unknown = || reasons::BAD_FIELD.refuse(format!("endpoint: {endpoint:?} is not a step of a restore"));
    let endpoint = steps.iter().find(|step| is_named(step, &endpoint)).ok_or_else(unknown)?;
    endpoint.check_format(active)?;
    // Rows must not be written for an account that does not exist, because it may be created later.
    ask(inside, &ReadRequest { account: wire::installation::host(&account).into() }, call.deadline).await?;
    let body = (endpoint.request_from_json)(Value::Object(request.0))?;
    endpoint.check(&body)?;
    let request_id = match &call.request_id {
        // A call under a lock has a random id, whose reply is kept briefly and is no part of the account's exports.
        RequestId::Caller(id) if CallId::parse(id).origin() == Origin::Session => call.request_id.clone(),
        id => separate(&call.account, id),
    };
    let inner = Call {
        account: if endpoint.service == SERVICE { SYSTEM.into() } else { account.into() },
        endpoint: endpoint.clone(),
        request_id,
        body: body.into(),
        stale_ok: false,
        ..call
    };
    let Answer::Reply(reply) = inside.call(inner).await? else { unreachable!("steps never stream or read stale data") };
    let response = (endpoint.response_to_json)(&reply)?.as_object().cloned().unwrap_or_default();
    Ok(RestoreStepResponse { response: JsonObject(response) })
}

/// Returns what the audit log records of a call of `_.RestoreStep`. The log has one entry for a restore of files, and
/// not one for each file.
pub(crate) fn audit_step(call: &Call, steps: &[Endpoint]) -> Result<Option<Value>, Error> {
    let RestoreStepRequest { account, endpoint, request } = decode(&call.body)?;
    let is_audited = steps.iter().any(|step| is_named(step, &endpoint) && step.has(Property::AuditedRestoreStep));
    Ok(is_audited.then(|| json!({ "account": account, "endpoint": endpoint, "request": request.0 })))
}

/// Answers `_.Restores`. Accounts that have been deleted since are left out.
pub(crate) async fn read(inside: &dyn Dispatch, deadline: Instant) -> Result<Restores, Error> {
    let mut restores = ask(inside, &ReadRestoresRequest {}, deadline).await?;
    let unfinished = restores.unfinished.iter().map(|restore| restore.account.clone());
    let accounts: Vec<String> = unfinished.chain(restores.paused.clone()).collect();
    for account in accounts {
        let found = ask(inside, &ReadRequest { account: account.clone() }, deadline).await;
        if found.is_err_and(|error| error.is(&NOT_FOUND)) {
            restores.unfinished.retain(|restore| restore.account != account);
            restores.paused.retain(|paused| *paused != account);
        }
    }
    Ok(restores)
}

/// Answers `_.CheckNewAccount`.
pub(crate) async fn check_new_account(inside: &dyn Dispatch, call: &Call) -> Result<RestoreDone, Error> {
    let CheckNewAccountRequest { account } = decode(&call.body)?;
    ask(inside, &CheckFreeRequest { account }, call.deadline).await.map(|_| RestoreDone {})
}

/// Answers `_.RecordRestore`.
pub(crate) async fn record_restore(inside: &dyn Dispatch, call: &Call) -> Result<RestoreDone, Error> {
    let update = UpdateRestoresRequest::default().restore(Some(decode(&call.body)?));
    ask_for(inside, &update, call).await.map(|_| RestoreDone {})
}

/// Answers `_.RecordDrill`.
pub(crate) async fn record_drill(inside: &dyn Dispatch, call: &Call) -> Result<RestoreDone, Error> {
    let update = UpdateRestoresRequest::default().drill(Some(decode(&call.body)?));
    ask_for(inside, &update, call).await.map(|_| RestoreDone {})
}

/// Answers `_.ResumeTimers`, for an account and its installations.
pub(crate) async fn resume(inside: &dyn Dispatch, call: Call) -> Result<Answer, Error> {
    let account = decode::<ResumeTimersRequest>(&call.body)?.account;
    let found = ask(inside, &ReadRequest { account: account.clone() }, call.deadline).await?;
    let unfinished = ask(inside, &ReadRestoresRequest {}, call.deadline).await?.unfinished;
    let whole = unfinished.iter().find(|restore| restore.account == account && restore.part.is_empty());
    if found.suspended
        && let Some(restore) = whole
    {
        let (verb, flags) = (restore.verb(), restore.flags_to_repeat());
        let detail = format!("the {verb} of account {account} has not finished; run it again with {flags}");
        return Err(ACCOUNT_BUSY.refuse(detail));
    }
    let installations = Installations::read(inside, &account, call.deadline).await?;
    let mut accounts: Vec<String> = installations.iter().map(|installed| installed.account.to_string()).collect();
    accounts.push(account.clone());
    let mut timers = 0;
    for account in accounts {
        let resumed = ask(inside, &ResumeTimersRequest::default().account(account), call.deadline).await;
        timers += resumed.map_err(|error| error.with_outcome(Outcome::Unknown))?.timers;
    }
    ask_for(inside, &UpdateRestoresRequest::default().resumed(Some(account)), &call).await?;
    Ok(Answer::Reply(encode(&ResumeTimersResponse::default().timers(timers))?.into()))
}

/// Returns the problems that `commons doctor` reports, each with its remedy.
pub(crate) async fn problems(inside: &dyn Dispatch, call: &Call) -> Vec<(String, String)> {
    let deadline = call.deadline.min(Instant::now() + PROBLEMS_WITHIN);
    let restores = tokio::time::timeout_at(deadline.into(), read(inside, deadline)).await;
    let restores = restores.ok().and_then(Result::ok).unwrap_or_default();
    let unfinished = restores.unfinished.iter().map(|restore| {
        let RecordRestoreRequest { account, part, .. } = restore;
        let verb = restore.verb();
        let what = match part.as_str() {
            "" => format!("the {verb} of account {account} has not finished, so its data may be incomplete"),
            part => format!("the restore of {part} of account {account} has not finished"),
        };
        let flags = restore.flags_to_repeat();
        (what, format!("unless it is still running, run the same `commons {verb}` again with {flags}"))
    });
    let paused = restores.paused.iter().map(|account| {
        let what = format!("account {account} was restored, and its timers and queued deliveries are paused");
        (what, format!("commons resume --account {account}, unless the account is only a copy"))
    });
    unfinished.chain(paused).collect()
}
