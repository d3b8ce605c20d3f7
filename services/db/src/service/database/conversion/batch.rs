//! Writes converted records in the commit that moves their conversion's cursor.

use super::state::{self, Conversion, QUEUE, has_value};
use super::{guard, migrations};
use crate::api::*;
use crate::service::database::files;
use crate::service::database::integrity::fields::Data;
use crate::service::database::integrity::{
    deletion_rows, fields, history_rows, marks, numbers, references, same, tombstones,
};
use crate::service::database::limits::{READ_BUDGET, explained};
use crate::service::database::schema::{Schema, TableSchema, catalog};
use crate::service::database::vectors::vector_records;
use crate::service::index::{definition, unique};
use crate::service::record::stored::{self, Record};
use crate::service::table::head::{CHANGES_KEPT, TableState};
use crate::service::table::history::{self, Recorder};
use crate::service::table::part;
use crate::service::write::validation;
use sdk::prelude::*;
use serde_json::Value;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use wire::exact;

/// A batch ends once it may have written this much, which leaves room in the command for one more record.
const BATCH_BYTES: usize = 2 << 20;
/// An upper estimate of what a record's keys and its entries in the change log and the queues take.
const OVERHEAD_BYTES: usize = 1 << 10;

/// Stores results for the conversion `running[at]`, and returns how many of them it has dealt with.
pub fn store<'a>(
    tx: &mut Tx,
    schema: &'a Schema,
    table: &'a TableSchema,
    running: &mut [Conversion],
    at: usize,
    results: Vec<ConvertedRecord>,
) -> Result<i32> {
    if must_wait(tx, table, running, at)? {
        return Ok(0);
    }
    let (own, later) = running.split_at_mut(at + 1);
    let (defaults, filled) = (fields::defaults(table), own[at].filled(table));
    let writer = Writer { schema, tables: BTreeMap::new(), bytes: 0 };
    let mut batch =
        Batch { schema, table, conversion: &mut own[at], later, defaults, filled, changed: BTreeSet::new(), writer };
    let taken = batch.run(tx, results)?;
    batch.finish(tx).map(|()| taken)
}

/// A cascade relies on references that stay as they are, and the query of a deletion was written for the old values.
/// Earlier conversions need the old values too.
fn must_wait(tx: &Tx, table: &TableSchema, running: &[Conversion], at: usize) -> Result<bool> {
    let is_deleting = deletion_rows::statuses(tx)?.iter().any(|it| !it.done && it.table == table.name);
    let is_early = || state::are_complete(&tx.read_section(&table.name), &running[..at]).map(|is| !is);
    Ok(!marks::running(tx)?.is_empty() || (running[at].holds() && (is_deleting || is_early()?)))
}

struct Batch<'a, 'b> {
    schema: &'a Schema,
    table: &'a TableSchema,
    conversion: &'b mut Conversion,
    later: &'b [Conversion],
    defaults: Data,
    filled: BTreeSet<String>,
    /// The fields that have been changed in place.
    changed: BTreeSet<String>,
    writer: Writer<'a>,
}

