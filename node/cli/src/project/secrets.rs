//! The secrets that a project file names as `secret:KEY`.
//!
//! A value that `commons pull` must not write is replaced by a *placeholder*, a reference to a secret that need not
//! exist. Pushing it to the same account keeps the value. Any other account needs that secret.

use super::Result;
use super::api::Api;
use crate::function::text;
use serde_json::{Value, json};
use service_support_guest::settings::SECRET_PREFIX;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// Shorter secrets are not redacted from messages, because they would match ordinary words.
const HIDDEN_BYTES_MIN: usize = 4;
/// A part of a URL's path that is this long may be a key, as in Slack's webhooks.
const KEY_BYTES_MIN: usize = 20;

/// The values that have been read so far, by key.
#[derive(Clone, Default)]
pub struct Secrets(Arc<Mutex<BTreeMap<String, String>>>);

impl Secrets {
    /// Returns the value and the version of a secret, if it exists.
    pub fn read(&self, api: &Api, key: &str) -> Result<Option<(String, String)>> {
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
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Returns the key of the secret that a value names, if it names one.
pub fn named(value: &Value) -> Option<&str> {
    value.as_str()?.strip_prefix(SECRET_PREFIX)
}

/// Returns the placeholder for the key `last` of the entry at `path`.
pub fn placeholder(path: &[String], last: &str) -> Value {
    format!("{SECRET_PREFIX}{}/{last}", path.join("/")).into()
}

/// Returns whether a URL may hold a password or a key.
pub fn may_hold_key(url: &str) -> bool {
    url.contains(['@', '?']) || url.split('/').skip(3).any(|part| part.len() >= KEY_BYTES_MIN)
}
