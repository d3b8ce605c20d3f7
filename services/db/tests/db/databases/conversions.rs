//! Conversions miss no record and convert none twice, whatever happens to their requests.

use super::model::Dice;
use super::*;
use std::collections::BTreeMap;

fn items(count: usize, definition: Value) -> Sandbox {
    let sandbox = with_tables(json!({"items": definition, "parts": {"references": {"item": "items cascade"}}}));
    write(&sandbox, (0..count).map(|n| create("items", n, json!({"n": n}))));
    sandbox
}

fn step(s: &Sandbox, name: &str, step: &str, fills: &[&str]) -> String {
    s.ask::<ConvertRequest>(json!({"table": "app/items", "name": name, "step": step, "fills": fills}))
        .unwrap()
        .status
        .state
}

/// Reads a page, and returns the request that stores its results. The name of the conversion selects its function.
fn converted(s: &Sandbox, name: &str, after: usize) -> Value {
    let page = s.ask::<ReadConversionRequest>(json!({"table": "app/items", "name": name, "after": after})).unwrap();
    let result = |at: usize| {
        let record = &page.records[at].0;
        assert!(!record.contains_key(name), "{name} received its own output");
        let number = |field: &str| record[field].as_u64().unwrap();
        let (set, puts) = match name {
            "double" => (json!({"double": number("n") * 2}), json!([])),
            "next" => (json!({"next": number("double") + 1}), json!([])),
            _ => {
                let part = json!({"id": record["id"], "item": record["id"], "n": record["n"]});
                (json!({"n": number("n") * 100}), json!([{"table": "parts", "record": part}]))
            }
        };
        json!({"position": page.positions[at], "version": page.versions[at], "set": set, "puts": puts})
    };
    json!({"table": "app/items", "name": name, "records": Vec::from_iter((0..page.records.len()).map(result))})
}

fn store(s: &Sandbox, request: Value) -> i32 {
    s.ask::<ConvertRequest>(request).unwrap().taken
}

fn drain(s: &Sandbox, name: &str) {
    // The first request that takes nothing may only have ended the scan.
    for _ in 0..2 {
        while store(s, converted(s, name, 0)) > 0 {}
    }
}

fn column(s: &Sandbox, table: &str, field: &str) -> Value {
    records(s, None, table).iter().map(|record| record[field].clone()).collect()
}

#[test]
fn a_chain_of_conversions_is_exact_under_writes_and_lost_repeated_and_late_batches() {
    let chain: [(&str, &[&str]); 3] = [("double", &["double"]), ("next", &["next"]), ("cents", &[])];
    for seed in 1..=8_u64 {
        let (s, mut dice) = (items(20, json!({"indexes": [{"fields": ["n"]}]})), Dice(seed * 0x9E37_79B9));
        let mut model: BTreeMap<String, usize> = (0..20).map(|n| (n.to_string(), n)).collect();
        let mut sent: Vec<Value> = vec![];
        for (at, (name, fills)) in chain.into_iter().enumerate() {
            step(&s, name, "begin", fills);
            chain[..at].iter().for_each(|(earlier, _)| drain(&s, earlier));
            for _ in 0..50 {
                let (id, n, (any, its_fills)) = (dice.below(30).to_string(), dice.below(99), dice.pick(&chain[..=at]));
                let upsert = json!({"op": "upsert", "table": "items", "id": id, "record": {"n": n}});
                match dice.below(8) {
                    0..=2 if fills.is_empty() => refused(transact(&s, None, &[upsert]), MIGRATING, "items"),
                    0 | 1 => {
                        write(&s, [upsert]);
                        model.insert(id, n);
                    }
                    2 => {
                        write(&s, [delete("items", &id)]);
                        model.remove(&id);
                    }
                    3 => assert_eq!(step(&s, any, "begin", its_fills), "running"),
                    4 | 5 if !sent.is_empty() => _ = store(&s, sent[dice.below(sent.len())].clone()),
                    6 => _ = store(&s, converted(&s, any, 0)),
                    _ => sent.push(converted(&s, any, dice.pick(&[0, 0, 7]))),
                }
            }
        }
        for (name, fills) in chain {
            drain(&s, name);
            assert_eq!([step(&s, name, "finish", fills), step(&s, name, "begin", fills)], ["finished"; 2]);
        }
        assert!(sent.into_iter().all(|late| store(&s, late) == 0));
        let (items, parts) = (records(&s, None, "items"), records(&s, None, "parts"));
        assert_eq!([items.len(), parts.len()], [model.len(); 2], "seed {seed}");
        for (id, n) in model {
            assert!(
                items.contains(&json!({"id": id, "n": n * 100, "double": n * 2, "next": n * 2 + 1})),
                "seed {seed}"
            );
            assert!(parts.contains(&json!({"id": id, "item": id, "n": n})), "seed {seed}");
        }
        assert_eq!(ids(&s, json!({"table": "app/items", "query": "n > 0 and n < 100"})), "");
    }
}

