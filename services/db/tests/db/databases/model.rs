//! Runs random transactions and reads under random schemas, and compares them with a simple model.

use super::*;
use std::collections::{BTreeMap, BTreeSet};

const TABLES: [&str; 3] = ["teams", "members", "tasks"];
const USERS: [&str; 3] = ["ann", "bob", ""];
const IDS: [&str; 4] = ["a", "b", "c", "d"];
const RULES: [&str; 7] =
    ["", "true", "true", "user == $user", "team in $joined", "team in $joined or user == $user", "not team in $joined"];

/// A seeded xorshift generator.
pub(super) struct Dice(pub(super) u64);

impl Dice {
    pub(super) fn below(&mut self, count: usize) -> usize {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        (self.0 >> 20) as usize % count
    }

    pub(super) fn pick<T: Copy>(&mut self, items: &[T]) -> T {
        items[self.below(items.len())]
    }
}

#[derive(Clone)]
struct Model {
    tables: Value,
    records: BTreeMap<Key, Value>,
    /// What the writes of the current transaction have broken, and in which record.
    broken: Vec<(Key, Broken)>,
    /// How many such violations have been repaired before their commits.
    repaired: usize,
    /// The records that the current transaction has created.
    created: BTreeSet<Key>,
}

/// A table and an id.
type Key = (String, String);

#[derive(Clone, PartialEq)]
enum Broken {
    /// The record has taken this value of the unique index.
    Unique(Value),
    /// The record's field refers to this missing record.
    Reference(String, Key),
    /// The record's field refers to this record, which the user could not read before the write.
    Hidden(String, Key, String),
    /// The record is deleted, and this table restricts it.
    Restriction(String),
}

fn need(is_true: bool, reason: Reason) -> Result<(), Reason> {
    if is_true { Ok(()) } else { Err(reason) }
}

/// Returns a record's value in the partial unique index that every table has.
fn unique_value(record: &Value) -> Option<&Value> {
    record.get("user").filter(|_| record["n"] != 0)
}

fn random_tables(dice: &mut Dice) -> Value {
    let mut tables = json!({});
    for table in TABLES {
        let rules = Value::from_iter(["read", "create", "update", "delete"].map(|op| (op, dice.pick(&RULES))));
        let fields = json!({"user": dice.pick(&["fixed", "true", "true", "team in $joined"])});
        let schema = json!({"properties": {"n": {"maximum": 2}, "team": {}, "up": {}}});
        tables[table] = json!({"rules": rules, "fields": fields, "schema": schema});
        tables[table]["indexes"] = json!([{"fields": ["user"], "unique": true, "where": "n > 0"}]);
        let actions = ["restrict", "cascade", "unset"];
        let mut to =
            |table| json!({"table": table, "on_delete": dice.pick(&actions), "needs_read": dice.below(2) == 0});
        tables[table]["references"] = match table {
            "teams" => json!({}),
            "members" => json!({"team": to("teams")}),
            _ => json!({"team": to("teams"), "up": to("tasks")}),
        };
    }
    tables
}

fn random_write(dice: &mut Dice) -> Value {
    let mut record = json!({"n": dice.pick(&[0, 1, 2, 0, 1, 2, 3])});
    for (field, values) in [("team", &IDS[..]), ("user", &USERS[..2]), ("up", &IDS[..])] {
        if dice.below(4) > usize::from(field == "up") * 2 {
            record[field] = dice.pick(values).into();
        }
    }
    let op = dice.pick(&["create", "update", "upsert", "upsert", "delete"]);
    let mut write = json!({"op": op, "table": dice.pick(&TABLES), "id": dice.pick(&IDS), "record": record});
    if op != "create" && dice.below(6) == 0 {
        write["where"] = "n != 1".into();
    }
    if op == "upsert" && unique_value(&record).is_some() && dice.below(3) == 0 {
        write["on"] = json!(["user"]);
    }
    write
}

