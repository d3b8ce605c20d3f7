//! Tells a restore which rows let somebody sign in.

use super::sessions::SESSIONS;
use super::tokens::{LINKS, MAGIC_LINKS, RESET_CODE};
use super::users::ACCOUNT;
use sdk::Result;
use sdk::restore::{Access, value_of};
use sdk::runtime::portable::Portable;
use serde_json::json;

pub fn access(row: &Portable) -> Result<Option<Access>> {
    // The key identifies these, because a session's content changes when it is extended.
    if [SESSIONS.name(), MAGIC_LINKS.name(), LINKS.name()].contains(&row.table.as_str()) {
        return Ok(Some(Access::Credential(row.key.0.clone())));
    }
    if row.table == RESET_CODE.name() {
        return Ok(Some(Access::Credential(row.content.0.clone())));
    }
    // A damaged row lets nobody in, and must not prevent the restore that replaces it.
    let user = value_of(&ACCOUNT, row).unwrap_or_default().filter(|user| !user.suspended);
    // A deleted user's id can be given to somebody else, who then has another time of sign-up.
    Ok(user.map(|user| Access::User { identity: json!([user.id, user.created]).to_string(), id: user.id }))
}
