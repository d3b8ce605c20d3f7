//! Tests of cascades that do not fit into one transaction.

use super::background::{counts, delete_where};
use super::model::Dice;
use super::teams::{ops, watch};
use super::*;
use database::deletion::STEP_PAUSE;
use std::collections::BTreeMap;

fn finish(s: &Sandbox) {
    for _ in 0..5000 {
        if describe(s).deletions.iter().all(|status| status.done) {
            return;
        }
        s.advance(STEP_PAUSE);
    }
    panic!("a deletion does not end: {:?}", describe(s).deletions);
}

fn delete_team(s: &Sandbox, user: &str) -> Result<DeleteResponse> {
    s.meanwhile(finish);
    call::<DeleteRequest>(s, Some(user), json!({"table": "app/teams", "id": "a"}))
}

fn tables() -> Value {
    json!({
        "bills": {"references": {"task": "tasks restrict"}},
        "labels": {"references": {"team": "teams cascade"}},
        "tasks": {"references": {"team": "teams cascade", "label": "labels restrict", "after": "tasks cascade"}},
        "teams": {"rules": {"delete": "$user == 'ann'"}},
        "users": {"references": {"team": "teams unset"}, "schema": {"dependentRequired": {"role": ["team"]}}},
    })
}

/// Returns a team with a chain of tasks, each of which cascades from the one before it and restricts the team's label.
fn team(tasks: usize) -> Sandbox {
    let (s, of_team) = (with_tables(tables()), json!({"team": "a"}));
    write(&s, [create("teams", "a", json!({}))]);
    write(&s, ["labels", "users", "tasks"].map(|table| create(table, 0, of_team.clone())));
    write(&s, (1..tasks).map(|n| create("tasks", n, json!({"label": "0", "after": (n - 1).to_string()}))));
    s
}

#[test]
fn an_end_users_delete_of_any_depth_is_refused_as_a_whole_or_completes() {
    let s = team(520);
    write(&s, [create("bills", "b", json!({"task": "519"}))]);
    let before = describe(&s);
    refused(delete_team(&s, "bob"), NOT_ALLOWED, "");
    refused(delete_team(&s, "ann"), STILL_REFERENCED, "bills.task");
    assert_eq!(describe(&s), before);
    write(&s, [delete("bills", "b"), update("tasks", "7", json!({"n": 1}))]);
    delete_team(&s, "ann").unwrap();
    assert_eq!((counts(&s), records(&s, None, "users")), (vec![0, 0, 0, 0, 1], vec![json!({"id": "0"})]));
    let dump = s.dump().concat();
    assert!(["cascade_marks", "cascade_stack"].iter().all(|name| !dump.contains(&sdk::hex(name.as_bytes()))));
}

#[test]
fn every_step_of_a_deletion_names_the_user_on_whose_behalf_it_was_requested() {
    for (table, is_query) in [("app/teams", false), ("app/teams", true), ("app/tasks", true)] {
        let s = with_tables(json!({"tasks": {"references": {"team": "teams cascade"}, "topic": "t"}, "teams": {}}));
        write(&s, [create("teams", "a", json!({}))]);
        write(&s, (0..600).map(|n| create("tasks", n, json!({"team": "a"}))));
        let before = s.sent().len();
        if is_query {
            s.ask::<DeleteWhereRequest>(json!({"table": table, "query": "exists(id)", "on_behalf_of": "ann"})).unwrap();
        } else {
            s.meanwhile(finish);
            s.ask::<DeleteRequest>(json!({"table": table, "id": "a", "on_behalf_of": "ann"})).unwrap();
        }
        finish(&s);
        let sent = s.sent().split_off(before);
        let events = sent.iter().filter_map(|message| message.request["events"].as_array()).flatten();
        assert_eq!(events.filter(|event| event["message"]["on_behalf_of"] == "ann").count(), 600, "{table}");
        assert!(!s.dump().concat().contains(&sdk::hex(b"deletions_on_behalf_of")));
    }
}

#[test]
fn a_reference_that_cannot_be_unset_refuses_the_whole_cascade() {
    let s = team(30);
    write(&s, [update("users", "0", json!({"role": "boss"}))]);
    delete_where(&s, "app/teams", "id == 'a'").unwrap();
    finish(&s);
    assert!(describe(&s).deletions[0].failure.contains("cannot be unset"));
    assert_eq!(counts(&s), [0, 1, 30, 1, 1]);
}

