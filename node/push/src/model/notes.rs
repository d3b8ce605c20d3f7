//! What a push remembers in the account: which entries a project has pushed, and which migrations have run.
//!
//! Notes decide what `--prune` removes and which token a page gets, so they must be hard to tamper with. They are
//! stored as secrets below [`PREFIX`], because functions are often allowed to write records but seldom secrets. A note
//! never holds the value of a secret or of a variable.

use super::kind::{Kind, Name};
use crate::document::{Map, documents, to_json};
use jiff::Timestamp;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

pub const PREFIX: &str = "commons-project";
/// The size limit of [`Note::declared`]. It is the size limit of a secret, minus room for the note's other fields.
pub const DECLARED_BYTES_MAX: usize = 48 << 10;

/// A type of note.
pub trait Stored: Serialize + DeserializeOwned {
    const FOLDER: &'static str;

    /// Returns what tells the note from the others in its folder.
    fn id(&self) -> impl Serialize;

    fn key(&self) -> String {
        key(Self::FOLDER, &self.id())
    }
}

/// A note with its stored version.
#[derive(Clone, Default)]
pub struct Versioned<T> {
    pub note: T,
    pub version: String,
    /// When the note was last saved, by the cluster's clock.
    pub time: Timestamp,
}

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
    pub declared: Declared,
    /// Extra data that depends on the kind of entry, such as the token of an app's pages.
    pub memo: Memo,
}

documents! {
    /// Besides these, it has any key of an entry that is unreadable or names a secret.
    pub struct Declared {
        /// Where an installation's package came from.
        source: String,
        commit: String,
        /// The names of the variables that its installer sets.
        variables: Vec<String>,
        /// For each secret that it gets from its host, the key inside and the key in the host.
        secrets: Map<String>,
    }

    pub struct Memo {
        /// The token of an app's pages, with its id and scopes, and the nodes that the pages call.
        token: String,
        token_id: String,
        scopes: Vec<String>,
        nodes: Vec<String>,
        copy: ArchiveCopy,
        /// The prefixes of the rules for files that belong to the project.
        prefixes: Vec<String>,
        /// The domains of an app that the project has listed.
        domains: Vec<String>,
        /// Whether a push has stopped the entry, because the project no longer lists it.
        is_stopped: bool,
        /// This is set while a paused job is being replaced, so that the next push pauses it if this one fails.
        paused: bool,
        /// Whether the project has users but no `[sign_in]`, and so leaves the sign-in options as they are.
        is_implied: bool,
    }

    /// The copy of an app's archive that a push keeps for a pull, because `app` cannot return an app's files.
    pub struct ArchiveCopy {
        pieces: usize,
        digest: String,
    }
}

impl Note {
    pub fn is_about(&self, kind: Kind, name: &Name) -> bool {
        self.kind == kind.id() && self.name == *name
    }
}

impl Stored for Note {
    const FOLDER: &'static str = "entries";

    fn id(&self) -> impl Serialize {
        (&self.project, &self.kind, &self.name)
    }
}

/// Says that a rename, a backfill or a migration gave a field to the records of a table. Copies of records from before
/// the note's time may lack the field. Later releases must be able to read it.
#[derive(Serialize, Deserialize)]
pub struct AddedField {
    /// The table, as `DATABASE/TABLE`.
    pub table: String,
    pub field: String,
    /// The other names of a renamed field.
    pub aliases: Vec<String>,
    /// Whether the table's earlier events have got the field too.
    #[serde(default)]
    pub is_in_events: bool,
}

impl Stored for AddedField {
    const FOLDER: &'static str = "fields";

    fn id(&self) -> impl Serialize {
        (&self.table, &self.field)
    }
}

/// Returns the key of the note that names the environment which a project last pushed to the account.
pub fn environment_key(project: &str) -> String {
    key("environments", &project)
}

/// Returns the key of the note in `folder` that `id` identifies.
fn key(folder: &str, id: &impl Serialize) -> String {
    format!("{PREFIX}/{folder}/{}", &digest(to_json(id))[..32])
}

pub fn digest(content: impl AsRef<[u8]>) -> String {
    sdk::hex(&Sha256::digest(content))
}
