//! Writers of three releases use their own names for one field, while the field is renamed back and forth and another
//! is backfilled and dropped. No call may fail, and every read must equal a simple model. In some worlds, a
//! default can take the place of the backfill, and in some, imports rebuild the indexes in whatever state they are.

use super::model::Dice;
use super::*;
use std::collections::BTreeMap;

const NAMES: [&str; 3] = ["a", "b", "c d"];

struct World {
    sandbox: Sandbox,
    dice: Dice,
    /// The renamed number and the tag of each record.
    model: BTreeMap<String, (u64, Option<u64>)>,
    /// How many of [`NAMES`] are in use.
    known: usize,
    backfill: Option<u64>,
    is_dropped: bool,
    uses_defaults: bool,
    /// Whether the current schema has properties, and a default in place of a backfill.
    is_declared: bool,
    /// The records that open pages have read, each with the name that its page edits.
    pages: Vec<(&'static str, Value)>,
}

impl World {
    fn name(&mut self) -> &'static str {
        self.dice.pick(&NAMES[..self.known])
    }

    fn release(&mut self) {
        self.known = (self.known + self.dice.below(3)).min(NAMES.len());
        let mut chain = NAMES[..self.known].to_vec();
        chain.rotate_left(self.dice.below(self.known));
        let (renamed, name) = (Value::from_iter(chain.windows(2).map(|pair| (pair[0], pair[1]))), self.name());
        let indexes = json!([{"fields": [name]}, {"fields": ["tag", name]}]);
        let mut table = json!({"renamed": renamed, "schema": {"required": [name]}, "indexes": indexes});
        let (kind, was_filled) = (self.dice.below(3), self.backfill.is_some());
        (self.is_dropped, self.backfill) = (kind == 0, (kind == 1).then_some(self.dice.below(3) as u64));
        if self.is_dropped {
            (table["dropped"], table["indexes"]) = (json!(["tag"]), json!([{"fields": [name]}]));
        }
        let is_declared = self.uses_defaults && self.dice.below(3) > 0;
        // A backfill that follows a default is applied again.
        let was_filled = was_filled && (is_declared || !self.is_declared);
        self.is_declared = is_declared;
        if is_declared {
            table["schema"]["properties"] = json!({name: {"type": "integer"}});
            if !self.is_dropped {
                table["schema"]["properties"]["tag"] = self.backfill.map_or(json!({}), |tag| json!({"default": tag}));
            }
        } else if let Some(tag) = self.backfill {
            table["backfill"] = json!({"tag": tag});
        }
        for (_, tag) in self.model.values_mut() {
            *tag = tag.or(self.backfill.filter(|_| !was_filled)).filter(|_| !self.is_dropped);
        }
        set_schema(&self.sandbox, json!({"tables": {"t": table}})).unwrap();
    }

    fn put(&mut self, id: &str, mut change: Value, number: impl Fn(u64) -> u64) {
        (change["op"], change["table"], change["id"]) = ("upsert".into(), "t".into(), id.into());
        let held = self.model.entry(id.into()).or_insert((0, self.backfill));
        *held = (number(held.0), change["record"]["tag"].as_u64().or(held.1).filter(|_| !self.is_dropped));
        write(&self.sandbox, [change]);
    }

    fn step(&mut self) {
        let (id, name, n) = (self.dice.below(20).to_string(), self.name(), self.dice.below(4) as u64);
        match self.dice.below(11) {
            0 => self.release(),
            1 => self.sandbox.advance(index::BUILD_PAUSE),
            2 => self.put(&id, json!({"record": {name: n, "tag": n}}), |_| n),
            3 => {
                self.model.remove(&id);
                write(&self.sandbox, [delete("t", &id)]);
            }
            4 | 5 => {
                let found = read(&self.sandbox, json!({"table": "app/t", "id": id}));
                self.pages.extend(found.get(0).map(|record| (name, record.clone())));
            }
            6 | 7 if !self.pages.is_empty() => {
                let (name, mut record) = self.pages[self.dice.below(self.pages.len())].clone();
                record[name] = n.into();
                self.put(record["id"].as_str().unwrap(), json!({"record": record}), |_| n);
            }
            8 if self.model.contains_key(&id) => {
                self.put(&id, json!({"unset": ["tag"]}), |held| held);
                self.model.get_mut(&id).unwrap().1 = None;
            }
            _ => self.put(&id, json!({"increment": {name: n}}), |held| held + n),
        }
    }

    fn check(&mut self) {
        let (name, least, tag) = (self.name(), self.dice.below(3) as u64, self.dice.pick(&[None, Some(0), Some(1)]));
        let has_tag = self.dice.below(2) == 0;
        let query = format!(
            "`{name}` >= {least}{}",
            if has_tag { format!(" and tag == {}", json!(tag)) } else { String::new() }
        );
        let mut expected: Vec<_> = self.model.iter().map(|(id, (n, tag))| (*n, id.as_str(), *tag)).collect();
        expected.retain(|(n, _, own)| *n >= least && (!has_tag || *own == tag));
        expected.sort();
        let mut request = json!({"table": "app/t", "query": query, "orderBy": name, "field": name});
        let page = self.sandbox.ask::<ReadRequest>(request.clone()).unwrap();
        let found = page.records.iter().map(|record| json!([record.0[name], record.0["id"], record.0.get("tag")]));
        assert_eq!(Value::from_iter(found), json!(expected), "{query}");
        assert_eq!(self.sandbox.ask::<CountRequest>(request.clone()).unwrap().count as usize, expected.len());
        let sum = self.sandbox.ask::<AggregateRequest>(request.clone()).unwrap().sum;
        assert_eq!(sum as u64, expected.iter().map(|(n, ..)| n).sum::<u64>());
        request["versions"] = json!(page.versions);
        self.sandbox.ask::<TransactRequest>(json!({"database": "app", "checks": [request]})).unwrap();
    }
}

#[test]
fn old_and_new_writers_agree_with_a_model_across_releases_and_restarts() {
    for seed in 1..=8_u64 {
        let (sandbox, dice) = (with_tables(json!({"t": {}})), Dice(seed.wrapping_mul(0x9e37_79b9_7f4a_7c15)));
        let (model, pages) = Default::default();
        let mut world = World {
            sandbox,
            dice,
            model,
            known: 1,
            backfill: None,
            is_dropped: false,
            uses_defaults: [4, 5, 8].contains(&seed),
            is_declared: false,
            pages,
        };
        (0..20).for_each(|id| world.put(&id.to_string(), json!({"record": {"a": id % 3}}), |_| id % 3));
        for run in 0..4 {
            // Parsed schemas are cached for each thread, so a new thread has only the stored rows, as after a restart.
            let restarted = std::thread::Builder::new().name(format!("seed {seed}")).spawn(move || {
                service_support_common::test_limits::lower();
                // A restore also makes the table's versions jump.
                world.sandbox.set_history(run / 2 * 1_000_000);
                for step in 0..40 {
                    world.step();
                    if seed > 5 && step % 3 == 0 {
                        rebuild::import(&world.sandbox, "app/t");
                    }
                    world.check();
                }
                world
            });
            world = restarted.unwrap().join().unwrap();
        }
        settle(&world.sandbox);
        world.check();
        let described = describe(&world.sandbox);
        assert!(described.ready && described.states[0].misfit_count == 0, "seed {seed}: {described:?}");
    }
}
