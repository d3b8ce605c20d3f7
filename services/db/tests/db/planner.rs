//! Tests of compound indexes, several sort keys, groups, and of how many rows their plans read.

use super::*;
use service_db::internals::query::step;
use service_db::internals::table::part;

/// Returns a table of tasks with these indexes. Nearly all tasks are done.
fn tasks(count: usize, indexes: &[&str]) -> Sandbox {
    let sandbox = holding(0, json!([]));
    indexes.iter().for_each(|field| index(&sandbox, field));
    let write = |n: usize| {
        let (status, tags) = (if n % 100 == 7 { "open" } else { "done" }, [format!("t{}", n % 9), "all".into()]);
        json!({"record": {"id": format!("r{n}"), "n": n, "team": format!("g{}", n % 10), "due": n * 7919 % count,
            "status": status, "shared": n % 11 == 3, "tags": tags}})
    };
    for first in (0..count).step_by(WRITES_MAX) {
        sandbox
            .ask::<BatchRequest>(json!({"writes": (first..count).take(WRITES_MAX).map(write).collect::<Value>()}))
            .unwrap();
    }
    sandbox
}

fn index(sandbox: &Sandbox, field: &str) {
    sandbox.ask::<CreateIndexRequest>(json!({"field": field})).unwrap();
}

#[track_caller]
fn check_plans(sandbox: &Sandbox, limit: i32, plans: &[(&str, &str, &str, i32)]) {
    for (query, by, index, examined) in plans {
        let plan = sandbox.ask::<ExplainRequest>(json!({"query": query, "orderBy": by, "limit": limit})).unwrap();
        assert_eq!((&*plan.index, plan.examined), (*index, *examined), "{query} by {by}");
    }
}

/// The environment variable `DB_RECORDS` sets the size of the table. The numbers of rows examined must not depend on
/// it.
#[test]
fn a_page_on_a_matching_index_examines_one_page_of_rows() {
    let count = std::env::var("DB_RECORDS").map_or(600, |count| count.parse().unwrap());
    let sandbox = tasks(count, &["team,due", "team,status,due desc", "team", "shared", "items(tags),due"]);
    // A query for five records reads a sixth row, which shows that there is a next page. A plan that merges index
    // ranges also reads the next entry of each other range.
    check_plans(
        &sandbox,
        5,
        &[
            ("team == 'g1'", "due", "team,due", 6),
            ("team == 'g1' and due > 20", "due desc", "team,due", 6),
            ("team in ['g1', 'g2', 'g3']", "due", "team,due", 8),
            ("team == 'g1'", "status, due desc", "team,status,due desc", 6),
            ("team == 'g1'", "status desc, due", "team,status,due desc", 6),
            ("", "team, due", "team,due", 6),
            ("team in ['g1', 'g2']", "", "team", 7),
            ("team == 'g1' or shared == true", "", "team or shared", 7),
            ("tags contains 't1'", "due", "items(tags),due", 6),
            ("id == 'r1' and team == 'g1'", "", "id", 1),
        ],
    );
}

#[test]
fn a_query_with_many_matches_is_read_in_the_requested_order_unless_they_sort_last() {
    let sandbox = tasks(600, &["status", "n"]);
    check_plans(
        &sandbox,
        25,
        &[
            ("status == 'done'", "n", "n", 27),
            ("status == 'open'", "n", "status", 6),
            ("n > 10", "", "", 37),
            ("n >= 500", "", "n", 100),
        ],
    );
    // Rows read by a plan that was tried and abandoned must not push the query over `scan_rows` if the filter's index
    // can answer it.
    sandbox.ask::<ConfigureTableRequest>(json!({"scan_rows": 100})).unwrap();
    assert_eq!(read(&sandbox, json!({"query": "n >= 500"})).as_array().unwrap().len(), 100);
}

#[test]
fn a_count_that_an_index_covers_reads_no_records() {
    let sandbox = tasks(100, &["team,n"]);
    let part = sandbox.call(inner::FindRequest::default()).unwrap().table;
    let work = |text: &str| {
        let query = query::parse(text, &Default::default()).unwrap();
        let (stepped, bytes) = sandbox.view(&part, |view| {
            step::measured(
                view,
                &part::Part::load(view).unwrap(),
                &Default::default(),
                (&query, &Default::default()),
                "",
                query::relations::STEP_BUDGET,
            )
            .unwrap()
        });
        (stepped.totals.count, bytes > 0)
    };
    assert_eq!(work("team == 'g1' and n < 50"), (5, false));
    assert_eq!(work("team == 'g1' and n < 50 and n != 11"), (4, true));
}

