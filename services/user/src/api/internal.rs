//! The requests that the service's handlers send to entities. They cannot be called from outside.
//!
//! A handler that is retried under its request id must make the same calls with the same payloads (P5). So every random
//! value, and every value that it reads and then changes, comes from a command: a command's reply is stored, and a
//! query's is not.

use super::{Mail, PROFILE, Session, URL};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service_support_common::hidden;
use std::collections::BTreeMap;
use wire::limits::Bound;

const TEXT: Bound = Bound::bytes(0, 512);
pub const CREDENTIAL_BYTES_MAX: usize = 1024;

/// Generate the random values that a handler needs.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DrawRequest {}

/// Random values that are the same for every retry.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Drawn {
    /// A new user id.
    pub id: String,
    /// The salt for a new hash.
    pub salt: String,
}

/// Reserve a new user's names, and create the user once both are granted.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct InsertRequest {
    /// The user's id.
    #[schemars(transform = TEXT.on())]
    pub id: String,
    /// The username in its stored form.
    #[schemars(transform = TEXT.on())]
    pub username: String,
    /// The email address in its stored form.
    #[schemars(transform = TEXT.on())]
    pub email: String,
    /// The application's own data about the user.
    #[schemars(transform = PROFILE.on())]
    pub profile: BTreeMap<String, String>,
    /// The hash of the password.
    #[schemars(transform = TEXT.on())]
    pub hash: String,
}

/// Find the user who has a unique name, which is an email address or a username.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct FindRequest {
    /// The entity key of the email address or username.
    #[schemars(transform = TEXT.on())]
    pub name: String,
}

/// The result of looking up a user by a unique name, such as an email address.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Found {
    /// The key of the user's entity. If no user has the name, it is the key that was looked up, whose entity holds no
    /// account.
    pub key: String,
}

/// Read an account.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ShowRequest {
    /// The key of the user's entity.
    #[schemars(transform = TEXT.on())]
    pub key: String,
    /// The entity key of an email address or username that the user must have. If it is empty, any user matches.
    #[schemars(transform = TEXT.on())]
    pub name: String,
}

/// Read the hash that a password is checked against.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ChallengeRequest {
    /// The key of the user's entity.
    #[schemars(transform = TEXT.on())]
    pub key: String,
    /// The entity key of an email address or username that the user must have. If it is empty, any user matches.
    #[schemars(transform = TEXT.on())]
    pub name: String,
    /// The command does not read this field. It ties the request id to one password, so that a caller cannot reuse the
    /// id to try other passwords without the failures being counted.
    #[schemars(transform = TEXT.on())]
    pub password: String,
}

/// What a password is checked against.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Challenge {
    /// The stored hash. It is empty if there is no such user.
    pub hash: String,
    /// A value that changes whenever the password does.
    pub stamp: String,
    /// The salt for a new hash.
    pub salt: String,
}

/// Open a session, or count a failed login.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct AdmitRequest {
    /// The key of the user's entity.
    #[schemars(transform = TEXT.on())]
    pub key: String,
    /// The `stamp` from the `Challenge` if the password matched, or empty if it was wrong.
    #[schemars(transform = TEXT.on())]
    pub stamp: String,
    /// A hash to replace an outdated one, or empty.
    #[schemars(transform = TEXT.on())]
    pub rehash: String,
    /// The code of the second factor.
    #[schemars(transform = TEXT.on())]
    pub code: String,
    /// The user's device, which ListSessions shows.
    #[schemars(transform = TEXT.on())]
    pub device: String,
    /// The user's IP address, which ListSessions shows.
    #[schemars(transform = TEXT.on())]
    pub ip: String,
}

/// The result of a login. A failed login is not returned as an error, because an error would roll back the update of
/// the failure count.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Admitted {
    /// Whether the password is right.
    pub password_fits: bool,
    /// The new session, if the second factor is right too.
    pub session: Option<Session>,
}

/// Replace a password that the caller knows, or count a failure.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct RekeyRequest {
    /// The key of the user's entity.
    #[schemars(transform = TEXT.on())]
    pub key: String,
    /// The `stamp` from the `Challenge` if the old password matched, or empty if it was wrong.
    #[schemars(transform = TEXT.on())]
    pub stamp: String,
    /// The hash of the new password.
    #[schemars(transform = TEXT.on())]
    pub hash: String,
}

