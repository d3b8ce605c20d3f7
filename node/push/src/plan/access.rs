//! Says how a step changes who has access and which data is deleted, for a dry run and to notice a checkout that
//! brings an earlier state back.

use crate::document::{Document, Map, to_json};
use crate::model::database::{CLOSED_RULE, Database, Table};
use crate::model::kind::Kind;
use crate::model::notes::digest;
use crate::model::spec::{Code, Endpoint, FileRule, FileRules, Interface, Spec};
use crate::model::step::Step;
use std::collections::BTreeSet;

const NOBODY: &str = "no end user";
const ANYBODY: &str = "anybody, even without signing in";
const USERS: &str = "every signed-in user";

pub struct AccessChange {
    pub line: String,
    /// The digests of what the change ends and of what it grants. Access for nobody has none, and a change of what was
    /// open to anybody grants nothing.
    pub ends: Option<String>,
    pub grants: Option<String>,
}

pub fn changes(step: &Step) -> Vec<AccessChange> {
    let (entry, mut found) = (&step.entry, Changes { step, all: vec![] });
    if !step.is_change() {
        return found.all;
    }
    let both = [entry.old(), &entry.canonical];
    match entry.kind {
        Kind::Database => found.database(both.map(Spec::database)),
        Kind::Search => found.add("search it", both.map(|it| by_rule(&it.search().read))),
        Kind::Files | Kind::Images => found.files(both.map(Spec::file_rules)),
        Kind::Installation => found.grants(both.map(|it| it.installation().grants.iter().collect())),
        Kind::Api => found.endpoints(both.map(Spec::api)),
        Kind::Function => {
            let exists = [entry.live.is_some(), !step.action.is_removal()];
            found.add("call it", [0, 1].map(|at| if exists[at] { callers(both[at].code()) } else { NOBODY.into() }));
        }
        _ => {}
    }
    found.all
}

struct Changes<'a> {
    step: &'a Step,
    all: Vec<AccessChange>,
}