#[test]
fn a_fill_keeps_the_values_of_others_and_may_set_only_its_fields() {
    let s = items(4, json!({"schema": {"properties": {"n": {}, "double": {"default": -1}}}}));
    write(&s, [update("items", "0", json!({"double": 70}))]);
    step(&s, "double", "begin", &["double"]);
    let mut request = converted(&s, "double", 0);
    request["records"][2]["set"]["n"] = 0.into();
    refused(s.ask::<ConvertRequest>(request), BAD_RECORD, "record 2: n: is not among");
    drain(&s, "double");
    write(&s, [update("items", "1", json!({"double": 71})), create("items", 4, json!({"double": 74}))]);
    write(&s, ["0", "1"].map(|id| update("items", id, json!({"n": 9}))));
    // Old code sends the whole record back, twice with the value that it has read.
    write(&s, [update("items", "2", json!({"n": 8, "double": 4}))]);
    drain(&s, "double");
    write(&s, [update("items", "2", json!({"n": 9, "double": 4}))]);
    assert_eq!(step(&s, "double", "finish", &[]), "running");
    drain(&s, "double");
    assert_eq!(column(&s, "items", "double"), json!([70, 71, 18, 6, 74]));
    let in_place = json!({"table": "app/items", "name": "double", "step": "begin"});
    refused(s.ask::<ConvertRequest>(in_place), CONFLICT, "a new migration");
}

#[test]
fn a_hold_refuses_every_kind_of_write_and_keeps_its_cursor_when_it_is_cancelled() {
    let s = items(7, json!({}));
    set_schema(&s, json!({"tables": {"items": {"rules": {"update": "true"}}, "parts": {}}})).unwrap();
    step(&s, "cents", "begin", &[]);
    assert_eq!(store(&s, converted(&s, "cents", 0)), 5);
    let marked = json!({"database": "app", "writes": [update("items", "6", json!({"n": 8}))], "migration": true});
    for error in [
        call::<TransactRequest>(&s, Some("ann"), marked.clone()).unwrap_err(),
        s.ask::<DeleteRequest>(json!({"table": "app/items", "id": "1"})).unwrap_err(),
        s.ask::<DeleteWhereRequest>(json!({"table": "app/items", "query": "n > 5"})).unwrap_err(),
        s.ask::<TruncateRequest>(json!({"table": "app/items"})).unwrap_err(),
    ] {
        assert!(error.is(&MIGRATING) && error.outcome == wire::Outcome::NotRun, "{error:?}");
    }
    let outdated = converted(&s, "cents", 0);
    s.ask::<TransactRequest>(marked).unwrap();
    assert_eq!(store(&s, outdated), 1);
    step(&s, "", "cancel", &[]);
    write(&s, [create("items", 7, json!({"n": 7}))]);
    step(&s, "cents", "begin", &[]);
    drain(&s, "cents");
    assert_eq!(column(&s, "items", "n"), json!([0, 100, 200, 300, 400, 500, 800, 700]));
}

