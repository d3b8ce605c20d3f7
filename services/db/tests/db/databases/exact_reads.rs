//! Tests of `Get`, and of the ids, parameters, orders and totals of reads in both kinds of table.

use super::*;
use wire::endpoint::{decode, encode};

/// Returns a database with the table `t`, and a standalone table in several parts with the same records.
fn shop() -> Sandbox {
    let orders =
        json!({"rules": {"read": "owner == $user"}, "references": {"item": "items"}, "indexes": [{"fields": ["n"]}]});
    let s = with_schema(json!({"tables": {"items": {}, "t": orders}}));
    let rows = json!({
        "a": {"owner": "ann"}, "b": {"owner": "ann", "n": 2, "item": "jam"}, "c": {"owner": "bob", "n": null},
        "d": {"owner": "bob", "n": 1},
    });
    write(&s, [create("items", "jam", json!({"price": 3}))]);
    write(&s, rows.as_object().unwrap().iter().map(|(id, record)| create("t", id, record.clone())));
    s.call(ConfigureTableRequest { split_rows: 1, ..Default::default() }).unwrap();
    s.ask::<CreateIndexRequest>(json!({"field": "n"})).unwrap();
    records(&s, None, "t").into_iter().for_each(|record| upsert(&s, record));
    s
}

const TABLES: [&str; 2] = ["app/t", "default"];

fn of_table(mut request: Value) -> Value {
    request["table"] = "app/t".into();
    request
}

fn checked(s: &Sandbox, check: Value) -> Result<TransactResponse> {
    s.ask::<TransactRequest>(json!({"database": "app", "checks": [of_table(check)]}))
}

