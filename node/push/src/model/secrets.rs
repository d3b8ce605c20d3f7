//! The secrets that a project file names as `secret:KEY`.
//!
//! A value that `commons pull` must not write is replaced by a *placeholder*, a reference to a secret that need not
//! exist. Pushing it to the same account keeps the value. Any other account needs that secret.

use super::kind::Kind;
use super::live::Live;
use super::notes::Note;
use crate::document::{Document, Object};
use guest::settings::SECRET_PREFIX;
use serde::Deserialize;
use serde_json::Value;
use std::collections::BTreeMap;

/// Shorter secrets are not redacted from messages, because they would match ordinary words.
const HIDDEN_BYTES_MIN: usize = 4;
/// A part of a URL's path that is this long may be a key, as in Slack's webhooks.
const KEY_BYTES_MIN: usize = 20;

/// A secret as the account has it.
#[derive(Clone, Default, Deserialize)]
#[serde(default)]
pub struct Secret {
    pub value: String,
    pub version: String,
    pub updated: String,
}

/// The values that a plan has used, by key.
#[derive(Clone, Default)]
pub struct Secrets(pub BTreeMap<String, String>);

impl Secrets {
    /// Replaces each secret in a message by its name, because a service's error may quote a field.
    pub fn hide(&self, message: &str) -> String {
        let long = self.0.iter().filter(|(_, value)| value.len() >= HIDDEN_BYTES_MIN);
        long.fold(message.into(), |message: String, (key, value)| {
            let (name, quoted) = (format!("{SECRET_PREFIX}{key}"), format!("{value:?}"));
            message.replace(&quoted, value).replace(value, &name)
        })
    }
}

/// Returns the key of the secret that a value names, if it names one.
pub fn named(value: &Value) -> Option<&str> {
    value.as_str()?.strip_prefix(SECRET_PREFIX)
}

/// Returns the keys of all secrets that a table names, at any depth.
pub fn all_named(table: &Object) -> Vec<String> {
    table
        .values()
        .flat_map(|value| value.as_object().map_or_else(|| Vec::from_iter(named(value).map(String::from)), all_named))
        .collect()
}

/// Returns the keys of the secrets that the private keys of an entry name.
pub fn used_by(kind: Kind, mut keys: Object) -> Vec<String> {
    keys.retain(|key, _| kind.is_private(key));
    all_named(&keys)
}

/// Returns the placeholder for the key `last` of the entry at `path`.
pub fn placeholder(path: &[String], last: &str) -> Value {
    format!("{SECRET_PREFIX}{}/{last}", path.join("/")).into()
}

/// Returns whether a URL may hold a password or a key.
fn may_hold_key(url: &str) -> bool {
    url.contains(['@', '?']) || url.split('/').skip(3).any(|part| part.len() >= KEY_BYTES_MIN)
}

/// Adds the keys that the service does not return but a push has recorded in `note`, and replaces the values that may
/// be secret by placeholders. Returns the keys that got a placeholder.
pub fn hide(kind: Kind, path: &[String], value: &mut Object, live: &Live, note: Option<&Note>) -> Vec<String> {
    // Values that a push has set came from a project file, so it is safe to write them to a project file again.
    let is_pushed = note.is_some_and(|note| live.is_seen_in(note) && note.is_applied);
    let declared = note.map(|note| note.declared.to_object()).unwrap_or_default();
    let mut hidden = vec![];
    for (key, own) in value.iter_mut().filter(|(key, _)| kind.is_private(key)) {
        let leaves: Vec<(&String, &mut Value)> = match own {
            Value::Object(env) => env.iter_mut().collect(),
            url => vec![(key, url)],
        };
        for (last, leaf) in leaves.into_iter().filter(|(_, leaf)| named(leaf).is_none()) {
            let is_suspect = key == "env" || may_hold_key(leaf.as_str().unwrap_or_default());
            if let Some(reference) =
                declared.get(key).and_then(|all| if all.is_object() { all.get(last) } else { Some(all) })
            {
                *leaf = reference.clone();
            } else if is_suspect && !is_pushed {
                *leaf = placeholder(path, last);
                hidden.push(last.clone());
            }
        }
    }
    if note.is_some_and(|note| live.is_seen_in(note)) {
        value.extend(declared.into_iter().filter(|(key, _)| kind.unreadable().contains(&key.as_str())));
    }
    for key in &live.hidden {
        value.entry(*key).or_insert_with(|| {
            hidden.push(key.to_string());
            placeholder(path, key)
        });
    }
    hidden
}
