//! Keeps one environment's values out of another's account. An account remembers the environment that was last pushed
//! to it, so that a forgotten or mistaken `--env` cannot give production the domains and variables of staging.

use super::api::Api;
use super::file::File;
use super::{Result, notes};
use crate::function::text;
use serde_json::json;

fn key(file: &File) -> String {
    notes::key("environments", file.root.get("name").unwrap_or(&json!("")))
}

/// Returns the account's environment if it is not the file's. An account without one has the empty name.
fn other(api: &Api, file: &File) -> Result<Option<String>> {
    if file.environments.is_empty() {
        return Ok(None);
    }
    let found = api.find("secret.Get", json!({ "key": key(file) }))?;
    Ok(Some(found.map(|found| text(&found, "value")).unwrap_or_default()).filter(|name| *name != file.environment))
}

/// Objects to a file that was read for another environment than the account's.
pub fn objection(api: &Api, file: &File) -> Result<Option<String>> {
    let name = other(api, file)?.filter(|name| !name.is_empty());
    Ok(name.map(|name| {
        format!("this account is the environment {name}, which this push changes. Pass --env {name} to keep it")
    }))
}

/// Makes the file's environment the account's.
pub fn remember(api: &Api, file: &File) -> Result<()> {
    match other(api, file)? {
        None => Ok(()),
        Some(_) if file.environment.is_empty() => api.find("secret.Delete", json!({ "key": key(file) })).map(drop),
        Some(_) => api.call("secret.Set", json!({ "key": key(file), "value": file.environment })).map(drop),
    }
}
