//! Tests of the work that goes on after a call: index builds, checks of old records, and `DeleteWhere`.

use super::*;

#[test]
fn a_new_schema_reports_its_progress_and_the_records_that_do_not_fit() {
    let s = with_tables(json!({"teams": {}, "t": {}}));
    write(&s, (0..30).map(|n| create("t", n, json!({"n": n, "same": 1}))));
    write(&s, [update("t", "7", json!({"team": "gone"}))]);
    let mut table = json!({
        "schema": {"properties": {"n": {"maximum": 27}, "same": {}}},
        "references": {"team": "teams cascade"},
        "indexes": [{"fields": ["same"], "unique": true}],
    });
    let change = |table: &Value| set_schema(&s, json!({"tables": {"teams": {}, "t": table}})).unwrap();
    assert!(!change(&table).ready);
    assert_eq!(describe(&s).states[0].unchecked, 30);
    refused(transact(&s, None, &[update("t", "29", json!({"same": 2}))]), INVALID_RECORD, "n: ");
    s.advance(index::BUILD_PAUSE);
    assert!((1..30).contains(&describe(&s).states[0].unchecked));
    settle(&s);
    let DescribeDatabaseResponse { ready, states, .. } = describe(&s);
    let misfits: Vec<_> = states[0].misfits.iter().map(|it| (&*it.id, it.problem.split(':').next().unwrap())).collect();
    assert_eq!(
        (states[0].unchecked, states[0].misfit_count, misfits),
        (0, 3, vec![("7", "team"), ("28", "n"), ("29", "n")])
    );
    assert!(!ready && states[0].indexes.iter().any(|index| !index.failure.is_empty()));

    write(&s, [update("t", "29", json!({"n": 0}))]);
    let (mut request, mut ids) = (json!({"table": "app/t"}), vec![]);
    while request["cursor"] != "" {
        let page = s.ask::<ValidateRecordsRequest>(request.clone()).unwrap();
        ids.extend(page.misfits.into_iter().map(|misfit| misfit.id));
        request["cursor"] = page.cursor.into();
    }
    assert_eq!(ids, ["7", "28"]);
    assert!(change(&table).warnings.iter().any(|warning| warning.contains("unique index cannot be built")));
    settle(&s);
    assert_eq!(describe(&s).states[0].misfit_count, 2);
    table["indexes"] = json!([]);
    assert!(change(&table).ready);
}

pub(super) fn delete_where(s: &Sandbox, table: &str, query: &str) -> Result<DeleteWhereResponse> {
    s.ask::<DeleteWhereRequest>(json!({"table": table, "query": query}))
}

#[test]
fn delete_where_goes_on_in_the_background_and_spares_later_records() {
    for indexes in [json!([]), json!([{"fields": ["old"]}])] {
        let s = with_tables(json!({"t": {"indexes": indexes}}));
        write(&s, (0..60).map(|n| create("t", n, json!({"old": n % 2}))));
        let begun = delete_where(&s, "app/t", "old == 1").unwrap();
        assert!(!begun.done && begun.deleted > 0);
        write(&s, (60..70).map(|n| create("t", n, json!({"old": 1}))));
        settle(&s);
        let status = DeletionStatus::default().id(begun.id).table("t".into()).deleted(30).done(true);
        assert_eq!((describe(&s).deletions, describe(&s).states[0].count), (vec![status], 40));
        refused(delete_where(&s, "app/t", " "), BAD_QUERY, "exists(id)");
        refused(delete_where(&s, "app/t", "old =="), BAD_QUERY, "");
        refused(delete_where(&s, "standalone", "old == 1"), BAD_TABLE, "not in a database");
    }
}

#[test]
fn delete_where_spares_the_records_that_match_only_because_it_unset_their_reference() {
    let s = with_tables(json!({"t": {"references": {"parent": "t unset"}}}));
    write(&s, (0..30).map(|n| create("t", n, json!({}))));
    write(&s, (0..30).map(|n| create("t", format!("child{n}"), json!({"parent": n.to_string()}))));
    delete_where(&s, "app/t", "parent == null").unwrap();
    settle(&s);
    let status = describe(&s).deletions.remove(0);
    assert_eq!((status.done, status.deleted, counts(&s)), (true, 30, vec![30]));
    assert!(records(&s, None, "t").iter().all(|record| record["id"].as_str().unwrap().starts_with("child")));
}

