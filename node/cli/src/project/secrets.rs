//! The secrets that a project file names as `secret:KEY`.
//!
//! A value that `commons pull` must not write is replaced by a *placeholder*, a reference to a secret that need not
//! exist. Pushing it to the same account keeps the value. Any other account needs that secret.

use super::api::Api;
use super::{Object, Result};
use crate::function::text;
use serde_json::{Value, json};
use service_support_guest::settings::SECRET_PREFIX;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// Shorter secrets are not redacted from messages, because they would match ordinary words.
const HIDDEN_BYTES_MIN: usize = 4;
/// A part of a URL's path that is this long may be a key, as in Slack's webhooks.
const KEY_BYTES_MIN: usize = 20;

/// The start of the message for a missing secret. Its key follows.
pub const ABSENT: &str = "the account has no secret ";

#[derive(Clone, Default)]
pub struct Secrets {
    /// The values that have been read so far, by key.
    read: Arc<Mutex<BTreeMap<String, String>>>,
    assumed: BTreeMap<String, (String, String)>,
}

impl Secrets {
    /// Returns secrets that include the values and versions which a push is going to store.
    pub fn assuming(assumed: BTreeMap<String, (String, String)>) -> Secrets {
        Secrets { assumed, ..Secrets::default() }
    }

    /// Returns the value and the version of a secret, if it exists.
    pub fn read(&self, api: &Api, key: &str) -> Result<Option<(String, String)>> {
        if let Some(assumed) = self.assumed.get(key) {
            self.remember(key, &assumed.0);
            return Ok(Some(assumed.clone()));
        }
        let Some(found) = api.find("secret.Get", json!({ "key": key }))? else { return Ok(None) };
        self.remember(key, &text(&found, "value"));
        Ok(Some((text(&found, "value"), text(&found, "version"))))
    }

    pub fn remember(&self, key: &str, value: &str) {
        self.values().insert(key.into(), value.into());
    }

    pub fn known(&self, key: &str) -> Option<String> {
        self.values().get(key).cloned()
    }

    /// Replaces each secret in a message by its name, because a service's error may quote a field.
    pub fn hide(&self, message: &str) -> String {
        let values = self.values();
        let long = values.iter().filter(|(_, value)| value.len() >= HIDDEN_BYTES_MIN);
        long.fold(message.into(), |message: String, (key, value)| {
            let (name, quoted) = (format!("{SECRET_PREFIX}{key}"), format!("{value:?}"));
            message.replace(&quoted, value).replace(value, &name)
        })
    }

    fn values(&self) -> MutexGuard<'_, BTreeMap<String, String>> {
        self.read.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Returns the key of the secret that a value names, if it names one.
pub fn named(value: &Value) -> Option<&str> {
    value.as_str()?.strip_prefix(SECRET_PREFIX)
}

/// Returns the keys of all secrets that a table names, at any depth.
pub fn all_named(table: &Object) -> Vec<&str> {
    table.values().flat_map(|value| value.as_object().map_or_else(|| Vec::from_iter(named(value)), all_named)).collect()
}

pub fn absent(key: &str) -> String {
    format!("{ABSENT}{key}. Store it with `commons call secret Set --key {key} --value-file FILE`")
}

/// Returns the placeholder for the key `last` of the entry at `path`.
pub fn placeholder(path: &[String], last: &str) -> Value {
    format!("{SECRET_PREFIX}{}/{last}", path.join("/")).into()
}

/// Returns whether a URL may hold a password or a key.
pub fn may_hold_key(url: &str) -> bool {
    url.contains(['@', '?']) || url.split('/').skip(3).any(|part| part.len() >= KEY_BYTES_MIN)
}
