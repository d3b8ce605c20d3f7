//! The large [cascades](crate::service::database::deletion::cascade) that are running, and the marks that keep other writes out of them.
//!
//! A record belongs to a cascade if it is marked, or has a `cascade` reference to a marked record. The records of a
//! table to which nothing refers therefore need no marks.

use super::fields::Data;
use super::references;
use crate::api::inner::*;
use crate::api::*;
use crate::service::database::schema::{OnDelete, Reference, Schema, TableSchema};
use crate::service::query::related::Related;
use crate::service::query::{Comparison, Query, Test};
pub use crate::service::record::mark::{MARKS, Pass};
use crate::service::table::part;
use sdk::prelude::*;
use serde_json::Value;
use service_support_query::syntax::Expr;
use std::sync::Arc;
use std::time::Duration;

/// The running cascades. The row is absent if there are none.
pub static CASCADES: Row<Vec<Cascade>> = Row::new("cascades").large();
/// The user on whose behalf a running cascade or `DeleteWhere` was requested, by its id.
pub static ON_BEHALF_OF: Table<String, String> = Table::new("deletions_on_behalf_of");
/// The first version of each record that a cascade removes before one that refers to it, as it must within a cycle. The key
/// is that of its mark.
pub static REMOVED_EARLY: Table<(String, String), i64> = Table::new("cascade_removed_early");

/// The pause between the steps of a deletion, in which the shard serves other calls.
pub const STEP_PAUSE: Duration = Duration::from_millis(2);
/// The most cascades that calls of `Delete` run at once. Every write to the database is tested against each.
const RUNNING_MAX: usize = 32;

#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Cascade {
    /// A cascade that is part of a `DeleteWhere` has the id of that deletion.
    pub id: String,
    pub is_part_of_query: bool,
    /// The table and the id of the record whose deletion was requested.
    pub table: String,
    pub root: String,
    /// The id of the end user who requested it, or empty.
    pub user: String,
    pub pass: Pass,
    /// The height of the stored stack. It is 0 before a pass begins.
    pub depth: i64,
    /// The number of writes that may have moved a record within an index that the cascade is reading.
    pub moves: u64,
}

impl Cascade {
    pub fn mark_of(&self, rows: &impl Read, table: &str, id: &str) -> Result<Option<Pass>> {
        rows.read_section(table).get_at(&MARKS, &(self.id.clone(), id.into()))
    }

    pub fn mark(&self, tx: &mut Tx, table: &str, id: &str) -> Result<()> {
        tx.section(table).put_at(&MARKS, &(self.id.clone(), id.into()), &self.pass)
    }

    /// Notes that a record will be removed before one that refers to it.
    pub fn remove_early(&self, tx: &mut Tx, table: &str, id: &str) -> Result<()> {
        let Some(created) = part::created(&tx.read_section(table), id)? else { return Ok(()) };
        tx.section(table).put_at(&REMOVED_EARLY, &(self.id.clone(), id.into()), &created)
    }

