//! What a push remembers in the account: which entries a project has pushed, and which migrations have run.
//!
//! Notes decide what `--prune` removes and which token a page gets, so they must be hard to tamper with. They are
//! stored as secrets below [`PREFIX`], because functions are often allowed to write records but seldom secrets. A note
//! never holds the value of a secret or of a variable.

use super::api::Api;
use super::{Object, Result};
use crate::failure::Failure;
use crate::function::text;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

pub const PREFIX: &str = "commons-project";
/// The size limit of [`Note::declared`]. It is the size limit of a secret, minus room for the note's other fields.
pub const DECLARED_BYTES_MAX: usize = 48 << 10;

/// What a push recorded about one entry of `commons.toml`. Later releases must be able to read it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Note {
    pub project: String,
    pub kind: String,
    pub name: Vec<String>,
    /// The digest of the entry with its files and the versions of its secrets.
    pub inputs: String,
    /// The digest of the entry's state in the account after the push. If the state has a different digest now, somebody
    /// else has changed the entry.
    pub seen: String,
    /// Whether a push has applied the entry. It is false if the account already matched the file.
    pub is_applied: bool,
    /// Whether no push has ever created or changed the entry. This happens because a pulled file also lists entries
    /// that programs have created through the API.
    pub is_only_found: bool,
    /// The values from the project file of the keys that the service does not return, and of those that name a secret.
    pub declared: Object,
    /// Extra data that depends on the kind of entry, such as the token of an app's pages.
    pub memo: Object,
}

impl Note {
    pub fn all(api: &Api) -> Result<Vec<Note>> {
        Ok(load(api, "entries")?.into_iter().map(|(note, _)| note).collect())
    }

    fn key(&self) -> String {
        key("entries", &json!([self.project, self.kind, self.name]))
    }

    pub fn save(&self, api: &Api) -> Result<()> {
        api.call("secret.Set", json!({ "key": self.key(), "value": json!(self).to_string() })).map(drop)
    }

    pub fn delete(&self, api: &Api) -> Result<()> {
        api.find("secret.Delete", json!({ "key": self.key() })).map(drop)
    }
}

/// Returns the key of the note in `folder` that `id` identifies.
pub fn key(folder: &str, id: &Value) -> String {
    format!("{PREFIX}/{folder}/{}", &digest(id.to_string())[..32])
}

/// Returns the notes in `folder`, each with its version.
pub fn load<T: DeserializeOwned>(api: &Api, folder: &str) -> Result<Vec<(T, Value)>> {
    let mut notes = vec![];
    for key in api.names("secret.List", json!({ "prefix": format!("{PREFIX}/{folder}/") }), "keys")? {
        let Some(mut found) = api.find("secret.Get", json!({ "key": key }))? else { continue };
        let note = serde_json::from_str(&text(&found, "value"));
        let note = note.map_err(|_| Failure::Run(format!("the secret {key} is not a note that a push has written")))?;
        notes.push((note, found["version"].take()));
    }
    Ok(notes)
}

/// Returns when a note was last saved, by the cluster's clock.
pub fn time(api: &Api, key: &str) -> Result<jiff::Timestamp> {
    let time = text(&api.call("secret.Get", json!({ "key": key }))?, "updated");
    time.parse().map_err(|why| Failure::Run(format!("the secret {key} has no valid time: {why}")))
}

pub fn digest(content: impl AsRef<[u8]>) -> String {
    sdk::hex(&Sha256::digest(content))
}
