//! The rules for the fields and request ids of the calls that an installation's code makes.

use super::installed::Installed;
use crate::accounts::api::FORBIDDEN;
use actors::call::Call;
use actors::call_id::CallId;
use serde_json::Value;
use service_support_guest::gateway::Invoker;
use std::cell::LazyCell;
use wire::Error;
use wire::endpoint::property::Property;
use wire::rpc::RequestId;

/// The name under which `commons push` keeps releases in `secret` and `file`. A rollback deploys what it finds there.
const RELEASES: &str = "commons-project";

/// Checks a call to one of the installation's own services.
pub(super) fn check_own(call: &Call) -> Result<(), Error> {
    if call.endpoint.reads {
        return Ok(());
    }
    check_fields(call)?;
    check_not_public(call)
}

/// The endpoint with which a worker registers a class of actors.
pub(super) const DEPLOY_CLASS: (&str, &str) = ("actor", "Deploy"); // tidy: service because the server does not link it

/// Checks and rewrites a worker's call to one of its installation's services.
pub(super) fn of_worker(call: Call) -> Result<Call, Error> {
    let is_deploy = (call.endpoint.service, call.endpoint.public_name()) == DEPLOY_CLASS;
    if is_deploy && (call.endpoint.request_to_json)(&call.body)?["runtime"] != "worker" {
        return Err(
            FORBIDDEN.refuse("runtime: a worker's token deploys no script, only a class with the runtime worker")
        );
    }
    check_own(&call).map(|()| kept_for_job(call))
}

/// Keeps a request id that a worker has derived from a job's call for as long as the job may retry.
pub(super) fn kept_for_job(mut call: Call) -> Call {
    if let RequestId::Caller(id) = &call.request_id
        && Invoker::split(id).0 == Invoker::Trigger
    {
        call.request_id = CallId::parse(id).kept_for_job().into();
    }
    call
}

/// Refuses to make an object public, also for the owner, because its link would not be served.
pub(super) fn check_not_public(call: &Call) -> Result<(), Error> {
    for property in call.endpoint.properties() {
        let Property::Visibility(field) = property else { continue };
        let request = (call.endpoint.request_to_json)(&call.body)?;
        if any_text(&request, field, |text| text.trim().eq_ignore_ascii_case("public")) {
            let detail = format!("{field}: the objects of a package are private; space.Download gives a signed link");
            return Err(FORBIDDEN.refuse(detail));
        }
    }
    Ok(())
}

/// Checks and rewrites a call that leaves the installation.
pub(super) fn for_host(code: &Installed, mut call: Call) -> Result<Call, Error> {
    // Two installations that are called under one request id derive equal ids from it. Only the name tells them apart,
    // so that a retry is still recognised in a copy of the account, and after an erasure and a new installation.
    if let RequestId::Caller(id) = &mut call.request_id {
        *id = format!("{id}.{}", code.name);
    }
    check_fields(&call)?;
    for property in call.endpoint.properties() {
        let Property::PublishesTo(field) = property else { continue };
        let mut request = (call.endpoint.request_to_json)(&call.body)?;
        request[field] = format!("{}.{}", code.name, request[field].as_str().unwrap_or_default()).into();
        call.body = (call.endpoint.request_from_json)(request)?.into();
        call.endpoint.check(&call.body)?;
    }
    Ok(call)
}

/// Refuses the values that the endpoint's properties forbid a package to send.
fn check_fields(call: &Call) -> Result<(), Error> {
    let request = LazyCell::new(|| (call.endpoint.request_to_json)(&call.body));
    let has = |field: &str, test: fn(&str) -> bool| match &*request {
        Ok(request) => Ok(any_text(request, field, test)),
        Err(error) => Err(error.clone()),
    };
    call.endpoint.properties().try_for_each(|property| match property {
        Property::HoldsReleases(field) if has(field, |name| name.split('/').next() == Some(RELEASES))? => {
            Err(FORBIDDEN.refuse(format!("the name {RELEASES} is reserved for `commons push`")))
        }
        // The host would make these requests, so egress would not apply the installation's grants to them.
        Property::FetchesUrl(field) if has(field, |url| !url.is_empty())? => Err(would_fetch(field)),
        Property::FetchesLinks(field) if has(field, has_link)? => Err(would_fetch(field)),
        _ => Ok(()),
    })
}

fn would_fetch(path: &str) -> Error {
    let field = path.rsplit('.').next().unwrap_or(path);
    FORBIDDEN.refuse(format!("{field}: a package cannot make its host fetch a URL"))
}

fn has_link(text: &str) -> bool {
    text.contains("http://") || text.contains("https://")
}

/// Returns whether a text at a dotted path passes the test. The path leads through every item of a list.
fn any_text(value: &Value, path: &str, test: fn(&str) -> bool) -> bool {
    let (field, rest) = path.split_once('.').unwrap_or((path, ""));
    match value {
        Value::Array(items) => items.iter().any(|item| any_text(item, path, test)),
        Value::Object(_) => any_text(&value[field], rest, test),
        Value::String(text) => path.is_empty() && test(text),
        _ => false,
    }
}
