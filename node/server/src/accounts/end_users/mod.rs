//! The callers who have a publishable token or a user's access token.
//!
//! Their calls never reach an endpoint's ordinary function. [`run`] passes them to the function that the service has
//! opened to end users ([`sdk::end_user`]). `sessions` checks access tokens, and `limits` has the rate limits.

pub(crate) mod limits;
pub(crate) mod request_ids;
pub(crate) mod sessions;
pub(crate) mod streams;

use super::api::IssuedToken;
use super::scope;
use actors::call::{Answer, Call, Dispatch};
use limits::Limits;
use sdk::EndUser;
use sdk::end_user::UserEntry;
use sessions::Session;
use std::borrow::Cow;
use std::sync::Arc;
use wire::{Endpoint, Error};

/// The credentials of one end user.
#[derive(Clone)]
pub(super) struct UserProof {
    /// The publishable token, or the token under which the user signed in.
    pub token: Arc<IssuedToken>,
    /// The digest of that token, or `None` for the cluster token.
    pub digest: Option<[u8; 32]>,
    /// The user's session, if they are signed in.
    pub session: Option<Arc<Session>>,
    pub limits: Arc<Limits>,
}

impl UserProof {
    pub fn user(&self) -> Arc<EndUser> {
        match &self.session {
            Some(session) => session.user(),
            None => Arc::new(EndUser::default().token(self.token.id.clone())),
        }
    }

    /// Returns the token's scopes without the operator's rights. A user may have signed in under an operator's token.
    pub fn scopes(&self) -> Cow<'_, [String]> {
        if !self.token.scopes.iter().any(|held| scope::is_operators(held)) {
            return Cow::Borrowed(&self.token.scopes);
        }
        let lowered = self.token.scopes.iter().map(|held| if held == scope::ADMIN { scope::ANY } else { held });
        lowered.filter(|held| !scope::is_operators(held)).map(String::from).collect()
    }
}

/// Runs a call with the endpoint's end-user function.
pub(crate) async fn run(inside: &dyn Dispatch, entry: &UserEntry, user: EndUser, call: Call) -> Result<Answer, Error> {
    let body = (entry.wrap)(user, &call.body)?;
    let call = Call { endpoint: super::callable(entry.internal.clone()), body: body.into(), ..call };
    inside.call(call).await.map_err(|error| with_public_id(error, &entry.public))
}

/// If the error carries the id of the internal endpoint that serves end users, replaces it with the id of the public
/// endpoint that was called.
pub(crate) fn with_public_id(error: Error, called: &Endpoint) -> Error {
    if error.id.ends_with("~user") { Error { id: called.id(), ..error } } else { error }
}
