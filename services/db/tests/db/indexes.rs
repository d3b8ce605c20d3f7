//! Tests of how the planner uses indexes, and of what unique indexes refuse.

use super::*;

fn sixty(split_rows: i64) -> Sandbox {
    holding(
        split_rows,
        (0..60).map(|n| json!({"id": format!("r{n}"), "n": n, "odd": n % 2 == 1, "m": n % 59})).collect(),
    )
}

#[test]
fn the_planner_reads_no_more_than_it_must() {
    let s = sixty(0);
    assert_eq!(s.call(ReadRequest::default()).unwrap().records.len(), 25);
    for field in ["odd", "n"] {
        assert!(!s.ask::<CreateIndexRequest>(json!({"field": field})).unwrap().ready);
    }
    let plan = |query, by| s.ask::<ExplainRequest>(json!({"query": query, "orderBy": by, "limit": 3})).unwrap();
    assert_eq!(plan("n == 50", "").index, "", "an index must not be used while it is being built");
    finish_builds(&s);
    for (query, by, want) in [
        ("", "", ("", false, 4)),
        ("", "n", ("n", false, 4)),
        ("", "id", ("id", false, 4)),
        ("", "m", ("", true, 60)),
        ("id == 'r7'", "", ("id", true, 1)),
        ("n == 50", "", ("n", false, 1)),
        ("odd == true", "", ("odd", false, 4)),
        ("odd == true and n > 10 and n <= 15", "", ("n", true, 5)),
        ("n in [1, 2] or n > 57", "m", ("n", true, 4)),
        ("n > 30", "n", ("n", false, 4)),
        ("n == 1 or m == 2", "", ("", false, 60)),
    ] {
        let plan = plan(query, by);
        assert_eq!((&*plan.index, plan.sorts, plan.examined), want, "{query} by {by}");
    }
    s.ask::<ConfigureTableRequest>(json!({"scan_rows": 10})).unwrap();
    s.refuses::<ReadRequest>(json!({"query": "m == 50"}), NEEDS_INDEX, "CreateIndex");
    // A later page does not read the rows of earlier pages again.
    assert_eq!(read(&s, json!({"orderBy": "n", "order": "desc", "limit": 5}))[59]["n"], 0);
}

#[test]
fn a_table_with_several_parts_is_indexed_in_every_part() {
    let s = sixty(10);
    s.refuses::<CreateIndexRequest>(json!({"field": "n", "unique": true}), SPREAD, "several parts");
    s.ask::<CreateIndexRequest>(json!({"field": "n"})).unwrap();
    finish_builds(&s);
    let table = described(&s);
    assert!(table.parts > 10 && table.indexes[0].ready, "{table:?}");
    for (query, parts) in [("n == 50", table.parts), ("id == 'r50'", 2), ("id == 'r5'", 1)] {
        let plan = s.ask::<ExplainRequest>(json!({"query": query})).unwrap();
        assert_eq!((plan.examined, plan.returned, plan.parts), (1, 1, parts), "{query}");
    }
}

#[test]
fn a_unique_value_can_be_reused_only_after_its_record_releases_it() {
    let s = holding(1, json!([{"id": "a", "v": 1}]));
    assert!(s.ask::<CreateIndexRequest>(json!({"field": "v", "unique": true})).unwrap().ready);
    for v in [Value::Null, Value::Null, json!("1"), json!("x".repeat(600)), json!("x".repeat(601))] {
        s.ask::<CreateRequest>(json!({"record": {"v": v}})).unwrap();
    }
    s.refuses::<CreateRequest>(json!({"record": {"v": 1.0}}), NOT_UNIQUE, "same v");
    s.refuses::<UpdateRequest>(json!({"id": "a", "record": {"v": "x".repeat(601)}}), NOT_UNIQUE, "same v");
    s.ask::<BatchRequest>(json!({"writes": [{"op": "update", "id": "a", "unset": ["v"]}, {"record": {"v": 1}}]}))
        .unwrap();
    assert_eq!(described(&s).parts, 1);
}

#[test]
fn a_unique_index_over_duplicate_values_fails_and_leaves_no_rows() {
    let s = sixty(0);
    let rows = s.row_count();
    s.refuses::<CreateIndexRequest>(json!({"field": "odd", "unique": true}), NOT_UNIQUE, "r2");
    let build = || {
        s.ask::<CreateIndexRequest>(json!({"field": "m", "unique": true})).unwrap();
        finish_builds(&s);
        described(&s).indexes.remove(0)
    };
    assert_eq!((&*build().failure, s.row_count()), ("record r59 has the same m as another", rows));
    s.ask::<DeleteRequest>(json!({"id": "r59"})).unwrap();
    assert!(build().ready);
}

#[test]
fn the_number_of_indexes_is_limited_and_an_index_can_be_dropped_during_a_query() {
    let s = holding(0, json!([]));
    ('a'..='h').for_each(|field| assert!(s.ask::<CreateIndexRequest>(json!({"field": field})).is_ok()));
    for (field, reason) in [("1", BAD_PATH), ("id", ALREADY_EXISTS), ("i", FULL)] {
        s.refuses::<CreateIndexRequest>(json!({"field": field}), reason, "");
    }
    assert!(s.ask::<CreateIndexRequest>(json!({"field": "a"})).unwrap().ready);
    s.refuses::<CreateIndexRequest>(json!({"field": "a", "unique": true}), ALREADY_EXISTS, "not unique");
    assert_eq!(described(&s).indexes.len(), INDEXES_MAX);
    let mut step = json!({"part": s.call(inner::FindRequest::default()).unwrap().table, "query": "a > 1"});
    step["way"] = s.ask::<inner::BoundStepRequest>(json!({"step": step})).unwrap().way.into();
    s.ask::<DropIndexRequest>(json!({"field": "a"})).unwrap();
    s.refuses::<inner::BoundStepRequest>(json!({"step": step}), INDEX_DROPPED, "again");
    s.refuses::<DropIndexRequest>(json!({"field": "a"}), NOT_FOUND, "no index");
}
