//! Tests of `Get`, and of the ids, parameters, orders and totals of reads in both editions.

use super::*;
use sdk::Format;
use wire::endpoint::{decode, encode};
use wire::error::reasons::UPGRADE_PENDING;

fn shop(edition: i32) -> Sandbox {
    let orders =
        json!({"rules": {"read": "owner == $user"}, "references": {"item": "items"}, "indexes": [{"fields": ["n"]}]});
    let s = with_schema(json!({"edition": edition, "strict": true, "tables": {"items": {}, "t": orders}}));
    let rows = json!({
        "a": {"owner": "ann"}, "b": {"owner": "ann", "n": 2, "item": "jam"}, "c": {"owner": "bob", "n": null},
        "d": {"owner": "bob", "n": 1},
    });
    write(&s, [create("items", "jam", json!({"price": 3}))]);
    write(&s, rows.as_object().unwrap().iter().map(|(id, record)| create("t", id, record.clone())));
    s
}

fn of_table(mut request: Value) -> Value {
    request["table"] = "app/t".into();
    request
}

fn checked(s: &Sandbox, check: Value) -> Result<TransactResponse> {
    s.ask::<TransactRequest>(json!({"database": "app", "checks": [of_table(check)]}))
}

#[test]
fn get_needs_the_id_the_query_and_the_read_rule_to_match() {
    let s = shop(2026);
    s.call(ConfigureTableRequest { split_rows: 1, ..Default::default() }).unwrap();
    records(&s, None, "t").into_iter().for_each(|record| upsert(&s, record));
    set_rules(&s, "owner == $user");
    for table in ["app/t", "default"] {
        let get = |user, id, query| call::<GetRequest>(&s, user, json!({"table": table, "id": id, "query": query}));
        let missing = get(None, "x", "").unwrap_err();
        assert!(missing.is(&NOT_FOUND), "{missing:?}");
        for user in [None, Some("ann")] {
            let found = get(user, "b", "n == 2").unwrap();
            assert_eq!((&found.record.0["n"], found.version, found.warnings), (&json!(2), 2, vec![]));
            refused(get(user, "b", "n == 1 or id == 'a'"), NOT_FOUND, &missing.detail);
            refused(get(user, "", "n == 2"), BAD_ID, "missing id");
            refused(get(user, "b", "n ="), BAD_QUERY, "position 3");
        }
        for user in ["bob", ""] {
            assert_eq!(get(Some(user), "b", "true").unwrap_err().detail, missing.detail);
        }
    }
    let request = of_table(json!({"id": "b", "expand": ["item"]}));
    for (user, price) in [(None, json!(3)), (Some("ann"), Value::Null)] {
        let record = call::<GetRequest>(&s, user, request.clone()).unwrap().record;
        assert_eq!(json!(record.0)["_expand"]["item"]["price"], price);
    }
}

#[test]
fn the_shortcut_of_get_answers_as_its_handler_does() {
    let (s, service) = (shop(2027), service());
    let shortcut = service.shortcuts().iter().find(|shortcut| shortcut.handler == "Get").unwrap();
    for (table, id) in [("App/T", "b"), ("app/t", "x"), ("app/items", "jam"), ("app/none", "b")] {
        let request = GetRequest::default().table(table.into()).id(id.into());
        for user in [None, Some("ann"), Some("bob")] {
            let (_, query) = (shortcut.rewrite)(user.map(person).as_ref(), &encode(&request).unwrap()).unwrap();
            let attempt = s.call(decode::<inner::GetByIdRequest>(&query).unwrap());
            let direct = attempt.and_then(|attempt| decode::<GetResponse>(&attempt.body.0));
            let general = call::<GetRequest>(&s, user, json!(request));
            assert_eq!(direct.map_err(|error| error.detail), general.map_err(|error| error.detail));
        }
        assert!((shortcut.rewrite)(None, &encode(&request.query("n == 1".into())).unwrap()).is_none());
    }
}

#[test]
fn a_query_beside_an_id_applies_or_gets_a_warning() {
    let request = of_table(json!({"id": "b", "query": "owner == 'bob'"}));
    for (edition, found) in [(2026, 1), (2027, 0)] {
        let s = shop(edition);
        let page = s.ask::<ReadV3Request>(request.clone()).unwrap();
        assert_eq!((page.records.len(), page.warnings.len()), (found, found));
        checked(&s, json!({"id": "b", "query": "owner == 'bob'", "version": 2 * found})).unwrap();
    }
    let page = holding(0, json!([{"id": "b"}])).ask::<ReadV3Request>(json!({"id": "b", "query": "n ="})).unwrap();
    assert!(page.records.len() == 1 && page.warnings[0].contains("db.Get"), "{page:?}");
}

