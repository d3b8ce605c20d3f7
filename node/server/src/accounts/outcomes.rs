//! Checks a call of `_.Outcome`, and extends it to the account's installations, whose records are stored apart (P6).

use super::installations::{Installations, Installed};
use super::{Caller, ask_as, scope};
use actors::call::{Answer, Call, Dispatch};
use actors::system::outcome::{OutcomeRequest, OutcomeResponse};
use futures::future::try_join_all;
use wire::endpoint::{decode, encode};
use wire::error::reasons::BAD_REQUEST_ID;
use wire::rpc::{REQUEST_ID_BYTES_MAX, RequestId};
use wire::{Error, installation};

/// The service and the endpoint of the record that a call of a package's endpoint leaves under its request id.
const STARTED: (&str, &str) = ("function", "~Start"); // tidy: service because stored records carry this name
/// How many installations are asked at once. Each lookup reaches every group.
const CONCURRENT_MAX: usize = 8;

pub(super) async fn answer(inside: &dyn Dispatch, caller: &Caller, call: Call) -> Result<Answer, Error> {
    let (asked, scopes) = (decode::<OutcomeRequest>(&call.body)?, caller.scopes());
    let (name, service) = asked.service.split_once('.').unwrap_or((&asked.service, ""));
    // `_.Outcome` can reveal the replies and fence the calls of every endpoint of the service, so the caller needs a
    // scope that covers the whole service.
    let is_inside = caller.route().opened().is_some();
    let covering = if is_inside || !service.is_empty() { scope::PACKAGE } else { name };
    scope::need(&scopes, &format!("{}:*", if covering.is_empty() { scope::ANY } else { covering }))?;
    // Limit the id's length, because a fence stores the id once for each service in each group.
    if asked.id.len() > REQUEST_ID_BYTES_MAX {
        return Err(BAD_REQUEST_ID.refuse(format!("id: a request id has at most {REQUEST_ID_BYTES_MAX} bytes")));
    }
    let is_for_all = asked.service.is_empty();
    if is_inside || !(is_for_all || installation::is_name(name)) {
        return inside.call(call).await;
    }
    let all = Installations::read(inside, caller.host(), call.deadline).await?;
    // The records of a project's endpoints are among those of the account's functions.
    if service.is_empty() && all.named(name).is_some_and(|installed| installed.is_project) {
        scope::need(&scopes, &format!("{}:*", STARTED.0))?;
        let body = encode(&OutcomeRequest { service: STARTED.0.into(), ..asked.clone() })?.into();
        return inside.call(Call { body, ..call }).await;
    }
    let packages = all.iter().filter(|installed| !installed.is_project);
    let meant: Vec<_> = packages.filter(|installed| is_for_all || installed.name == name).cloned().collect();
    if meant.is_empty() {
        return inside.call(call).await;
    }
    let mut whole = match is_for_all {
        true => ask_as(inside, call.account.clone(), RequestId::None, &asked, call.deadline).await?,
        false => OutcomeResponse { state: "not_seen".into(), definite: asked.fence, calls: vec![] },
    };
    let sees_inside = !service.is_empty() || is_for_all && scope::need(&scopes, scope::PACKAGE).is_ok();
    let request = OutcomeRequest { service: if sees_inside { service } else { STARTED.0 }.into(), ..asked.clone() };
    for some in meant.chunks(CONCURRENT_MAX) {
        let mut lookups = vec![];
        for installed in some {
            lookups.push(ask_as(inside, installed.account.clone(), RequestId::None, &request, call.deadline));
        }
        let parts = try_join_all(lookups).await?;
        some.iter().zip(parts).for_each(|(installed, part)| add(&mut whole, installed, part, sees_inside));
    }
    Ok(Answer::Reply(encode(&whole)?.into()))
}

fn add(whole: &mut OutcomeResponse, installed: &Installed, part: OutcomeResponse, sees_inside: bool) {
    for mut call in part.calls {
        call.service = match (call.service.as_str(), call.endpoint.as_str()) {
            STARTED => installed.name.clone(),
            (service, _) if sees_inside => format!("{}.{service}", installed.name),
            _ => continue,
        };
        whole.calls.push(call);
    }
    if part.state == "running" {
        whole.state = part.state;
    } else if whole.state == "not_seen" && !whole.calls.is_empty() {
        whole.state = "done".into();
    }
}