impl<'a> Batch<'a, '_> {
    fn run(&mut self, tx: &mut Tx, results: Vec<ConvertedRecord>) -> Result<i32> {
        let (mut ahead, mut taken, count) = (VecDeque::new(), 0, results.len());
        for result in results {
            if self.writer.bytes >= BATCH_BYTES {
                break;
            }
            if self.conversion.is_scanned() {
                self.take_queued(tx, result)?;
            } else {
                if ahead.is_empty() {
                    ahead = super::unconverted(&tx.read_section(&self.table.name), self.conversion, 0, count)?.into();
                }
                // A result that lies before the next record is a repetition, or its record has been deleted.
                if let Some(record) = ahead.front().filter(|next| next.created <= result.position) {
                    let is_outdated = self.conversion.holds() && record.version != result.version;
                    if record.created < result.position || is_outdated {
                        break;
                    }
                    self.apply(tx, record, result)?;
                    (self.conversion.cursor, self.conversion.passed) = (record.created, self.conversion.passed + 1);
                    ahead.pop_front();
                }
            }
            taken += 1;
        }
        if super::unconverted(&tx.read_section(&self.table.name), self.conversion, 0, 1)?.is_empty() {
            self.conversion.cursor = self.conversion.until;
        }
        Ok(taken)
    }

    /// An outdated result is stored too, so that a record which is written all the time has a value. It stays queued.
    fn take_queued(&mut self, tx: &mut Tx, mut result: ConvertedRecord) -> Result<()> {
        let (name, key) = (&self.table.name, (self.conversion.number, result.position));
        let Some(queued) = tx.read_section(name).get_at(&QUEUE, &key)? else { return Ok(()) };
        if result.version >= queued {
            tx.section(name).delete_at(&QUEUE, &key)?;
        } else if self.conversion.is_reopened {
            // Somebody may have set the fields since the record was read.
            result.keep.extend(self.filled.iter().cloned());
        }
        let record = super::record_at(&tx.read_section(name), result.position)?;
        self.apply(tx, &record, result)
    }

    fn apply(&mut self, tx: &mut Tx, record: &Record, mut result: ConvertedRecord) -> Result<()> {
        let old = stored::object(&record.json)?;
        let applied = resolve(self.table, &mut result).and_then(|()| check_fields(&result.set.0)).and_then(|()| {
            match self.conversion.holds() {
                true => self.change(tx, record, &old, result),
                false => self.fill(tx, record, &old, result),
            }
        });
        applied.map_err(|error| Error { detail: format!("record {}: {}", record.id, error.detail), ..error })
    }

    fn change(&mut self, tx: &mut Tx, record: &Record, old: &Data, result: ConvertedRecord) -> Result<()> {
        self.changed.extend(result.set.0.keys().chain(&result.unset).cloned());
        for put in result.puts {
            self.put(tx, put)?;
        }
        let mut new = old.clone();
        new.retain(|name, _| !result.unset.contains(name));
        new.extend(result.set.0);
        self.writer.write(tx, self.table, &record.id, Some((record, old)), new).map(drop)
    }

    fn put(&mut self, tx: &mut Tx, SplitRecord { table, mut record }: SplitRecord) -> Result<()> {
        let table: &'a TableSchema = catalog::defined(tx, self.schema, &table)?;
        if table.name == self.table.name {
            return Err(BAD_TABLE.because("put: must name another table than the one that is converted"));
        }
        let mut id = String::new();
        table.ids_as_text(&mut record.0);
        validation::complete_id(Op::Upsert, &record.0, &mut id)?;
        record.0.shift_remove("id");
        check_fields(&record.0)?;
        let mut given = ConvertedRecord::default().set(record);
        resolve(table, &mut given)?;
        let held = part::record(&tx.read_section(&table.name), &id)?;
        let old = held.as_ref().map(|held| stored::object(&held.json)).transpose()?;
        let write = Write::default().record(given.set);
        let mut new = fields::requested(table, old.as_ref(), &write)?;
        if held.is_none() {
            fields::stamp(table, None, &write.record.0, &mut new, None, tx.now());
            numbers::assign(tx, table, &mut new)?;
            tombstones::claim(tx, self.schema, &table.name, &id, None, false)?;
        }
        self.writer.write(tx, table, &id, held.as_ref().zip(old.as_ref()), new).map(drop)
    }

    fn fill(&mut self, tx: &mut Tx, record: &Record, old: &Data, mut result: ConvertedRecord) -> Result<()> {
        let other = result.set.0.keys().chain(&result.unset).find(|name| !self.filled.contains(*name));
        if let Some(name) = other.or(result.puts.first().map(|put| &put.table)) {
            return Err(BAD_RECORD.because(format!("{name}: is not among the fields that the conversion fills")));
        }
        let (table, position, is_first_visit) = (self.table, record.created, !self.conversion.is_scanned());
        let had_value = |name: &str| has_value(old, &self.defaults, name);
        let is_set = |name: &str| is_first_visit && had_value(name);
        let kept = self.conversion.keep(&mut tx.section(&table.name), table, position, is_set)?;
        let mut new = old.clone();
        for name in self.filled.difference(&kept).filter(|name| !(result.keep.contains(name) && had_value(name))) {
            match result.set.0.shift_remove(name) {
                Some(value) => new.insert(name.clone(), value),
                None if had_value(name) => new.shift_remove(name),
                None => None,
            };
        }
        let version = self.writer.write(tx, table, &record.id, Some((record, old)), new.clone())?;
        let mut section = tx.section(&table.name);
        let key = (self.conversion.number, position);
        for name in self.filled.iter().filter(|name| had_value(name) && old.get(*name) != new.get(*name)) {
            let mut replaced = section.get_at(&state::REPLACED, &key)?.unwrap_or_default();
            replaced.truncate(state::REPLACED_MAX - 1);
            replaced.push(state::digest(name, &old[name]));
            section.put_at(&state::REPLACED, &key, &replaced)?;
        }
        if self.conversion.is_reopened && new != *old {
            section.delete_at(&state::EARLIER, &key)?;
        }
        for later in self.later {
            later.keep(&mut section, table, position, |name| old.get(name) != new.get(name))?;
        }
        // A conversion that holds the table waits for this one, and then scans every record.
        match self.later.first().filter(|next| !next.holds()) {
            Some(next) => section.put_at(&QUEUE, &(next.number, position), &version),
            None => Ok(()),
        }
    }

    fn finish(self, tx: &mut Tx) -> Result<()> {
        self.conversion.has_changed |= !self.writer.tables.is_empty();
        // A rule may use an earlier name of a field.
        let mut changed: Data = self.changed.into_iter().map(|name| (name, Value::Null)).collect();
        self.table.declared.add_old_names(&mut changed);
        self.conversion
            .fields_of_rules
            .extend(changed.keys().filter(|it| guard::is_mentioned(self.schema, it)).cloned());
        for (name, Target { state, recorder, unwritten_since, .. }) in self.writer.tables {
            let mut section = tx.section(name);
            recorder.map_or(Ok(()), |recorder| recorder.finish(&mut section))?;
            migrations::set_unwritten_since(&mut section, &state, unwritten_since)?;
            state.save(&mut section)?;
        }
        history_rows::note_conversion(&mut tx.section(&self.table.name))
    }
}

