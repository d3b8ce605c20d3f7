//! Hints: one or two sentences that name the cause of an error and its remedy.
//!
//! Clients may match an error's `detail`, so terse details cannot be reworded, and [`Error`] is stored and sent in
//! binary, so it cannot gain a field. Hints are therefore added at the edge: to JSON errors by the HTTP listener, and to
//! messages by the CLI. They are meant for people, and their wording may change. An error whose `detail` already names
//! the remedy has none.
//!
//! A service declares its own hints with [`Service::hints`], and `table` has the others.

mod table;
#[cfg(test)]
mod tests;

use crate::accounts::secret;
use sdk::Service;
use std::collections::BTreeMap;
use std::sync::{PoisonError, RwLock};
use wire::error::reasons;
use wire::{Error, Outcome};

/// The hints of this program's services, by service and reason. They are constants of the program, so all nodes of a
/// process share them, and the code that writes an error needs no access to a node.
static OF_SERVICES: RwLock<BTreeMap<(&str, &str), &str>> = RwLock::new(BTreeMap::new());

/// Makes the hints of these services known to [`hint`].
pub fn register(services: &[Service]) {
    let mut hints = OF_SERVICES.write().unwrap_or_else(PoisonError::into_inner);
    for service in services {
        hints.extend(service.declared_hints().iter().map(|(reason, hint)| ((service.name(), reason.word), *hint)));
    }
}

/// What a caller presented as its token, judged by the text alone. A hint therefore reveals nothing about which
/// accounts or tokens exist.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Credential {
    Missing,
    /// The token is in a query parameter, where it is not read.
    InUrl,
    /// The text does not start with `cmn_`.
    Foreign,
    /// The text starts with `cmn_`, but its length or checksum is wrong.
    Damaged,
    /// A user's access token.
    Access,
    WellFormed,
}

impl Credential {
    pub(crate) fn of(token: Option<&str>) -> Credential {
        match token {
            None | Some("") => Credential::Missing,
            Some(token) if !secret::is_commons_token(token) => Credential::Foreign,
            Some(token) if !secret::is_well_formed(token) => Credential::Damaged,
            Some(token) if sdk::end_user::parse_access_token(token).is_some() => Credential::Access,
            Some(_) => Credential::WellFormed,
        }
    }

    /// Explains why a request with this credential was refused with 401.
    fn hint(self) -> &'static str {
        match self {
            Credential::Missing => {
                "No token was sent. Send the header `Authorization: Bearer TOKEN`, or give the CLI --token or \
                 COMMONS_TOKEN. The operator's token is in the file `token` in a node's data directory."
            }
            Credential::InUrl => {
                "A token in the URL is not accepted, because URLs are logged. Send the header `Authorization: Bearer \
                 TOKEN`. In a browser, pass the token as the WebSocket subprotocol: new WebSocket(url, [token])."
            }
            Credential::Foreign => {
                "This is not a Commons token, which starts with cmn_. A user's session id is not one either. Create a \
                 token with `commons token create`."
            }
            Credential::Damaged => {
                "The token is damaged: its length or checksum is wrong. Copy it again in full, without quotes or spaces."
            }
            Credential::Access => {
                "The user's session has ended, or the publishable token was revoked. Sign in again with user.SignIn."
            }
            // The row of a token is deleted when it expires or is revoked, so these cases look the same.
            Credential::WellFormed => {
                "The token has expired, was revoked, or belongs to another cluster. Create a new one with `commons \
                 token create`."
            }
        }
    }
}

/// Returns the hint for an error, if there is one. `token` is the token that the caller sent.
pub fn hint(error: &Error, token: Option<&str>) -> Option<&'static str> {
    for_credential(error, Credential::of(token))
}

pub(crate) fn for_credential(error: &Error, credential: Credential) -> Option<&'static str> {
    let service = error.id.split('.').next().unwrap_or_default();
    let of_service =
        OF_SERVICES.read().unwrap_or_else(PoisonError::into_inner).get(&(service, &*error.reason)).copied();
    // The code of packages and actors chooses its own reasons, which may be spelt like those of the cluster.
    let runs_users_code = wire::installation::is_name(service) || error.id == "actor.call";
    if runs_users_code && error.is_refusal() && error.code < 500 {
        return of_service;
    }
    if error.is(&reasons::UNAUTHORIZED) {
        return Some(credential.hint());
    }
    let general = || table::GENERAL.iter().find(|(reason, _)| *reason == error.reason).map(|(_, hint)| *hint);
    let unknown = || (error.outcome == Outcome::Unknown).then_some(table::OUTCOME_UNKNOWN);
    of_service.or_else(general).or_else(unknown)
}
