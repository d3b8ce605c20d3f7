//! The rules for the fields and request ids of the calls that an installation's code makes.

use super::installed::Installed;
use crate::accounts::api::FORBIDDEN;
use crate::accounts::risk::{RELEASES, RiskyField, any_text};
use crate::accounts::scope;
use actors::call::Call;
use actors::call_id::CallId;
use guest::gateway::Invoker;
use guest::settings::SECRET_SCOPE;
use service_package::HOST_SECRET_PREFIX;
use std::cell::LazyCell;
use wire::Error;
use wire::endpoint::property::Property;
use wire::rpc::RequestId;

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
    let is_deploy = (call.endpoint.service, call.endpoint.name) == DEPLOY_CLASS;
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

/// Sends the read of a secret to the host, if the installer has given the installation that secret. Any other read stays
/// in the installation, where an earlier release may have left a copy.
pub(super) fn follow_secret(installed: &Installed, mut call: Call) -> Result<Call, Error> {
    if installed.is_removed || (call.endpoint.service, call.endpoint.name) != scope::parts(SECRET_SCOPE) {
        return Ok(call);
    }
    let mut request = (call.endpoint.request_to_json)(&call.body)?;
    let wanted = request["key"].as_str().and_then(|key| key.strip_prefix(HOST_SECRET_PREFIX));
    if let Some(given) = installed.secrets.iter().find(|given| Some(given.as_str()) == wanted) {
        request["key"] = given.as_str().into();
        call.body = (call.endpoint.request_from_json)(request)?.into();
        call.account = wire::installation::host(&installed.account).into();
    }
    Ok(call)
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
    let uses = |property: Property| match &*request {
        Ok(request) => Ok(RiskyField::of(property).is_some_and(|field| field.is_used_in(request))),
        Err(error) => Err(error.clone()),
    };
    call.endpoint.properties().try_for_each(|property| match property {
        Property::HoldsReleases(_) if uses(property)? => {
            Err(FORBIDDEN.refuse(format!("the name {RELEASES} is reserved for `commons push`")))
        }
        // The host would make these requests, so egress would not apply the installation's grants to them.
        Property::FetchesUrl(field) | Property::FetchesLinks(field) if uses(property)? => Err(would_fetch(field)),
        _ => Ok(()),
    })
}

fn would_fetch(path: &str) -> Error {
    let field = path.rsplit('.').next().unwrap_or(path);
    FORBIDDEN.refuse(format!("{field}: a package cannot make its host fetch a URL"))
}