#[test]
fn no_write_or_schema_can_stop_a_cascade_that_has_begun_to_delete() {
    let s = team(30);
    delete_where(&s, "app/teams", "id == 'a'").unwrap();
    while counts(&s)[2] == 30 {
        assert!(!describe(&s).deletions[0].done);
        s.advance(STEP_PAUSE);
    }
    for attempt in [
        create("bills", "b", json!({"task": "1"})),
        create("labels", "new", json!({"team": "a"})),
        create("tasks", "29", json!({})),
        update("tasks", "1", json!({"after": null})),
    ] {
        refused(transact(&s, None, &[attempt]), MISSING_REFERENCE, "being deleted");
    }
    refused(transact(&s, None, &[update("users", "0", json!({"role": "boss"}))]), INVALID_RECORD, "cannot be unset");
    write(&s, [update("users", "0", json!({"name": "Uma"}))]);
    let mut changed = tables();
    changed["tasks"]["indexes"] = json!([{"fields": ["after", "n"]}]);
    set_schema(&s, json!({"tables": changed})).unwrap();
    changed["tasks"]["references"]["after"] = "tasks restrict".into();
    refused(set_schema(&s, json!({"tables": changed})), TABLE_IN_USE, "a deletion");
    finish(&s);
    assert_eq!((counts(&s), describe(&s).deletions[0].deleted), (vec![0, 0, 0, 0, 1], 1));
}

#[test]
fn a_record_that_moves_within_an_index_is_not_missed() {
    let users = json!({"references": {"team": "teams unset"}, "indexes": [{"fields": ["team", "n"]}]});
    let s = with_tables(json!({"teams": {}, "users": users}));
    write(&s, [create("teams", "a", json!({}))]);
    write(&s, (1..40).map(|n| create("users", n, json!({"team": "a", "n": n}))));
    delete_where(&s, "app/teams", "id == 'a'").unwrap();
    s.advance(STEP_PAUSE);
    let members = || records(&s, None, "users").iter().filter(|user| user["team"] == "a").count();
    assert!((1..39).contains(&members()));
    write(&s, [update("users", "39", json!({"n": 0}))]);
    finish(&s);
    assert_eq!((members(), counts(&s)), (0, vec![0, 39]));
}

const TABLES: [&str; 3] = ["a", "b", "c"];
const FIELDS: [&str; 3] = ["x", "y", "z"];