impl Model {
    fn allows(&self, user: Option<&str>, rule: &Value, record: &Value) -> bool {
        let Some(user) = user else { return true };
        let mut members = self.records.iter().filter(|((table, _), _)| table == "members").map(|(_, member)| member);
        let is_known = !user.is_empty() && record["team"].is_string();
        let joined = is_known && members.any(|member| member["user"] == user && member["team"] == record["team"]);
        match rule.as_str().unwrap() {
            "" => false,
            "true" => true,
            "user == $user" => record["user"] == user,
            "team in $joined" => joined,
            "team in $joined or user == $user" => joined || record["user"] == user,
            _ => is_known && !joined,
        }
    }

    /// Returns the field, the table that it refers to and the action of each reference of a table.
    fn references(&self, table: &str) -> Vec<(String, String, String)> {
        let references = self.tables[table]["references"].as_object().unwrap().iter();
        let text = |value: &Value| value.as_str().unwrap().to_string();
        references.map(|(field, to)| (field.clone(), text(&to["table"]), text(&to["on_delete"]))).collect()
    }

    fn may_read(&self, user: &str, key: &Key) -> bool {
        self.records.contains_key(key) && self.shown(Some(user), key).is_ok()
    }

    /// Returns the key, field and target of each reference with this action to a missing record.
    fn dangling(&self, wanted: &str) -> Vec<(Key, String, Key)> {
        let mut found = vec![];
        for (key, record) in &self.records {
            for (field, to, action) in self.references(&key.0) {
                let target = record[&field].as_str().map(|id| (to, id.to_string()));
                let missing = target.filter(|target| action.contains(wanted) && !self.records.contains_key(target));
                found.extend(missing.map(|target| (key.clone(), field, target)));
            }
        }
        found
    }

    fn holders(&self, table: &str, value: &Value) -> Vec<Key> {
        let all = self.records.iter().filter(|(key, record)| key.0 == table && unique_value(record) == Some(value));
        all.map(|(key, _)| key.clone()).collect()
    }

    /// Fails with the first violation that is due and has not been repaired.
    fn check(&self, is_due: impl Fn(&Key, &Broken) -> bool) -> Result<(), Reason> {
        for (at, (key, broken)) in self.broken.iter().enumerate().filter(|(_, it)| is_due(&it.0, &it.1)) {
            match broken {
                Broken::Unique(value) => {
                    let mut holders = self.holders(&key.0, value);
                    holders.retain(|holder| !self.broken[at + 1..].contains(&(holder.clone(), broken.clone())));
                    need(holders.len() < 2 || !holders.contains(key), NOT_UNIQUE)?;
                }
                Broken::Reference(field, target) => {
                    need(
                        !self.dangling("").contains(&(key.clone(), field.clone(), target.clone())),
                        MISSING_REFERENCE,
                    )?;
                }
                Broken::Hidden(field, target, user) => {
                    let rules = ["create", "update"].map(|op| self.tables[&key.0]["rules"][op].as_str().unwrap());
                    let is_tested = rules.iter().all(|rule| rule.is_empty() || rule.contains(field));
                    let remains = self.records.get(key).is_some_and(|record| record[field] == *target.1);
                    need(!remains || (is_tested && self.may_read(user, target)), MISSING_REFERENCE)?;
                }
                Broken::Restriction(table) => {
                    let remains = self.dangling("restrict").iter().any(|(from, _, to)| from.0 == *table && to == key);
                    need(!remains, STILL_REFERENCED)?;
                }
            }
        }
        Ok(())
    }

    /// Returns the records that the reply has if `returning` is set.
    fn transact(&mut self, user: Option<&str>, writes: &[Value], returning: bool) -> Result<Value, Reason> {
        let mut written = vec![];
        self.created.clear();
        for write in writes {
            let (op, key) = self.select(user, write)?;
            self.check(|of, broken| *of == key && (user.is_some() || matches!(broken, Broken::Restriction(_))))?;
            let deleted = (returning && op == "delete").then(|| self.shown(user, &key)).transpose()?;
            let before = self.clone();
            self.write(user, op, key.clone(), write)?;
            // The lookup reads `members`.
            let by_members = Broken::Restriction("members".into());
            self.check(|of, broken| user.is_some() && (of.0 == "members" || *broken == by_members))?;
            // A cascade counts as a write to each record that it changes.
            before.check(|of, _| user.is_some() && before.records.get(of) != self.records.get(of))?;
            written.push((key, deleted));
        }
        self.check(|_, _| true)?;
        self.repaired += std::mem::take(&mut self.broken).len();
        assert!(self.dangling("").is_empty(), "a commit leaves no missing reference");
        for (key, record) in &self.records {
            assert!(unique_value(record).is_none_or(|value| self.holders(&key.0, value).len() == 1), "nor a duplicate");
        }
        let records = written.into_iter().map(|(key, deleted)| deleted.map_or_else(|| self.shown(user, &key), Ok));
        if returning { records.collect() } else { Ok(Value::Null) }
    }

