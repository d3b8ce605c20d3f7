//! Compares indexed watchers with those that read every change, under seeded writes, schedules and reconnections.

use super::super::path_model::{Random, TABLES, random_database, seeds};
use super::*;
use std::collections::BTreeMap;

type Watch = (Option<&'static str>, WatchRequest);

/// The same watches on one of the two nodes, and the records that their clients hold.
struct Side {
    node: Node,
    streams: Vec<Stream>,
    held: Vec<BTreeMap<String, Change>>,
}

impl Side {
    /// Applies and returns a stream's new items, except for each `sync` that only keeps its position recent.
    fn take(&mut self, at: usize) -> Vec<Change> {
        let (mut items, held) = (std::mem::take(&mut self.streams[at].items), &mut self.held[at]);
        let mut is_starting = false;
        items.retain(|item| std::mem::replace(&mut is_starting, item.version == 0) || item.op != "sync");
        for item in &items {
            match item.op.as_str() {
                "truncate" => held.clear(),
                "delete" => drop(held.remove(&item.id)),
                "sync" => {}
                _ => drop(held.insert(item.id.clone(), Change::default().record(item.record.clone()))),
            }
        }
        items
    }
}

/// In most rounds the streams run between the writes, and their items must be equal. In the others they race with the
/// writes, and their clients must end up with equal records. Returns the number of items that were compared.
fn compare(s: &Sandbox, seed: u64, mut watches: Vec<Watch>, mut change: impl FnMut(&mut Random)) -> usize {
    let mut sides = [false, true].map(|is_indexed| {
        let node = Node::new(s, is_indexed);
        let streams = watches.iter().map(|(user, request)| node.open(*user, request)).collect();
        Side { node, streams, held: vec![BTreeMap::new(); watches.len()] }
    });
    let (mut random, mut compared) = (Random(!seed), 0);
    for round in 0..30 {
        let is_race = random.below(4) == 0;
        for _ in 0..if is_race { 4 } else { 1 + random.below(2) } {
            change(&mut random);
            sides[1].node.notify();
            for _ in 0..if is_race { random.below(4 * watches.len()) } else { 0 } {
                sides[1].streams[random.below(watches.len())].step();
            }
        }
        for side in &mut sides {
            side.node.run(&mut side.streams);
        }
        for (at, (user, request)) in watches.iter_mut().enumerate() {
            let context = format!("seed {seed}, round {round}, {user:?}, {request:?}");
            if let Some(last) = sides[0].streams[at].items.last() {
                (request.after, request.table_id) = (last.version, last.table_id.clone());
            }
            let [expected, items] = sides.each_mut().map(|side| side.take(at));
            assert_eq!(sides[1].held[at], sides[0].held[at], "{context}");
            assert_eq!(sides[1].streams[at].end, sides[0].streams[at].end, "{context}");
            let current = json!({"table": request.table, "query": request.query, "limit": 1000});
            let current = call::<ReadRequest>(s, *user, current).unwrap().records;
            let mut held = sides[1].held[at].values();
            assert!(held.len() == current.len() && held.all(|item| current.contains(&item.record)), "{context}");
            // A truncation deletes the history, so a stream that resumes from before it has to start again, unless the
            // index still knows the earlier changes.
            let is_spared = expected.first().is_some_and(|item| item.version == 0)
                && items.first().is_some_and(|item| item.op == "truncate" && item.version > 0);
            if !is_race && !is_spared {
                assert_eq!(items, expected, "{context}");
                compared += items.len();
            }
            // After a race, only one side may have seen a passing rule that made it run its query again from then on.
            if random.below(12) == 0 || (is_race && last_id(&items) != last_id(&expected)) {
                sides.iter_mut().for_each(|side| side.streams[at] = side.node.open(*user, request));
            }
        }
    }
    compared
}

fn last_id(items: &[Change]) -> Option<&str> {
    items.last().map(|item| &*item.table_id)
}

#[test]
fn indexed_watchers_agree_on_random_rules_and_queries_through_references() {
    let mut compared = 0;
    for seed in seeds(1) {
        let mut random = Random(seed);
        let (mut model, s) = random_database(&mut random);
        let watches = [Some("ann"), Some("bob"), None, None].map(|user| {
            let query = model.condition(&mut random, 0, 3, false).text().replace("$user", "'ann'");
            (user, watch("app/t0", &query))
        });
        compared += compare(&s, seed, watches.into(), |random| {
            let table = random.below(TABLES);
            let at = random.below(model.records[table].len());
            write(&s, [model.change(random, table, at)]);
        });
    }
    assert!(compared > 20, "{compared}");
}

const USERS: [&str; 3] = ["ann", "bob", "eve"];
const RULES: [&str; 10] = [
    "owner == $user",
    "true",
    "owner == $user or v == true",
    "readers contains $user",
    "team in $joined",
    "not team in $joined",
    "$user in $founders",
    "team.founder == $user",
    "any(team.members.team, user == $user)",
    "owner == $user and until > $now",
];
const QUERIES: [&str; 20] = [
    "",
    "",
    "v == 1",
    "v == '1'",
    "v in ['true', 'ab', null]",
    "v != 1",
    "v >= 1",
    "lower(v) == 'AB'",
    "v contains 'a'",
    "unaccent(v) == 'AB'",
    "length(v) == 1",
    "v is null",
    "v is not 1",
    "v not in [1, 2]",
    "v contains 1",
    "v.w == 1",
    "any(v, w == 1 or w contains 'a')",
    "id in ['0', '1']",
    "not (v != 1 or owner != 'ann')",
    "(owner == 'bob' and v == 1) or team == '0'",
];

fn random_change(s: &Sandbox, table: &str, random: &mut Random) {
    let values = json!([1, 1.0, "1", true, null, "ab", "Ab", "Äb", ["a", 1], {"w": 1}, [{"w": 1}], [{"w": "ab"}]]);
    let (id, team, user) = (random.below(5).to_string(), random.below(3).to_string(), random.pick(&USERS));
    let put = |table: &str, id: &str, record: Value| {
        s.ask::<UpdateRequest>(json!({"table": table, "id": id, "record": record, "upsert": true})).map(drop)
    };
    let done = match random.below(30) {
        0 => s.ask::<TruncateRequest>(json!({"table": table})).map(drop),
        1 | 2 => s.ask::<SetRulesRequest>(json!({"table": "app/tasks", "read": random.pick(&RULES)})).map(drop),
        3..=5 => s.ask::<DeleteRequest>(json!({"table": table, "id": id})).map(drop),
        6 => s.ask::<DeleteRequest>(json!({"table": "app/members", "id": id})).map(drop),
        7..=10 => put("app/members", &id, json!({"team": team, "user": user})),
        11 | 12 => put("app/teams", &team, json!({"founder": user})),
        13 => return s.advance(Duration::from_secs(1)),
        _ => {
            let (v, until) = (&values[random.below(12)], format!("1970-01-01T00:00:0{}Z", random.below(5)));
            let readers = [random.pick(&USERS)];
            put(table, &id, json!({"owner": user, "team": team, "readers": readers, "v": v, "until": until}))
        }
    };
    done.unwrap();
}

#[test]
fn indexed_watchers_agree_on_all_kinds_of_values_rules_and_changes() {
    let mut compared = 0;
    for seed in seeds(6) {
        let is_standalone = seed % 3 == 0;
        let table = if is_standalone { "tasks" } else { "app/tasks" };
        let (s, mut random) = (teams("true", 3), Random(seed));
        s.ask::<SetRulesRequest>(json!({"table": "app/tasks", "read": random.pick(&RULES)})).unwrap();
        let split_rows = if seed % 6 == 3 { 2 } else { 0 };
        s.ask::<ConfigureTableRequest>(json!({"table": table, "split_rows": split_rows})).unwrap();
        let users = [Some("ann"), Some("ann"), Some("bob"), Some("eve"), Some(""), None, None, None];
        let watches = users.map(|user| (user.filter(|_| !is_standalone), watch(table, random.pick(&QUERIES))));
        compared += compare(&s, seed, watches.into(), |random| random_change(&s, table, random));
    }
    assert!(compared > 200, "{compared}");
}