#[test]
fn unique_indexes_can_ignore_case_and_cover_several_fields() {
    let s = holding(0, json!([{"id": "a", "email": "Ann@Example.com", "team": 1, "user": "ann"}]));
    for fields in [json!(["lower(email)"]), json!(["team desc", "user"])] {
        assert!(s.ask::<CreateIndexRequest>(json!({"fields": fields, "unique": true})).unwrap().ready);
    }
    s.refuses::<CreateRequest>(json!({"record": {"email": "ann@EXAMPLE.com"}}), NOT_UNIQUE, "lower(email)");
    s.refuses::<CreateRequest>(json!({"record": {"team": 1, "user": "ann"}}), NOT_UNIQUE, "team desc,user");
    for id in ["b", "c"] {
        upsert(&s, json!({"id": id, "team": null, "user": "ann"}));
    }
    upsert(&s, json!({"id": "a", "email": "ANN@example.com", "team": 2}));
    upsert(&s, json!({"id": "b", "team": 1}));
    s.refuses::<UpdateRequest>(json!({"id": "c", "record": {"team": 2}}), NOT_UNIQUE, "record c");
    assert_eq!(ids(&s, json!({"query": "lower(email) == 'Ann@example.COM'"})), "a");
    check_plans(&s, 25, &[("LOWER( email ) == 'ann@example.com'", "", "lower(email)", 1)]);
    s.ask::<DropIndexRequest>(json!({"field": "team DESC, user"})).unwrap();
    upsert(&s, json!({"id": "c", "team": 2}));
}

#[test]
fn invalid_indexes_and_orders_are_refused() {
    let s = holding(0, json!([]));
    for (request, why) in [
        (json!({}), "either field or fields"),
        (json!({"field": "a", "fields": ["b"]}), "either field or fields"),
        (json!({"field": "a,b,c,d,e"}), "1 to 4 fields"),
        (json!({"fields": ["a", "a desc"]}), "twice"),
        (json!({"field": "a,"}), "is invalid"),
        (json!({"fields": ["items(a)", "items(b)"]}), "only one"),
        (json!({"field": "items(a)", "unique": true}), "cannot be unique"),
        (json!({"fields": ["a".repeat(200), "b".repeat(200)]}), "over 256 bytes"),
    ] {
        s.refuses::<CreateIndexRequest>(request, BAD_PATH, why);
    }
    for by in ["a,b,c,d,e", "a,,b", "items(a)", " "] {
        s.refuses::<ReadRequest>(json!({"orderBy": by}), BAD_ORDER, "invalid ordering");
    }
    index(&s, "`a,b`, \"c`,\" desc");
    assert_eq!(described(&s).indexes[0].field, "`a,b`,`c``,` desc");
}

#[test]
fn a_batch_with_indexed_arrays_is_sent_to_a_table_part_in_several_messages() {
    let s = holding(1, json!([{"id": "first"}]));
    index(&s, "items(tags)");
    let rows = s.row_count();
    let tags = |count: usize| (0..count).collect::<Vec<_>>();
    let writes =
        (0..40).map(|n| json!({"record": {"id": format!("r{n}"), "tags": tags(if n == 0 { 5000 } else { 3 })}}));
    s.hold_messages();
    assert_eq!(s.ask::<BatchRequest>(json!({"writes": writes.collect::<Value>()})).unwrap_err().reason, "settling");
    assert_eq!(s.waiting().len(), 3);
    s.release_messages().unwrap();
    // The record with 5,000 tags has too many to index. It gets a single index entry, and every query tests it.
    assert!(s.row_count() < rows + 1000);
    let count = |query| s.ask::<CountRequest>(json!({"query": query})).unwrap().count;
    assert_eq!((count("tags contains 4999"), count("tags contains 1 or tags contains 2")), (1, 40));
}

