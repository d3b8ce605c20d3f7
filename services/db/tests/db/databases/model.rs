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
    records: BTreeMap<(String, String), Value>,
}

fn random_tables(dice: &mut Dice) -> Value {
    let mut tables = json!({});
    for table in TABLES {
        let rules = Value::from_iter(["read", "create", "update", "delete"].map(|op| (op, dice.pick(&RULES))));
        let fields = json!({"user": dice.pick(&["fixed", "true", "true", "team in $joined"])});
        tables[table] = json!({"rules": rules, "fields": fields, "schema": {"properties": {"n": {"maximum": 2}}}});
        let actions = ["restrict", "cascade", "unset"];
        tables[table]["references"] = match table {
            "teams" => json!({}),
            "members" => json!({"team": format!("teams {}", dice.pick(&actions))}),
            _ => {
                let [team, up] = ["teams", "tasks"].map(|to| format!("{to} {}", dice.pick(&actions)));
                json!({"team": team, "up": up})
            }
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
    json!({"op": op, "table": dice.pick(&TABLES), "id": dice.pick(&IDS), "record": record})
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
        let split = references.map(|(field, text)| (field, text.as_str().unwrap().split_once(' ').unwrap()));
        split.map(|(field, (to, action))| (field.clone(), to.into(), action.into())).collect()
    }

    /// Returns the key and field of each record that has a reference with this action to a missing record.
    fn dangling(&self, wanted: &str) -> Vec<((String, String), String)> {
        let mut found = vec![];
        for (key, record) in &self.records {
            for (field, to, action) in self.references(&key.0) {
                let is_missing = record[&field].as_str().is_some_and(|id| !self.records.contains_key(&(to, id.into())));
                found.extend((is_missing && action.contains(wanted)).then(|| (key.clone(), field)));
            }
        }
        found
    }

    fn write(&mut self, user: Option<&str>, write: &Value) -> Result<(), Reason> {
        let [op, table, id] = ["op", "table", "id"].map(|name| write[name].as_str().unwrap());
        let (key, definition) = ((table.to_string(), id.to_string()), self.tables[table].clone());
        let held = self.records.get(&key).cloned();
        let need = |is_true: bool, reason: Reason| if is_true { Ok(()) } else { Err(reason) };
        if held.is_none() && ["update", "delete"].contains(&op) {
            need(user.is_none(), NOT_ALLOWED)?;
            return need(op == "delete", NOT_FOUND);
        }
        if op == "delete" {
            need(self.allows(user, &definition["rules"]["delete"], &held.unwrap()), NOT_ALLOWED)?;
            self.records.remove(&key);
            while let Some((key, _)) = self.dangling("cascade").pop() {
                self.records.remove(&key);
            }
            for (key, field) in self.dangling("unset") {
                self.records.get_mut(&key).unwrap().as_object_mut().unwrap().remove(&field);
            }
            return need(self.dangling("restrict").is_empty(), STILL_REFERENCED);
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
        self.records.insert(key, new);
        need(self.dangling("").is_empty(), MISSING_REFERENCE)
    }

    fn read(&self, user: Option<&str>, table: &str) -> Option<Vec<Value>> {
        let rule = &self.tables[table]["rules"]["read"];
        let visible = self.records.iter().filter(|(key, record)| key.0 == table && self.allows(user, rule, record));
        (user.is_none() || rule != "").then(|| visible.map(|(_, record)| record.clone()).collect())
    }
}

#[test]
fn random_schemas_memberships_and_calls_agree_with_a_model() {
    let mut outcomes = BTreeSet::new();
    for seed in 1..=10_u64 {
        let mut dice = Dice(seed.wrapping_mul(0x9e37_79b9_7f4a_7c15));
        let mut model = Model { tables: random_tables(&mut dice), records: BTreeMap::new() };
        let s = with_schema(json!({"lookups": {"joined": "members.team where user == $user"}, "tables": model.tables}));
        for step in 0..150 {
            let user = (step > 30 && dice.below(3) > 0).then(|| dice.pick(&USERS));
            let writes = Vec::from_iter((0..dice.pick(&[1, 1, 1, 2, 3])).map(|_| random_write(&mut dice)));
            let mut next = model.clone();
            match (writes.iter().try_for_each(|write| next.write(user, write)), transact(&s, user, &writes)) {
                (Ok(()), Ok(_)) => model = next,
                (Err(reason), Err(error)) if error.is(&reason) => drop(outcomes.insert(error.reason.to_string())),
                (expected, got) => panic!("seed {seed}: {user:?} {writes:?}: {expected:?} but {got:?}"),
            }
            let (user, table) = ((dice.below(4) > 0).then(|| dice.pick(&USERS)), dice.pick(&TABLES));
            let request = json!({"table": format!("app/{table}"), "orderBy": "id"});
            let page = call::<ReadV2Request>(&s, user, request.clone()).ok();
            let read = page.map(|page| Vec::from_iter(page.records.into_iter().map(|record| Value::Object(record.0))));
            let count = call::<CountV2Request>(&s, user, request).ok().map(|reply| reply.count as usize);
            assert_eq!(count, read.as_ref().map(Vec::len), "seed {seed}: {user:?} counts {table}");
            assert_eq!(read, model.read(user, table), "seed {seed}: {user:?} reads {table} under {}", model.tables);
        }
    }
    assert_eq!(outcomes.len(), 7, "every refusal of the model occurs: {outcomes:?}");
}
