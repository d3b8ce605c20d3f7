//! Remembers to which records a deleted record belonged, while a topic or a watcher may have a copy of it or of one that
//! belonged to it. An erasure finds those copies through these rows, unless a history has the deletion.

use crate::service::database::events;
use crate::service::database::integrity::history_rows::{
    self, Action, DELETED, Incarnation, Parent, RecordKey, Relation,
};
use crate::service::database::integrity::references::{self, Plan};
use crate::service::database::schema::{OnDelete, Schema, TableSchema};
use crate::service::record::stored;
use crate::service::table::history as watched;
use sdk::prelude::*;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::time::Duration;

/// The deleted records of the table in this section, by their owner and the version of their deletion.
pub static BY_FORMER_OWNER: Table<(RecordKey, i64), Incarnation> = Table::new("former_owners").expiring_with_grace();

/// An event, its dead letter and the copy in the topic of dead letters are gone after this time.
const EVENTS_LAST: Duration = Duration::from_secs(45 * 86_400);

/// The owners of one deleted record, and until when they are needed.
pub struct Owners {
    parents: Vec<Parent>,
    until: Time,
}

impl Owners {
    /// Returns the owners of each record that a plan deletes, if they are needed. Call this before anything is removed.
    pub fn of_plan(tx: &Tx, schema: &Schema, plan: &Plan) -> Result<Vec<Option<Owners>>> {
        let (mut lifetimes, mut all) = (BTreeMap::new(), vec![]);
        for (table, record) in &plan.deleted {
            let lifetime = match lifetimes.entry(&table.name) {
                Entry::Occupied(known) => *known.get(),
                Entry::Vacant(_) if table.history.is_some() || !has_owners(table) => None,
                Entry::Vacant(unknown) => *unknown.insert(lifetime_of_copies(tx, schema, &table.name)?),
            };
            all.push(match lifetime {
                Some(lifetime) => {
                    let parents = super::parents(tx, schema, table, (&stored::object(&record.json)?, None))?;
                    Some(Owners { parents, until: tx.now().plus(lifetime) })
                }
                None => None,
            });
        }
        Ok(all)
    }

    pub fn store(self, section: &mut Tx, incarnation: &Incarnation, version: i64) -> Result<()> {
        let mut owners = self.parents.into_iter().filter(|parent| parent.relation == Relation::Owner);
        owners.try_for_each(|owner| {
            section.put_at_until(&BY_FORMER_OWNER, &(owner.key, version), incarnation, self.until)
        })
    }
}

/// Keeps what an erasure needs of an entry that expires from a history: the owners of a deleted record, or the incarnation
/// that an undone deletion has brought back. That incarnation counts as belonging to the new one.
pub fn outlast(
    tx: &mut Tx,
    schema: &Schema,
    table: &str,
    (incarnation, version): &(Incarnation, i64),
    entry: &history_rows::Entry,
) -> Result<()> {
    let (parents, owned) = match entry.action {
        Action::Delete if tx.read_section(table).get_at(&DELETED, version)?.is_some() => {
            (entry.parents.clone(), incarnation.clone())
        }
        Action::Undelete(revived) => {
            let successor = Parent { key: (table.into(), incarnation.clone()), relation: Relation::Owner };
            (vec![successor], (incarnation.0.clone(), revived))
        }
        _ => return Ok(()),
    };
    let until = lifetime_of_copies(tx, schema, table)?.map(|lifetime| entry.at.plus(lifetime));
    match until.filter(|until| *until > tx.now()) {
        Some(until) => Owners { parents, until }.store(&mut tx.section(table), &owned, *version),
        None => Ok(()),
    }
}

/// Erases the events of a table that is being dropped, if the erasure of an owner or a user would have had to find them.
pub fn erase_events(tx: &mut Tx, schema: &Schema, table: &str) -> Result<()> {
    let is_owned = schema.tables.get(table).is_some_and(|table| has_owners(table) || table.ids_are_users);
    if is_owned { events::erase_all(tx, schema, table) } else { Ok(()) }
}

/// Returns whether the records of a table are deleted, and erased, with other records.
pub fn has_owners(table: &TableSchema) -> bool {
    table.references.values().any(|to| to.on_delete == OnDelete::Cascade)
}

/// Returns for how long copies of a deleted record of this table, or of the records that belonged to it, can be read.
fn lifetime_of_copies(rows: &impl Read, schema: &Schema, table: &str) -> Result<Option<Duration>> {
    let mut lifetime = None;
    for name in references::reach(schema, table) {
        if !events::topics(rows, schema, name).is_empty() {
            return Ok(Some(EVENTS_LAST));
        }
        if lifetime.is_none() && watched::may_have_records(&rows.read_section(name))? {
            lifetime = Some(watched::KEPT_FOR);
        }
    }
    Ok(lifetime)
}

/// A deleted record that belonged to an erased one.
pub struct Child<'a> {
    pub table: &'a str,
    /// Its key in [`BY_FORMER_OWNER`].
    pub row: (RecordKey, i64),
    pub incarnation: Incarnation,
}

/// Finds a deleted record that belonged to an incarnation of an id, from the version `first` to that in the key.
pub fn find_child<'a>(
    rows: &impl Read,
    schema: &'a Schema,
    ((table, (id, last)), first): (&RecordKey, i64),
) -> Result<Option<Child<'a>>> {
    let bound = |created: i64| ((table.clone(), (id.clone(), created)), 0);
    // The reference may have been changed or removed since, so any table can have such a record.
    for child in schema.names() {
        let section = rows.read_section(child);
        if let Some((row, incarnation)) =
            section.scan(&BY_FORMER_OWNER).from(&bound(first)).before(&bound(last + 1)).first()?
        {
            return Ok(Some(Child { table: child, row, incarnation }));
        }
    }
    Ok(None)
}
