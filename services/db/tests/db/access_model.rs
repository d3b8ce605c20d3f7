//! A property test of rules: reads, totals, searches, writes and watches of several users and an anonymous caller agree
//! with a map of records whose rules are plain Rust functions.

use super::*;
use sdk::Reason;
use sdk::end_user::NOT_ALLOWED;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

const SEEDS: u64 = 32;
const STEPS: usize = 60;
/// The last caller is not signed in.
const USERS: [&str; 3] = ["ann", "bob", ""];

/// An expression, and what it means for a user and a record.
type Condition = (&'static str, fn(&str, &Value) -> bool);
type Records = BTreeMap<String, Value>;

fn owns(user: &str, record: &Value) -> bool {
    !user.is_empty() && record["owner"] == user
}

fn is_anothers(user: &str, record: &Value) -> bool {
    !user.is_empty() && record["owner"].is_string() && record["owner"] != user
}

fn n(record: &Value) -> i64 {
    record["n"].as_i64().unwrap()
}

const RULES: &[Condition] = &[
    ("", |_, _| false),
    ("true", |_, _| true),
    ("$user != ''", |user, _| !user.is_empty()),
    ("$user == 'ann' or n < 2", |user, record| user == "ann" || n(record) < 2),
    ("owner == $user", owns),
    ("owner == $user or public == true", |user, record| owns(user, record) || record["public"] == true),
    ("owner != $user", is_anothers),
    ("not (owner == $user or n == 0)", |user, record| is_anothers(user, record) && n(record) != 0),
    ("not (owner == $user and n > 1)", |user, record| is_anothers(user, record) || n(record) <= 1),
];

const QUERIES: &[Condition] = &[
    ("", |_, _| true),
    ("n >= 2", |_, record| n(record) >= 2),
    ("n == 0 or true", |_, _| true),
    ("owner == $user", owns),
    ("owner == $who or public == true", |_, record| record["owner"] == "bob" || record["public"] == true),
];

/// Returns the parameters that a query uses. One that is named `user` must not replace the caller's id.
fn params(query: &str) -> Value {
    let used = ["user", "who"].into_iter().filter(|name| query.contains(&format!("${name}")));
    Value::from_iter(used.map(|name| (name, "bob")))
}

/// A client that keeps the result of a query in a map.
#[derive(Default)]
struct Client {
    user: &'static str,
    query: usize,
    map: Records,
    last: Change,
    /// The ids that the user could read at some time since the client last had the newest version.
    may_know: BTreeSet<String>,
}

struct Model {
    random: u64,
    records: Records,
    /// The rules for reading, creating, updating and deleting.
    rules: [Condition; 4],
    clients: Vec<Client>,
    /// How many writes were allowed and refused, and how many deletions the clients received.
    counts: [usize; 3],
}

impl Model {
    fn below(&mut self, end: usize) -> usize {
        self.random = self.random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.random >> 33) as usize % end
    }

    fn pick<T: Clone>(&mut self, choices: &[T]) -> T {
        choices[self.below(choices.len())].clone()
    }

    fn visible(&self, user: &str, query: Condition) -> Records {
        let is_visible = |record: &Value| self.rules[0].1(user, record) && query.1(user, record);
        self.records.clone().into_iter().filter(|(_, record)| is_visible(record)).collect()
    }

    fn set_rules(&mut self, sandbox: &Sandbox) {
        self.rules = [(); 4].map(|()| self.pick(RULES));
        let [read, create, update, delete] = self.rules.map(|rule| rule.0);
        let rules = json!({"read": read, "create": create, "update": update, "delete": delete});
        sandbox.ask::<SetRulesRequest>(of_ruled(rules)).unwrap();
    }

    fn random_write(&mut self, id: String) -> Value {
        let mut record = json!({"id": id, "n": self.below(4), "title": self.pick(&["red fox", "red hen"])});
        let owners = [json!("ann"), json!("ann"), json!("bob"), json!("bob"), json!(""), json!(null)];
        for (field, values) in [("owner", &owners[..]), ("public", &[json!(true), json!(false)])] {
            if self.below(3) > 0 {
                record[field] = self.pick(values);
            }
        }
        let unset = if self.below(8) == 0 { json!(["owner"]) } else { json!([]) };
        json!({"op": self.pick(&["create", "update", "upsert", "upsert", "delete"]), "record": record, "unset": unset})
    }

    /// Returns the records after the writes, or why the writes are refused. If `user` is `None`, the caller has an
    /// ordinary token and the rules do not apply.
    fn expected(&self, user: Option<&str>, writes: &[Value]) -> Result<Records, Reason> {
        let [_, create, update, delete] = self.rules.map(|rule| move |record: &Value| rule.1(user.unwrap(), record));
        let mut records = self.records.clone();
        for write in writes {
            let (op, id) = (write["op"].as_str().unwrap(), write["record"]["id"].as_str().unwrap());
            let old = records.remove(id);
            let mut new = old.clone().filter(|_| op != "create").unwrap_or(json!({}));
            new.as_object_mut().unwrap().retain(|name, _| write["unset"][0] != **name);
            new.as_object_mut().unwrap().extend(write["record"].as_object().unwrap().clone());
            let is_allowed = user.is_none()
                || match (op, &old) {
                    ("create", _) | ("upsert", None) => create(&new),
                    ("delete", Some(old)) => delete(old),
                    (_, Some(old)) => update(old) && update(&new),
                    (_, None) => false,
                };
            match (op, old) {
                _ if !is_allowed => return Err(NOT_ALLOWED),
                ("create", Some(_)) => return Err(ALREADY_EXISTS),
                ("update", None) => return Err(NOT_FOUND),
                ("delete", _) => {}
                _ => drop(records.insert(id.into(), new)),
            }
        }
        Ok(records)
    }

    fn write(&mut self, sandbox: &Sandbox, user: Option<&str>) {
        let ids: BTreeSet<_> = (0..self.pick(&[1, 1, 1, 3])).map(|_| self.below(12).to_string()).collect();
        let writes: Vec<_> = ids.into_iter().map(|id| self.random_write(id)).collect();
        let Value::Object(first) = &writes[0] else { unreachable!() };
        let single = json!({"id": first["record"]["id"], "record": first["record"], "unset": first["unset"],
            "upsert": first["op"] == "upsert"});
        let answer = match (user, writes.len(), first["op"].as_str().unwrap()) {
            (None, ..) => sandbox.ask::<BatchRequest>(of_ruled(json!({"writes": writes}))).map(drop),
            (Some(user), 1, "create") => as_user::<CreateRequest>(sandbox, user, single).map(drop),
            (Some(user), 1, "delete") => as_user::<DeleteRequest>(sandbox, user, single).map(drop),
            (Some(user), 1, _) => as_user::<UpdateRequest>(sandbox, user, single).map(drop),
            (Some(user), ..) => as_user::<BatchRequest>(sandbox, user, json!({"writes": writes})).map(drop),
        };
        self.counts[usize::from(answer.is_err())] += usize::from(user.is_some());
        match (self.expected(user, &writes), answer) {
            (Ok(records), Ok(())) => self.records = records,
            (Err(reason), Err(error)) if error.is(&reason) => {}
            (expected, answer) => panic!("{user:?} wrote {writes:?}: {answer:?}, expected {expected:?}"),
        }
    }

    fn change(&mut self, sandbox: &Sandbox) {
        match self.below(40) {
            0..2 => self.set_rules(sandbox),
            2 => {
                sandbox.call(TruncateRequest { table: RULED.into() }).unwrap();
                self.records.clear();
            }
            3 => sandbox.advance(history::KEPT_FOR),
            4..7 => sandbox.advance(postings::INDEX_DELAY),
            7..20 => self.write(sandbox, None),
            _ => {
                let user = self.pick(&USERS);
                self.write(sandbox, Some(user));
            }
        }
        for at in 0..self.clients.len() {
            let readable = self.visible(self.clients[at].user, QUERIES[0]);
            self.clients[at].may_know.extend(readable.into_keys());
        }
    }

    fn read(&mut self, sandbox: &Sandbox) {
        let (user, query, id) = (self.pick(&USERS), self.pick(QUERIES), self.below(12).to_string());
        let mut request = json!({"query": query.0, "params": params(query.0), "field": "n", "text": "fox r*"});
        if self.rules[0].0.is_empty() {
            let refusals = [
                as_user::<ReadRequest>(sandbox, user, request.clone()).unwrap_err(),
                as_user::<CountRequest>(sandbox, user, request.clone()).unwrap_err(),
                as_user::<AggregateRequest>(sandbox, user, request.clone()).unwrap_err(),
                as_user::<SearchRequest>(sandbox, user, request).unwrap_err(),
            ];
            return assert!(refusals.iter().all(|error| error.is(&NOT_ALLOWED)));
        }
        let mut visible: Vec<_> = self.visible(user, query).into_values().collect();
        let count = as_user::<CountRequest>(sandbox, user, request.clone()).unwrap().count;
        let totals = as_user::<AggregateRequest>(sandbox, user, request.clone()).unwrap();
        assert_eq!((count as usize, totals.sum as i64), (visible.len(), visible.iter().map(n).sum()));

        let found = as_user::<SearchRequest>(sandbox, user, request.clone()).unwrap();
        let foxes: Vec<_> = visible.iter().filter(|record| record["title"] == "red fox").cloned().collect();
        assert_eq!((found.total as usize, found.records.len()), (foxes.len(), foxes.len()));
        assert!(found.records.into_iter().all(|record| foxes.contains(&Value::Object(record.0))));

        let by_id = as_user::<ReadRequest>(sandbox, user, json!({"id": id, "fields": ["n"]})).unwrap();
        assert_eq!(by_id.records.len(), usize::from(self.visible(user, QUERIES[0]).contains_key(&id)));

        let offset = self.below(3);
        (request["orderBy"], request["limit"], request["offset"]) = ("n".into(), 2.into(), offset.into());
        let mut pages = vec![];
        while request["cursor"] != "" {
            let page = as_user::<ReadRequest>(sandbox, user, request.clone()).unwrap();
            pages.extend(page.records.into_iter().map(|record| Value::Object(record.0)));
            (request["cursor"], request["offset"]) = (page.cursor.into(), 0.into());
        }
        visible.sort_by_key(n);
        assert_eq!(pages, visible[offset.min(visible.len())..]);
    }

    /// Applies the items that reach a client before its stream breaks.
    fn receive(&mut self, at: usize, items: Vec<Change>, version: i64, was_live: bool) {
        let received = if self.below(2) == 0 { items.len() } else { self.below(items.len() + 1) };
        let (user, is_complete) = (self.clients[at].user, received == items.len());
        let (visible, readable) = (self.visible(user, QUERIES[self.clients[at].query]), self.visible(user, QUERIES[0]));
        let client = &mut self.clients[at];
        for item in items.into_iter().take(received) {
            assert!(item.id.is_empty() || client.may_know.contains(&item.id), "{user} must not learn of {item:?}");
            match item.op.as_str() {
                "create" | "update" => {
                    let record = Value::Object(item.record.0.clone());
                    assert!(was_live || visible.get(&item.id) == Some(&record), "{user} must not see {item:?}");
                    client.map.insert(item.id.clone(), record);
                }
                "delete" => self.counts[2] += usize::from(client.map.remove(&item.id).is_some()),
                "truncate" => client.map.clear(),
                op => assert_eq!(op, "sync"),
            }
            client.last = item;
        }
        if is_complete {
            assert_eq!(client.map, visible, "{user} with {:?}", QUERIES[client.query].0);
        }
        if is_complete && client.last.version == version {
            client.may_know = readable.into_keys().collect();
        }
    }
}

