//! Tests the records of an account against a proposed schema, after the pending conversions. It writes nothing.
//!
//! The records pass page by page through a `db` in memory that has the proposed schema. Only hashes of their ids and
//! unique keys are kept, with the first id for each key.

use super::tenants::{self, hash};
use crate::api::calls::{Reader, decode};
use crate::api::endpoint::{Both, ByDatabase, ByTable};
use crate::document::{Map, to_value};
use crate::engine::LocalEngine;
use crate::error::{Error, Result};
use crate::fetch;
use crate::model::database::{Database, Table};
use crate::model::features::{self, FileField};
use crate::model::kind::normal;
use crate::model::migration::{Converted, Converter, Migration, Put, without_later_backfills};
use sdk::runtime::Run;
use sdk::{Sandbox, Service};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;
use std::collections::{HashMap, HashSet};

/// How many examples each finding gets.
const EXAMPLES: usize = 3;
const VALUE_CHARS_MAX: usize = 80;
/// The names of the databases in memory. Each conversion has one, whose name ends in its number.
const DURING: &str = "d";
const AFTER: &str = "a";

/// The findings, as lines to print.
#[derive(Default)]
pub struct Survey {
    pub misfits: Vec<String>,
    /// The number of records that do not fit, by table.
    pub misfit_counts: BTreeMap<String, u64>,
    pub duplicates: Vec<String>,
    pub broken: Vec<Broken>,
    /// The records in which a field that a conversion sets would not fit, or is not declared.
    pub bad_results: Vec<String>,
    /// The conversions that would fail.
    pub failures: Vec<String>,
    pub remarks: Vec<String>,
    /// Some records before and after each conversion, by the migration's path.
    pub samples: BTreeMap<String, Vec<String>>,
}

/// A file field that has other values than files, or a reference whose `same` does not hold.
pub struct Broken {
    pub table: String,
    pub field: String,
    pub line: String,
}

/// Surveys the tables of a database that a migration converts, or whose definition in `proposed` is new.
pub fn database(api: &Reader, name: &str, proposed: &Database, pending: &[Migration]) -> Result<Survey> {
    including(api, name, proposed, pending, &[])
}

/// Works like [`database`], but surveys the `also` tables in any case.
pub fn including(
    api: &Reader,
    name: &str,
    proposed: &Database,
    pending: &[Migration],
    also: &[&String],
) -> Result<Survey> {
    let Some(live) = fetch::tables::database(api, name)? else {
        return Ok(Survey::default());
    };
    let mut surveyor = Surveyor::new(api, proposed)?;
    for (at, migration) in pending.iter().enumerate() {
        let Some(converter) = migration.converter() else { continue };
        let Some(table) = converter.table.strip_prefix(&format!("{}/", normal(name))) else { continue };
        if !surveyor.tables.contains_key(table) && live.database.has_records() {
            surveyor.survey.failures.push(format!("{}: there is no table {}", migration.path, converter.table));
        }
        let (path, skipped) = (migration.path.as_str(), migration.converted());
        let stage = Stage { path, table, converter, skipped, changed: Finding::default() };
        surveyor.add_stage(stage, without_later_backfills(name, proposed, &pending[at..]))?;
    }
    let mut surveyed = vec![];
    for state in &live.database.states {
        let (table, Some(new)) = (&state.name, surveyor.tables.get(&state.name)) else { continue };
        let is_unenforced = state.indexes.iter().any(|index| index.unique && !index.ready);
        let is_converted = surveyor.stages.iter().any(|stage| stage.table == *table);
        let is_changed = !has_same_constraints(live.spec.database().table(table), new);
        surveyed
            .extend((is_unenforced || is_converted || is_changed || also.contains(&table)).then_some(table.as_str()));
    }
    surveyor.checks = tenants::checks(&surveyor.tables, |table| surveyed.contains(&table));
    for state in &live.database.states {
        let table = state.name.clone();
        if !surveyed.contains(&table.as_str()) {
            if surveyor.checks.iter().any(|check| check.involves(&table)) {
                fetch::tables::export(api, name, &table, |records| {
                    surveyor.add_to_checks(&table, &records);
                    Ok(())
                })?;
            }
            continue;
        }
        let (old, new) = (live.spec.database().table(&table), surveyor.tables[&table].clone());
        for (field, to) in new.references.iter().filter(|_| new.references != old.references) {
            let to = features::target(to);
            fetch::tables::export(api, name, &to, |records| {
                surveyor.targets.extend(records.iter().map(|record| hash((&to, id_of(record)))));
                Ok(())
            })?;
            surveyor.tallies.entry(table.clone()).or_default().references.push((field.clone(), to));
        }
        fetch::tables::export(api, name, &table, |records| surveyor.add(&table, records, 0, false))?;
    }
    let mut survey = surveyor.finish();
    if !survey.misfits.is_empty() || !survey.duplicates.is_empty() || !survey.broken.is_empty() {
        let scripts = pending.iter().filter(|migration| migration.converter().is_none());
        survey
            .remarks
            .extend(scripts.map(|it| format!("{} may repair these records: a dry run runs no script", it.path)));
    }
    Ok(survey)
}

