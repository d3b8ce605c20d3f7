//! Says how a step changes who has access and which fields are dropped, for a dry run and to notice a checkout that
//! brings an earlier state back.

use crate::project::api::strings;
use crate::project::notes::digest;
use crate::project::plan::{Action, Step};
use serde_json::{Value, json};
use std::collections::BTreeSet;

const NOBODY: &str = "no end user";
const ANYBODY: &str = "anybody, even without signing in";
const USERS: &str = "every signed-in user";

pub struct Change {
    pub line: String,
    /// The digests of what the change ends and of what it grants. Access for nobody has none.
    pub ends: Option<String>,
    pub grants: Option<String>,
}

pub fn changes(step: &Step) -> Vec<Change> {
    let (entry, mut found) = (&step.entry, Changes { step, all: vec![] });
    if !step.is_change() {
        return found.all;
    }
    let old = Value::from(entry.live.as_ref().map(|live| live.value.clone()));
    let new = Value::from(entry.canonical.clone());
    match entry.kind.id {
        "database" => found.database(&old, &new),
        "table" => found.rules(&entry.name[0], &old, &new),
        "search" => found.add("search it", [&old, &new].map(|it| by_rule(&it["read"]))),
        "files" | "images" => {
            for prefix in keys(&old, &new) {
                for verb in ["read", "write"] {
                    found.add(&format!("{verb} {prefix:?}"), [&old, &new].map(|it| by_word(&it[prefix][verb])));
                }
            }
        }
        "service" => {
            let both = [&old, &new].map(|it| BTreeSet::from_iter(strings(&it["grants"])));
            for grant in both[0].symmetric_difference(&both[1]) {
                let line = format!("access: it {} {grant}", if both[1].contains(grant) { "gets" } else { "loses" });
                found.push(
                    line,
                    grant,
                    both.each_ref().map(|all| if all.contains(grant) { "granted" } else { NOBODY }.into()),
                );
            }
        }
        "function" if step.action == Action::Update => found.add("call it", [&old, &new].map(callers)),
        _ => {}
    }
    found.all
}

struct Changes<'a> {
    step: &'a Step,
    all: Vec<Change>,
}

impl Changes<'_> {
    fn add(&mut self, action: &str, [old, new]: [String; 2]) {
        self.push(format!("access: who may {action}: {old} -> {new}"), action, [old, new]);
    }

    fn push(&mut self, line: String, subject: &str, both: [String; 2]) {
        let entry = &self.step.entry;
        let id = |who: &str| digest(json!([entry.kind.id, entry.name, subject, who]).to_string())[..10].to_string();
        let [ends, grants] = both.map(|who| (who != NOBODY).then(|| id(&who)));
        self.all.extend((ends != grants).then_some(Change { line, ends, grants }));
    }

    fn rules(&mut self, table: &str, old: &Value, new: &Value) {
        for verb in ["read", "create", "update", "delete"] {
            self.add(&format!("{verb} {table}"), [old, new].map(|it| by_rule(&it["rules"][verb])));
        }
    }

    /// An old checkout that repeats a drop would delete the values of a field whose name has been used again.
    fn drops(&mut self, table: &str, old: &Value, new: &Value) {
        let both = [old, new].map(|it| BTreeSet::from_iter(strings(&it["dropped"])));
        for field in both[0].symmetric_difference(&both[1]) {
            let effect = if both[1].contains(field) { "loses its values" } else { "can be written again" };
            let states = both.each_ref().map(|all| if all.contains(field) { "dropped" } else { NOBODY }.into());
            self.push(format!("drops: {table}.{field} {effect}"), &format!("{table}.{field}"), states);
        }
    }

    fn database(&mut self, old: &Value, new: &Value) {
        for (name, lookup) in old["lookups"].as_object().into_iter().flatten() {
            let line = format!("access: every rule that uses ${name} changes with that lookup");
            self.push(line, name, [lookup, &new["lookups"][name]].map(by_rule));
        }
        for table in keys(&old["tables"], &new["tables"]) {
            let (old, new) = (&old["tables"][table], &new["tables"][table]);
            self.rules(table, old, new);
            if old.is_null() || new.is_null() {
                continue;
            }
            self.drops(table, old, new);
            let both = [old, new].map(|it| super::relax::with_current_keys(&it["fields"], new));
            for field in keys(&both[0], &both[1]) {
                self.add(&format!("set {table}.{field}"), both.each_ref().map(|it| by_protection(&it[field])));
            }
        }
    }
}

fn keys<'a>(old: &'a Value, new: &'a Value) -> BTreeSet<&'a String> {
    [old, new].into_iter().filter_map(Value::as_object).flat_map(|all| all.keys()).collect()
}

fn by_rule(rule: &Value) -> String {
    match rule.as_str().unwrap_or_default().trim() {
        "" | "false" => NOBODY.into(),
        "true" => ANYBODY.into(),
        rule => format!("callers for whom `{}`", rule.replace('\n', " ")),
    }
}

fn by_word(word: &Value) -> String {
    match word.as_str().unwrap_or_default() {
        "" => NOBODY.into(),
        "anybody" => ANYBODY.into(),
        "users" => USERS.into(),
        other => other.into(),
    }
}

fn by_protection(protection: &Value) -> String {
    match protection.as_str().map(str::trim) {
        None | Some("true") => "whoever may write the record".into(),
        Some("fixed") => "whoever creates the record".into(),
        Some("server" | "creator" | "created_at" | "updated_at") => NOBODY.into(),
        Some(_) => by_rule(protection),
    }
}

fn callers(function: &Value) -> String {
    match (function["private"] == true, function["end_users"] == true) {
        (false, _) => ANYBODY.into(),
        (true, true) => USERS.into(),
        (true, false) => NOBODY.into(),
    }
}
