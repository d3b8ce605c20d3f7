//! Tests of field names, paths through arrays, big integers, null, instants and parameters.

use super::*;
use service_db::internals::table::part::Part;
use service_support_query::sort_key::Span;
use wire::exact;

/// Takes from the indexes of a part what format 3 did not store: the list of the records with arrays.
fn to_format_3(tx: &mut sdk::Tx) -> sdk::Result<()> {
    use sdk::Read;
    for index in Part::load(tx)?.indexes {
        tx.delete_at(&index::arrays::SCANNED, &index.number)?;
        let Span { from, to } = Span::under(index.through_arrays());
        for (key, _) in tx.scan(&index::ENTRIES).from(&from).before(&to).take(1000)? {
            tx.delete_at(&index::ENTRIES, &key)?;
        }
    }
    Ok(())
}

/// Checks each query by a scan, and again with indexes on `fields`.
#[track_caller]
fn check(records: Value, fields: &[&str], queries: &[(&str, &str)]) -> Sandbox {
    let sandbox = holding(0, records);
    for indexed in [&[][..], fields] {
        for field in indexed {
            sandbox.ask::<CreateIndexRequest>(json!({"field": field})).unwrap();
        }
        finish_builds(&sandbox);
        for (query, want) in queries {
            assert_eq!(ids(&sandbox, json!({"query": query, "limit": 1})), *want, "{query} with {indexed:?}");
        }
    }
    sandbox
}

