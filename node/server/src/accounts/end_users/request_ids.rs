//! Gives each end user a separate namespace of request ids, so that no user can read or block another user's reply.

use actors::call_id::CallId;
use guest::reasons::GUESSABLE_KEY;
use guest::replies::is_unguessable;
use sdk::EndUser;
use wire::endpoint::property::Property;
use wire::rpc::RequestId;
use wire::{Endpoint, Error};

/// Returns the request id under which a call of `user` runs.
pub(crate) fn separate(user: &EndUser, endpoint: &Endpoint, body: &[u8], id: RequestId) -> Result<RequestId, Error> {
    let is_declared = endpoint.has(Property::RunsPackage);
    let is_guessable = matches!(&id, RequestId::Caller(id) if !is_unguessable(id));
    if is_declared && is_guessable && !endpoint.reads && !user.is_signed_in() {
        return Err(GUESSABLE_KEY.refuse(
            "Idempotency-Key: a visitor's key must contain a UUID, or another visitor could get the stored reply. \
             Send a key such as crypto.randomUUID()",
        ));
    }
    // The body of such a call holds the declaration and the token, which a push can change between two attempts.
    let body = if is_declared { &[] } else { body };
    Ok(CallId::end_user(user, body, &id).map_or(id, RequestId::from))
}
