//! Tests the records of an account against a proposed schema, after the pending conversions. It writes nothing.
//!
//! The records pass page by page through a `db` in memory that has the proposed schema. Only hashes of their ids and
//! unique keys are kept, with the first id for each key.

use super::api::{Api, detail, items};
use super::kinds::databases::normal;
use super::migrations::{Converter, Migration, take_list, without_later_backfills};
use super::{Object, Result};
use crate::failure::Failure;
use crate::function::text;
use sdk::runtime::Run;
use sdk::{Sandbox, Service};
use serde_json::{Value, json};
use std::collections::{BTreeMap, HashMap, HashSet};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

/// How many examples each finding gets.
const EXAMPLES: usize = 3;
const VALUE_CHARS_MAX: usize = 80;
/// The parts of a table's definition that decide whether its records fit.
const CONSTRAINTS: [&str; 6] = ["schema", "references", "indexes", "renamed", "backfill", "dropped"];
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
    /// The conversions that would fail.
    pub failures: Vec<String>,
    pub remarks: Vec<String>,
    /// Some records before and after each conversion, by the migration's path.
    pub samples: BTreeMap<String, Vec<String>>,
}

/// Surveys the tables of a database that a migration converts, or whose definition in `proposed` is new.
pub fn database(api: &Api, name: &str, proposed: &Object, pending: &[Migration]) -> Result<Survey> {
    let Some(live) = api.find("db.DescribeDatabase", json!({ "database": name }))? else {
        return Ok(Survey::default());
    };
    let mut surveyor = Surveyor::new(proposed.clone().into())?;
    for (at, migration) in pending.iter().enumerate() {
        let Some(converter) = &migration.converter else { continue };
        let Some(table) = converter.table.strip_prefix(&format!("{}/", normal(name))) else { continue };
        if !surveyor.tables.contains_key(table) && items(&live["states"]).any(|table| table["count"] != "0") {
            surveyor.survey.failures.push(format!("{}: there is no table {}", migration.path, converter.table));
        }
        let (path, skipped) = (migration.path.as_str(), migration.converted(api)?);
        let stage = Stage { path, table, converter, skipped, changed: Finding::default() };
        surveyor.add_stage(stage, without_later_backfills(name, proposed, &pending[at..]).into())?;
    }
    for state in items(&live["states"]) {
        let table = text(state, "name");
        let Some(new) = surveyor.tables.get(&table).cloned() else { continue };
        let differs = |key: &str| new[key] != live["tables"][&table][key];
        let is_unenforced = items(&state["indexes"]).any(|index| index["unique"] == true && index["ready"] != true);
        let is_converted = surveyor.stages.iter().any(|stage| stage.table == table);
        if !is_unenforced && !is_converted && !CONSTRAINTS.into_iter().any(differs) {
            continue;
        }
        for (field, to) in new["references"].as_object().into_iter().flatten().filter(|_| differs("references")) {
            let to = normal(to.as_str().and_then(|to| to.split_whitespace().next()).unwrap_or_default());
            read(api, name, &to, |records| {
                surveyor.targets.extend(records.iter().map(|record| hash((&to, text(record, "id")))));
                Ok(())
            })?;
            surveyor.tallies.entry(table.clone()).or_default().references.push((field.clone(), to));
        }
        read(api, name, &table, |records| surveyor.add(&table, records, 0))?;
    }
    let mut survey = surveyor.finish(|table| format!("tables.{table}: "));
    if !survey.misfits.is_empty() || !survey.duplicates.is_empty() {
        let scripts = pending.iter().filter(|migration| migration.converter.is_none());
        survey
            .remarks
            .extend(scripts.map(|it| format!("{} may repair these records: a dry run runs no script", it.path)));
    }
    Ok(survey)
}

/// Finds the duplicates that would block the unique ones among the `indexes` of a standalone table.
pub fn table(api: &Api, name: &str, indexes: &Value) -> Result<Survey> {
    let unique: Vec<_> = items(indexes).filter(|index| index["unique"] == true).collect();
    let mut surveyor = Surveyor::new(json!({ "tables": { "t": { "indexes": unique } } }))?;
    let mut cursor = (!unique.is_empty()).then(String::new);
    while let Some(after) = cursor {
        let request = json!({ "table": name, "limit": 1000, "cursor": after });
        let Some(mut page) = api.find("db.Read", request)? else { break };
        surveyor.add("t", take_list(&mut page["records"]), 0)?;
        cursor = page["cursor"].as_str().filter(|next| !next.is_empty()).map(String::from);
    }
    Ok(surveyor.finish(|_| String::new()))
}