    /// Returns the fields of a record that refer to a marked record with this action.
    pub fn references<'a>(
        &self,
        rows: &impl Read,
        table: &'a TableSchema,
        data: &Data,
        action: OnDelete,
    ) -> Result<Vec<&'a str>> {
        let mut found = vec![];
        for (field, to) in table.references.iter().filter(|(_, to)| to.on_delete == action) {
            if let Some(id) = data.get(field).and_then(Value::as_str).filter(|id| id.len() <= ID_BYTES_MAX)
                && self.mark_of(rows, &to.table, id)?.is_some()
            {
                found.push(field.as_str());
            }
        }
        Ok(found)
    }

    pub fn includes(&self, rows: &impl Read, table: &TableSchema, id: &str, data: &Data) -> Result<bool> {
        Ok(self.mark_of(rows, &table.name, id)?.is_some()
            || !self.references(rows, table, data, OnDelete::Cascade)?.is_empty())
    }

    /// Returns the condition for the records of `table` that the cascade does not include.
    pub fn spared(&self, table: &TableSchema) -> Query {
        let unmarked = |field: &str, table: &str| {
            let test = Test::Related(Arc::new(Related::Unmarked { cascade: self.id.clone(), table: table.into() }));
            Expr::Is(Comparison { field: field.into(), test, is_strict: true })
        };
        let parents = table.references.values().filter(|to| to.on_delete == OnDelete::Cascade);
        Expr::All(parents.map(|to| unmarked(&to.path, &to.table)).chain([unmarked("id", &table.name)]).collect())
    }

    /// Stores a new cascade. It is refused at once if a record that it cannot include protects its root.
    pub fn begin(&self, tx: &mut Tx, schema: &Schema) -> Result<()> {
        references::check_unprotected(tx, schema, &self.table, &self.root)?;
        self.mark(tx, &self.table, &self.root)?;
        self.save(tx)
    }

    pub fn save(&self, tx: &mut Tx) -> Result<()> {
        let mut all = running(tx)?;
        match all.iter_mut().find(|other| other.id == self.id) {
            Some(stored) => stored.clone_from(self),
            None => all.push(self.clone()),
        }
        tx.put(&CASCADES, &all)
    }

    /// Removes the cascade and its marks.
    pub fn forget(&self, tx: &mut Tx, schema: &Schema) -> Result<()> {
        // All cascades have ids of the same length, so no other one lies in this range.
        let (from, to) = ((self.id.clone(), String::new()), (format!("{}!", self.id), String::new()));
        for table in references::reach(schema, &self.table) {
            let mut section = tx.section(table);
            section.delete_range(&MARKS, &from, &to);
            if section.scan(&REMOVED_EARLY).from(&from).before(&to).first()?.is_some() {
                section.delete_range(&REMOVED_EARLY, &from, &to);
            }
        }
        let mut all = running(tx)?;
        all.retain(|other| other.id != self.id);
        if all.is_empty() { tx.delete(&CASCADES) } else { tx.put(&CASCADES, &all) }
    }
}

pub fn running(rows: &impl Read) -> Result<Vec<Cascade>> {
    rows.get_or_default(&CASCADES)
}

/// Returns the first version of the target of a reference, even if a running cascade has removed it already.
pub fn created_of(rows: &impl Read, to: &Reference, id: &str) -> Result<Option<i64>> {
    let mut created = references::created_of(rows, to, id)?;
    if created.is_none() && id.len() <= ID_BYTES_MAX {
        for cascade in running(rows)? {
            created = created.or(rows.read_section(&to.table).get_at(&REMOVED_EARLY, &(cascade.id, id.into()))?);
        }
    }
    Ok(created)
}

/// Returns the cascades that can reach `table` and have begun to remove records.
pub fn removing(rows: &impl Read, schema: &Schema, table: &str) -> Result<Vec<Cascade>> {
    let mut all = running(&rows.read_section(""))?;
    all.retain(|cascade| cascade.pass == Pass::Remove && references::reach(schema, &cascade.table).contains(table));
    Ok(all)
}

pub fn store_on_behalf_of(tx: &mut Tx, id: &str, user: &str) -> Result<()> {
    if user.is_empty() { Ok(()) } else { tx.put_at(&ON_BEHALF_OF, &id.to_string(), &user.to_string()) }
}

pub fn on_behalf_of(rows: &impl Read, id: &str) -> Result<String> {
    Ok(rows.get_at(&ON_BEHALF_OF, &id.to_string())?.unwrap_or_default())
}

pub fn timer(id: &str) -> String {
    format!("deletion {id}")
}

/// Sets the timer for the next step of a deletion.
pub fn continue_after(tx: &mut Tx, id: &str, pause: Duration) -> Result<()> {
    let next = DeleteMoreRequest { database: tx.key().trim_end_matches('/').into(), id: id.into() };
    tx.set_timer(&timer(id), tx.now().plus(pause), next)
}

