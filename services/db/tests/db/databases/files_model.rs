//! A property test of file fields and histories under generated rules. After each random change, links and histories
//! go to exactly those whom the rules admit, and `space` has exactly the files that a record or a history holds.

use super::files::{App, DAY};
use super::history::{changes, erase, undelete};
use super::*;
use proptest::prelude::*;
use proptest::test_runner::{Config, RngSeed};
use std::collections::{BTreeMap, BTreeSet};

const USERS: [&str; 3] = ["ann", "bob", ""];
const IDS: [&str; 3] = ["1", "2", "3"];

/// An expression, and what it means for a user and a record.
type Rule = (&'static str, fn(&str, &Value) -> bool);

const RULES: &[Rule] = &[
    ("", |_, _| false),
    ("true", |_, _| true),
    ("$user != ''", |user, _| !user.is_empty()),
    ("owner == $user", |user, record| record["owner"] == user),
    ("owner == $user or public == true", |user, record| record["owner"] == user || record["public"] == true),
    ("not (owner == $user or public == true)", |user, it| {
        !user.is_empty() && it["owner"] != user && it["public"] != true
    }),
];

/// A record from its creation on, through any undone deletions.
struct Life {
    record: Value,
    is_deleted: bool,
    /// The day of each entry in its history, and the files that the change has given up.
    entries: Vec<(u32, Vec<String>)>,
}

struct Model {
    app: App,
    /// The lives of each id, oldest first.
    lives: BTreeMap<&'static str, Vec<Life>>,
    day: u32,
    field: &'static str,
    /// The rules for reading the records and the history.
    rules: [Rule; 2],
}

fn files_of(record: &Value) -> Vec<String> {
    record["files"].as_array().unwrap().iter().map(|id| id.as_str().unwrap().into()).collect()
}

impl Model {
    fn define(&self, renamed: Value) {
        let history = json!({"keep": "36h", "read": self.rules[1].0});
        let jobs = json!({"files": {self.field: {"max": 9}}, "rules": {"read": self.rules[0].0}, "history": history, "renamed": renamed});
        set_schema(&self.app.db, json!({"tables": {"jobs": jobs}})).unwrap();
    }

    fn stored(&self, id: &str) -> Option<&Value> {
        self.lives.get(id)?.last().filter(|life| !life.is_deleted).map(|life| &life.record)
    }

    fn put(&mut self, id: &'static str, choice: usize, files: Vec<String>) {
        let record = json!({"owner": USERS[choice % 2], "public": choice.is_multiple_of(3), "files": files});
        let values = Vec::from_iter(files.iter().map(|id| json!({"id": id})));
        let written = json!({"owner": record["owner"], "public": record["public"], self.field: values});
        write(&self.app.db, [json!({"op": "upsert", "table": "jobs", "id": id, "record": written})]);
        let lives = self.lives.entry(id).or_default();
        match lives.last_mut().filter(|life| !life.is_deleted) {
            Some(life) if life.record == record => {}
            Some(life) => {
                let lost = files_of(&life.record).into_iter().filter(|id| !files.contains(id));
                life.entries.push((self.day, lost.collect()));
                life.record = record;
            }
            None => lives.push(Life { record, is_deleted: false, entries: vec![(self.day, vec![])] }),
        }
    }

    fn step(&mut self, action: u8, id: &'static str, choice: usize) {
        let held = self.stored(id).map(files_of).unwrap_or_default();
        match action {
            0..=2 => {
                let new =
                    self.app.store(None, self.field, "a.txt", b"text").unwrap()["id"].as_str().unwrap().to_string();
                self.put(id, choice, held.into_iter().skip(choice % 2).take(3).chain([new]).collect());
            }
            3 => self.put(id, choice, self.stored(IDS[choice % 3]).map(files_of).unwrap_or_default()),
            4 | 5 if self.stored(id).is_some() => {
                write(&self.app.db, [delete("jobs", id)]);
                let life = self.lives.get_mut(id).unwrap().last_mut().unwrap();
                life.is_deleted = true;
                life.entries.push((self.day, held));
            }
            4..=6 => {
                let last = self.lives.get_mut(id).and_then(|lives| lives.last_mut());
                let deleted = last.filter(|life| life.is_deleted && !life.entries.is_empty());
                assert_eq!(undelete(&self.app.db, None, "jobs", id).is_ok(), deleted.is_some());
                if let Some(life) = deleted {
                    life.is_deleted = false;
                    life.entries.push((self.day, vec![]));
                }
            }
            7 => {
                erase(&self.app.db, "jobs", id);
                self.lives.remove(id);
            }
            8 => {
                self.app.db.advance(DAY);
                self.day += 1;
                self.lives.values_mut().flatten().for_each(|life| life.entries.retain(|(day, _)| day + 2 > self.day));
            }
            _ => {
                let old = self.field;
                self.field = if old == "photos" { "pictures" } else { "photos" };
                self.rules = [RULES[choice % RULES.len()], RULES[choice / RULES.len() % RULES.len()]];
                self.define(json!({old: self.field}));
            }
        }
    }

    fn check(&self) {
        let of_life = |life: &Life| {
            let kept = life.entries.iter().flat_map(|(_, files)| files.clone());
            Vec::from_iter(kept.chain(files_of(&life.record).into_iter().filter(|_| !life.is_deleted)))
        };
        assert_eq!(self.app.stored(), BTreeSet::from_iter(self.lives.values().flatten().flat_map(of_life)));
        for (user, id) in USERS.into_iter().flat_map(|user| IDS.map(|id| (user, id))) {
            let readable = self.stored(id).filter(|record| self.rules[0].1(user, record));
            let linked = self.app.linked(Some(user), id, self.field);
            let served = linked.as_array().into_iter().flatten().filter_map(|file| {
                self.app.space.public_get(file["url"].as_str()?).ok()?;
                file["id"].as_str()
            });
            assert_eq!(Vec::from_iter(served), readable.map(files_of).unwrap_or_default(), "{user} reads {id}");
            if !self.rules[1].0.is_empty() {
                let admitted =
                    self.lives.get(id).into_iter().flatten().filter(|life| self.rules[1].1(user, &life.record));
                let expected: usize = admitted.map(|life| life.entries.len()).sum();
                assert_eq!(
                    changes(&self.app.db, Some(user), "jobs", id).len(),
                    expected,
                    "{user} reads the history of {id}"
                );
            }
        }
    }
}

proptest! {
    #![proptest_config(Config { cases: 24, rng_seed: RngSeed::Fixed(112), failure_persistence: None, ..Config::default() })]

    #[test]
    fn links_histories_and_stored_files_agree_with_a_model(steps in prop::collection::vec((0..10_u8, 0..3_usize, 0..36_usize), 30)) {
        let app = App::new(json!({}));
        let mut model = Model { app, lives: BTreeMap::new(), day: 0, field: "photos", rules: [RULES[4], RULES[3]] };
        model.define(json!({}));
        for (action, id, choice) in steps {
            model.step(action, IDS[id], choice);
            model.check();
        }
    }
}
