//! Users and what is known of them.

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
    /// user id
    pub id: String,
    /// in lower case; no other user has it
    pub username: String,
    /// in lower case; no other user has it
    pub email: String,
    /// when the user signed up, in Unix seconds
    pub created: i64,
    /// when the account last changed, in Unix seconds
    pub updated: i64,
    /// the user has followed a verification link sent to this email
    pub verified: bool,
    /// when that was, in Unix seconds; 0 = not verified
    pub verification_date: i64,
    /// whatever you keep with the user
    pub profile: BTreeMap<String, String>,
    /// the user cannot log in
    pub suspended: bool,
}

/// It is done.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Done {}

/// The user's account.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AccountResponse {
    /// the user
    pub account: Account,
}

/// Sign a user up. Id, username and email must each be free.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CreateRequest {
    /// user id; empty = a new UUID
    #[schemars(transform = SHORT.on())]
    pub id: String,
    /// 1 to 64 of a-z, 0-9, `.`, `_` and `-`; capitals do not count
    #[schemars(transform = USERNAME.on())]
    pub username: String,
    /// email address; capitals do not count
    #[schemars(transform = EMAIL.on())]
    pub email: String,
    /// at least 8 characters
    #[schemars(transform = SHORT.on())]
    pub password: String,
    /// whatever you keep with the user
    #[schemars(transform = PROFILE.on())]
    pub profile: BTreeMap<String, String>,
    /// instead of a password, to import a user: a bcrypt or Argon2 hash, replaced at the first login
    #[schemars(transform = SHORT.on())]
    pub password_hash: String,
}

/// Find a user by id, username or email: the first of them that is given.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ReadRequest {
    /// user id
    #[schemars(transform = SHORT.on())]
    pub id: String,
    /// username
    #[schemars(transform = SHORT.on())]
    pub username: String,
    /// email address
    #[schemars(transform = ANY_EMAIL.on())]
    pub email: String,
}

/// Change a user's username, email or profile: all that is given, or nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct UpdateRequest {
    /// user id
    #[schemars(transform = ID.on())]
    pub id: String,
    /// the new username; empty = unchanged
    #[schemars(transform = SHORT.on())]
    pub username: String,
    /// the new email, which is not verified then; empty = unchanged
    #[schemars(transform = ANY_EMAIL.on())]
    pub email: String,
    /// replaces the whole profile; empty = unchanged
    #[schemars(transform = PROFILE.on())]
    pub profile: BTreeMap<String, String>,
}

/// Delete a user with password, sessions and tokens. Username and email are free again.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteRequest {
    /// user id
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// List users in the order of their ids.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ListRequest {
    /// users to leave out; further on, use the cursor
    #[schemars(transform = Bound::range(0, 10_000).on())]
    pub offset: u32,
    /// most users on a page; 0 = 25
    pub limit: u32,
    /// from the page before; empty = from the start
    pub cursor: String,
    /// only users whose email begins with this
    #[schemars(transform = ANY_EMAIL.on())]
    pub email_prefix: String,
    /// only users whose profile has this key
    #[schemars(transform = SHORT.on())]
    pub profile_key: String,
}

/// A page of users.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ListResponse {
    /// the users
    pub users: Vec<Account>,
    /// for the next page; empty = this was the last
    pub cursor: String,
}

/// End a user's sessions and refuse new ones, or let the user in again.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SuspendRequest {
    /// user id
    #[schemars(transform = ID.on())]
    pub user_id: String,
    /// end the suspension instead
    pub lift: bool,
}

/// Follow users as they are created, updated and deleted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct EventsRequest {
    /// only this user; empty = all
    #[schemars(transform = SHORT.on())]
    pub id: String,
    /// go on behind this position, up to 10 minutes later; empty = from now on
    #[schemars(transform = POSITION.on())]
    pub after: String,
}

/// A change of a user.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct EventsResponse {
    /// `create`, `update` or `delete`
    pub event: String,
    /// the user after the change; a deleted one as it was
    pub account: Account,
    /// send it as `after` to go on from here
    pub position: String,
}

hidden!(CreateRequest);
