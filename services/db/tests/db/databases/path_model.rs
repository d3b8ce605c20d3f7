//! Compares queries through references with a model, on random schemas, rules and records. `DB_SEEDS` sets how many.
//!
//! A *typed* database has integer ids, and holds the numbers of the model as times.

use super::*;
use std::collections::BTreeMap;

pub const TABLES: usize = 3;
const REFERENCES: [&str; 2] = ["a", "b"];

pub struct Random(pub u64);

impl Random {
    pub fn below(&mut self, end: usize) -> usize {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) as usize % end
    }

    pub fn pick<T: Copy>(&mut self, all: &[T]) -> T {
        all[self.below(all.len())]
    }
}

/// The references to follow, as positions in [`REFERENCES`].
type Path = Vec<usize>;

/// The records of `table` whose `reference` names the record at the end of `path`, and that match `condition`.
pub struct Children {
    path: Path,
    table: usize,
    reference: usize,
    condition: Option<Box<Condition>>,
}

pub enum Term {
    Field(Path, &'static str),
    Count(Children),
    Number(usize),
    /// A time or an integer id.
    Typed(Value),
    User,
}

pub enum Condition {
    Compare(Term, &'static str, Term),
    IsNull(Term),
    /// The term is among the values of `n` in the user's own records of the first table.
    InLookup(Term),
    Any(Children),
    Not(Box<Condition>),
    Join(&'static str, Box<[Condition; 2]>),
}

/// Returns the spellings of the time that stands for a number. The first is the one that `Aggregate` returns.
fn times(n: usize) -> [String; 4] {
    [
        format!("2030-01-02T0{n}:00:00.000Z"),
        format!("2030-01-02 0{n}:00:00+00"),
        format!("2030-01-02T1{n}:30:00+10:30"),
        format!("2030-01-01T1{n}:00:00-14:00"),
    ]
}

/// Turns a time or an integer id back into its number.
fn plain(value: &Value) -> Value {
    let Some(text) = value.as_str() else { return value.clone() };
    let hour = text.get(12..13).unwrap_or(text);
    hour.parse::<i64>().map_or_else(|_| value.clone(), Value::from)
}

fn prefix(path: &Path) -> String {
    path.iter().flat_map(|at| [REFERENCES[*at], "."]).collect()
}

impl Children {
    fn text(&self) -> String {
        let condition = self.condition.as_ref().map_or(String::new(), |it| format!(", {}", it.text()));
        format!("{}t{}.{}{condition}", prefix(&self.path), self.table, REFERENCES[self.reference])
    }
}

impl Term {
    fn text(&self) -> String {
        match self {
            Term::Field(path, name) => prefix(path) + name,
            Term::Count(children) => format!("count({})", children.text()),
            Term::Number(n) => n.to_string(),
            Term::Typed(value) => value.to_string(),
            Term::User => "$user".into(),
        }
    }
}

impl Condition {
    pub fn text(&self) -> String {
        match self {
            Condition::Compare(left, operator, right) => format!("{} {operator} {}", left.text(), right.text()),
            Condition::IsNull(term) => format!("{} == null", term.text()),
            Condition::InLookup(term) => format!("{} in $mine", term.text()),
            Condition::Any(children) => format!("any({})", children.text()),
            Condition::Not(inner) => format!("not ({})", inner.text()),
            Condition::Join(word, parts) => format!("({} {word} {})", parts[0].text(), parts[1].text()),
        }
    }
}

pub struct Model {
    is_typed: bool,
    /// The table to which each reference of each table leads.
    targets: [[usize; 2]; TABLES],
    rules: Vec<Option<Condition>>,
    pub records: [Vec<Value>; TABLES],
}

/// For whom a condition is evaluated, and whether the read rules hide related records from it.
#[derive(Clone, Copy)]
struct Viewer {
    user: &'static str,
    is_ruled: bool,
}

impl Model {
    /// Integer ids are negative, so that their order as numbers is the opposite of that as text.
    fn id(&self, at: usize) -> String {
        if self.is_typed { format!("-1{at:02}") } else { format!("r{at:02}") }
    }

    fn number(&self, random: &mut Random, end: usize) -> Value {
        let n = random.below(end);
        if self.is_typed { times(n)[random.below(4)].clone().into() } else { n.into() }
    }

    fn field(&self, random: &mut Random, most: usize, names: &[&'static str]) -> Term {
        Term::Field((0..random.below(most.min(3) + 1)).map(|_| random.below(2)).collect(), random.pick(names))
    }

    /// `depth` is the number of references that may still be followed.
    fn random_children(&self, random: &mut Random, from: usize, depth: usize, is_rule: bool) -> Children {
        loop {
            let path: Path = (0..random.below(2)).map(|_| random.below(2)).collect();
            let (table, reference) = (random.below(TABLES), random.below(2));
            if self.targets[table][reference] == path.iter().fold(from, |table, at| self.targets[table][*at]) {
                let condition = Some(Box::new(self.condition(random, table, depth - 2, is_rule)));
                return Children { path, table, reference, condition };
            }
        }
    }

    pub fn condition(&self, random: &mut Random, table: usize, depth: usize, is_rule: bool) -> Condition {
        let (field, number) = (self.field(random, depth, &["n", "m"]), Term::Number(random.below(4)));
        let operator = random.pick(&["==", "==", "!=", "<", ">="]);
        let inner = |random: &mut Random| self.condition(random, table, depth - 1, is_rule);
        match random.below(if depth < 2 { 6 } else { 13 }) {
            0 => Condition::IsNull(self.field(random, depth, &["n", "id", "a"])),
            1 => Condition::Compare(field, operator, self.field(random, depth, &["n", "m"])),
            2 => Condition::Compare(self.field(random, depth, &["owner"]), "==", Term::User),
            3 if is_rule => Condition::InLookup(field),
            4 if self.is_typed => {
                let id = Term::Typed(plain(&self.id(random.below(8)).into()));
                Condition::Compare(self.field(random, depth, &["id", "a"]), operator, id)
            }
            3 | 5 if self.is_typed => Condition::Compare(field, operator, Term::Typed(self.number(random, 4))),
            3..=5 => Condition::Compare(field, operator, number),
            6 | 7 => Condition::Any(self.random_children(random, table, depth, is_rule)),
            8 => Condition::Compare(Term::Count(self.random_children(random, table, depth, is_rule)), operator, number),
            9 => Condition::Not(Box::new(inner(random))),
            _ => Condition::Join(random.pick(&["and", "or"]), Box::new([inner(random), inner(random)])),
        }
    }

    fn record(&self, random: &mut Random, table: usize, id: usize) -> Value {
        let mut record = json!({"id": self.id(id), "owner": random.pick(&["ann", "bob"])});
        let parents = self.targets[table].map(|to| json!(self.id(random.below(self.records[to].len()))));
        let numbers = [("n", self.number(random, 4)), ("m", self.number(random, 8))];
        for (name, value) in REFERENCES.into_iter().zip(parents).chain(numbers) {
            match random.below(12) {
                0 => {}
                1 => record[name] = Value::Null,
                _ => record[name] = value,
            }
        }
        record
    }

    fn is_visible(&self, viewer: Viewer, table: usize, record: &Value) -> bool {
        let admits = |rule| self.holds(Viewer { is_ruled: false, ..viewer }, table, record, rule) == Some(true);
        !viewer.is_ruled || self.rules[table].as_ref().is_some_and(admits)
    }

    fn follow<'a>(&'a self, viewer: Viewer, mut table: usize, mut record: &'a Value, path: &Path) -> &'a Value {
        for at in path {
            table = self.targets[table][*at];
            let parent = self.records[table].iter().find(|parent| parent["id"] == record[REFERENCES[*at]]);
            record = parent.filter(|parent| self.is_visible(viewer, table, parent)).unwrap_or(&Value::Null);
        }
        record
    }

    fn count(&self, viewer: Viewer, table: usize, record: &Value, of: &Children) -> usize {
        let id = &self.follow(viewer, table, record, &of.path)["id"];
        let counts = |child: &&Value| {
            !id.is_null()
                && child[REFERENCES[of.reference]] == *id
                && self.is_visible(viewer, of.table, child)
                && of.condition.as_ref().is_none_or(|it| self.holds(viewer, of.table, child, it) == Some(true))
        };
        self.records[of.table].iter().filter(counts).count()
    }

    fn value(&self, viewer: Viewer, table: usize, record: &Value, term: &Term) -> Value {
        match term {
            Term::Field(path, name) => plain(&self.follow(viewer, table, record, path)[*name]),
            Term::Typed(value) => plain(value),
            Term::Count(children) => self.count(viewer, table, record, children).into(),
            Term::Number(n) => (*n).into(),
            Term::User => viewer.user.into(),
        }
    }

    fn holds(&self, viewer: Viewer, table: usize, record: &Value, condition: &Condition) -> Option<bool> {
        let value = |term: &Term| Some(self.value(viewer, table, record, term)).filter(|value| !value.is_null());
        match condition {
            Condition::Compare(left, operator, right) => value(left).zip(value(right)).map(|(a, b)| match *operator {
                "==" => a == b,
                "!=" => a != b,
                "<" => a.as_i64() < b.as_i64(),
                _ => a.as_i64() >= b.as_i64(),
            }),
            Condition::IsNull(term) => Some(value(term).is_none()),
            Condition::InLookup(term) => value(term)
                .map(|n| self.records[0].iter().any(|own| own["owner"] == viewer.user && plain(&own["n"]) == n)),
            Condition::Any(children) => Some(self.count(viewer, table, record, children) > 0),
            Condition::Not(inner) => self.holds(viewer, table, record, inner).map(|yes| !yes),
            Condition::Join(word, parts) => {
                let (both, decisive) =
                    (parts.each_ref().map(|it| self.holds(viewer, table, record, it)), *word == "or");
                if both.contains(&Some(decisive)) { Some(decisive) } else { both[0].and(both[1]) }
            }
        }
    }

    fn matches(&self, viewer: Viewer, table: usize, query: &Condition) -> Vec<Value> {
        let visible = self.records[table].iter().filter(|record| self.is_visible(viewer, table, record));
        visible.filter(|record| self.holds(viewer, table, record, query) == Some(true)).cloned().collect()
    }

    /// Gives a record new values, and returns the write that does the same.
    pub fn change(&mut self, random: &mut Random, table: usize, at: usize) -> Value {
        let record = self.record(random, table, at);
        self.records[table][at] = record.clone();
        json!({"op": "update", "table": format!("t{table}"), "record": record, "unset": ["a", "b", "n", "m"]})
    }
}

pub fn random_database(random: &mut Random) -> (Model, Sandbox) {
    database_of(random, false)
}

fn database_of(random: &mut Random, is_typed: bool) -> (Model, Sandbox) {
    let targets = [(); TABLES].map(|()| [random.below(TABLES), random.below(TABLES)]);
    let records = [(); TABLES].map(|()| vec![Value::Null; 2 + random.below(20)]);
    let (mut model, mut tables) = (Model { is_typed, targets, rules: vec![], records }, json!({}));
    for (table, [a, b]) in targets.into_iter().enumerate() {
        let rule = Condition::Join("or", Box::new([(); 2].map(|()| model.condition(random, table, 2, true))));
        let rule = (table == 0 || random.below(6) > 0).then_some(rule);
        let indexes = ["n", "m", "a,n", "owner,m", "b,m"].into_iter().filter(|_| random.below(2) == 0);
        let indexes: Vec<_> = indexes.map(|fields| json!({"fields": [fields]})).collect();
        tables[format!("t{table}")] = json!({
            "schema": {"properties": {"n": {}, "m": {}, "a": {}, "b": {}, "owner": {}}, "additionalProperties": false},
            "references": {"a": format!("t{a}"), "b": format!("t{b}")},
            "rules": {"read": rule.as_ref().map_or(String::new(), Condition::text)},
            "indexes": indexes,
        });
        if is_typed {
            let time = field_types::time();
            let properties = json!({"id": {"type": "integer"}, "n": time, "m": time, "owner": {}});
            tables[format!("t{table}")]["schema"] = json!({"properties": properties});
        }
        model.rules.push(rule);
    }
    let lookups = json!({"mine": "t0.n where owner == $user"});
    let s = with_schema(json!({"lookups": lookups, "tables": tables}));
    let all: Vec<_> = (0..TABLES).flat_map(|t| (0..model.records[t].len()).map(move |at| (t, at))).collect();
    write(&s, all.iter().map(|(table, at)| create(&format!("t{table}"), model.id(*at), json!({"n": null}))));
    write(&s, all.iter().map(|(table, at)| model.change(random, *table, *at)));
    (model, s)
}

fn check_reads(model: &Model, s: &Sandbox, random: &mut Random, seed: u64) {
    let table = random.below(TABLES);
    let is_ruled = model.rules[table].is_some() && random.below(3) > 0;
    let viewer = Viewer { user: random.pick(&["ann", "bob"]), is_ruled };
    let (user, query) = (is_ruled.then_some(viewer.user), model.condition(random, table, 4, false));
    let mut expected = model.matches(viewer, table, &query);
    let mut request = json!({"table": format!("app/t{table}"), "query": query.text(), "params": {"user": viewer.user}});
    if !query.text().contains("$user") {
        request["params"] = json!({});
    }
    let context = format!("seed {seed}, {user:?}, {request}");
    let count = call::<CountRequest>(s, user, request.clone()).expect(&context).count;
    assert_eq!(count as usize, expected.len(), "{context}");

    let number = |record: &Value, term: &Term| model.value(viewer, table, record, term).as_i64();
    let (key, summed, mut groups) = (model.field(random, 3, &["n"]), model.field(random, 3, &["m"]), BTreeMap::new());
    for record in &expected {
        let total = groups.entry(number(record, &key)).or_insert(0);
        let own = number(record, &summed).unwrap_or(0);
        *total = if model.is_typed { own.max(*total) } else { own + *total };
    }
    (request["group_by"], request["field"]) = (json!([key.text()]), summed.text().into());
    let found = call::<AggregateRequest>(s, user, request.clone()).expect(&context).groups;
    let total = |group: &Group| plain(&json!(group.max_text)).as_i64().unwrap_or(group.sum as i64);
    assert_eq!(found.len(), groups.len(), "{context}: {request}");
    let found = found.iter().map(|group| (plain(&group.key.0[&key.text()]).as_i64(), total(group)));
    assert_eq!(BTreeMap::from_iter(found), groups, "{context}: {request}");

    let counted = Term::Count(Children { condition: None, ..model.random_children(random, table, 2, false) });
    if let Some(order) = random.pick(&[None, None, Some(&key), Some(&counted)]) {
        expected.sort_by_key(|record| number(record, order));
        request["orderBy"] = format!("{} nulls first", order.text()).into();
    }
    if random.below(2) == 0 {
        expected.reverse();
        match request["orderBy"].as_str() {
            Some(order) => request["orderBy"] = order.replace("nulls first", "desc").into(),
            None => request["order"] = "desc".into(),
        }
    }
    request["limit"] = random.pick(&[1, 4, 30]).into();
    let mut found = vec![];
    while request["cursor"] != "" {
        let page = call::<ReadRequest>(s, user, request.clone()).expect(&context);
        if found.is_empty() {
            request["versions"] = page.versions.into();
            call::<TransactRequest>(s, user, json!({"database": "app", "checks": [request]})).expect(&context);
        }
        found.extend(page.records.into_iter().map(|record| Value::Object(record.0)));
        request["cursor"] = page.cursor.into();
    }
    assert_eq!(found, expected, "{context}: {request}");
}

pub fn seeds(default: u64) -> std::ops::Range<u64> {
    0..std::env::var("DB_SEEDS").map_or(default, |count| count.parse().unwrap())
}

#[test]
fn filters_orders_groups_and_checks_agree_with_the_model() {
    for (seed, is_typed) in seeds(6).flat_map(|seed| [(seed, false), (seed, true)]) {
        let mut random = Random(seed);
        let (model, s) = database_of(&mut random, is_typed);
        (0..12).for_each(|_| check_reads(&model, &s, &mut random, seed));
    }
}

#[test]
fn write_rules_and_watches_agree_with_the_model() {
    for (seed, is_typed) in seeds(6).flat_map(|seed| [(seed, false), (seed, true)]) {
        let mut random = Random(!seed);
        let (mut model, s) = database_of(&mut random, is_typed);
        let (viewer, rule) = (Viewer { user: "ann", is_ruled: false }, model.condition(&mut random, 0, 4, true));
        let expected = model.records[0].iter().map(|record| model.holds(viewer, 0, record, &rule) == Some(true));
        let request = json!({"table": "app/t0", "rule": rule.text(), "user": "ann", "records": model.records[0]});
        assert_eq!(s.ask::<TryRuleRequest>(request).unwrap().allowed, Vec::from_iter(expected), "seed {seed}");

        for _ in 0..8 {
            let table = random.below(TABLES);
            let at = random.below(model.records[table].len());
            let change = model.change(&mut random, table, at);
            s.meanwhile(move |s| write(s, [change]));
        }
        let (query, mut held) = (model.condition(&mut random, 0, 3, false), BTreeMap::new());
        let request = WatchRequest::default().table("app/t0".into()).query(query.text()).existing(true);
        for item in s.items_as_user(&person("ann"), request).unwrap() {
            match item.op.as_str() {
                "truncate" => held.clear(),
                "delete" => assert!(held.remove(&item.id).is_some(), "seed {seed}: a hidden id was sent"),
                "sync" => {}
                _ => held.extend([(item.id, Value::Object(item.record.0))]),
            }
        }
        let expected = model.matches(Viewer { is_ruled: true, ..viewer }, 0, &query);
        assert_eq!(Vec::from_iter(held.into_values()), expected, "seed {seed}: {}", query.text());
    }
}