/// Sets the timer of each cascade that has none.
pub fn resume(tx: &mut Tx) -> Result<()> {
    for Cascade { id, .. } in running(tx)? {
        if tx.timer(&timer(&id))?.is_none() {
            continue_after(tx, &id, STEP_PAUSE)?;
        }
    }
    Ok(())
}

/// Begins the cascade of a `Delete`, unless another call has begun it, and returns its id.
pub fn begin_or_join(
    tx: &mut Tx,
    schema: &Schema,
    table: &str,
    root: &str,
    user: &str,
    on_behalf_of: &str,
) -> Result<String> {
    let mut others = running(tx)?;
    others.retain(|other| !other.is_part_of_query);
    let id = match others.iter().find(|other| other.table == table && other.root == root) {
        Some(same) => same.id.clone(),
        None if others.len() >= RUNNING_MAX => {
            return Err(FULL.because(format!("a database runs at most {RUNNING_MAX} large cascades at once")));
        }
        None => {
            let (table, root, user) = (table.into(), root.into(), user.into());
            let cascade = Cascade { id: tx.new_id(), table, root, user, ..Default::default() };
            cascade.begin(tx, schema)?;
            store_on_behalf_of(tx, &cascade.id, on_behalf_of)?;
            cascade.id
        }
    };
    resume(tx).map(|()| id)
}

/// Refuses a write that changes a record of a cascade, adds a reference to one, or keeps a reference from being unset.
pub fn check_write(tx: &Tx, table: &TableSchema, id: &str, old: Option<&Data>, new: &Data) -> Result<()> {
    let nothing = Data::new();
    let old = old.unwrap_or(&nothing);
    for cascade in running(tx)? {
        if cascade.includes(tx, table, id, old)? {
            return Err(MISSING_REFERENCE.because("the record, or one from which it cascades, is being deleted"));
        }
        for action in [OnDelete::Cascade, OnDelete::Restrict, OnDelete::Unset] {
            let fields = cascade.references(tx, table, new, action)?;
            if let Some(field) = fields.iter().find(|field| old.get(**field) != new.get(**field)) {
                return Err(MISSING_REFERENCE.because(format!("{field}: the record with this id is being deleted")));
            }
            if action == OnDelete::Unset && !fields.is_empty() {
                references::without(table, id, new, &fields, tx.now())?;
            }
        }
    }
    Ok(())
}

/// Tells the cascades that still have to find an updated record that it may have moved within a compound index.
pub fn note_update(tx: &mut Tx, table: &TableSchema, new: &Data) -> Result<()> {
    if table.references.is_empty() {
        return Ok(());
    }
    for mut cascade in running(tx)? {
        let refers = |action| cascade.references(tx, table, new, action).map(|fields| !fields.is_empty());
        // Earlier passes only test whether a reference can be unset, which `check_write` has done.
        let is_to_be_unset = cascade.pass == Pass::Remove && refers(OnDelete::Unset)?;
        if is_to_be_unset || refers(OnDelete::Cascade)? || refers(OnDelete::Restrict)? {
            cascade.moves += 1;
            cascade.save(tx)?;
        }
    }
    Ok(())
}

/// Refuses a schema that changes the references which a running cascade follows. Tables may be dropped.
pub fn check_schema(tx: &Tx, old: &Schema, new: &Schema) -> Result<()> {
    let kept = new.names();
    let actions = |schema: &Schema, table: &str| -> Vec<(String, String, OnDelete)> {
        let referrers = schema.referrers(table).into_iter().filter(|(child, ..)| kept.contains(&*child.name));
        referrers.map(|(child, field, to)| (child.name.clone(), field.into(), to.on_delete)).collect()
    };
    for cascade in running(tx)? {
        for table in references::reach(old, &cascade.table) {
            if new.source.left_out.contains(table) || actions(old, table) != actions(new, table) {
                return Err(TABLE_IN_USE.because(format!(
                    "a deletion is following the references to table {table}: send the schema again when it is done"
                )));
            }
        }
    }
    Ok(())
}
