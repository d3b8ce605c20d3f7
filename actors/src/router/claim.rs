//! Keeps a call from running again when its retry selects another version of the endpoint (P5).
//!
//! Commands on the same entity find each other's idempotency records. Any other version first *claims* its request id:
//! it runs an empty command in place of one agreed version, with its own name as the payload. The shard then rejects
//! every other version as a different call under the same id.

use super::entity::{EntityRouter, RunEntity, claim_command};
use crate::call::Call;
use crate::call_id::{CallId, Origin};
use crate::registry::ServiceEntry;
use crate::registry::versions::{ClaimRule, claim_rule};
use crate::shard::{CLAIMED, RunCommand};
use sdk::{Endpoint, Error, Key, Service};
use wire::Kind;
use wire::rpc::RequestId;

/// Claims the call's request id if that is needed. It fails if another version has used the id.
pub(super) async fn claim(
    entities: &EntityRouter,
    service: &ServiceEntry,
    rule: &ClaimRule,
    call: &Call,
) -> Result<(), Error> {
    let Some((claim, key)) = prepare(rule, call) else { return Ok(()) };
    match entities.call(service, claim, Some(key), RunEntity::Claim).await {
        Err(error) if !is_claimed(&error) => Err(error),
        _ => Ok(()),
    }
}

/// Returns the command that must run before `call`, if any, and the key of its entity.
pub fn claim_of(service: &Service, call: &Call) -> Option<((Call, RunCommand), Key)> {
    let (claim, key) = prepare(&claim_rule(service, &service.run(call.endpoint.name)?.0)?, call)?;
    Some((claim_command(claim), key))
}

/// Returns whether the error of a claim means that it has succeeded.
pub fn is_claimed(error: &Error) -> bool {
    error.is(&CLAIMED)
}

fn prepare(rule: &ClaimRule, call: &Call) -> Option<(Call, Key)> {
    // A session always repeats a call unchanged.
    let may_change = matches!(&call.request_id, RequestId::Caller(id) if CallId::parse(id).origin() != Origin::Session);
    let key = may_change.then(|| key_of_claim(&rule.holder, call)).flatten()?;
    Some((Call { endpoint: rule.holder.clone(), body: rule.name.into(), ..call.clone() }, key))
}

/// Returns the entity at which `holder` would store the record of this call. Returns `None` if the call stores its own
/// record there, or if `holder` cannot represent the request.
fn key_of_claim(holder: &Endpoint, Call { endpoint, body, .. }: &Call) -> Option<Key> {
    if holder.kind != Kind::Command {
        return Some(Key::New);
    }
    let own = (endpoint.kind == Kind::Command).then(|| (endpoint.key_of)(body).ok()).flatten();
    let key = match &own {
        Some(own) if endpoint.key == holder.key => own.clone(),
        _ => (holder.key_of)(&(endpoint.request_to_json)(body).and_then(holder.request_from_json).ok()?).ok()?,
    };
    (key == Key::New || own.as_ref() != Some(&key)).then_some(key)
}