    fn shown(&self, user: Option<&str>, key: &Key) -> Result<Value, Reason> {
        let Some(record) = self.records.get(key) else { return Ok(Value::Null) };
        need(self.allows(user, &self.tables[&key.0]["rules"]["read"], record), NOT_ALLOWED).map(|()| record.clone())
    }

    /// Returns what a write does, and to which record.
    fn select<'a>(&self, user: Option<&str>, write: &'a Value) -> Result<(&'a str, Key), Reason> {
        let [op, table, id] = ["op", "table", "id"].map(|name| write[name].as_str().unwrap());
        let reads = write["on"].is_array() || write["where"].is_string();
        need(!reads || user.is_none() || self.tables[table]["rules"]["read"] != "", NOT_ALLOWED)?;
        match &self.holders(table, &write["record"]["user"])[..] {
            _ if write["on"].is_null() => Ok((op, (table.into(), id.into()))),
            [key] if self.shown(user, key).is_ok() => Ok(("update", key.clone())),
            [] | [_] => Ok(("create", (table.into(), id.into()))),
            _ => Err(NOT_UNIQUE),
        }
    }

    fn delete(&mut self, key: Key) {
        self.records.remove(&key);
        let mut gone = vec![key];
        while let Some((key, ..)) = self.dangling("cascade").into_iter().find(|(.., to)| gone.contains(to)) {
            self.records.remove(&key);
            gone.push(key);
        }
        for (key, field, _) in self.dangling("unset").into_iter().filter(|(.., to)| gone.contains(to)) {
            self.records.get_mut(&key).unwrap().as_object_mut().unwrap().remove(&field);
        }
        for (from, _, to) in self.dangling("restrict").into_iter().filter(|(.., to)| gone.contains(to)) {
            self.broken.push((to, Broken::Restriction(from.0)));
        }
    }

    fn write(&mut self, user: Option<&str>, op: &str, key: Key, write: &Value) -> Result<(), Reason> {
        let (id, definition) = (&key.1, self.tables[&key.0].clone());
        let held = self.records.get(&key).cloned();
        if held.is_none() && ["update", "delete"].contains(&op) {
            need(user.is_none(), NOT_ALLOWED)?;
            need(op == "delete", NOT_FOUND)?;
            return need(write["where"].is_null(), CONDITION_FAILED);
        }
        if let Some(held) = held.as_ref().filter(|_| op != "create") {
            let rule = &definition["rules"][if op == "delete" { op } else { "update" }];
            need(self.allows(user, rule, held), NOT_ALLOWED)?;
            need(write["where"].is_null() || self.shown(user, &key)?["n"] != 1, CONDITION_FAILED)?;
        }
        if op == "delete" {
            self.delete(key);
            return Ok(());
        }
        let old = held.clone().filter(|_| op != "create");
        let mut new = old.clone().unwrap_or(json!({"id": id}));
        new.as_object_mut().unwrap().extend(write["record"].as_object().unwrap().clone());
        let passes = |rule: &Value| old.iter().chain([&new]).all(|record| self.allows(user, rule, record));
        need(passes(&definition["rules"][if old.is_some() { "update" } else { "create" }]), NOT_ALLOWED)?;
        need(held.is_none() || op != "create", ALREADY_EXISTS)?;
        let is_hidden = old.as_ref().is_some_and(|old| !self.allows(user, &definition["rules"]["read"], old));
        let is_guess = is_hidden && write["record"].get("user").is_some();
        if user.is_some() && (is_guess || new.get("user") != old.as_ref().and_then(|old| old.get("user"))) {
            let setter = &definition["fields"]["user"];
            need(if setter == "fixed" { old.is_none() } else { passes(setter) }, PROTECTED_FIELD)?;
        }
        need(new["n"] != 3, INVALID_RECORD)?;
        let old = old.unwrap_or_default();
        let taken = unique_value(&new).filter(|value| Some(*value) != unique_value(&old));
        if let Some(value) = taken.filter(|value| !self.holders(&key.0, value).is_empty()) {
            self.broken.push((key.clone(), Broken::Unique(value.clone())));
        }
        for (field, to, _) in self.references(&key.0) {
            let Some((user, id)) = user.zip(new[&field].as_str()).filter(|_| old[&field] != new[&field]) else {
                continue;
            };
            let target = (to, id.to_string());
            let is_checked = definition["references"][&field]["needs_read"] == true && !self.created.contains(&target);
            if is_checked && self.records.contains_key(&target) && !self.may_read(user, &target) {
                self.broken.push((key.clone(), Broken::Hidden(field, target, user.into())));
            }
        }
        self.created.extend(held.is_none().then(|| key.clone()));
        self.records.insert(key.clone(), new.clone());
        for (from, field, to) in self.dangling("") {
            if from == key && old[&field] != new[&field] {
                self.broken.push((from, Broken::Reference(field, to)));
            }
        }
        Ok(())
    }

    fn read(&self, user: Option<&str>, table: &str) -> Option<Vec<Value>> {
        let rule = &self.tables[table]["rules"]["read"];
        let visible = self.records.iter().filter(|(key, record)| key.0 == table && self.allows(user, rule, record));
        (user.is_none() || rule != "").then(|| visible.map(|(_, record)| record.clone()).collect())
    }
}