impl Changes<'_> {
    fn add(&mut self, action: &str, [old, new]: [String; 2]) {
        self.push(format!("access: who may {action}: {old} -> {new}"), action, [old, new]);
    }

    fn push(&mut self, line: String, subject: &str, both: [String; 2]) {
        let entry = &self.step.entry;
        let id = |who: &str| digest(to_json(&(entry.kind.id(), &entry.name, subject, who)))[..10].to_string();
        let was_open = both[0] == ANYBODY;
        let [ends, grants] = both.map(|who| (who != NOBODY).then(|| id(&who)));
        if ends != grants {
            self.all.push(AccessChange { line, ends, grants: grants.filter(|_| !was_open) });
        }
    }

    fn rules(&mut self, table: &str, [old, new]: [&Table; 2]) {
        for ((verb, old), (_, new)) in old.all_rules().zip(new.all_rules()) {
            self.add(&format!("{verb} {table}"), [old, new].map(by_rule));
        }
    }

    fn files(&mut self, both: [&FileRules; 2]) {
        for prefix in keys(both) {
            let rules = both.map(|all| all.get(prefix).unwrap_or(FileRule::empty()));
            self.add(&format!("read {prefix:?}"), rules.map(|rule| by_word(&rule.read)));
            self.add(&format!("write {prefix:?}"), rules.map(|rule| by_word(&rule.write)));
        }
    }

    fn endpoints(&mut self, both: [&Interface; 2]) {
        for name in keys(both.map(|it| &*it.endpoints)) {
            self.add(&format!("call {name}"), both.map(|it| by_declaration(it.endpoints.get(name))));
        }
    }

    fn grants(&mut self, both: [BTreeSet<&String>; 2]) {
        for grant in both[0].symmetric_difference(&both[1]) {
            let line = format!("access: it {} {grant}", if both[1].contains(grant) { "gets" } else { "loses" });
            self.push(
                line,
                grant,
                both.each_ref().map(|all| if all.contains(grant) { "granted" } else { NOBODY }.into()),
            );
        }
    }

    /// An old checkout that repeats a drop would delete the values of a field whose name has been used again.
    fn drops(&mut self, table: &str, old: &Table, new: &Table) {
        let both = [old, new].map(|it| BTreeSet::from_iter(it.dropped.iter()));
        for field in both[0].symmetric_difference(&both[1]) {
            let effect = if both[1].contains(field) { "loses its values" } else { "can be written again" };
            let states = both.each_ref().map(|all| if all.contains(field) { "dropped" } else { NOBODY }.into());
            self.push(format!("drops: {table}.{field} {effect}"), &format!("{table}.{field}"), states);
        }
    }

    /// Likewise, an old checkout would delete the entries that a longer history has kept since.
    fn history(&mut self, table: &str, old: &Table, new: &Table) {
        let (subject, was, is) = (format!("keep {table}"), old.history.keep.cloned(), new.history.keep.cloned());
        if new.history.is_shorter_than(&old.history) {
            let line = format!("drops: the history of {table} loses the entries that are older than {is}");
            self.push(line, &subject, [NOBODY.into(), is]);
        } else if old.history.is_shorter_than(&new.history) {
            let line = format!("drops: the history of {table} no longer loses its entries after {was}");
            self.push(line, &subject, [was, NOBODY.into()]);
        }
    }

    fn database(&mut self, [old, new]: [&Database; 2]) {
        for name in old.lookups.keys() {
            let line = format!("access: every rule that uses ${name} changes with that lookup");
            self.push(line, name, [old, new].map(|it| by_rule(it.lookups.get(name).map_or("", |text| text.as_str()))));
        }
        for table in keys([&*old.tables, &*new.tables]) {
            self.rules(table, [old.table(table), new.table(table)]);
            let (Some(old), Some(new)) = (old.tables.get(table), new.tables.get(table)) else { continue };
            self.drops(table, old, new);
            self.history(table, old, new);
            let both = [old, new].map(|it| {
                let numbers = it.numbers.keys().map(|field| (field.clone(), "server".to_string()));
                new.with_current_keys(&it.fields.cloned().into_iter().chain(numbers).collect())
            });
            for field in keys(both.each_ref()) {
                self.add(&format!("set {table}.{field}"), both.each_ref().map(|it| by_protection(it.get(field))));
            }
        }
    }
}

fn keys<T>(both: [&Map<T>; 2]) -> BTreeSet<&String> {
    both.into_iter().flat_map(|all| all.keys()).collect()
}

fn by_rule(rule: &str) -> String {
    match rule.trim() {
        "" | "false" | CLOSED_RULE => NOBODY.into(),
        "true" => ANYBODY.into(),
        rule => format!("callers for whom `{}`", rule.replace('\n', " ")),
    }
}

fn by_word(word: &str) -> String {
    match word {
        "" => NOBODY.into(),
        "anybody" => ANYBODY.into(),
        "users" => USERS.into(),
        other => other.into(),
    }
}

fn by_protection(protection: Option<&String>) -> String {
    match protection.map(|text| text.trim()) {
        None | Some("true") => "whoever may write the record".into(),
        Some("fixed") => "whoever creates the record".into(),
        Some("server" | "creator" | "created_at" | "updated_at") => NOBODY.into(),
        Some(rule) => by_rule(rule),
    }
}

fn by_declaration(endpoint: Option<&Endpoint>) -> String {
    match endpoint {
        Some(endpoint) if *endpoint.visitors => ANYBODY.into(),
        Some(endpoint) if *endpoint.end_users => USERS.into(),
        _ => NOBODY.into(),
    }
}

fn callers(function: &Code) -> String {
    match (*function.private, *function.end_users) {
        (false, _) => ANYBODY.into(),
        (true, true) => USERS.into(),
        (true, false) => NOBODY.into(),
    }
}
