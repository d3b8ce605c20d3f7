//! The API types for passwords, sessions and the second factor.

use super::{ANY_EMAIL, Account, CODE, CONFIRM_PASSWORD, ID, NEW_PASSWORD, SHORT, given};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service_support_common::hidden;
use wire::limits::Bound;

pub(super) const SESSION: Bound = given(512, "missing session_id");
const OLD_PASSWORD: Bound = given(256, "missing old_password");
const HANDLE: Bound = given(64, "missing handle");
const APP_CODE: Bound = given(64, "missing code");

/// A login session. It lasts seven days, unless the account's sign-in options say otherwise.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Session {
    /// The secret that identifies the user in later requests.
    pub id: String,
    /// The id of the session's user.
    #[serde(rename = "userId")]
    pub user_id: String,
    /// The start of the session, in Unix seconds.
    pub created: i64,
    /// The end of the session, in Unix seconds.
    pub expires: i64,
}

/// Change a password, given the old one. All sessions of the user end.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct UpdatePasswordRequest {
    /// The user's id.
    #[serde(rename = "userId")]
    #[schemars(transform = ID.on())]
    pub user_id: String,
    /// The current password.
    #[schemars(transform = OLD_PASSWORD.on())]
    pub old_password: String,
    /// The new password, with at least 8 characters.
    #[schemars(transform = NEW_PASSWORD.on())]
    pub new_password: String,
    /// The new password again.
    #[schemars(transform = CONFIRM_PASSWORD.on())]
    pub confirm_password: String,
}

/// Log a user in.
///
/// After five failures within a minute, all attempts are refused for the rest of it. See also `growing_waits`.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct LoginRequest {
    /// The username.
    #[schemars(transform = SHORT.on())]
    pub username: String,
    /// The email address. It is used if no username is given.
    #[schemars(transform = ANY_EMAIL.on())]
    pub email: String,
    /// The password.
    #[schemars(transform = SHORT.on())]
    pub password: String,
    /// The code from the user's authenticator app, or a recovery code. It is needed only if the user has an app.
    #[schemars(transform = CODE.on())]
    pub code: String,
    /// The user's device, which ListSessions shows.
    #[schemars(transform = SHORT.on())]
    pub device: String,
    /// The user's IP address, which ListSessions shows.
    #[schemars(transform = CODE.on())]
    pub ip: String,
}

/// The user is logged in.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LoginResponse {
    /// The new session. A user can have at most 100 sessions. Beyond that, the oldest one is ended.
    pub session: Session,
}

/// End a session. It is not an error if the session does not exist.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct LogoutRequest {
    /// The session's id.
    #[schemars(transform = SESSION.on())]
    pub session_id: String,
}

/// End all sessions of a user.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct LogoutAllRequest {
    /// The user's id.
    #[schemars(transform = ID.on())]
    pub user_id: String,
}

/// Check a session and return its user.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ReadSessionRequest {
    /// The session's id.
    #[schemars(transform = SESSION.on())]
    pub session_id: String,
}

/// A valid session and its user.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ReadSessionResponse {
    /// The session.
    pub session: Session,
    /// The session's user.
    pub account: Account,
}

/// List a user's sessions.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ListSessionsRequest {
    /// The user's id.
    #[schemars(transform = ID.on())]
    pub user_id: String,
}

/// A session without its secret.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ListedSession {
    /// The value that identifies the session to RevokeSession. It is the SHA-256 of the session's id, in hex.
    pub handle: String,
    /// The start of the session, in Unix seconds.
    pub created: i64,
    /// The end of the session, in Unix seconds.
    pub expires: i64,
    /// The value that was given to Login.
    pub device: String,
    /// The value that was given to Login.
    pub ip: String,
}

/// The user's current sessions.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ListSessionsResponse {
    /// The sessions, oldest first.
    pub sessions: Vec<ListedSession>,
}

/// End a session that ListSessions shows. It is not an error if it does not exist.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct RevokeSessionRequest {
    /// The user's id.
    #[schemars(transform = ID.on())]
    pub user_id: String,
    /// The session's handle.
    #[schemars(transform = HANDLE.on())]
    pub handle: String,
}

/// Set up an authenticator app. Logins need its codes once VerifyTotp has accepted one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct EnrollTotpRequest {
    /// The user's id.
    #[schemars(transform = ID.on())]
    pub user_id: String,
    /// The name of your product, for the app to show.
    #[schemars(transform = CODE.on())]
    pub issuer: String,
}

/// Check a code from a user's authenticator app. The first one turns the second factor on.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct VerifyTotpRequest {
    /// The user's id.
    #[schemars(transform = ID.on())]
    pub user_id: String,
    /// The code. Each code works once.
    #[schemars(transform = APP_CODE.on())]
    pub code: String,
}

/// Remove a user's authenticator app and recovery codes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DisableTotpRequest {
    /// The user's id.
    #[schemars(transform = ID.on())]
    pub user_id: String,
}

hidden!(Session, UpdatePasswordRequest, LoginRequest, LogoutRequest, ReadSessionRequest, VerifyTotpRequest);