#[test]
fn random_schemas_memberships_and_calls_agree_with_a_model() {
    let (mut outcomes, mut repaired) = (BTreeSet::new(), 0);
    for seed in 1..=10_u64 {
        let mut dice = Dice(seed.wrapping_mul(0x9e37_79b9_7f4a_7c15));
        let (records, broken, created) = Default::default();
        let mut model = Model { tables: random_tables(&mut dice), records, broken, repaired: 0, created };
        let s = with_schema(json!({"lookups": {"joined": "members.team where user == $user"}, "tables": model.tables}));
        for step in 0..150 {
            let user = (step > 30 && dice.below(3) > 0).then(|| dice.pick(&USERS));
            let mut writes = Vec::from_iter((0..dice.pick(&[1, 1, 1, 2, 3])).map(|_| random_write(&mut dice)));
            // Random writes seldom repair each other, so add one that may.
            if dice.below(3) == 0 {
                let (table, id) = (dice.pick(&TABLES), writes[0]["record"]["team"].as_str().unwrap_or("a"));
                writes.push(json!({"op": "upsert", "table": table, "id": id, "record": {"n": 0}}));
            }
            let (mut next, returning) = (model.clone(), dice.below(4) == 0);
            let request = json!({"database": "app", "writes": writes, "returning": returning});
            match (next.transact(user, &writes, returning), call::<TransactRequest>(&s, user, request)) {
                (Ok(records), Ok(reply)) if records == json!(reply.records) => model = next,
                (Err(reason), Err(error)) if error.is(&reason) => drop(outcomes.insert(error.reason.to_string())),
                (expected, got) => panic!("seed {seed}: {user:?} {writes:?}: {expected:?} but {got:?}"),
            }
            let (user, table) = ((dice.below(4) > 0).then(|| dice.pick(&USERS)), dice.pick(&TABLES));
            let request = json!({"table": format!("app/{table}"), "orderBy": "id"});
            let page = call::<ReadRequest>(&s, user, request.clone()).ok();
            let read = page.map(|page| Vec::from_iter(page.records.into_iter().map(|record| Value::Object(record.0))));
            let count = call::<CountRequest>(&s, user, request).ok().map(|reply| reply.count as usize);
            assert_eq!(count, read.as_ref().map(Vec::len), "seed {seed}: {user:?} counts {table}");
            assert_eq!(read, model.read(user, table), "seed {seed}: {user:?} reads {table} under {}", model.tables);
        }
        repaired += model.repaired;
    }
    assert!(repaired >= 10, "only {repaired} violations were repaired before a commit");
    assert_eq!(outcomes.len(), 9, "every refusal of the model occurs: {outcomes:?}");
}