#[test]
fn get_needs_the_id_the_query_and_the_read_rule_to_match() {
    let s = shop();
    for (table, user) in [("app/t", None), ("app/t", Some("ann")), ("default", None)] {
        let get = |user, id, query| call::<GetRequest>(&s, user, json!({"table": table, "id": id, "query": query}));
        let missing = get(None, "x", "").unwrap_err();
        assert!(missing.is(&NOT_FOUND), "{missing:?}");
        let found = get(user, "b", "n == 2").unwrap();
        assert_eq!((&found.record.0["n"], found.version, found.warnings), (&json!(2), 2, vec![]));
        refused(get(user, "b", "n == 1 or id == 'a'"), NOT_FOUND, &missing.detail);
        refused(get(user, "", "n == 2"), BAD_ID, "missing id");
        refused(get(user, "b", "n ="), BAD_QUERY, "position 3");
        for user in ["bob", ""] {
            let hidden = call::<GetRequest>(&s, Some(user), of_table(json!({"id": "b", "query": "true"})));
            assert_eq!(hidden.unwrap_err().detail, missing.detail);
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
    let (s, service) = (shop(), service());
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
fn a_query_beside_an_id_applies() {
    let s = shop();
    for table in TABLES {
        let found = |owner: &str| ids(&s, json!({"table": table, "id": "b", "query": format!("owner == '{owner}'")}));
        assert_eq!([found("ann"), found("bob")], ["b", ""]);
        s.refuses::<ReadRequest>(json!({"table": table, "id": "b", "query": "n ="}), BAD_QUERY, "position 3");
    }
    checked(&s, json!({"id": "b", "query": "owner == 'bob'", "version": 0})).unwrap();
}

#[test]
fn null_and_unused_parameters_are_refused() {
    let s = shop();
    let mistakes = [
        ("n == $v", Value::Null, "is null"),
        ("n is $v or n != $v", Value::Null, "is null"),
        ("n not in [1, $v]", Value::Null, "is null"),
        ("n in $v", json!([1, null]), "contains null"),
        (r"owner == 'it\'s $v' or `$v` == 1", json!(1), "is not used"),
        ("", json!(1), "is not used"),
    ];
    for (query, value, words) in mistakes {
        let mut request = json!({"query": query, "params": {"v": value}, "field": "n", "text": "ann"});
        for table in TABLES {
            request["table"] = table.into();
            refused(s.ask::<ReadRequest>(request.clone()), BAD_QUERY, words);
            refused(s.ask::<CountRequest>(request.clone()), BAD_QUERY, words);
            refused(s.ask::<AggregateRequest>(request.clone()), BAD_QUERY, words);
            refused(s.ask::<ExplainRequest>(request.clone()), BAD_QUERY, words);
            refused(s.ask::<SearchRequest>(request.clone()), BAD_QUERY, words);
            refused(s.items(serde_json::from_value::<WatchRequest>(request.clone()).unwrap()), BAD_QUERY, words);
            refused(s.items(serde_json::from_value::<WatchPageRequest>(request.clone()).unwrap()), BAD_QUERY, words);
        }
        let request = of_table(request);
        refused(call::<ReadRequest>(&s, Some("ann"), request.clone()), BAD_QUERY, words);
        refused(checked(&s, request.clone()), BAD_QUERY, words);
        refused(s.ask::<DeleteWhereRequest>(request), BAD_QUERY, if query.is_empty() { "empty" } else { words });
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
        let reply = s.ask::<CountRequest>(of_table(json!({"query": query, "params": {"v": value}}))).unwrap();
        assert_eq!((reply.count, reply.warnings), (count, vec![]), "{query}");
    }
}

#[test]
fn records_without_a_value_are_sorted_last() {
    let s = shop();
    let orders = [
        ("n", "", "dbac"),
        ("n desc", "", "bdca"),
        ("n", "desc", "bdca"),
        ("n nulls first", "", "acdb"),
        ("owner, n desc", "", "badc"),
    ];
    for table in TABLES {
        for (by, order, expected) in orders {
            let request = json!({"table": table, "orderBy": by, "order": order, "limit": 1});
            assert_eq!(ids(&s, request.clone()), expected, "{request}");
        }
        for by in ["n desc", "n asc, owner", "n nulls last"] {
            let request = json!({"table": table, "orderBy": by, "order": "desc"});
            refused(s.ask::<ReadRequest>(request.clone()), BAD_ORDER, "leave out order");
            refused(checked(&s, request), BAD_ORDER, "leave out order");
        }
    }
    assert_eq!(ids(&s, of_table(json!({"orderBy": "item.price desc", "limit": 1}))), "bdca");
    let plan = s.ask::<ExplainRequest>(of_table(json!({"orderBy": "n desc", "limit": 1}))).unwrap();
    assert_eq!((&*plan.index, plan.sorts, plan.examined), ("n", false, 2));
    checked(&s, json!({"orderBy": "n desc", "versions": [2, 4, 3, 1]})).unwrap();
}

#[test]
fn the_minimum_of_nothing_is_null() {
    let s = shop();
    for (table, user) in [("app/t", Some("ann")), ("default", None)] {
        let request =
            |owner| json!({"table": table, "query": format!("owner == '{owner}'"), "field": "n", "group_by": ["n"]});
        let groups = call::<AggregateRequest>(&s, user, request("ann")).unwrap().groups;
        assert_eq!(Vec::from_iter(groups.iter().map(|group| group.min)), [Some(2.0), None]);
        let none = call::<AggregateRequest>(&s, user, request("eve")).unwrap();
        assert_eq!([none.avg, none.min, none.max], [None; 3]);
    }
}

#[test]
fn an_index_finds_nulls() {
    let s = shop();
    write(&s, (0..2100).map(|n| create("t", n, json!({"n": n}))));
    let plan = s.ask::<ExplainRequest>(of_table(json!({"query": "n == null"}))).unwrap();
    assert_eq!((&*plan.index, plan.examined), ("n", 2));
    checked(&s, json!({"query": "n == null", "count": 2})).unwrap();

    // Nearly all records lack an item, so that index must not replace the better one.
    checked(&s, json!({"query": "item == null and n >= 1800", "count": 300})).unwrap();
}

#[test]
fn lengths_and_accents_work_in_filters_orders_and_unique_indexes() {
    let properties = json!({"city": {"type": "string"}, "tags": {"type": "array"}, "most": {"type": "integer"}});
    let indexes = json!([{"fields": ["unaccent(city)"], "unique": true}, {"fields": ["length(tags)"]}]);
    let table = json!({"schema": {"properties": properties}, "indexes": indexes, "renamed": {"labels": "tags"}});
    let s = with_schema(json!({"tables": {"t": table}}));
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
fn the_words_of_operators_and_functions_can_be_field_names() {
    let s = with_tables(json!({"t": {}}));
    write(&s, [create("t", "a", json!({"is": 1, "in": 1, "length": 1, "unaccent": "n is null"}))]);
    let query = "is == 1 and not in in [2] and not is > 1 and length == 1 and unaccent == 'n is null'";
    assert_eq!(ids(&s, of_table(json!({"query": query, "orderBy": "unaccent(is), length"}))), "a");
}