fn version(sandbox: &Sandbox) -> i64 {
    sandbox.call(DescribeTableRequest { table: RULED.into() }).unwrap().version
}

/// Opens or resumes a client's stream, during which the table may change.
fn watch(sandbox: &Sandbox, shared: &Arc<Mutex<Model>>) {
    let mut model = shared.lock().unwrap();
    let (at, changes) = (model.below(4), model.pick(&[0, 0, 4]));
    if model.below(6) == 0 {
        let (user, query) = (model.pick(&USERS), model.below(QUERIES.len()));
        let may_know = model.visible(user, QUERIES[0]).into_keys().collect();
        model.clients[at] = Client { user, query, may_know, ..Default::default() };
    }
    let Client { user, query, last, .. } = &model.clients[at];
    let text = QUERIES[*query].0;
    let request = json!({"table": RULED, "query": text, "params": params(text), "existing": true,
        "after": last.version, "table_id": last.table_id});
    let user = end_user(user);
    let changes = if model.rules[0].0.is_empty() { 0 } else { changes };
    drop(model);
    // The changes queued below do not run if the watch is rejected. This flag keeps them from running during a later
    // stream.
    let is_open = Arc::new(Mutex::new(true));
    for _ in 0..changes {
        let (shared, is_open) = (shared.clone(), is_open.clone());
        sandbox.meanwhile(move |sandbox| {
            if *is_open.lock().unwrap() {
                shared.lock().unwrap().change(sandbox);
            }
        });
    }
    let items = sandbox.items_as_user(&user, serde_json::from_value::<WatchRequest>(request).unwrap());
    *is_open.lock().unwrap() = false;
    let mut model = shared.lock().unwrap();
    match items {
        Ok(items) if !model.rules[0].0.is_empty() => model.receive(at, items, version(sandbox), changes > 0),
        other => assert!(model.rules[0].0.is_empty() && other.unwrap_err().is(&NOT_ALLOWED)),
    }
}