/// Set a password with a mailed code, or count a failure.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ResetRequest {
    /// The key of the user's entity.
    #[schemars(transform = TEXT.on())]
    pub key: String,
    /// The reset code that the user entered.
    #[schemars(transform = TEXT.on())]
    pub code: String,
    /// The hash of the new password.
    #[schemars(transform = TEXT.on())]
    pub hash: String,
}

/// Whether the password was set.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Verdict {
    /// Whether the password was set. If not, a failure was counted.
    pub accepted: bool,
}

/// Count a mail towards the rate limit of its recipient's address.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct AllowRequest {
    /// The key of the address's entity.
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
    // A reset whose code is too long to be guessed, and is not cancelled by wrong attempts.
    LongReset,
}

/// Make a token to be mailed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct IssueRequest {
    /// The key of the user's entity.
    #[schemars(transform = TEXT.on())]
    pub key: String,
    /// The entity key of the email address that the user must have.
    #[schemars(transform = TEXT.on())]
    pub name: String,
    /// What the token is for.
    pub purpose: Purpose,
    /// How long the token is valid, in seconds.
    #[schemars(transform = Bound::range(0, 86_400).on())]
    pub lifetime_secs: u32,
    /// For a verification link, the URL to which the browser is sent on success.
    #[schemars(transform = URL.on())]
    pub redirect_url: String,
    /// For a verification link, the URL to which the browser is sent if the link is no longer valid.
    #[schemars(transform = URL.on())]
    pub failure_redirect_url: String,
}

/// A new token. Only its digest is stored.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Issued {
    /// The token or code.
    pub token: String,
    /// The id of the mail that carries it.
    pub mail_id: String,
}

/// Read what happened to the mail of an earlier attempt at the same call.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeliveryRequest {
    /// The key of the user's entity.
    #[schemars(transform = TEXT.on())]
    pub key: String,
    /// The mail's id, as returned by `Issue`.
    #[schemars(transform = TEXT.on())]
    pub mail_id: String,
}

/// The result of sending a mail.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Delivery {
    /// Whether the provider accepted the mail. It is absent if no result is recorded.
    pub sent: Option<bool>,
}

/// Record the result of sending a mail, and cancel its token if it was not sent.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct PostedRequest {
    /// The key of the user's entity.
    #[schemars(transform = TEXT.on())]
    pub key: String,
    /// The mail's id, as returned by `Issue`.
    #[schemars(transform = TEXT.on())]
    pub mail_id: String,
    /// The token in the mail, as returned by `Issue`.
    #[schemars(transform = TEXT.on())]
    pub token: String,
    /// Whether the provider accepted the mail.
    pub sent: bool,
}

/// Put a mail into the outbox.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct KeepRequest {
    /// The mail. The command sets its time.
    pub mail: Mail,
}

/// Answer a browser that follows a verification link.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ClickRequest {
    /// The link's token.
    #[schemars(transform = TEXT.on())]
    pub token: String,
    /// Whether the request is a HEAD, which verifies nothing.
    pub is_head: bool,
}

wire::api_types! {
    /// Stop counting a mail towards the address's rate limit, because the provider did not accept the mail.
    pub struct RefundMailRequest {
        /// The key of the address's entity.
        #[schemars(transform = TEXT.on())]
        pub name: String,
    }

    /// Make an access token for a session.
    pub struct GrantRequest {
        /// The session's id.
        #[schemars(transform = TEXT.on())]
        pub session_id: String,
        /// The id of the token whose scopes the access token gets.
        #[schemars(transform = TEXT.on())]
        pub token: String,
    }

    /// Prove an address with a verification token that a signed-in user has just redeemed.
    pub struct ProveRequest {
        /// The token.
        #[schemars(transform = TEXT.on())]
        pub token: String,
        /// The handle of the caller's session.
        #[schemars(transform = TEXT.on())]
        pub session: String,
    }

    /// Find the user of an access token.
    pub struct IdentifyRequest {
        /// The access token without its prefix.
        #[schemars(transform = Bound::bytes(0, CREDENTIAL_BYTES_MAX).on())]
        pub credential: String,
        /// A user whom the node has already authenticated. `credential` is then only the key of their entity.
        #[serde(skip_serializing_if = "Option::is_none")]
        #[schemars(skip)]
        pub known: Option<sdk::EndUser>,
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