fn check_fields(given: &Data) -> Result<()> {
    match ["id", "_id", "_expand"].into_iter().find(|name| given.contains_key(*name)) {
        Some(name) => Err(BAD_ID.because(format!("{name}: a conversion cannot set this field"))),
        None => validation::check_depth(given),
    }
}

/// Replaces the earlier names of fields in a result, and leaves out the dropped ones.
pub fn resolve(table: &TableSchema, result: &mut ConvertedRecord) -> Result<()> {
    if let Some(name) = result.set.0.keys().chain(&result.unset).find(|name| table.is_vector(name)) {
        return Err(BAD_RECORD.because(format!("{name}: a conversion cannot change a vector. Write it with Update")));
    }
    // The function sees a renamed field under both names, so removing only the earlier one may mean a rename.
    for old in &result.unset {
        let new = table.declared.current(old);
        if !result.unset.iter().any(|name| name == new) && !table.declared.is_dropped(old) {
            return Err(BAD_RECORD.because(format!(
                "{old}: was renamed to {new}, so removing it could delete the value of {new}. To keep that, do not \
                 remove {old}. To delete it, remove {new}"
            )));
        }
    }
    result.set.0 = std::mem::take(&mut result.set.0)
        .into_iter()
        .map(|(name, it)| (table.declared.current(&name).to_string(), it))
        .collect();
    result.set.0.retain(|name, _| !table.declared.dropped.contains(name));
    table.ids_as_text(&mut result.set.0);
    result.keep = result.keep.iter().map(|name| table.declared.current(name).to_string()).collect();
    result.unset = result.unset.iter().map(|name| table.declared.current(name).to_string()).collect();
    Ok(())
}