#[test]
fn any_field_name_can_be_queried_sorted_and_indexed() {
    let records = json!([
        {"id": "a", "größe": 38, "first name": "Zoe", "a.b": 1, "a": {"b": 2}, "नाम": "x", "e-mail": "y"},
        {"id": "b", "größe": 44, "first name": "Al", "a.b": 2, "2024": {"q`1": true}, "": 0},
    ]);
    let queries = [
        ("größe > 40", "b"),
        ("नाम == 'x' and e-mail == 'y'", "a"),
        ("`first name` == 'Al'", "b"),
        (r#""first name" startswith 'Z'"#, "a"),
        ("`a.b` == 2", "b"),
        ("`a`.b == 2", "a"),
        ("`2024`.`q``1` == true and exists(``)", "b"),
    ];
    let s = check(records, &["größe", "first name", "`a.b`", "a.b"], &queries);
    for by in ["first name", "`first name`"] {
        assert_eq!(ids(&s, json!({"orderBy": by, "limit": 1})), "ba");
    }
    assert_eq!(read(&s, json!({"id": "a", "fields": ["`a.b`"]})), json!([{"a.b": 1, "id": "a"}]));
    assert_eq!(ids(&s, json!({"orderBy": "größe desc", "limit": 1})), "ba");
    s.refuses::<ReadRequest>(json!({"orderBy": "größe asc desc"}), BAD_ORDER, "größe asc desc");
    s.ask::<DropIndexRequest>(json!({"field": "\"first name\""})).unwrap();
}

#[test]
fn paths_go_through_arrays() {
    let records = json!([
        {"id": "a", "lines": [{"sku": "tea", "n": 1}, {"sku": "jam", "n": 5}]},
        {"id": "b", "lines": [{"sku": "oil", "n": 2, "tags": [{"t": "x"}]}, 7]},
        {"id": "c", "lines": {"sku": "jam"}},
        {"id": "d", "lines": []},
    ]);
    let queries = [
        ("lines.sku contains 'jam'", "ac"),
        ("lines.sku == 'jam'", "ac"),
        ("lines.sku != 'jam'", "b"),
        ("lines.sku == 'tea' and lines.sku == 'jam'", "a"),
        ("lines.n > 1", "ab"),
        ("lines.tags.t in ['x']", "b"),
        ("lines.sku == null", "d"),
    ];
    let s = check(records, &["lines.sku", "lines.n", "lines.tags.t"], &queries);
    assert_eq!(s.ask::<AggregateRequest>(json!({"field": "lines.n"})).unwrap().sum, 8.0);
    let selected = read(&s, json!({"id": "b", "fields": ["lines.sku", "lines.n", "lines.none"]}));
    assert_eq!(selected, json!([{"lines": [{"sku": "oil", "n": 2}, null], "id": "b"}]));
}

#[test]
fn after_an_upgrade_a_format_3_index_finds_values_in_arrays_without_a_full_scan() {
    let s = Sandbox::new(service());
    s.ask::<CreateIndexRequest>(json!({"field": "o.p"})).unwrap();
    let others = (0..20).map(|n| json!({"n": n}));
    for record in others.chain([json!({"id": "a", "o": [{"p": 1}]}), json!({"id": "b", "o": {"p": 1}})]) {
        s.ask::<CreateRequest>(json!({"record": record})).unwrap();
    }
    stored::edit_parts(&s, to_format_3);
    let query = json!({"query": "o.p == 1"});
    let examined = || s.ask::<ExplainRequest>(query.clone()).unwrap().examined;
    assert_eq!(examined(), 22, "until the scan has ended, every record without a value is tested");
    for _ in 0..10 {
        assert_eq!(ids(&s, query.clone()), "ab");
        s.advance(index::BUILD_PAUSE);
    }
    assert_eq!(examined(), 2);
    s.ask::<DeleteRequest>(json!({"id": "a"})).unwrap();
    assert_eq!((&*ids(&s, query.clone()), examined()), ("b", 1));
}

#[test]
fn big_integers_stay_exact() {
    let text = r#"[{"id":"a","n":25000000000000000002},{"id":"b","n":25000000000000000001},{"id":"c","n":7},
        {"id":"d","n":-340282366920938463463374607431768211457},{"id":"e","n":3e+30}]"#;
    let queries = [
        ("n == 25000000000000000001", "b"),
        ("n == '25000000000000000002'", "a"),
        ("n > 25000000000000000001", "ae"),
        ("n < -340282366920938463463374607431768211456", "d"),
        ("n == 2.5e19", "ab"),
        ("n == 3000000000000000000000000000001", "e"),
        ("n >= 3000000000000000000000000000001", "e"),
    ];
    let s = check(exact::parse(text).unwrap(), &["n"], &queries);
    assert_eq!(ids(&s, json!({"orderBy": "n", "limit": 2})), "dcbae");
    assert_eq!(exact::print(read(&s, json!({"id": "b"})).to_string()), r#"[{"id":"b","n":25000000000000000001}]"#);
}

#[test]
fn null_matches_a_null_or_missing_field() {
    let records = json!([{"id": "a", "v": null}, {"id": "b", "l": [null]}, {"id": "c", "v": 0}, {"id": "d", "v": 1}]);
    let queries = [("v == null", "ab"), ("v != NULL", "cd"), ("v in [1, null]", "abd"), ("l contains null", "b")];
    let s = check(records, &["v"], &queries);
    s.refuses::<ReadRequest>(json!({"query": "v < null"}), BAD_QUERY, "can't be used with null");
}

#[test]
fn instants_compare_and_sort_across_offsets_and_precisions() {
    let records = json!([
        {"id": "a", "at": "2026-03-01T01:00:00+02:00"},
        {"id": "b", "at": "2026-02-28T23:30:00.5Z"},
        {"id": "c", "at": "2026-02-28T23:30:00Z"},
        {"id": "d", "at": "9999-12-31T23:59:59Z"},
        {"id": "e", "at": "soon"},
        {"id": "f", "at": "1969-07-20"},
    ]);
    let queries = [
        ("instant(at) == '2026-02-28T23:00:00Z'", "a"),
        ("instant(at) > '2026-02-28T18:30:00-05:00'", "bd"),
        ("instant( at ) < '2026-03-01'", "abcf"),
        ("at < '2026-03-01'", "bcf"),
    ];
    let s = check(records, &["instant(at)", "at"], &queries);
    assert_eq!(ids(&s, json!({"orderBy": "instant(at)", "limit": 2})), "facbde");
    s.refuses::<ReadRequest>(json!({"query": "instant(at) > 'today'"}), BAD_QUERY, "expected a time");
}

#[test]
fn parameters_are_values_and_never_syntax() {
    let hostile = r"x' or id != '\";
    let s =
        holding(1, json!([{"id": "a", "v": "x"}, {"id": "b", "v": hostile}, {"id": "c", "v": 3}, {"id": "d", "w": 1}]));
    for (query, value, want) in [
        ("v == $p", json!(hostile), 1),
        ("v startswith $p", json!("x"), 2),
        ("v in $p", json!(["x", 3]), 2),
        ("v in [$p, 'x']", json!(3), 2),
        ("v is $p", json!(null), 1),
        ("v == '$p' or w == $p", json!("x"), 0),
    ] {
        let request = json!({"query": query, "params": {"p": value}});
        assert_eq!(s.ask::<ReadRequest>(request.clone()).unwrap().records.len(), want, "{query}");
        assert_eq!(s.call_json("Count", request).unwrap()["count"], want, "{query}");
    }
    s.refuses::<ReadRequest>(json!({"query": "v == $p"}), BAD_QUERY, "position 6: expected a value for $p");
    s.refuses::<ReadRequest>(json!({"query": "v == $p", "params": {"p": {}}}), BAD_QUERY, "params.p to be a string");
}

#[test]
fn records_with_arrays_never_make_an_indexed_query_exceed_its_row_limit() {
    for split_rows in [0, 9] {
        let s = Sandbox::new(service());
        s.call(ConfigureTableRequest { split_rows, ..Default::default() }).unwrap();
        s.ask::<CreateIndexRequest>(json!({"field": "o.p"})).unwrap();
        let kinds = |n| [json!({"n": n}), json!({"o": [{"p": 0}]}), json!({"o": {"p": 1}})];
        let rare = [json!({"id": "a", "o": {"p": 2}}), json!({"id": "b", "o": [{"p": 2}]})];
        let count = if split_rows == 0 { 30 } else { 8 };
        for record in (0..count).flat_map(kinds).chain(rare) {
            s.ask::<CreateRequest>(json!({"record": record})).unwrap();
        }
        s.call(ConfigureTableRequest { split_rows, scan_rows: 15, ..Default::default() }).unwrap();
        s.refuses::<ReadRequest>(json!({"query": "n == -1"}), NEEDS_INDEX, "15 rows");
        let check = |rare: &str| {
            assert_eq!(ids(&s, json!({"query": "o.p == 2"})), rare);
            assert_eq!(s.call_json("Count", json!({"query": "o.p > 1"})).unwrap()["count"], rare.len());
            for (query, by) in [("o.p == 1", ""), ("o.p >= 1", "o.p")] {
                let page = s.ask::<ReadRequest>(json!({"query": query, "orderBy": by, "limit": 1})).unwrap();
                assert_eq!(page.records[0].0["o"], json!({"p": 1}));
            }
        };
        stored::edit_parts(&s, to_format_3);
        check("ab");
        finish_builds(&s);
        check("ab");
    }
}

#[test]
fn queries_match_a_full_scan_while_an_old_index_is_upgraded_for_arrays_during_writes() {
    let shape = |n: usize| match n % 5 {
        0 => json!({"p": n % 3}),
        1 => json!([{"p": n % 3}, {"p": 2}]),
        2 => json!([[{"p": n % 3}], null]),
        3 => json!({"p": [n % 3]}),
        _ => json!(null),
    };
    let write = |s: &Sandbox, id: usize, n: usize| {
        s.ask::<UpdateRequest>(json!({"id": format!("{id} "), "record": {"o": shape(n)}, "upsert": true})).unwrap();
    };
    let both = [holding(20, json!([])), holding(20, json!([]))];
    let [indexed, scanned] = &both;
    indexed.ask::<CreateIndexRequest>(json!({"field": "o.p"})).unwrap();
    for s in &both {
        (0..35).for_each(|n| write(s, n, n));
        stored::edit_parts(s, to_format_3);
    }
    for round in 0..7 {
        for query in ["o.p == 1", "o.p in [0, 2]", "o.p > 0 and o.p < 2", "exists(o.p)"] {
            for (by, order) in [("", "asc"), ("", "desc"), ("o.p", "asc"), ("o.p", "desc")] {
                let request = json!({"query": query, "orderBy": by, "order": order, "limit": 6});
                assert_eq!(ids(indexed, request.clone()), ids(scanned, request.clone()), "{round}: {request}");
            }
            let count = |s: &Sandbox| s.call_json("Count", json!({"query": query})).unwrap();
            assert_eq!(count(indexed), count(scanned), "{round}: {query}");
        }
        for s in &both {
            write(s, round * 4, round + 1);
            s.ask::<DeleteRequest>(json!({"id": format!("{} ", 34 - round)})).unwrap();
            s.advance(index::BUILD_PAUSE);
        }
    }
}

#[test]
fn json_calls_find_and_return_what_was_stored() {
    for (hit, other, query) in [
        (r#"{"größe":44}"#, r#"{"größe":38}"#, "größe > 40"),
        (r#"{"名前":"花"}"#, r#"{"名前":"山"}"#, "名前 == '花'"),
        (r#"{"prix à l'unité":2}"#, r#"{"prix":2}"#, "`prix à l'unité` == 2"),
        (r#"{"lines":[{"sku":"tea"},{"sku":"jam"}]}"#, r#"{"lines":[{"sku":"oil"}]}"#, "lines.sku contains 'jam'"),
        (r#"{"a":[{"b":[{"c":1},{"c":9}]}]}"#, r#"{"a":[{"b":[{"c":1}]}]}"#, "a.b.c > 5"),
        (r#"{"a":[{"tags":["x","y"]}]}"#, r#"{"a":[{"tags":["x"]}]}"#, "a.tags contains 'y'"),
        (r#"{"amount":25000000000000000001}"#, r#"{"amount":1}"#, "amount > 1"),
        (r#"{"n":-9223372036854775809}"#, r#"{"n":-9223372036854775808}"#, "n < -9223372036854775808"),
        (r#"{"l":[18446744073709551617]}"#, r#"{"l":[18446744073709551616]}"#, "l contains 18446744073709551617"),
    ] {
        let s = Sandbox::new(service());
        for (id, record) in [("a", hit), ("b", other)] {
            s.call_json("Create", json!({"table": "t", "id": id, "record": exact::parse(record).unwrap()})).unwrap();
        }
        s.call_json("Update", json!({"table": "t", "id": "a", "record": {"z": 0}})).unwrap();
        for request in [json!({"table": "t", "query": query}), json!({"table": "t", "id": "a"})] {
            let records = s.call_json("Read", request).unwrap()["records"].take();
            assert_eq!((records.as_array().unwrap().len(), &records[0]["id"]), (1, &json!("a")), "{query}");
            assert!(exact::print(records.to_string()).contains(&hit[1..hit.len() - 1]), "{records}");
        }
    }
}