/// Passes each page of a table's records to `visit`.
fn read(api: &Api, database: &str, table: &str, mut visit: impl FnMut(Vec<Value>) -> Result<()>) -> Result<()> {
    let mut cursor = format!("{table}/0");
    while cursor.starts_with(&format!("{table}/")) {
        let mut page = api.call("db.ExportDatabase", json!({ "database": database, "cursor": cursor }))?;
        if page["table"] == table {
            let mut records = take_list(&mut page["records"]);
            records.iter_mut().zip(take_list(&mut page["ids"])).for_each(|(record, id)| record["id"] = id);
            visit(records)?;
        }
        cursor = text(&page, "cursor");
    }
    Ok(())
}

fn hash(value: impl std::hash::Hash) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(value)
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
    /// For each unique index, the id of the first record with each key, and the later records.
    indexes: BTreeMap<String, (HashMap<u64, String>, Finding)>,
}

struct Surveyor<'a> {
    service: Service,
    sandbox: Sandbox,
    /// The proposed definitions, by normalised name.
    tables: Object,
    stages: Vec<Stage<'a>>,
    /// The table and id of the records that can be referred to.
    targets: HashSet<u64>,
    tallies: BTreeMap<String, Tally>,
    survey: Survey,
}

fn failure(error: wire::Error) -> Failure {
    Failure::Run(format!("the records cannot be checked: {}", error.detail))
}

impl<'a> Surveyor<'a> {
    fn new(mut schema: Value) -> Result<Self> {
        let service = crate::linked::services().iter().find(|service| service.name() == "db").cloned();
        let service = service.ok_or_else(|| Failure::Run("this build has no service db".into()))?;
        let sandbox = Sandbox::new(service.clone());
        let tables = schema["tables"].as_object().into_iter().flatten();
        let tables: Object = tables.map(|(name, table)| (normal(name), table.clone())).collect();
        schema["database"] = AFTER.into();
        sandbox.call_json("SetSchema", schema).map_err(failure)?;
        let (stages, targets, tallies, survey) = Default::default();
        Ok(Surveyor { service, sandbox, tables, stages, targets, tallies, survey })
    }

    /// Adds a conversion with its schema. It still sees the fields that the release drops.
    fn add_stage(&mut self, stage: Stage<'a>, mut schema: Value) -> Result<()> {
        for table in schema["tables"].as_object_mut().into_iter().flat_map(|tables| tables.values_mut()) {
            table.as_object_mut().into_iter().for_each(|table| table.retain(|key, _| key != "dropped"));
        }
        schema["database"] = format!("{DURING}{}", self.stages.len()).into();
        self.stages.push(stage);
        self.sandbox.call_json("SetSchema", schema).map(drop).map_err(failure)
    }

    /// Runs `db.TryRecords`, which is internal and so cannot be called by name.
    fn try_records(&self, database: &str, table: &str, mut request: Value) -> Result<Value> {
        let Some((endpoint, Run::Query(run))) = self.service.run("TryRecords") else {
            return Err(Failure::Run("the service db of this build cannot check records".into()));
        };
        request["table"] = format!("{database}/{table}").into();
        let body = (endpoint.request_from_json)(request).map_err(failure)?;
        let reply = self.sandbox.view(&format!("{database}/"), |view| run(view, &body));
        reply.and_then(|reply| (endpoint.response_to_json)(&reply)).map_err(failure)
    }