/// Writes records with their index entries and the change log, but without events or entries in their history.
struct Writer<'a> {
    schema: &'a Schema,
    tables: BTreeMap<&'a str, Target>,
    bytes: usize,
}

struct Target {
    state: TableState,
    recorder: Option<Recorder>,
    /// The most bytes of index entries that replacing one record deletes and writes.
    entries_bytes: usize,
    unwritten_since: Option<Time>,
}

impl Target {
    fn load(section: &Tx) -> Result<Target> {
        let state = TableState::load(section)?;
        // The watchers of a large table fall behind the change log and read their records again, whatever is kept.
        let recorder = Recorder::if_wanted(section)?.filter(|_| state.head.count <= CHANGES_KEPT.get());
        let entries_bytes = state.own.indexes.iter().map(|index| 2 * definition::entries_bytes_max(&index.field)).sum();
        let unwritten_since = migrations::unwritten_since(section, &state)?;
        Ok(Target { state, recorder, entries_bytes, unwritten_since })
    }
}

impl<'a> Writer<'a> {
    /// Stores a record unless it is unchanged, and returns its version.
    fn write(
        &mut self,
        tx: &mut Tx,
        table: &'a TableSchema,
        id: &str,
        old: Option<(&Record, &Data)>,
        mut new: Data,
    ) -> Result<i64> {
        let (held, old) = old.unzip();
        let added = files::values::admit(tx, table, old, &mut new, &mut |_, _, _| Ok(true))?;
        let new = &new;
        if let Some(record) = held.filter(|_| old == Some(new)) {
            return Ok(record.version);
        }
        if let Some(problem) = references::dangling(tx, table, old, new)? {
            return Err(MISSING_REFERENCE.because(problem));
        }
        let json = exact::print(serde_json::to_string(new).map_err(|why| BAD_RECORD.because(why.to_string()))?);
        if !json.starts_with('{') || json.len() > RECORD_BYTES_MAX {
            return Err(BAD_RECORD.because(format!("must be an object of at most {RECORD_BYTES_MAX} bytes")));
        }
        let mut section = tx.section(&table.name);
        let Target { state, recorder, entries_bytes, .. } = match self.tables.entry(&table.name) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(free) => free.insert(Target::load(&section)?),
        };
        if held.is_none() && state.head.count >= state.head.max_rows {
            return Err(FULL.because(format!("table {} holds at most {} records", table.name, state.head.max_rows)));
        }
        state.head.count += i64::from(held.is_none());
        self.bytes += json.len() + *entries_bytes + OVERHEAD_BYTES;
        let version = state.log_change(&mut section, if held.is_some() { "update" } else { "create" }, id)?;
        if let Some((recorder, held)) = recorder.as_mut().zip(held) {
            // This ends the batch before the history stops taking records.
            self.bytes += (held.json.len() + OVERHEAD_BYTES) * (BATCH_BYTES / history::COMMAND_BYTES as usize);
            recorder.add(&mut section, version, held)?;
        }
        let record = Record { id: id.into(), created: held.map_or(version, |held| held.created), version, json };
        vector_records::follow(&mut section, table, record.created, old, new)?;
        unique::refuse(&state.own.replace(&mut section, held, &record)?)?;
        drop(section);
        for suspect in same::suspects(self.schema, table, old, new) {
            suspect.check(tx, table, id, new, &mut { READ_BUDGET }).map_err(|error| explained(error, false))?;
        }
        numbers::count(tx, table, new)?;
        if self.schema.source.with_files.contains(&table.name) {
            files::follow(tx, &history_rows::key_of(&table.name, &record), (old, Some(new)), &added, None)?;
        }
        Ok(version)
    }
}