/// Compares the parts of two definitions that decide whether records fit.
fn has_same_constraints(old: &Table, new: &Table) -> bool {
    *old.schema == *new.schema
        && old.references == new.references
        && old.files == new.files
        && old.numbers == new.numbers
        && old.indexes == new.indexes
        && old.renamed == new.renamed
        && old.backfill == new.backfill
        && old.dropped == new.dropped
}

/// Returns the start of the lines about a table.
pub fn place(table: &str) -> String {
    format!("tables.{table}: ")
}

fn id_of(record: &Value) -> String {
    let id = &record["id"];
    id.as_str().map_or_else(|| id.to_string(), String::from)
}

#[derive(Clone, Copy, Default, Serialize)]
struct TryRecords<'a> {
    records: &'a [Value],
    are_new: bool,
    fills: &'a [String],
    results: &'a [Converted],
}

#[derive(Deserialize)]
struct TriedRecords {
    /// The records as they would be stored, and as a conversion would receive them.
    records: Vec<Value>,
    inputs: Vec<Value>,
    problems: Vec<String>,
    /// For each record, the fields that its closed table does not declare.
    #[serde(default)]
    undeclared: Vec<String>,
    /// For each record, its keys by the names of the unique indexes.
    keys: Vec<Map<String>>,
    /// For each record, what is wrong with each top-level field.
    bad_fields: Vec<Map<String>>,
}

/// Says why a value is not what a file field holds, if that is so.
fn file_problem(field: &FileField, value: &Value) -> Option<&'static str> {
    let is_file = |it: &Value| ["id", "name", "type"].iter().all(|key| it[key].is_string()) && it["size"].is_u64();
    match value {
        Value::Null => None,
        Value::Array(all) if all.iter().all(is_file) => (!field.is_list()).then_some("a list instead of one file"),
        one if is_file(one) => field.is_list().then_some("one file instead of a list"),
        _ => Some("not a file"),
    }
}

#[derive(Default)]
struct Finding {
    count: usize,
    examples: Vec<String>,
}

impl Finding {
    fn add(&mut self, example: impl FnOnce() -> String) {
        self.count += 1;
        self.examples.extend((self.count <= EXAMPLES).then(example));
    }

    fn records(&self) -> String {
        format!("{} record{}", self.count, if self.count == 1 { "" } else { "s" })
    }

    fn line(&self, table: &str, what: &str) -> Option<String> {
        let line = format!("{}{} would {what}, such as {}", place(table), self.records(), self.examples.join(", "));
        (self.count > 0).then_some(line)
    }
}

/// A pending conversion.
struct Stage<'a> {
    path: &'a str,
    table: &'a str,
    converter: &'a Converter,
    /// How many more records to leave out, because an earlier push has converted them or the function has failed.
    skipped: usize,
    changed: Finding,
}

#[derive(Default)]
struct Tally {
    /// The fields whose references are checked, with the tables that they refer to.
    references: Vec<(String, String)>,
    misfits: Finding,
    undeclared: Finding,
    bad_results: Finding,
    /// For each file field, the records that have something else in it.
    not_files: BTreeMap<String, Finding>,
    /// For each unique index, the id of the first record with each key, and the later records.
    indexes: BTreeMap<String, (HashMap<u64, String>, Finding)>,
}

struct Surveyor<'a> {
    service: Service,
    sandbox: Sandbox,
    /// The proposed definitions, by normalised name.
    tables: Map<Table>,
    engine: &'a LocalEngine,
    stages: Vec<Stage<'a>>,
    /// The table and id of the records that can be referred to.
    targets: HashSet<u64>,
    checks: Vec<tenants::Check>,
    tallies: BTreeMap<String, Tally>,
    survey: Survey,
}

fn failure(error: wire::Error) -> Error {
    Error::Run(format!("the records cannot be checked: {}", error.detail))
}

