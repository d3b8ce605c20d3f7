//! The stored [history](crate::service::database::history) of a table. Its rows lie in the table's section.
//!
//! An id can be deleted and used again, perhaps by another tenant. The entries are therefore kept by *incarnation*: one
//! record from its creation to its deletion.

use super::fields::Data;
use crate::service::record::stored::{self, Record};
use crate::service::table::head::TableState;
use sdk::prelude::*;
use service_event::fields::FieldChange;

/// The id of a record, and the version at which it was created.
pub type Incarnation = (String, i64);
/// The name of a table, and an incarnation in it.
pub type RecordKey = (String, Incarnation);

/// The row exists if the table has or has had a history.
pub static STATE: Row<State> = Row::new("history_state").large();
/// The entries, by their incarnation and the version of their change.
pub static ENTRIES: Table<(Incarnation, i64), Entry> = Table::new("history_entries").large();
/// The incarnation of each entry, by its version.
pub static ORDER: Table<i64, Incarnation> = Table::new("history_order");
/// Like [`ORDER`], for the deletions that have not been undone.
pub static DELETED: Table<i64, Incarnation> = Table::new("history_deleted");
/// The entries that have ended a `cascade` or `unset` reference, by its target, their deletion and their version.
pub static DETACHED: Table<(RecordKey, (String, i64)), Incarnation> = Table::new("history_detached");

/// The most undone deletions through which a record is traced back.
const REVIVALS_MAX: usize = 32;

#[derive(Default, Serialize, Deserialize)]
pub struct State {
    pub keep_secs: u64,
    /// The changes of the table's fields, each with the last version to which it applies.
    pub changes: Vec<(i64, FieldChange)>,
    /// The table's version when a conversion last changed it. A record that was deleted earlier has the old form.
    pub converted: i64,
}

#[derive(Serialize, Deserialize)]
pub struct Entry {
    pub at: Time,
    pub author: Author,
    pub action: Action,
    /// The earlier values of the changed fields or a deleted record, as JSON.
    pub old: String,
    /// The new values of the changed fields or a created record, as JSON.
    pub new: String,
    /// The id of the deletion that has made the change, or empty.
    pub deletion: String,
    /// The targets of the references that the deletion has ended.
    pub parents: Vec<Parent>,
}

#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Author {
    /// The id of the end user who made the change or on whose behalf it was made, or empty.
    pub user: String,
    pub via: Via,
}

#[derive(Clone, Copy, Default, Serialize, Deserialize)]
pub enum Via {
    User,
    #[default]
    Server,
    Migration,
}

#[derive(Clone, Copy, PartialEq, Serialize, Deserialize)]
pub enum Action {
    Create,
    Update,
    Delete,
    /// The record continues the incarnation that was created at this version.
    Undelete(i64),
}

#[derive(Clone, Serialize, Deserialize)]
pub struct Parent {
    pub key: RecordKey,
    pub relation: Relation,
}

#[derive(Clone, Copy, PartialEq, Serialize, Deserialize)]
pub enum Relation {
    /// The parent's deletion would have deleted the record, or has unset the reference.
    Owner,
    /// An owner of an owner whose own history ends earlier. An erasure could not find the entry through that owner.
    Ancestor,
    Other,
}

impl Entry {
    /// Returns the keys of the entry with this version in [`DETACHED`].
    pub fn listings(&self, version: i64) -> impl Iterator<Item = (RecordKey, (String, i64))> {
        self.parents.iter().filter_map(move |Parent { key, relation }| match relation {
            Relation::Owner => Some((key.clone(), (self.deletion.clone(), version))),
            // Without the id of its deletion, no undo finds it here.
            Relation::Ancestor => Some((key.clone(), (String::new(), version))),
            Relation::Other => None,
        })
    }
}

impl Action {
    pub fn name(self) -> &'static str {
        match self {
            Action::Create => "create",
            Action::Update => "update",
            Action::Delete => "delete",
            Action::Undelete(_) => "undelete",
        }
    }
}

impl State {
    /// Parses the `old` or `new` of the entry with this version, and gives its fields their current names.
    pub fn fields(&self, entry: &Entry, version: i64, json: &str) -> Result<Data> {
        let mut data = stored::object(json)?;
        let is_whole = entry.action != Action::Update && !data.is_empty();
        for (_, change) in self.changes.iter().filter(|(last, _)| version <= *last) {
            if is_whole || matches!(change, FieldChange::Rename { .. } | FieldChange::Drop(_)) {
                change.apply(&mut data);
            }
        }
        Ok(data)
    }
}

pub fn key_of(table: &str, record: &Record) -> RecordKey {
    (table.into(), (record.id.clone(), record.created))
}

/// Returns the latest entry of an id, or of one of its incarnations.
pub fn latest(section: &impl Read, of: &impl sdk::TableKey) -> Result<Option<((Incarnation, i64), Entry)>> {
    section.scan(&ENTRIES).only(of).backwards().first()
}

/// Returns whether the incarnation `later` is the one that was created at `earlier`, or has brought it back.
pub fn continues(section: &impl Read, later: &Incarnation, earlier: i64) -> Result<bool> {
    let (id, mut created) = later.clone();
    for _ in 0..REVIVALS_MAX {
        if created <= earlier {
            break;
        }
        match section.get_at(&ENTRIES, &((id.clone(), created), created))?.map(|entry| entry.action) {
            Some(Action::Undelete(revived)) => created = revived,
            _ => break,
        }
    }
    Ok(created == earlier)
}

/// Takes an entry out of the lists of deletions, because it is being undone or removed.
pub fn unlist(section: &mut Tx, version: i64, entry: &Entry) -> Result<()> {
    if entry.action == Action::Delete {
        section.delete_at(&DELETED, &version)?;
    }
    entry.listings(version).try_for_each(|key| section.delete_at(&DETACHED, &key))
}

/// Records that the fields of the table in this section have changed after the version `last`.
pub fn note_changes(section: &mut Tx, last: i64, changes: &[FieldChange]) -> Result<()> {
    let Some(mut state) = section.get(&STATE)? else { return Ok(()) };
    state.changes.extend(changes.iter().map(|change| (last, change.clone())));
    section.put(&STATE, &state)
}

/// Records that a conversion is changing the table in this section.
pub fn note_conversion(section: &mut Tx) -> Result<()> {
    let Some(state) = section.get(&STATE)? else { return Ok(()) };
    section.put(&STATE, &State { converted: TableState::load(section)?.head.version, ..state })
}
