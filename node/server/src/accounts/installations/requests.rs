//! The rules for the fields and request ids of the calls that an installation's code makes.

use super::installed::Installed;
use crate::accounts::api::FORBIDDEN;
use actors::call::Call;
use serde_json::Value;
use wire::Error;
use wire::rpc::RequestId;

/// The name under which `commons push` keeps releases in `secret` and `file`. A rollback deploys what it finds there.
const RELEASES: &str = "commons-project";

/// Checks a call to one of the installation's own services.
pub(super) fn check_own(call: &Call) -> Result<(), Error> {
    let read = || (call.endpoint.request_to_json)(&call.body);
    match call.endpoint.service {
        _ if call.endpoint.reads => Ok(()),
        "secret" => check_not_releases(&read()?["key"]),
        _ => check_not_public(call),
    }
}

/// Refuses to make an object public, also for the owner, because its link would not be served.
pub(super) fn check_not_public(call: &Call) -> Result<(), Error> {
    if call.endpoint.service == "space"
        && text(&(call.endpoint.request_to_json)(&call.body)?["visibility"]).trim().eq_ignore_ascii_case("public")
    {
        let detail = "visibility: the objects of a package are private; space.Download gives a signed link";
        return Err(FORBIDDEN.refuse(detail));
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
    let read = || (call.endpoint.request_to_json)(&call.body);
    match (call.endpoint.service, call.endpoint.public_name()) {
        ("event", "Publish" | "PublishBatch") => {
            let mut request = read()?;
            request["topic"] = format!("{}.{}", code.name, text(&request["topic"])).into();
            call.body = (call.endpoint.request_from_json)(request)?.into();
            call.endpoint.check(&call.body)?;
        }
        ("file", _) => {
            let request = read()?;
            check_not_releases(&request["project"])?;
            check_not_releases(&request["file"]["project"])?;
        }
        // The host would make the following requests, so egress would not apply the installation's grants to them.
        ("image", name) if name != "Delete" && !text(&read()?["url"]).is_empty() => return Err(would_fetch("url")),
        ("stream", "SendMessage") if has_link(&read()?["text"]) => return Err(would_fetch("text")),
        ("ai", _) => {
            let request = read()?;
            if items(&request["messages"]).chain([&request]).flat_map(|part| items(&part["images"])).any(has_link) {
                return Err(would_fetch("images"));
            }
        }
        _ => {}
    }
    Ok(call)
}

fn check_not_releases(name: &Value) -> Result<(), Error> {
    if text(name).split('/').next() == Some(RELEASES) {
        return Err(FORBIDDEN.refuse(format!("the name {RELEASES} is reserved for `commons push`")));
    }
    Ok(())
}

fn would_fetch(field: &str) -> Error {
    FORBIDDEN.refuse(format!("{field}: a package cannot make its host fetch a URL"))
}

fn has_link(value: &Value) -> bool {
    text(value).contains("http://") || text(value).contains("https://")
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn items(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}
