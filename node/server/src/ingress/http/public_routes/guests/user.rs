//! Finds the user whose access token a request to an app carries.

use super::redact_for_visitors;
use crate::ingress::IngressState;
use crate::ingress::http::headers;
use axum::http::HeaderMap;
use guest::replies::is_unguessable;
use sdk::end_user::{EndUser, parse_access_token};
use std::sync::Arc;
use wire::Error;
use wire::rpc::RequestId;

/// Returns `None` unless the token is valid and belongs to a user of `account`. It fails if the token cannot be checked,
/// so that an outage does not make a user look signed out. A user who lacks a required second factor is not signed in.
pub async fn signed_in(ingress: &IngressState, account: &str, sent: &HeaderMap) -> Result<Option<Arc<EndUser>>, Error> {
    let is_of_account = |token: &str| parse_access_token(token).is_some_and(|(owner, _)| owner == account);
    let Some(token) = headers::key(sent).filter(|token| is_of_account(token)) else { return Ok(None) };
    let verifying = async {
        let caller = ingress.access.check(Some(token.as_ref()), false).await?;
        caller.confirm().await.map(|_| caller.end_user())
    };
    match Box::pin(verifying).await {
        Err(error) if error.code == 401 => match headers::request_id(sent)? {
            // Such a key identifies a request only together with its user, so an anonymous retry would run again.
            RequestId::Caller(key) if !is_unguessable(&key) => Err(error),
            _ => Ok(None),
        },
        Ok(user) if user.needs_second_factor => Ok(None),
        verified => verified.map(Some).map_err(redact_for_visitors),
    }
}