#[test]
fn delete_where_takes_smaller_steps_if_the_records_have_many_index_entries() {
    let names = ["a", "b", "c", "d", "e", "f"];
    let indexes = names.map(|name| json!({"fields": [format!("items({name})")]}));
    let s = with_tables(json!({"teams": {}, "t": {"indexes": indexes, "references": {"team": "teams cascade"}}}));
    let mut record: Value = names.into_iter().map(|name| (name, Value::from_iter(0..250))).collect();
    record["team"] = "x".into();
    for (table, first_step) in [("app/t", 3), ("app/teams", 0)] {
        write(&s, [json!({"op": "upsert", "table": "teams", "id": "x", "record": {}})]);
        (0..5).for_each(|n| write(&s, [create("t", n, record.clone())]));
        assert_eq!(delete_where(&s, table, "exists(id)").unwrap().deleted, first_step);
        settle(&s);
        assert_eq!(visible(&s, None, "t"), "");
    }
    assert_eq!(counts(&s), [0, 0]);
}

fn projects() -> Sandbox {
    let s = with_tables(json!({
        "teams": {},
        "projects": {"references": {"team": "teams cascade"}},
        "tasks": {"references": {"project": "projects cascade"}},
        "users": {"references": {"team": "teams unset"}},
        "bills": {"references": {"team": "teams restrict", "task": "tasks restrict"}},
    }));
    write(&s, ["a", "b"].map(|id| create("teams", id, json!({}))));
    write(&s, ["a", "a", "b"].iter().enumerate().map(|(n, team)| create("projects", n, json!({"team": team}))));
    write(&s, (0..60).map(|n| create("tasks", n, json!({"project": (n % 3).to_string()}))));
    write(&s, (0..20).map(|n| create("users", n, json!({"team": "a"}))));
    s
}

pub(super) fn counts(s: &Sandbox) -> Vec<i64> {
    describe(s).states.iter().map(|state| state.count).collect()
}

#[test]
fn delete_where_follows_cascades_of_any_size_and_never_leaves_a_dangling_reference() {
    let s = projects();
    assert!(!delete_where(&s, "app/teams", "id == 'a'").unwrap().done);
    while !describe(&s).deletions[0].done {
        let projects = visible(&s, None, "projects");
        assert!(records(&s, None, "tasks").iter().all(|task| projects.contains(task["project"].as_str().unwrap())));
        s.advance(database::deletion::STEP_PAUSE);
    }
    assert_eq!((counts(&s), &*describe(&s).deletions[0].failure), (vec![0, 1, 20, 1, 20], ""));
    assert!(records(&s, None, "users").iter().all(|user| user.get("team").is_none()));
}

#[test]
fn delete_where_stops_at_a_record_that_a_restrict_reference_protects() {
    let s = projects();
    write(&s, [create("bills", "1", json!({"team": "a"})), create("bills", "2", json!({"task": "59"}))]);
    refused(delete_where(&s, "app/teams", "id == 'a'"), STILL_REFERENCED, "bills.team");
    assert_eq!(counts(&s), [2, 3, 60, 2, 20]);
    delete_where(&s, "app/teams", "id == 'b'").unwrap();
    settle(&s);
    assert!(describe(&s).deletions[0].failure.contains("bills.task"));
    // A bill refers to the last of the team's twenty tasks, and none of the other nineteen may be deleted either.
    assert_eq!(counts(&s), [2, 3, 60, 2, 20]);
}

#[test]
fn delete_where_deletes_a_large_reference_cycle_and_stops_when_its_table_is_dropped() {
    let schema = json!({"tables": {"t": {"references": {"next": "t cascade"}}}});
    let s = with_schema(schema.clone());
    let fill = || {
        write(&s, (0..20).map(|n| create("t", n, json!({}))));
        write(&s, (0..20).map(|n| update("t", &n.to_string(), json!({"next": ((n + 1) % 20).to_string()}))));
    };
    fill();
    delete_where(&s, "app/t", "id == '0'").unwrap();
    settle(&s);
    assert!(describe(&s).deletions[0].failure.is_empty() && counts(&s) == [0]);
    fill();
    (0..10).for_each(|_| assert!(!delete_where(&s, "app/t", "exists(id)").unwrap().done));
    refused(delete_where(&s, "app/t", "exists(id)"), FULL, "10 deletions");
    s.ask::<DropTableRequest>(json!({"table": "app/t"})).unwrap();
    set_schema(&s, schema).unwrap();
    write(&s, [create("t", "new", json!({}))]);
    settle(&s);
    assert_eq!(visible(&s, None, "t"), "new");
}