    /// Takes records through the stages from `first` on, and counts what is wrong with them then.
    fn add(&mut self, table: &str, mut records: Vec<Value>, first: usize) -> Result<()> {
        for at in first..self.stages.len() {
            if self.stages[at].table == table {
                let skipped = self.stages[at].skipped.min(records.len());
                self.stages[at].skipped -= skipped;
                let rest = records.split_off(skipped);
                match self.convert(at, &rest) {
                    Ok(converted) => records.extend(converted),
                    Err(why) => {
                        self.survey.failures.push(format!("{}: {}", self.stages[at].path, detail(&why)));
                        self.stages[at..].iter_mut().for_each(|stage| stage.skipped = usize::MAX);
                        records.extend(rest);
                    }
                }
            }
        }
        let tried = self.try_records(AFTER, table, json!({ "records": records }))?;
        let tally = self.tallies.entry(table.into()).or_default();
        for (at, record) in items(&tried["records"]).enumerate() {
            let id = text(record, "id");
            let is_missing = |field: &str, to: &str| {
                record[field].as_str().is_some_and(|id| !self.targets.contains(&hash((to, id))))
            };
            if let Some(problem) = tried["problems"][at].as_str().filter(|problem| !problem.is_empty()) {
                tally.misfits.add(|| format!("{id} ({problem})"));
            } else if let Some((field, to)) = tally.references.iter().find(|(field, to)| is_missing(field, to)) {
                tally.misfits.add(|| format!("{id} ({field}: table {to} has no record with this id)"));
            }
            for (index, key) in tried["keys"][at].as_object().into_iter().flatten() {
                let (holders, duplicates) = tally.indexes.entry(index.clone()).or_default();
                let holder = holders.entry(hash(key.as_str())).or_insert_with(|| id.clone());
                if *holder != id {
                    duplicates.add(|| format!("{id} (the same as {holder})"));
                }
            }
        }
        Ok(())
    }

    fn convert(&mut self, at: usize, records: &[Value]) -> Result<Vec<Value>> {
        let Stage { table, converter, .. } = self.stages[at];
        let during = format!("{DURING}{at}");
        let mut request = json!({ "records": records, "fills": converter.fills });
        let mut before = self.try_records(&during, table, request.clone())?;
        let results = converter.convert(&mut take_list(&mut before["inputs"]))?;
        request["results"] = results.clone().into();
        let after = take_list(&mut self.try_records(&during, table, request)?["records"]);
        let mut puts = BTreeMap::<String, Vec<&Value>>::new();
        for ((before, after), result) in items(&before["records"]).zip(&after).zip(&results) {
            if before != after || !result["puts"].is_null() {
                self.stages[at].changed.add(|| sample(before, after, &result["puts"]));
            }
            for put in items(&result["puts"]) {
                let to = normal(text(put, "table").rsplit('/').next().unwrap_or_default());
                if to == table || !self.tables.contains_key(&to) {
                    return Err(Failure::Run(format!("put: {to} is not another table of the database")));
                }
                if self.targets.insert(hash((&to, text(&put["record"], "id")))) {
                    puts.entry(to).or_default().push(&put["record"]);
                }
            }
        }
        for (to, records) in puts {
            let mut created = self.try_records(&during, &to, json!({ "records": records, "are_new": true }))?;
            self.add(&to, take_list(&mut created["records"]), at + 1)?;
        }
        Ok(after)
    }

    /// `place` gives the start of the lines about a table.
    fn finish(self, place: impl Fn(&str) -> String) -> Survey {
        let mut survey = self.survey;
        // After a failure, the counts would include records that the corrected function repairs.
        if !survey.failures.is_empty() {
            return survey;
        }
        for Stage { path, changed, .. } in self.stages {
            let count = format!("{} would change", changed.records());
            survey.samples.insert(path.into(), [vec![count], changed.examples].concat());
        }
        for (table, Tally { misfits, indexes, .. }) in self.tallies {
            let line = |found: &Finding, what: &str| {
                let line =
                    format!("{}{} would {what}, such as {}", place(&table), found.records(), found.examples.join(", "));
                (found.count > 0).then_some(line)
            };
            survey.misfit_counts.insert(table.clone(), misfits.count as u64);
            survey.misfits.extend(line(&misfits, "not fit"));
            for (index, (_, duplicates)) in indexes {
                survey.duplicates.extend(line(&duplicates, &format!("block the unique index {index}")));
            }
        }
        survey
    }
}

/// Shows the fields of a record that a conversion changes, before and after.
fn sample(before: &Value, after: &Value, puts: &Value) -> String {
    let short = |value: &Value| {
        let json = wire::exact::print(value.to_string());
        json.char_indices().nth(VALUE_CHARS_MAX).map_or_else(|| json.clone(), |(end, _)| format!("{}…", &json[..end]))
    };
    let only_in = |one: &Value, other: &Value| {
        let fields = one.as_object().into_iter().flatten().filter(|(name, value)| other.get(name) != Some(*value));
        Vec::from_iter(fields.map(|(name, value)| format!("{name}: {}", short(value)))).join(", ")
    };
    let put = |put: &Value| format!(", and {} in {}", short(&put["record"]), text(put, "table"));
    let puts: String = items(puts).take(EXAMPLES).map(put).collect();
    format!("{}: {{{}}} -> {{{}}}{puts}", text(before, "id"), only_in(before, after), only_in(after, before))
}
