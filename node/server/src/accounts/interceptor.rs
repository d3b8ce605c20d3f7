//! Handles the calls whose answer depends on the caller, which are those of `account` and `_`.
//!
//! This module writes the caller into the requests of `account`, checks the scopes that depend on a request's fields,
//! and records operator actions in the audit log. Other services learn who calls them only through `guest` and
//! `end_users`.

use super::api::Actor;
use super::meter::Meter;
use super::private::{AnnounceRequest, LogRequest};
use super::{
    Caller, SERVICE, SYSTEM, ask, audit, end_users, guest_context, installations, outcomes, pause, previews, restores,
    scope, separate, storage,
};
use crate::deadline::DEADLINE_MAX;
use actors::call::{Answer, Call, Dispatch};
use actors::system::outcome::OutcomeRequest;
use guest::replies::is_unguessable;
use sdk::end_user::UserEntry;
use serde_json::json;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};
use wire::endpoint::property::Property;
use wire::rpc::RequestId;
use wire::{Error, Key, Kind, Outcome, Request};

const DETAIL_CHARS_MAX: usize = 1024;
/// The longest time for which a call waits for its entry in the audit log.
const ENTRY_WAIT: Duration = Duration::from_secs(2);

/// Dispatches a call that has been authorised. `user_entry` is the function that serves an end user in place of the
/// endpoint's ordinary function. `key` was extracted from the call's body, so it is passed on only if the body is
/// unchanged.
pub async fn dispatch(
    inside: &Arc<dyn Dispatch>,
    meter: &Meter,
    caller: &Caller,
    user_entry: Option<Arc<UserEntry>>,
    call: Call,
    key: Key,
) -> Result<Answer, Error> {
    let (route, service) = (caller.route(), call.endpoint.service);
    if let Some(installed) = route.opened().filter(|_| service_package::deploys(service, call.endpoint.name)) {
        Box::pin(installations::check_deployer(&**inside, installed, caller.actor().scopes, call.deadline)).await?;
    }
    route.allow_request(&caller.scopes(), &call)?;
    let call = route.confine(call)?;
    // A call that goes from an installation to its host may have been rewritten.
    let reaches_host = route.code().or(route.opened()).is_some() && wire::installation::split(&call.account).is_none();
    let key = if reaches_host { call.endpoint.checked_key(&call.body)? } else { key };
    if let Some(entry) = user_entry {
        let mut call = separate_request_id(caller, call)?;
        if guest_context::takes_context(&call.endpoint) {
            call = guest_context::with_context(caller, call)?;
        }
        return Box::pin(end_users::run(&**inside, &entry, caller.end_user_with_ip(), call)).await;
    }
    match call.endpoint.service {
        // Data sets belong to the whole cluster, so their calls need no account.
        SERVICE if call.endpoint.shared => {
            if matches!(call.endpoint.name, "CommitData" | "RemoveData") {
                record(inside, caller, &call, &(call.endpoint.request_to_json)(&call.body)?);
            }
            inside.call(call).await
        }
        SERVICE => Box::pin(to_registry(&**inside, meter, caller.actor(), caller.address(), call)).await,
        actors::system::SERVICE if call.endpoint.name == OutcomeRequest::ENDPOINT => {
            Box::pin(outcomes::answer(&**inside, caller, call)).await
        }
        actors::system::SERVICE => inside.call(call).await,
        _ if scope::is_of_packages(&call.endpoint) && !call.endpoint.reads && route.target().is_none() => {
            let call =
                if call.endpoint.kind == Kind::Handler { guest_context::with_context(caller, call)? } else { call };
            Box::pin(installations::change(&**inside, call)).await
        }
        _ if guest_context::takes_context(&call.endpoint) => {
            inside.call(guest_context::with_context(caller, separate_request_id(caller, call)?)?).await
        }
        _ => inside.call_with_key(call, key).await,
    }
}