struct Model {
    /// The table and the field of each reference, the table that it refers to, and its action.
    references: Vec<[&'static str; 4]>,
    records: BTreeMap<(&'static str, String), Value>,
}

impl Model {
    fn dangling(&self, wanted: &str) -> Vec<((&'static str, String), &'static str)> {
        let mut found = vec![];
        for [from, field, to, _] in self.references.iter().filter(|reference| reference[3] == wanted) {
            for (key, record) in self.records.iter().filter(|(key, _)| key.0 == *from) {
                let is_gone = record[field].as_str().is_some_and(|id| !self.records.contains_key(&(*to, id.into())));
                found.extend(is_gone.then(|| (key.clone(), *field)));
            }
        }
        found
    }

    fn delete(&mut self, table: &'static str, id: &str) {
        self.records.remove(&(table, id.into()));
        while let Some((key, _)) = self.dangling("cascade").pop() {
            self.records.remove(&key);
        }
        for (key, field) in self.dangling("unset") {
            self.records.get_mut(&key).unwrap().as_object_mut().unwrap().remove(field);
        }
    }

    /// Tries to change a reference, and does the same in the model if that succeeds.
    fn update(&mut self, s: &Sandbox, dice: &mut Dice) {
        let [table, field, ..] = dice.pick(&self.references);
        let (id, target) = (dice.below(12).to_string(), dice.below(12).min(dice.below(6)).to_string());
        if transact(s, None, &[update(table, &id, json!({field: target}))]).is_ok() {
            self.records.get_mut(&(table, id)).unwrap()[field] = target.into();
        }
    }
}

#[test]
fn random_cascades_with_cycles_and_concurrent_writes_agree_with_a_model() {
    let (mut completed, mut refusals) = (0, 0);
    for seed in 1..=30_u64 {
        let mut dice = Dice(seed.wrapping_mul(0x9e37_79b9_7f4a_7c15));
        let (mut model, mut tables) = (Model { references: vec![], records: BTreeMap::new() }, json!({}));
        for (table, field) in TABLES.into_iter().flat_map(|table| FIELDS.map(|field| (table, field))) {
            let to = dice.pick(&["a", "a", "b"]);
            let action = dice.pick(&["cascade", "cascade", "cascade", "cascade", "unset", "unset", "restrict"]);
            tables[table]["references"][field] = format!("{to} {action}").into();
            tables[table]["indexes"] = json!([{"fields": ["x", "y"]}]);
            model.references.push([table, field, to, action]);
        }
        let s = with_tables(tables);
        for table in TABLES {
            write(&s, (0..12).map(|n| create(table, n, json!({}))));
            model.records.extend((0..12).map(|n| ((table, n.to_string()), json!({"id": n.to_string()}))));
        }
        (0..90).for_each(|_| model.update(&s, &mut dice));
        if !delete_where(&s, "app/a", "id == '0'").is_ok_and(|begun| !begun.done) {
            continue;
        }
        while !describe(&s).deletions[0].done {
            model.update(&s, &mut dice);
            let (table, id) = (dice.pick(&TABLES), (1 + dice.below(60)).to_string());
            if transact(&s, None, &[delete(table, &id)]).is_ok() {
                model.delete(table, &id);
            }
            s.advance(STEP_PAUSE);
        }
        let (before, is_refused) = (model.records.clone(), !describe(&s).deletions[0].failure.is_empty());
        model.delete("a", "0");
        assert_eq!(is_refused, !model.dangling("restrict").is_empty(), "seed {seed}");
        let stored = TABLES.into_iter().flat_map(|table| {
            records(&s, None, table).into_iter().map(move |it| ((table, it["id"].as_str().unwrap().to_string()), it))
        });
        assert_eq!(BTreeMap::from_iter(stored), if is_refused { before } else { model.records }, "seed {seed}");
        *(if is_refused { &mut refusals } else { &mut completed }) += 1;
    }
    assert!(completed >= 3 && refusals >= 3, "{completed} completed, {refusals} refused");
}

#[test]
fn a_cascade_that_deletes_a_ban_first_does_not_reveal_what_it_guarded() {
    let lookups = json!({
        "banned": "bans.room where user == $user",
        "open": "rooms.id where not any(bans.room, user == $user)",
    });
    for rule in ["not any(room.bans.room, user == $user)", "not room in $banned", "room in $open"] {
        let child = json!({"references": {"room": "rooms cascade"}, "rules": {"read": rule}});
        let s = with_schema(json!({"lookups": lookups, "tables": {"rooms": {}, "bans": child, "notes": child}}));
        write(&s, ["a", "b"].map(|id| create("rooms", id, json!({}))));
        write(&s, [create("bans", 0, json!({"room": "a", "user": "eve"})), create("notes", "x", json!({"room": "b"}))]);
        write(&s, (0..30).map(|n| create("notes", n, json!({"room": "a"}))));
        s.meanwhile(move |s| {
            delete_where(s, "app/rooms", "id == 'a'").unwrap();
            s.advance(STEP_PAUSE);
            assert!(matches!(counts(s)[..], [0, 2..=31, 2]), "{:?}", counts(s));
            assert_eq!(visible(s, Some("eve"), "notes"), "x", "{rule}");
            let files = json!({"database": "app", "lookup": "open", "user": "eve"});
            assert_eq!(s.ask::<LookupRequest>(files).unwrap().values, ["b"]);
        });
        s.meanwhile(finish);
        // A watcher who held the records must still learn that they are gone.
        let items = watch(&s, "ann", json!({"table": "app/notes", "existing": true})).unwrap();
        let latest = items.rsplit(|item| item.op == "truncate").next().unwrap();
        let count = |op: &str| latest.iter().filter(|item| item.op == op).count();
        assert_eq!(count("create"), count("delete") + 1, "{rule}: {}", ops(&items));
        assert_eq!(counts(&s), [0, 1, 1]);
    }
}
