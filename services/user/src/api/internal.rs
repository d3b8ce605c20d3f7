//! What the handlers ask of entities; no door knows these.
//!
//! A handler that is retried under its request id has to make the same calls with the same payloads (P5). So whatever it draws, or
//! reads and then changes, comes from a *command*: that reply is kept, a query's is not.

use super::{Mail, PROFILE, Session, URL};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service_support_common::hidden;
use std::collections::BTreeMap;
use wire::limits::Bound;

const TEXT: Bound = Bound::bytes(0, 512);

/// Draw what a handler needs by chance.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DrawRequest {}

/// The same at every retry.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Drawn {
    /// a new user id
    pub id: String,
    /// for a new hash
    pub salt: String,
}

/// Reserve a new user's names, and create the user once both are granted.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct InsertRequest {
    /// user id
    #[schemars(transform = TEXT.on())]
    pub id: String,
    /// normalised
    #[schemars(transform = TEXT.on())]
    pub username: String,
    /// normalised
    #[schemars(transform = TEXT.on())]
    pub email: String,
    /// as given
    #[schemars(transform = PROFILE.on())]
    pub profile: BTreeMap<String, String>,
    /// of the password
    #[schemars(transform = TEXT.on())]
    pub hash: String,
}

/// Tell who holds a name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct FindRequest {
    /// the name's entity
    #[schemars(transform = TEXT.on())]
    pub name: String,
}

/// Where to ask about a name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Found {
    /// its holder's entity; the name's own if it has none, where no user is
    pub key: String,
}

/// Read an account.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ShowRequest {
    /// the user's entity
    #[schemars(transform = TEXT.on())]
    pub key: String,
    /// a name the user must have; empty = any
    #[schemars(transform = TEXT.on())]
    pub name: String,
}

/// Hand out what a password is checked against.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ChallengeRequest {
    /// the user's entity
    #[schemars(transform = TEXT.on())]
    pub key: String,
    /// a name the user must have; empty = any
    #[schemars(transform = TEXT.on())]
    pub name: String,
    /// not read: it binds the request id to one guess, or replays would be guesses that nobody counts
    #[schemars(transform = TEXT.on())]
    pub password: String,
}

/// What a password is checked against.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Challenge {
    /// empty = no such user
    pub hash: String,
    /// changes with the password
    pub stamp: String,
    /// for a new hash
    pub salt: String,
}

/// Open a session, or count a failure.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct AdmitRequest {
    /// the user's entity
    #[schemars(transform = TEXT.on())]
    pub key: String,
    /// of the password that was shown; empty = a wrong one
    #[schemars(transform = TEXT.on())]
    pub stamp: String,
    /// a better hash of it; empty = none
    #[schemars(transform = TEXT.on())]
    pub rehash: String,
    /// the second factor
    #[schemars(transform = TEXT.on())]
    pub code: String,
    /// as given
    #[schemars(transform = TEXT.on())]
    pub device: String,
    /// as given
    #[schemars(transform = TEXT.on())]
    pub ip: String,
}

/// A failure is no refusal here, since a refusal would take back its count.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Admitted {
    /// the first factor
    pub password_fits: bool,
    /// if the second fits too
    pub session: Option<Session>,
}

/// Set a password in place of a known one, or count a failure.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct RekeyRequest {
    /// the user's entity
    #[schemars(transform = TEXT.on())]
    pub key: String,
    /// of the password that was shown; empty = a wrong one
    #[schemars(transform = TEXT.on())]
    pub stamp: String,
    /// of the new one
    #[schemars(transform = TEXT.on())]
    pub hash: String,
}

/// Set a password by a mailed code, or count a failure.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ResetRequest {
    /// the user's entity
    #[schemars(transform = TEXT.on())]
    pub key: String,
    /// as given
    #[schemars(transform = TEXT.on())]
    pub code: String,
    /// of the new password
    #[schemars(transform = TEXT.on())]
    pub hash: String,
}

/// Whether the password was set.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Verdict {
    /// otherwise a failure was counted
    pub accepted: bool,
}

/// Count a mail to an address.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct AllowRequest {
    /// the address's entity
    #[schemars(transform = TEXT.on())]
    pub name: String,
}

/// What a mailed token is for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Purpose {
    #[default]
    Verification,
    Reset,
    MagicLink,
}

/// Make a token to be mailed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct IssueRequest {
    /// the user's entity
    #[schemars(transform = TEXT.on())]
    pub key: String,
    /// the address the user must have
    #[schemars(transform = TEXT.on())]
    pub name: String,
    /// what it is for
    pub purpose: Purpose,
    /// how long it works
    #[schemars(transform = Bound::range(0, 86_400).on())]
    pub lifetime_secs: u32,
    /// of a verification
    #[schemars(transform = URL.on())]
    pub redirect_url: String,
    /// of a verification
    #[schemars(transform = URL.on())]
    pub failure_redirect_url: String,
}

/// Rows hold only its digest.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Issued {
    /// the token or code
    pub token: String,
    /// names the mail it goes out in
    pub mail_id: String,
}

/// Tell what an earlier try of the same call did with its mail.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeliveryRequest {
    /// the user's entity
    #[schemars(transform = TEXT.on())]
    pub key: String,
    /// as issued
    #[schemars(transform = TEXT.on())]
    pub mail_id: String,
}

/// What became of a mail.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Delivery {
    /// none = nothing is known
    pub sent: Option<bool>,
}

/// Note what became of a mail; the token of one that was not sent is void.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct PostedRequest {
    /// the user's entity
    #[schemars(transform = TEXT.on())]
    pub key: String,
    /// as issued
    #[schemars(transform = TEXT.on())]
    pub mail_id: String,
    /// as issued
    #[schemars(transform = TEXT.on())]
    pub token: String,
    /// the provider took it
    pub sent: bool,
}

/// Put a mail into the outbox.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct KeepRequest {
    /// its time is set there
    pub mail: Mail,
}

/// Answer a browser that follows a verification link.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ClickRequest {
    /// the link's token
    #[schemars(transform = TEXT.on())]
    pub token: String,
    /// it only looks
    pub is_head: bool,
}

wire::api_types! {
    /// Stop counting a mail that the provider did not accept.
    pub struct RefundMailRequest {
        /// The key of the address's entity.
        #[schemars(transform = TEXT.on())]
        pub name: String,
    }
}

hidden!(
    Drawn,
    InsertRequest,
    ChallengeRequest,
    Challenge,
    AdmitRequest,
    RekeyRequest,
    ResetRequest,
    Issued,
    DeliveryRequest,
    PostedRequest,
    ClickRequest
);