async fn to_registry(
    inside: &dyn Dispatch,
    meter: &Meter,
    by: Actor,
    address: Option<IpAddr>,
    call: Call,
) -> Result<Answer, Error> {
    let (name, deadline) = (call.endpoint.name, call.deadline);
    let mut request = (call.endpoint.request_to_json)(&call.body)?;
    let account = request["account"].as_str().filter(|name| !name.is_empty()).unwrap_or(&by.account).to_string();
    if account != by.account {
        scope::need(&by.scopes, scope::ADMIN)?;
    }
    match name {
        "Whoami" => return Ok(Answer::Reply(wire::endpoint::encode(&by)?.into())),
        "Usage" | "ListTokens" => meter.report(inside, Some(&account)).await,
        _ => {}
    }
    if let Some(suspends) = request["suspended"].as_bool() {
        restores::lock::check_suspension(inside, &call, &account, suspends).await?;
    }
    let affects_links = name == "Delete" || request["suspended"].is_boolean();
    // A request type that lacks these fields ignores them.
    request["account"] = json!(account);
    request["by"] = json!(by);
    let body: bytes::Bytes = (call.endpoint.request_from_json)(request)?.into();
    if let Some(address) = address.filter(|_| call.endpoint.kind == Kind::Command) {
        let announced =
            AnnounceRequest { account: account.clone(), digest: audit::digest(&body), address: address.to_string() };
        // Revoking a token must always be possible, so after a failure here the audit entry just has no address.
        if let Err(error) = ask(inside, &announced, deadline).await {
            tracing::debug!(%address, %error, "cannot store a client's address for the audit log");
        }
    }
    let request_id = separate(&format!("{} {}", by.account, by.token), &call.request_id);
    let answer = inside.call(Call { account: SYSTEM.into(), request_id, body: body.clone(), ..call }).await?;
    if let ("CreatePreview", Answer::Reply(reply)) = (name, &answer) {
        let opened = previews::open(inside, &body, reply, deadline).await;
        opened.map_err(|error| error.with_outcome(Outcome::Unknown))?;
    }
    if affects_links {
        pause::update_links(inside, &account, name == "Delete", deadline).await?;
    }
    if name == "Delete" {
        let erased = storage::erase(inside, &account, deadline).await.map_err(|error| {
            let detail = format!("the account is closed, but some of its data remains ({}): try again", error.detail);
            Error { detail, outcome: Outcome::Unknown, ..error }
        })?;
        return Ok(Answer::Reply(wire::endpoint::encode(&erased)?.into()));
    }
    Ok(answer)
}

/// Gives each end user a separate namespace of request ids, so that no user can read or block another user's reply.
fn separate_request_id(caller: &Caller, call: Call) -> Result<Call, Error> {
    if !caller.has_id_of_end_user() {
        return Ok(call);
    }
    if is_guessable_sign_in(&call) && !caller.end_user().is_signed_in() {
        return Ok(Call { request_id: RequestId::None, ..call });
    }
    let request_id = end_users::request_ids::separate(&caller.end_user(), &call.endpoint, &call.body, call.request_id)?;
    Ok(Call { request_id, ..call })
}

/// Whether another visitor could repeat the call and get its session. Every other sign-in has a secret in its body.
fn is_guessable_sign_in(call: &Call) -> bool {
    call.endpoint.has(Property::SignsInWithoutSecret)
        && matches!(&call.request_id, RequestId::Caller(id) if !is_unguessable(id))
}

/// Adds an operator's call to the audit log. The call does not wait for the entry to be written, because operators use
/// these calls to repair a cluster that cannot write.
pub fn record(inside: &Arc<dyn Dispatch>, caller: &Caller, call: &Call, detail: &serde_json::Value) {
    let detail = detail.to_string().chars().take(DETAIL_CHARS_MAX).collect();
    let line = LogRequest::new(&caller.actor(), call.endpoint.service, call.endpoint.name, detail);
    tokio::spawn(log(inside.clone(), line, caller.address()));
}

/// Records in the audit log a call that destroys a whole collection. The entry is written before the call runs, so that
/// a restore to the entry's time brings the data back, and so that a crash does not lose the entry. The call waits only
/// briefly, because deleting data must remain possible when the audit log cannot be written.
pub async fn record_first(inside: &Arc<dyn Dispatch>, caller: &Caller, call: &Call, target: String) {
    let user = caller.end_user().id.clone();
    let detail = if user.is_empty() { target } else { format!("user={user} {target}") };
    let detail = detail.chars().take(DETAIL_CHARS_MAX).collect();
    let within = caller.route().target().map(|installed| format!("{}.", installed.name)).unwrap_or_default();
    let line = LogRequest::new(&caller.actor(), &(within + call.endpoint.service), call.endpoint.name, detail);
    let wait = ENTRY_WAIT.min(call.deadline.saturating_duration_since(Instant::now()) / 2);
    let _ = tokio::time::timeout(wait, tokio::spawn(log(inside.clone(), line, caller.address()))).await;
}

async fn log(inside: Arc<dyn Dispatch>, line: LogRequest, address: Option<IpAddr>) {
    let line = LogRequest { address: address.map(|address| address.to_string()).unwrap_or_default(), ..line };
    if let Err(error) = ask(&*inside, &line, Instant::now() + DEADLINE_MAX).await {
        tracing::warn!(by = line.by, action = line.action, detail = line.detail, %error, "this action may be missing from the audit log");
    }
}