#[test]
fn a_running_deletion_ends_on_the_old_values_and_cascades_pass_a_hold() {
    let s = items(40, json!({"references": {"part": "parts cascade"}}));
    write(&s, [create("parts", "p", json!({})), update("items", "1", json!({"part": "p"}))]);
    s.ask::<DeleteWhereRequest>(json!({"table": "app/items", "query": "n > 2"})).unwrap();
    step(&s, "cents", "begin", &[]);
    let request = converted(&s, "cents", 0);
    assert_eq!(store(&s, request.clone()), 0);
    settle(&s);
    write(&s, [delete("parts", "p")]);
    store(&s, request);
    assert_eq!((step(&s, "cents", "finish", &[]), column(&s, "items", "n")), ("finished".into(), json!([0, 200])));
}

#[test]
fn watchers_see_converted_records_but_times_stay_and_no_event_is_published() {
    let s = items(3, json!({"fields": {"at": "updated_at"}}));
    set_schema(&s, json!({"tables": {"items": {"fields": {"at": "updated_at"}, "topic": "t"}, "parts": {}}})).unwrap();
    let before = (column(&s, "items", "at"), s.sent().len());
    settle(&s);
    step(&s, "cents", "begin", &[]);
    drain(&s, "cents");
    assert_eq!((column(&s, "items", "at"), s.sent().len()), before);
    let seen = s.items(WatchRequest::default().table("app/items".into()).after(3)).unwrap();
    assert_eq!(Vec::from_iter(seen.iter().map(|change| change.id.as_str())), ["1", "2"]);
}

#[test]
fn a_fill_refuses_other_writes_from_its_hold_until_it_ends_or_is_reopened() {
    let s = items(1, json!({}));
    let is_open = || match call::<UpdateRequest>(&s, None, json!({"table": "app/items", "id": "0", "record": {"n": 1}}))
    {
        Err(error) if error.is(&MIGRATING) => false,
        written => written.map(|_| true).unwrap(),
    };
    for (name, expected) in
        [("begin", true), ("hold", false), ("reopen", true), ("hold", false), ("finish", true), ("hold", false)]
    {
        step(&s, "double", name, &["double"]);
        assert_eq!(is_open(), expected, "{name}");
        drain(&s, "double");
    }
}

#[test]
fn a_rule_is_not_applied_to_values_that_are_changing_in_place() {
    for (rule, is_suspended) in [("item.n != 1", true), ("item in $large", true), ("n != 1", false)] {
        let s = with_schema(json!({"lookups": {"large": "items.id where n > 1 or owner == $user"}, "tables": {
            "items": {"rules": {"read": "n != 1"}},
            "parts": {"references": {"item": "items"}, "rules": {"read": rule}},
        }}));
        write(&s, [create("items", "a", json!({"n": 1}))]);
        step(&s, "cents", "begin", &[]);
        drain(&s, "cents");
        let read = |table: &str| call::<ReadRequest>(&s, Some("ann"), json!({"table": table}));
        refused(read("app/items"), MIGRATING, "the rule reads");
        assert_eq!(read("app/parts").is_err(), is_suspended, "{rule}");
        step(&s, "cents", "finish", &[]);
        assert_eq!(visible(&s, Some("ann"), "items"), "a");
    }
}

#[test]
fn a_held_table_counts_as_closed_only_once_its_conversion_has_stopped_taking_steps() {
    let s = items(3, json!({}));
    let reported = || s.view("app/", database::conversion::hold::closed_tables).unwrap().unwrap().subject;
    let wait = |seconds| s.advance(std::time::Duration::from_secs(seconds));
    let refusal = || transact(&s, None, &[delete("items", "0")]).unwrap_err().detail;
    step(&s, "double", "begin", &["double"]);
    wait(60);
    assert_eq!(reported(), "");
    step(&s, "cents", "begin", &[]);
    for _ in 0..3 {
        step(&s, "cents", "store", &[]);
        wait(29);
        assert_eq!(reported(), "");
        assert!(refusal().contains("app/items takes no writes, because the migration cents is changing it"));
    }
    wait(1);
    assert_eq!(reported(), "app/items (migration \"cents\")");
    assert!(refusal().contains("the migration cents was interrupted. Run `commons push` again"));
    assert!(refusal().ends_with(&describe(&s).states[0].closed) && !describe(&s).states[0].closed.is_empty());
    step(&s, "cents", "cancel", &[]);
    assert_eq!([reported(), describe(&s).states.remove(0).closed], ["", ""]);
}