#[test]
fn null_and_unused_parameters_are_refused_or_get_a_warning() {
    let (old, new) = (shop(2026), shop(2027));
    new.ask::<ConfigureSearchRequest>(of_table(json!({"fields": ["owner"]}))).unwrap();
    let mistakes = [
        ("n == $v", Value::Null, "is null"),
        ("n is $v or n != $v", Value::Null, "is null"),
        ("n not in [1, $v]", Value::Null, "is null"),
        ("n in $v", json!([1, null]), "contains null"),
        (r"owner == 'it\'s $v' or `$v` == 1", json!(1), "is not used"),
        ("", json!(1), "is not used"),
    ];
    for (query, value, words) in mistakes {
        let request = of_table(json!({"query": query, "params": {"v": value}, "field": "n", "text": "ann"}));
        assert!(old.ask::<CountV3Request>(request.clone()).unwrap().warnings[0].contains(words), "{query}");
        refused(new.ask::<ReadV3Request>(request.clone()), BAD_QUERY, words);
        refused(call::<ReadV3Request>(&new, Some("ann"), request.clone()), BAD_QUERY, words);
        refused(new.ask::<CountV3Request>(request.clone()), BAD_QUERY, words);
        refused(new.ask::<AggregateV4Request>(request.clone()), BAD_QUERY, words);
        refused(new.ask::<ExplainV2Request>(request.clone()), BAD_QUERY, words);
        refused(new.ask::<SearchRequest>(request.clone()), BAD_QUERY, words);
        refused(new.items(serde_json::from_value::<WatchV2Request>(request.clone()).unwrap()), BAD_QUERY, words);
        refused(new.items(serde_json::from_value::<WatchPageRequest>(request.clone()).unwrap()), BAD_QUERY, words);
        refused(checked(&new, request.clone()), BAD_QUERY, words);
        refused(new.ask::<DeleteWhereRequest>(request), BAD_QUERY, if query.is_empty() { "empty" } else { words });
    }
    let accepted = [
        ("n is $v", Value::Null, 2),
        ("n IS NOT $v", Value::Null, 2),
        ("n is $v", json!(1), 1),
        ("n is not $v", json!(1), 3),
        ("n not in $v", json!([1]), 1),
        (r#"not "a\" is 1 and n in [-1.5e3, $v]"#, json!(1), 1),
        ("at > $now - 7d or count(item.t.item, n is not $v) > 0", Value::Null, 1),
    ];
    for (query, value, count) in accepted {
        for s in [&old, &new] {
            let reply = s.ask::<CountV3Request>(of_table(json!({"query": query, "params": {"v": value}}))).unwrap();
            assert_eq!((reply.count, reply.warnings), (count, vec![]), "{query}");
        }
    }
}

#[test]
fn the_edition_sorts_records_without_a_value_last() {
    let (old, new) = (shop(2026), shop(2027));
    let orders = [
        ("n", "", ["cdba", "dbac"]),
        ("n desc", "", ["abdc", "bdca"]),
        ("n", "desc", ["abdc", "bdca"]),
        ("n nulls first", "", ["acdb", "acdb"]),
        ("owner, n desc", "", ["abdc", "badc"]),
        ("item.price desc", "", ["dcab", "bdca"]),
    ];
    for (by, order, expected) in orders {
        let request = of_table(json!({"orderBy": by, "order": order, "limit": 1}));
        assert_eq!([&old, &new].map(|s| ids(s, request.clone())), expected, "{request}");
    }
    let plan = new.ask::<ExplainRequest>(of_table(json!({"orderBy": "n desc", "limit": 1}))).unwrap();
    assert_eq!((&*plan.index, plan.sorts, plan.examined), ("n", false, 2));
    checked(&new, json!({"orderBy": "n desc", "versions": [2, 4, 3, 1]})).unwrap();

    for by in ["n desc", "n asc, owner", "n nulls last"] {
        let request = of_table(json!({"orderBy": by, "order": "desc"}));
        assert_eq!(old.ask::<ReadV3Request>(request.clone()).unwrap().warnings.len(), 1);
        refused(new.ask::<ReadV3Request>(request.clone()), BAD_ORDER, "leave out order");
        refused(checked(&new, request), BAD_ORDER, "leave out order");
    }
}

#[test]
fn the_edition_gives_null_for_the_minimum_of_nothing() {
    let request = of_table(json!({"field": "n", "group_by": ["n"]}));
    for (edition, expected) in [(2026, [Some(0.0), Some(2.0)]), (2027, [Some(2.0), None])] {
        let s = shop(edition);
        let groups = call::<AggregateV4Request>(&s, Some("ann"), request.clone()).unwrap().groups;
        assert_eq!(Vec::from_iter(groups.iter().map(|group| group.min)), expected);
        let none = call::<AggregateV4Request>(&s, Some(""), request.clone()).unwrap();
        assert_eq!([none.avg, none.min, none.max], [(edition == 2026).then_some(0.0); 3]);
    }
}

#[test]
fn an_index_finds_nulls_once_every_node_can_plan_that() {
    let s = shop(2026);
    write(&s, (0..2100).map(|n| create("t", n, json!({"n": n}))));
    let plan = s.ask::<ExplainRequest>(of_table(json!({"query": "n == null"}))).unwrap();
    assert_eq!((&*plan.index, plan.examined), ("n", 2));
    let check = json!({"query": "n == null", "count": 2});
    checked(&s, check.clone()).unwrap();

    // Nearly all records lack an item, so that index must not replace the better one.
    checked(&s, json!({"query": "item == null and n >= 1800", "count": 300})).unwrap();

    s.set_format(Format::V6);
    refused(checked(&s, check), TRANSACTION_TOO_LARGE, "");
}

#[test]
fn lengths_and_accents_work_in_filters_orders_and_unique_indexes() {
    let properties = json!({"city": {"type": "string"}, "tags": {"type": "array"}, "most": {"type": "integer"}});
    let indexes = json!([{"fields": ["unaccent(city)"], "unique": true}, {"fields": ["length(tags)"]}]);
    let table = json!({"schema": {"properties": properties}, "indexes": indexes, "renamed": {"labels": "tags"}});
    let s = with_schema(json!({"strict": true, "tables": {"t": table}}));
    write(&s, [create("t", "a", json!({"city": "Zürich", "tags": [1, 2], "most": 1}))]);
    write(&s, [create("t", "b", json!({"city": "Århus", "tags": []})), create("t", "c", json!({"city": "bern"}))]);
    let reads = [
        ("unaccent(city) == 'ZURÍCH'", "", "a", "unaccent(city)"),
        ("unaccent(city) startswith 'Är'", "", "b", "unaccent(city)"),
        ("", "unaccent(city)", "bca", "unaccent(city)"),
        ("length(tags) == 0", "", "b", "length(tags)"),
        ("length(labels) >= 0", "length(labels)", "ba", "length(tags)"),
        ("length(tags) > most", "", "a", ""),
    ];
    for (query, by, expected, index) in reads {
        let request = of_table(json!({"query": query, "orderBy": by}));
        assert_eq!(ids(&s, request.clone()), expected, "{request}");
        assert_eq!(s.ask::<ExplainRequest>(request).unwrap().index, index, "{query}");
    }
    refused(s.ask::<CountRequest>(of_table(json!({"query": "length(city) == 4"}))), BAD_QUERY, "city is");
    refused(transact(&s, None, &[create("t", "d", json!({"city": "zurich"}))]), NOT_UNIQUE, "");
}

#[test]
fn negated_rules_admit_no_unknown_caller() {
    let rules = ["owner not in $bans", "$user not in $bans", "blocked is not $user", "blocked is not $user.email"];
    for (rule, expected) in rules.into_iter().zip(["a", "ab", "ab", "ab"]) {
        let tables = json!({"t": {"rules": {"read": rule}}, "bans": {}});
        let s = with_schema(json!({"lookups": {"bans": "bans.whom where by == $user"}, "tables": tables}));
        write(&s, [create("bans", "1", json!({"by": "ann", "whom": "bob"}))]);
        write(&s, [create("t", "a", json!({"owner": "ann"})), create("t", "b", json!({"owner": "bob"}))]);
        assert_eq!([Some("ann"), Some("")].map(|user| visible(&s, user, "t")), [expected, ""], "{rule}");
    }
}

#[test]
fn new_syntax_waits_for_format_7_and_its_words_remain_field_names() {
    let s = with_tables(json!({"t": {}}));
    write(&s, [create("t", "a", json!({"is": 1, "in": 1, "length": 1, "unaccent": "n is null"}))]);
    s.set_format(Format::V6);
    for query in ["n is 1", "not (n not in [1])", "length(n) == 0", "exists(unaccent (n))", "integer(id) > 1"] {
        let results = [
            s.ask::<ReadRequest>(json!({"query": query})).map(drop),
            s.ask::<SetRulesRequest>(json!({"read": query})).map(drop),
            s.ask::<SetRulesRequest>(of_table(json!({"read": query}))).map(drop),
            s.ask::<DeleteWhereRequest>(of_table(json!({"query": query}))).map(drop),
            checked(&s, json!({"query": query})).map(drop),
            set_schema(&s, json!({"tables": {"t": {}}, "lookups": {"l": format!("t.id where {query}")}})).map(drop),
        ];
        results.into_iter().for_each(|result| refused(result, UPGRADE_PENDING, "format 7"));
    }
    let results = [
        s.ask::<ReadRequest>(json!({"orderBy": "length(n) nulls last"})).map(drop),
        s.ask::<CreateIndexRequest>(json!({"field": "unaccent(n)"})).map(drop),
        set_schema(&s, json!({"tables": {"t": {"indexes": [{"fields": ["items(unaccent(n))"]}]}}})).map(drop),
    ];
    results.into_iter().for_each(|result| refused(result, UPGRADE_PENDING, "format 7"));
    let query = "is == 1 and not in in [2] and not is > 1 and length == 1 and unaccent == 'n is null'";
    assert_eq!(ids(&s, of_table(json!({"query": query, "orderBy": "unaccent(is), length"}))), "a");
}
