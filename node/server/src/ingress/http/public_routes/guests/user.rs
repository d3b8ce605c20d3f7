//! Finds the user whose access token a request to an app carries.

use crate::ingress::IngressState;
use crate::ingress::http::headers;
use axum::http::HeaderMap;
use sdk::end_user::{EndUser, parse_access_token};
use std::sync::Arc;
use wire::Error;

/// Returns `None` unless the token is valid and belongs to a user of `account`. It fails if the token cannot be checked,
/// so that an outage does not make a user look signed out.
pub async fn signed_in(ingress: &IngressState, account: &str, sent: &HeaderMap) -> Result<Option<Arc<EndUser>>, Error> {
    let is_of_account = |token: &str| parse_access_token(token).is_some_and(|(owner, _)| owner == account);
    let Some(token) = headers::key(sent).filter(|token| is_of_account(token)) else { return Ok(None) };
    let verifying = async {
        let caller = ingress.access.check(Some(token.as_ref()), false).await?;
        caller.confirm().await.map(|_| caller.end_user())
    };
    match Box::pin(verifying).await {
        Err(error) if error.code == 401 => Ok(None),
        verified => verified.map(Some),
    }
}
