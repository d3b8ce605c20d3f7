//! The API types for creating, reading and changing users.

use super::{ANY_EMAIL, EMAIL, ID, PROFILE, SHORT, given};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service_support_common::changes::POSITION;
use service_support_common::hidden;
use std::collections::BTreeMap;
use wire::limits::Bound;

const USERNAME: Bound = given(256, "missing username");

/// A user of your application.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Account {
    /// The user's id.
    pub id: String,
    /// The username. It is in lower case and unique among your users.
    pub username: String,
    /// The email address. It is in lower case and unique among your users. It is empty for a guest.
    pub email: String,
    /// The time of sign-up, in Unix seconds.
    pub created: i64,
    /// The time of the last change, in Unix seconds.
    pub updated: i64,
    /// Whether a verification link sent to this address has been followed.
    pub verified: bool,
    /// The time of verification in Unix seconds, or 0 if the address is not verified.
    pub verification_date: i64,
    /// Your own data about the user.
    pub profile: BTreeMap<String, String>,
    /// Whether the user is barred from logging in.
    pub suspended: bool,
}

/// The call succeeded.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Done {}

/// The user's account.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AccountResponse {
    /// The user.
    pub account: Account,
}

/// Sign a user up. The id, the username and the email address must each be unused.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CreateRequest {
    /// The user's id. If it is empty, a UUID is generated.
    #[schemars(transform = SHORT.on())]
    pub id: String,
    /// The username: 1 to 64 of a-z, 0-9, `.`, `_` and `-`. Case is ignored.
    #[schemars(transform = USERNAME.on())]
    pub username: String,
    /// The email address. Case is ignored, and the domain may be international.
    #[schemars(transform = EMAIL.on())]
    pub email: String,
    /// The new password, with at least 8 characters.
    #[schemars(transform = SHORT.on())]
    pub password: String,
    /// Your own data about the user.
    #[schemars(transform = PROFILE.on())]
    pub profile: BTreeMap<String, String>,
    /// A bcrypt or Argon2 hash to import instead of a password. It is replaced at the first login.
    #[schemars(transform = SHORT.on())]
    pub password_hash: String,
}

/// Find a user by id, username or email address. The first of these that is given is used.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ReadRequest {
    /// The user's id.
    #[schemars(transform = SHORT.on())]
    pub id: String,
    /// The username.
    #[schemars(transform = SHORT.on())]
    pub username: String,
    /// The email address.
    #[schemars(transform = ANY_EMAIL.on())]
    pub email: String,
}

/// Change a user's username, email address or profile. Either all changes apply or none.
///
/// To change the password, use SetPassword or UpdatePassword.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct UpdateRequest {
    /// The user's id.
    #[schemars(transform = ID.on())]
    pub id: String,
    /// The new username. Leave it empty to keep the current one.
    #[schemars(transform = SHORT.on())]
    pub username: String,
    /// The new email address, which starts unverified. Leave it empty to keep the current one.
    #[schemars(transform = ANY_EMAIL.on())]
    pub email: String,
    /// A profile that replaces the whole current one. Leave it empty to keep the current one.
    #[schemars(transform = PROFILE.on())]
    pub profile: BTreeMap<String, String>,
}

/// Delete a user with their sessions and tokens, and free the username and email address.
///
/// With the option `self_deletion`, end users can delete themselves within 10 minutes of signing in.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteRequest {
    /// The user's id.
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// List users in the order of their ids.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ListRequest {
    /// The number of users to skip. Use the cursor to go further.
    #[schemars(transform = Bound::range(0, 10_000).on())]
    pub offset: u32,
    /// The page size. The default is 25.
    pub limit: u32,
    /// The cursor from the previous page. Leave it empty for the first page.
    pub cursor: String,
    /// List only users whose email address begins with this text. Case and accents are ignored.
    #[schemars(transform = ANY_EMAIL.on())]
    pub email_prefix: String,
    /// List only users whose profile has this key.
    #[schemars(transform = SHORT.on())]
    pub profile_key: String,
}

/// A page of users.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ListResponse {
    /// The users.
    pub users: Vec<Account>,
    /// The cursor for the next page. It is empty on the last page.
    pub cursor: String,
}

/// Suspend a user, which ends their sessions and refuses logins, or lift a suspension.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SuspendRequest {
    /// The user's id.
    #[schemars(transform = ID.on())]
    pub user_id: String,
    /// Lift the suspension instead.
    pub lift: bool,
}

/// Follow users as they are created, updated and deleted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct EventsRequest {
    /// Follow only the user with this id. Leave it empty to follow all users.
    #[schemars(transform = SHORT.on())]
    pub id: String,
    /// Resume after this position, which may be up to 10 minutes old. Leave it empty to start now.
    #[schemars(transform = POSITION.on())]
    pub after: String,
}

/// A change to a user.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct EventsResponse {
    /// The kind of change: `create`, `update` or `delete`.
    pub event: String,
    /// The user after the change. For a deletion, it is the user as last stored.
    pub account: Account,
    /// Pass this as `after` to resume the stream from here.
    pub position: String,
}

hidden!(CreateRequest);

wire::api_types! {
    /// Set a user's password without the old one, and end all their sessions.
    ///
    /// End users cannot call this, and each call is written to the audit log. The user keeps their second factor and
    /// their providers, and their address does not become verified.
    pub struct SetPasswordRequest {
        /// The user's id.
        #[schemars(transform = ID.on())]
        pub user_id: String,
        /// The new password, of at least 8 characters.
        #[schemars(transform = given(256, "missing password").on())]
        pub password: String,
    }
}