#[test]
fn rules_agree_with_a_simple_model() {
    let mut counts = [0; 3];
    for seed in 0..SEEDS {
        println!("seed {seed}");
        let sandbox = ruled(json!([]));
        for field in &["owner", "n"][..seed as usize % 3] {
            sandbox.ask::<CreateIndexRequest>(of_ruled(json!({"field": field}))).unwrap();
        }
        sandbox.ask::<ConfigureSearchRequest>(of_ruled(json!({"fields": ["title"]}))).unwrap();
        let clients = [0, 1, 2, 0].into_iter().zip(0..);
        let clients = clients.map(|(user, query)| Client { user: USERS[user], query, ..Default::default() }).collect();
        let mut model = Model { random: seed, records: Records::new(), rules: [RULES[0]; 4], clients, counts };
        model.set_rules(&sandbox);
        let shared = Arc::new(Mutex::new(model));
        for _ in 0..STEPS {
            shared.lock().unwrap().change(&sandbox);
            let choice = shared.lock().unwrap().below(4);
            match choice {
                0 => shared.lock().unwrap().read(&sandbox),
                1 => watch(&sandbox, &shared),
                _ => {}
            }
        }
        let model = shared.lock().unwrap();
        let stored = read(&sandbox, of_ruled(json!({"orderBy": "id"})));
        assert_eq!(stored, Value::from_iter(model.records.values().cloned()));
        assert_eq!(sandbox.parked(), []);
        counts = model.counts;
    }
    assert!(counts.iter().all(|count| *count >= 20), "the test exercises too little: {counts:?}");
}
