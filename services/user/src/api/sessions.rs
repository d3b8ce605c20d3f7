//! Passwords, sessions and the second factor.

use super::{ANY_EMAIL, Account, CODE, CONFIRM_PASSWORD, ID, NEW_PASSWORD, SHORT, given};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service_support_common::hidden;
use wire::limits::Bound;

const SESSION: Bound = given(512, "missing session_id");
const OLD_PASSWORD: Bound = given(256, "missing old_password");
const HANDLE: Bound = given(64, "missing handle");
const APP_CODE: Bound = given(64, "missing code");

/// A login. It lasts seven days.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Session {
    /// the secret that the user shows from now on
    pub id: String,
    /// whose it is
    #[serde(rename = "userId")]
    pub user_id: String,
    /// when it began, in Unix seconds
    pub created: i64,
    /// when it ends, in Unix seconds
    pub expires: i64,
}

/// Change a password, given the old one. All sessions of the user end.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct UpdatePasswordRequest {
    /// user id
    #[serde(rename = "userId")]
    #[schemars(transform = ID.on())]
    pub user_id: String,
    /// the password until now
    #[schemars(transform = OLD_PASSWORD.on())]
    pub old_password: String,
    /// at least 8 characters
    #[schemars(transform = NEW_PASSWORD.on())]
    pub new_password: String,
    /// the new password again
    #[schemars(transform = CONFIRM_PASSWORD.on())]
    pub confirm_password: String,
}

/// Log a user in. After five failures within a minute, all tries are refused until it is over.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct LoginRequest {
    /// username
    #[schemars(transform = SHORT.on())]
    pub username: String,
    /// email address, if no username is given
    #[schemars(transform = ANY_EMAIL.on())]
    pub email: String,
    /// password
    #[schemars(transform = SHORT.on())]
    pub password: String,
    /// for a user with an authenticator app: its code, or a recovery code
    #[schemars(transform = CODE.on())]
    pub code: String,
    /// the user's device, for ListSessions
    #[schemars(transform = SHORT.on())]
    pub device: String,
    /// the user's IP address, for ListSessions
    #[schemars(transform = CODE.on())]
    pub ip: String,
}

/// The user is logged in.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LoginResponse {
    /// the new session; a user's oldest ends when there are over 100
    pub session: Session,
}

/// End a session. No error if there is none.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct LogoutRequest {
    /// the session's id
    #[schemars(transform = SESSION.on())]
    pub session_id: String,
}

/// End all sessions of a user.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct LogoutAllRequest {
    /// user id
    #[schemars(transform = ID.on())]
    pub user_id: String,
}

/// Check a session, and tell whose it is.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ReadSessionRequest {
    /// the session's id
    #[schemars(transform = SESSION.on())]
    pub session_id: String,
}

/// The session is alive.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ReadSessionResponse {
    /// the session
    pub session: Session,
    /// its user
    pub account: Account,
}

/// List where a user is logged in.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ListSessionsRequest {
    /// user id
    #[schemars(transform = ID.on())]
    pub user_id: String,
}

/// A session without its secret.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ListedSession {
    /// names it to RevokeSession: the SHA-256 of its id, in hex
    pub handle: String,
    /// when it began, in Unix seconds
    pub created: i64,
    /// when it ends, in Unix seconds
    pub expires: i64,
    /// as given to Login
    pub device: String,
    /// as given to Login
    pub ip: String,
}

/// The user's live sessions.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ListSessionsResponse {
    /// oldest first
    pub sessions: Vec<ListedSession>,
}

/// End one of the sessions that ListSessions shows. No error if there is none.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct RevokeSessionRequest {
    /// user id
    #[schemars(transform = ID.on())]
    pub user_id: String,
    /// the session's handle
    #[schemars(transform = HANDLE.on())]
    pub handle: String,
}

/// Prepare an authenticator app. Logins need its codes once VerifyTotp has seen one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct EnrollTotpRequest {
    /// user id
    #[schemars(transform = ID.on())]
    pub user_id: String,
    /// the name of your product, for the app to show
    #[schemars(transform = CODE.on())]
    pub issuer: String,
}

/// Check a code of a user's authenticator app; the first one turns the second factor on.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct VerifyTotpRequest {
    /// user id
    #[schemars(transform = ID.on())]
    pub user_id: String,
    /// the code; each is good once
    #[schemars(transform = APP_CODE.on())]
    pub code: String,
}

/// Forget a user's authenticator app and recovery codes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DisableTotpRequest {
    /// user id
    #[schemars(transform = ID.on())]
    pub user_id: String,
}

hidden!(Session, UpdatePasswordRequest, LoginRequest, LogoutRequest, ReadSessionRequest, VerifyTotpRequest);