impl<'a> Surveyor<'a> {
    fn new(api: &'a Reader, schema: &Database) -> Result<Self> {
        let service = api.tools.chain.services().iter().find(|service| service.name() == "db").cloned();
        let service = service.ok_or_else(|| Error::Run("this build has no service db".into()))?;
        let sandbox = Sandbox::new(service.clone());
        let tables = schema.tables.iter().map(|(name, table)| (normal(name), table.clone())).collect();
        let (stages, targets, checks, tallies, survey) = Default::default();
        let surveyor =
            Surveyor { service, sandbox, tables, engine: &api.engine, stages, targets, checks, tallies, survey };
        surveyor.set_schema(AFTER, schema).map(|()| surveyor)
    }

    fn set_schema(&self, name: &str, schema: &Database) -> Result<()> {
        self.sandbox.call_json("SetSchema", to_value(&Both(ByDatabase::from(name), schema))).map(drop).map_err(failure)
    }

    /// Adds a conversion with its schema. It still sees the fields that the release drops.
    fn add_stage(&mut self, stage: Stage<'a>, mut schema: Database) -> Result<()> {
        for (_, table) in schema.tables_mut() {
            table.dropped.unset();
        }
        self.set_schema(&format!("{DURING}{}", self.stages.len()), &schema)?;
        self.stages.push(stage);
        Ok(())
    }

    /// Runs `db.TryRecords`, which is internal and so cannot be called by name.
    fn try_records(&self, database: &str, table: &str, request: TryRecords) -> Result<TriedRecords> {
        let Some((endpoint, Run::Query(run))) = self.service.run("TryRecords") else {
            return Err(Error::Run("the service db of this build cannot check records".into()));
        };
        let request = to_value(&Both(ByTable::from(format!("{database}/{table}")), request));
        let body = (endpoint.request_from_json)(request).map_err(failure)?;
        let reply = self.sandbox.view(&format!("{database}/"), |view| run(view, &body));
        reply.and_then(|reply| (endpoint.response_to_json)(&reply)).map_err(failure).and_then(decode)
    }

    /// Takes records through the stages from `first` on, and counts what is wrong with them then. With `are_new`, a
    /// conversion has created them.
    fn add(&mut self, table: &str, mut records: Vec<Value>, first: usize, are_new: bool) -> Result<()> {
        let is_converted = self.stages[first..].iter().any(|stage| stage.table == table);
        let unconverted = match is_converted && !are_new {
            true => self.try_records(AFTER, table, TryRecords { records: &records, ..TryRecords::default() })?.records,
            false => vec![],
        };
        for at in first..self.stages.len() {
            if self.stages[at].table == table {
                let skipped = self.stages[at].skipped.min(records.len());
                self.stages[at].skipped -= skipped;
                let rest = records.split_off(skipped);
                match self.convert(at, &rest) {
                    Ok(converted) => records.extend(converted),
                    Err(why) => {
                        self.survey.failures.push(format!("{}: {}", self.stages[at].path, why.detail()));
                        self.stages[at..].iter_mut().for_each(|stage| stage.skipped = usize::MAX);
                        records.extend(rest);
                    }
                }
            }
        }
        let tried = self.try_records(AFTER, table, TryRecords { records: &records, ..TryRecords::default() })?;
        self.add_to_checks(table, &tried.records);
        let (definition, tally) = (&self.tables[table], self.tallies.entry(table.into()).or_default());
        for (field, declaration) in definition.with_current_keys(&definition.files) {
            let found = tally.not_files.entry(field.clone()).or_default();
            for record in &tried.records {
                if let Some(problem) = file_problem(&declaration, &record[&field]) {
                    found.add(|| format!("{} ({problem})", id_of(record)));
                }
            }
        }
        for (record, fields) in tried.records.iter().zip(&tried.undeclared).filter(|(_, fields)| !fields.is_empty()) {
            tally.undeclared.add(|| format!("{} ({fields})", id_of(record)));
        }
        for (at, (record, bad)) in tried.records.iter().zip(&tried.bad_fields).enumerate() {
            let is_set =
                |field: &str| are_new || unconverted.get(at).is_some_and(|old| old.get(field) != record.get(field));
            if let Some((_, problem)) = bad.iter().find(|(field, _)| is_set(field)) {
                tally.bad_results.add(|| format!("{} ({problem})", id_of(record)));
            }
        }
        for ((record, problem), keys) in tried.records.iter().zip(&tried.problems).zip(&tried.keys) {
            let id = id_of(record);
            let is_missing = |field: &str, to: &str| {
                record[field].as_str().is_some_and(|id| !self.targets.contains(&hash((to, id))))
            };
            if !problem.is_empty() {
                tally.misfits.add(|| format!("{id} ({problem})"));
            } else if let Some((field, to)) = tally.references.iter().find(|(field, to)| is_missing(field, to)) {
                tally.misfits.add(|| format!("{id} ({field}: table {to} has no record with this id)"));
            }
            for (index, key) in keys {
                let (holders, duplicates) = tally.indexes.entry(index.clone()).or_default();
                let holder = holders.entry(hash(key.as_str())).or_insert_with(|| id.clone());
                if *holder != id {
                    duplicates.add(|| format!("{id} (the same as {holder})"));
                }
            }
        }
        Ok(())
    }