/// Stores times with short offsets as format 4 did, whose index filed them as missing.
fn put_as_format_4(s: &Sandbox, times: &[(&str, &str)]) {
    for (id, at) in times {
        upsert(s, json!({"id": id, "at": "soon", "real": at}));
    }
    stored::edit_parts(s, |tx| {
        use sdk::Read;
        for (key, mut row) in tx.scan(&record::stored::RECORDS).take(100)? {
            row.json = row.json.replace(r#""at":"soon","real""#, r#""at""#);
            tx.put_at(&record::stored::RECORDS, &key, &row)?;
        }
        tx.delete_table(&index::instants::REFILED);
        Ok(())
    });
}

#[test]
fn an_old_instant_index_is_migrated_to_include_times_in_postgresql_format() {
    let s = Sandbox::new(service());
    index(&s, "instant(at)");
    (0..12).for_each(|n| upsert(&s, json!({"id": format!("x{n}"), "at": "soon"})));
    put_as_format_4(
        &s,
        &[("a", "2025-04-02 09:15:00+00"), ("b", "2025-04-02 11:15:00.5+02"), ("c", "2025-04-02 10:00:00-01")],
    );
    let query = json!({"query": "instant(at) >= '2025-04-02T09:15:00Z'", "orderBy": "instant(at)"});
    assert_eq!(ids(&s, query.clone()), "abc");
    s.ask::<DeleteRequest>(json!({"id": "c"})).unwrap();
    for _ in 0..6 {
        assert_eq!(ids(&s, query.clone()), "ab");
        s.advance(index::BUILD_PAUSE);
    }
    assert_eq!(s.ask::<ExplainRequest>(query).unwrap().examined, 2);
    assert_eq!(read(&s, json!({"orderBy": "instant(at)"})).as_array().unwrap().len(), 14);
}

#[test]
fn the_query_that_starts_migrating_an_instant_index_also_finds_the_first_migrated_records() {
    let s = Sandbox::new(service());
    index(&s, "instant(at)");
    put_as_format_4(&s, &[("a", "2025-04-02 09:15:00+00")]);
    for _ in 0..2 {
        assert_eq!(ids(&s, json!({"query": "instant(at) >= '2025-04-02T09:15:00Z'"})), "a");
    }
}

#[test]
fn groups_are_totalled_across_parts_and_under_the_read_rule() {
    let records = json!([
        {"owner": "ann", "kind": "Tea", "n": 1}, {"owner": "ann", "kind": "tea", "n": 3}, {"owner": "ann", "n": "x"},
        {"owner": "bob", "kind": "tea", "n": 8}, {"owner": "bob", "kind": null, "n": 2},
    ]);
    let s = holding(2, records.clone());
    let summary = |reply: AggregateResponse| -> Value {
        reply.groups.iter().map(|group| json!([group.key, group.records, group.count, group.sum, group.max])).collect()
    };
    let request = json!({"field": "n", "group_by": ["lower(kind)"]});
    let all = s.ask::<AggregateRequest>(request.clone()).unwrap();
    assert_eq!((all.count, all.sum), (4, 14.0));
    assert_eq!(
        summary(all),
        json!([[{"lower(kind)": "tea"}, 3, 3, 12.0, 8.0], [{"lower(kind)": null}, 2, 1, 2.0, 2.0]])
    );
    let database = ruled(records);
    set_rules(&database, "owner == $user");
    let own = as_user::<AggregateRequest>(&database, "bob", json!({"group_by": ["owner", "kind"]})).unwrap();
    let expected = ["tea".into(), Value::Null].map(|kind| json!([{"owner": "bob", "kind": kind}, 1, 1, 0.0, null]));
    assert_eq!(summary(own), json!(expected));
    assert_eq!(s.ask::<AggregateRequest>(json!({"table": "none", "group_by": ["a"]})).unwrap(), Default::default());
    s.refuses::<AggregateRequest>(json!({"group_by": ["instant(a)"]}), BAD_PATH, "instant");
    (0..2).for_each(|n| upsert(&s, json!({"id": format!("big{n}"), "n": 1e308})));
    s.refuses::<AggregateRequest>(request, OVERFLOW, "too large");
}

#[test]
fn the_number_of_groups_is_limited() {
    let s = tasks(GROUPS_MAX + 1, &[]);
    assert_eq!(
        s.ask::<AggregateRequest>(json!({"group_by": ["n"], "query": "n > 0"})).unwrap().groups.len(),
        GROUPS_MAX
    );
    s.refuses::<AggregateRequest>(json!({"group_by": ["n"]}), TOO_MANY_GROUPS, "over 1000 groups");
}
