//! The endpoints of `account`.

use super::endpoint::{ById, Command, Nothing, Query, command, query};
use serde::{Deserialize, Serialize};

pub const WHOAMI: Query<Nothing, Identity> = query("account.Whoami");
pub const LIST: Query<Nothing, Tokens> = query("account.ListTokens");
pub const CREATE_PUBLISHABLE: Command<NewToken, CreatedToken> = command("account.CreatePublishableToken");
pub const REVOKE: Command<ById> = command("account.RevokeToken");

/// The token that pushes.
#[derive(Default, Deserialize)]
#[serde(default)]
pub struct Identity {
    pub(crate) account: String,
    pub(crate) token: String,
    pub(crate) scopes: Vec<String>,
}

#[derive(Serialize, Deserialize)]
pub struct Tokens {
    pub tokens: Vec<ById>,
}

#[derive(Serialize)]
pub struct NewToken {
    pub scopes: Vec<String>,
    pub description: String,
}

#[derive(Serialize, Deserialize)]
pub struct CreatedToken {
    pub secret: String,
    pub token: ById,
}