    fn add_to_checks(&mut self, table: &str, records: &[Value]) {
        for check in self.checks.iter_mut().filter(|check| check.involves(table)) {
            records.iter().for_each(|record| check.add(table, &id_of(record), record));
        }
    }

    fn convert(&mut self, at: usize, records: &[Value]) -> Result<Vec<Value>> {
        let Stage { table, converter, .. } = self.stages[at];
        let during = format!("{DURING}{at}");
        let request = TryRecords { records, fills: &converter.fills, ..TryRecords::default() };
        let mut before = self.try_records(&during, table, request)?;
        let results = self.engine.convert(converter, &mut before.inputs)?;
        let after = self.try_records(&during, table, TryRecords { results: &results, ..request })?.records;
        let mut puts = BTreeMap::<String, Vec<Value>>::new();
        for ((before, after), result) in before.records.iter().zip(&after).zip(&results) {
            if before != after || !result.puts.is_empty() {
                self.stages[at].changed.add(|| sample(before, after, &result.puts));
            }
            for put in &result.puts {
                let to = normal(put.table.rsplit('/').next().unwrap_or_default());
                if to == table || !self.tables.contains_key(&to) {
                    return Err(Error::Run(format!("put: {to} is not another table of the database")));
                }
                if self.targets.insert(hash((&to, id_of(&put.record)))) {
                    puts.entry(to).or_default().push(put.record.clone());
                }
            }
        }
        for (to, records) in puts {
            let request = TryRecords { records: &records, are_new: true, ..TryRecords::default() };
            let created = self.try_records(&during, &to, request)?;
            self.add(&to, created.records, at + 1, true)?;
        }
        Ok(after)
    }

    fn finish(self) -> Survey {
        let mut survey = self.survey;
        // After a failure, the counts would include records that the corrected function repairs.
        if !survey.failures.is_empty() {
            return survey;
        }
        for Stage { path, changed, .. } in self.stages {
            let count = format!("{} would change", changed.records());
            survey.samples.insert(path.into(), [vec![count], changed.examples].concat());
        }
        for check in &self.checks {
            let (table, field, mut found) = (check.table.clone(), check.field.clone(), Finding::default());
            check.broken().for_each(|(id, name)| found.add(|| format!("{id} (another {name})")));
            let line = found.line(&table, &format!("break `same` by referring to {} in {field}", check.target));
            survey.broken.extend(line.map(|line| Broken { table, field, line }));
        }
        for (table, Tally { misfits, undeclared, bad_results, not_files, indexes, .. }) in self.tallies {
            let line = |found: &Finding, what: &str| found.line(&table, what);
            for (field, found) in not_files {
                let line = line(&found, &format!("not fit the file field {field}"));
                survey.broken.extend(line.map(|line| Broken { table: table.clone(), field, line }));
            }
            survey.misfit_counts.insert(table.clone(), misfits.count as u64);
            survey.misfits.extend(line(&misfits, "not fit"));
            survey.bad_results.extend(line(&bad_results, "get a value from a migration that the schema forbids"));
            survey.remarks.extend(line(&undeclared, "keep fields that can no longer be set or queried"));
            for (index, (_, duplicates)) in indexes {
                survey.duplicates.extend(line(&duplicates, &format!("block the unique index {index}")));
            }
        }
        survey
    }
}

/// Shows the fields of a record that a conversion changes, before and after.
fn sample(before: &Value, after: &Value, puts: &[Put]) -> String {
    let short = |value: &Value| {
        let json = wire::exact::print(value.to_string());
        json.char_indices().nth(VALUE_CHARS_MAX).map_or_else(|| json.clone(), |(end, _)| format!("{}…", &json[..end]))
    };
    let only_in = |one: &Value, other: &Value| {
        let fields = one.as_object().into_iter().flatten().filter(|(name, value)| other.get(name) != Some(*value));
        Vec::from_iter(fields.map(|(name, value)| format!("{name}: {}", short(value)))).join(", ")
    };
    let put = |put: &Put| format!(", and {} in {}", short(&put.record), put.table);
    let puts: String = puts.iter().take(EXAMPLES).map(put).collect();
    format!("{}: {{{}}} -> {{{}}}{puts}", id_of(before), only_in(before, after), only_in(after, before))
}
