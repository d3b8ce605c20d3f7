//! The installations of an account, whose rows are stored under account names of their own.

use super::calls::{found, items, step, text};
use client::Client;
use node_command::failure::Failure;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use wire::error::reasons::BAD_FIELD;

/// The names of installations, by their ids.
pub type Installations = BTreeMap<String, String>;

/// Returns the installations of `host`, except those that are being erased. A project's endpoints have no rows.
pub async fn list(client: &Client, host: &str) -> Result<Installations, Failure> {
    let listed = match step(client, host, "package.List", json!({})).await {
        // The node was built without packages.
        Err(error) if error.is(&BAD_FIELD) => Value::Null,
        listed => found(listed)?.unwrap_or_default(),
    };
    let kept = items(&listed["installations"]).iter().filter(|one| one["status"] != service_package::ERASING);
    let kept = kept.filter(|one| one["project"] != true);
    Ok(kept.map(|one| (text(&one["id"]).into(), text(&one["name"]).into())).collect())
}

/// Returns the id of the installation `name`.
pub async fn find(client: &Client, host: &str, name: &str) -> Result<Option<String>, Failure> {
    Ok(list(client, host).await?.into_iter().find(|(_, known)| known == name).map(|(id, _)| id))
}

/// Returns the empty id, which stands for the host, and then the ids of its installations.
pub fn ids(installations: &Installations) -> impl Iterator<Item = &str> {
    std::iter::once("").chain(installations.keys().map(String::as_str))
}

/// Returns the account name under which the rows of one of [`ids`] are stored.
pub fn account(host: &str, id: &str) -> String {
    if id.is_empty() { host.into() } else { wire::installation::account(host, id) }
}

/// Returns `name` as the host writes it, such as `meeting-rooms.db`.
pub fn qualified(installations: &Installations, id: &str, name: &str) -> String {
    installations.get(id).map_or_else(|| name.into(), |installation| format!("{installation}.{name}"))
}
