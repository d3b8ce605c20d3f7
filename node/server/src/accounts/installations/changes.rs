//! The node's part in the calls that change an installation or its code.

use super::installed::{Installations, Installed};
use crate::accounts::trust::TRUSTED;
use crate::accounts::{ask, ask_as, scope};
use actors::call::{Answer, Call, Dispatch};
use actors::system::account_data::EraseRequest;
use guest::gateway::Context;
use service_package::{EraseResponse, Grant, PrepareRequest};
use std::time::Instant;
use wire::Error;
use wire::rpc::RequestId;

/// Runs a write of `package`, and replies once it is in force on every node.
pub(crate) async fn change(inside: &dyn Dispatch, call: Call) -> Result<Answer, Error> {
    let (host, name, deadline) = (call.account.clone(), call.endpoint.name, call.deadline);
    let before = Installations::read(inside, &host, deadline).await?;
    let is_dry_run = name == "Prepare" && wire::endpoint::decode::<PrepareRequest>(&call.body)?.dry_run;
    let answer = inside.call(call).await?;
    // A failed read counts as a change.
    let after = Installations::read(inside, &host, deadline).await.unwrap_or_default();
    // A retry changes nothing, but its first attempt may have done so a moment ago.
    let is_retry = !is_dry_run && before.revision == after.revision;
    if is_retry || before.iter().any(|old| after.with_id(&old.id).is_none_or(|new| misleads(old, new))) {
        // tidy: sleep because no event signals that every node's copy has expired
        tokio::time::sleep(TRUSTED).await;
    }
    if let ("Erase", Answer::Reply(reply)) = (name, &answer) {
        let id = wire::endpoint::decode::<EraseResponse>(reply)?.id;
        // Half of the time is left for the reply.
        let until = deadline - deadline.saturating_duration_since(Instant::now()) / 2;
        if let Err(error) = erase(inside, &host, &id, until).await {
            tracing::info!(account = &*host, id, %error, "the rest of the installation is erased in the background");
        }
    }
    Ok(answer)
}

/// Erases an installation's rows now. A job of `package` does so again when the last call has ended.
async fn erase(inside: &dyn Dispatch, host: &str, id: &str, deadline: Instant) -> Result<(), Error> {
    // The call may be a late retry, and a restore may have brought the installation back.
    if Installations::read(inside, host, deadline).await?.with_id(id).is_none() {
        ask(inside, &EraseRequest { account: wire::installation::account(host, id) }, deadline).await?;
    }
    Ok(())
}

/// Returns whether a node that has `old` would act differently. A node reads again before it answers that an
/// installation is missing or inactive.
fn misleads(old: &Installed, new: &Installed) -> bool {
    old.grants != new.grants
        || old.secrets != new.secrets
        || old.is_removed != new.is_removed
        || (old.is_active && old.interface != new.interface)
}

/// Fails unless a caller with `scopes` could have given the installation its grants. The code that it deploys there
/// would otherwise let it exceed its scopes.
pub(crate) async fn check_deployer(
    inside: &dyn Dispatch,
    installed: &Installed,
    scopes: Vec<String>,
    deadline: Instant,
) -> Result<(), Error> {
    let is_call = |grant: &str| matches!(Grant::parse(grant), Ok(Grant::Call { .. }));
    if installed.grants.iter().all(|grant| !is_call(grant) || scope::need(&scopes, grant).is_ok()) {
        return Ok(());
    }
    // `Prepare` also knows which endpoints the scopes `read` and `write` cover.
    let request = PrepareRequest::default().name(installed.name.clone()).grants(installed.grants.clone());
    let request = request.interface(installed.interface.clone()).breaking(true).dry_run(true);
    let request = request.context(Context { scopes, ..Context::default() });
    let host = wire::installation::host(&installed.account);
    ask_as(inside, host.into(), RequestId::None, &request, deadline).await.map(drop)
}
