//! Vectors that writes give to a table.

use super::*;

fn declared() -> Value {
    json!({"vector": {"field": "v", "dimensions": 2}})
}

pub fn near(sandbox: &Sandbox, user: Option<&str>, mut request: Value) -> Result<SearchResponse> {
    request["table"] = "app/t".into();
    call::<SearchRequest>(sandbox, user, request)
}

/// Returns the concatenated ids of the records that a search finds.
pub fn found(sandbox: &Sandbox, user: Option<&str>, vector_or_text: Value) -> String {
    let page = near(sandbox, user, json!({"near": vector_or_text})).unwrap();
    page.records.iter().map(|record| record.0["id"].as_str().unwrap()).collect()
}

pub fn status(sandbox: &Sandbox) -> VectorStatus {
    describe(sandbox).states.remove(0).vectors.unwrap()
}

pub fn pass_seconds(sandbox: &Sandbox, seconds: u32) {
    (0..10 * seconds).for_each(|_| sandbox.advance(service_db::internals::vector::DELAY));
}

fn get(sandbox: &Sandbox, id: &str, fields: Value) -> Value {
    sandbox.ask::<GetRequest>(json!({"table": "app/t", "id": id, "fields": fields})).unwrap().record.0.into()
}

#[test]
fn a_vector_is_found_at_once_and_is_returned_only_on_request() {
    let mut table = declared();
    table["schema"] = json!({"properties": {"name": {"type": "string"}}, "additionalProperties": false});
    let sandbox = with_schema(json!({"tables": {"t": table}}));
    write(&sandbox, [create("t", "a", json!({"name": "A", "v": [0.1, 0]})), create("t", "b", json!({"v": [3, 4]}))]);
    let page = near(&sandbox, None, json!({"near": [0, 2]})).unwrap();
    assert_eq!((page.scores, page.total, page.waiting), (vec![0.8, 0.0], 2, 0));
    assert_eq!(Value::from(page.records[1].0.clone()), json!({"name": "A", "id": "a"}));
    assert_eq!(get(&sandbox, "a", json!([])), json!({"name": "A", "id": "a"}));
    assert_eq!(get(&sandbox, "a", json!(["v"])), json!({"id": "a", "v": [0.1, 0.0]}));
    let page = near(&sandbox, None, json!({"near": [0, 2], "fields": ["v"], "limit": 1})).unwrap();
    assert_eq!(page.records[0].0["v"], json!([3.0, 4.0]));
    let exported = sandbox.ask::<ExportDatabaseRequest>(json!({"database": "app"})).unwrap();
    assert_eq!(exported.records[1].0["v"], json!([3.0, 4.0]));

    write(&sandbox, [update("t", "a", json!({"name": "kept"}))]);
    assert_eq!(found(&sandbox, None, json!([1, 0])), "ab");
    write(&sandbox, [update("t", "a", json!({"v": null}))]);
    assert_eq!(found(&sandbox, None, json!([1, 0])), "b");
    write(&sandbox, [json!({"op": "update", "table": "t", "id": "b", "unset": ["v"]})]);
    assert_eq!(status(&sandbox).count, 0);
    refused(near(&sandbox, None, json!({"near": [1, 0], "query": "exists(v)"})), BAD_QUERY, "only `near`");
}

#[test]
fn bad_vectors_searches_and_declarations_are_refused() {
    let sandbox = with_tables(json!({"t": declared()}));
    for (vector, words) in [
        (json!([1, 2, 3]), "has 3 numbers, but the vectors of this table have 2"),
        (json!([]), "has 0 numbers"),
        (json!([0, 0]), "only zeros"),
        (json!([1e-60, 0]), "only zeros"),
        (json!([1, 1e39]), "item 1 is not a finite"),
        (json!([1, null]), "item 1 is not a number"),
        (json!({"0": 1}), "list of numbers"),
    ] {
        refused(transact(&sandbox, None, &[create("t", "a", json!({"v": vector}))]), BAD_VECTOR, words);
        refused(near(&sandbox, None, json!({"near": vector})), BAD_VECTOR, words);
    }
    refused(near(&sandbox, None, json!({"near": "a text"})), BAD_VECTOR, "pass a vector");
    refused(near(&sandbox, None, json!({"near": [1, 0], "text": "a"})), NO_SEARCH, "declare `search`");
    refused(near(&sandbox, None, json!({"near": [1, 0], "cursor": "00"})), BAD_CURSOR, "one page");
    refused(near(&with_tables(json!({"t": {}})), None, json!({"near": [1, 0]})), NO_SEARCH, "declare `vector`");
    refused(near(&sandbox, None, json!({})), wire::error::reasons::BAD_FIELD, "text: must not be empty");

    for (table, words) in [
        (json!({"vector": {"field": "v"}}), "dimensions = 384"),
        (json!({"vector": {"field": "v", "dimensions": 0}}), "from 1 to 4096"),
        (json!({"vector": {"from": "a.b"}}), "top-level"),
        (json!({"vector": ["text"]}), "write { from"),
        (json!({"vector": declared()["vector"], "indexes": [{"fields": ["items(v)"]}]}), "cannot be indexed"),
        (json!({"vector": declared()["vector"], "schema": {"required": ["v"]}}), "cannot be required"),
        (json!({"vector": declared()["vector"], "dropped": ["v"]}), "`dropped`"),
        (
            json!({"vector": {"from": "n"}, "schema": {"properties": {"n": {"type": "integer"}}}}),
            "not declared as text",
        ),
    ] {
        refused(set_schema(&sandbox, json!({"tables": {"t": table}})), BAD_SCHEMA, words);
    }
}

#[test]
fn only_dropped_deletes_given_vectors() {
    let sandbox = with_tables(json!({"t": {}}));
    let set = |table: Value| set_schema(&sandbox, json!({"tables": {"t": table}}));
    write(
        &sandbox,
        [("a", json!([1, 0])), ("b", json!([0, 1])), ("c", json!("no"))]
            .map(|(id, v)| create("t", id, json!({"v": v}))),
    );
    set(declared()).unwrap();
    pass_seconds(&sandbox, 1);
    assert_eq!(records(&sandbox, None, "t"), [json!({"id": "a"}), json!({"id": "b"}), json!({"v": "no", "id": "c"})]);
    assert_eq!(status(&sandbox).refusal, "record c: v: must be a list of numbers");
    write(&sandbox, [update("t", "c", json!({"other": 1})), update("t", "c", json!({"v": [1, 1]}))]);
    assert_eq!((found(&sandbox, None, json!([0, 1])), status(&sandbox).refused), ("bca".into(), 0));

    refused(set(json!({"vector": {"field": "v", "dimensions": 3}})), BAD_SCHEMA, "v holds 3 vectors of 2 dimensions");
    refused(set(json!({"vector": {"from": "text"}})), BAD_SCHEMA, "holds 3 vectors");
    assert!(set(json!({"schema": {"additionalProperties": false}})).unwrap().warnings[0].contains("They are kept"));
    pass_seconds(&sandbox, 3);
    assert_eq!(status(&sandbox).count, 3);
    assert!(set(json!({})).unwrap().warnings[0].contains("moving into their records"));
    write(&sandbox, [json!({"op": "update", "table": "t", "id": "c", "unset": ["v", "other"]})]);
    pass_seconds(&sandbox, 3);
    assert_eq!(records(&sandbox, None, "t")[1..], [json!({"v": [0.0, 1.0], "id": "b"}), json!({"id": "c"})]);
    write(&sandbox, [delete("t", "c"), update("t", "a", json!({"v": [-1, 0]}))]);
    let renamed = json!({"vector": {"field": "w", "dimensions": 2}, "renamed": {"v": "w"}});
    set(renamed).unwrap();
    pass_seconds(&sandbox, 3);
    assert_eq!(found(&sandbox, None, json!([1, 0])), "ba");
    assert_eq!(get(&sandbox, "a", json!(["v"]))["v"], json!([-1.0, 0.0]));

    set(json!({"renamed": {"v": "w"}, "dropped": ["w"]})).unwrap();
    assert!(describe(&sandbox).states[0].vectors.is_none());
    set(json!({"vector": {"field": "x", "dimensions": 2}})).unwrap();
    pass_seconds(&sandbox, 1);
    assert_eq!(found(&sandbox, None, json!([1, 0])), "");
}

#[test]
fn a_protected_vector_can_be_neither_set_nor_removed_by_a_user() {
    let mut table = declared();
    table["fields"] = json!({"v": "server"});
    table["rules"] = json!({"read": "true", "create": "true", "update": "true"});
    let sandbox = with_tables(json!({"t": table}));
    write(&sandbox, [create("t", "a", json!({"v": [1, 0]}))]);
    let unset = json!({"op": "update", "table": "t", "id": "a", "unset": ["v"]});
    for attempt in [create("t", "b", json!({"v": [1, 0]})), update("t", "a", json!({"v": [0, 1]})), unset] {
        refused(transact(&sandbox, Some("ann"), &[attempt]), PROTECTED_FIELD, "v: ");
    }
    transact(&sandbox, Some("ann"), &[update("t", "a", json!({"name": "A"}))]).unwrap();
    assert_eq!(found(&sandbox, Some("ann"), json!([1, 0])), "a");
}

#[test]
fn a_large_table_needs_an_index_and_leaves_no_row_behind() {
    let mut table = declared();
    table["indexes"] = json!([{"fields": ["team"]}]);
    let sandbox = with_tables(json!({"t": table}));
    write(&sandbox, (0..401).map(|n| create("t", n, json!({"team": n % 20, "v": [n, 1]}))));
    refused(near(&sandbox, None, json!({"near": [1, 0]})), TOO_MANY_VECTORS, "more than 400 vectors");
    let page = near(&sandbox, None, json!({"near": [0, 1], "query": "team == 3", "limit": 2})).unwrap();
    assert_eq!(page.records.iter().map(|record| &record.0["id"]).collect::<Vec<_>>(), ["3", "23"]);
    pass_seconds(&sandbox, 10);
    write(&sandbox, (0..401).map(|n| delete("t", &n.to_string())));
    pass_seconds(&sandbox, 10);
    use {sdk::Read, service_db::internals::vector};
    sandbox.view("app/", |view| {
        let section = view.read_section("t");
        assert!(section.scan(&vector::CODES).first().unwrap().is_none());
        assert!(section.scan(&vector::VECTORS).first().unwrap().is_none());
        assert!(section.scan(&vector::UNPACKED).first().unwrap().is_none());
    });
}

#[test]
fn words_and_a_vector_give_one_ranking_of_what_the_caller_may_read() {
    let mut table = json!({"search": ["title"], "language": "en", "rules": {"read": "owner == $user"}});
    table["vector"] = declared()["vector"].take();
    let sandbox = with_tables(json!({"t": table}));
    let record =
        |id, owner: &str, title: &str, v: Value| create("t", id, json!({"owner": owner, "title": title, "v": v}));
    let ranking = |user, mut request: Value| {
        request["near"] = json!([1, 0]);
        let page = near(&sandbox, user, request).unwrap();
        (String::from_iter(page.records.iter().map(|record| record.0["id"].as_str().unwrap())), page.scores)
    };
    write(&sandbox, [record("w", "ann", "Spare valves for old pumps", Value::Null)]);
    assert_eq!(ranking(Some("ann"), json!({"text": "valve"})), ("w".into(), vec![0.016393]));
    write(&sandbox, [record("x", "bob", "Valve", json!([1, 0])), record("n", "ann", "Tap", json!([1, 0.1]))]);
    write(&sandbox, [record("b", "ann", "Valve", json!([1, 1])), record("f", "ann", "Hose", json!([0, 1]))]);
    for _ in 0..2 {
        let scores = vec![0.032522, 0.016393, 0.016129, 0.015873];
        assert_eq!(ranking(Some("ann"), json!({"text": "valve"})), ("bnwf".into(), scores));
        assert_eq!(ranking(Some("ann"), json!({"text": "valve", "limit": 1})).0, "b");
        assert_eq!(ranking(Some("ann"), json!({"text": "valve", "query": "id != 'b'"})).0, "wnf");
        assert_eq!(ranking(Some("ann"), json!({"text": "?"})).0, "nbf");
        assert_eq!(ranking(Some("eve"), json!({"text": "valve"})).0, "");
        assert_eq!(ranking(None, json!({"text": "tap", "limit": 2})).0, "nx");
        pass_seconds(&sandbox, 1);
    }
}

#[test]
fn a_language_survives_a_rename_and_leaves_the_definition_when_it_is_removed() {
    let sandbox = with_tables(json!({"t": {"search": ["title"], "language": "english"}}));
    write(&sandbox, [create("t", "a", json!({"title": "She runs"}))]);
    let total = || near(&sandbox, None, json!({"text": "running"})).unwrap().total;
    let set = |table: Value| sandbox.ask::<SetSchemaRequest>(json!({"database": "app", "tables": {"t": table}}));
    set(json!({"search": ["name"], "language": "english", "renamed": {"title": "name"}})).unwrap();
    for _ in 0..2 {
        assert_eq!(total(), 1);
        pass_seconds(&sandbox, 1);
    }
    sandbox.ask::<ConfigureSearchRequest>(json!({"table": "app/t", "fields": ["name"]})).unwrap();
    assert_eq!(total(), 0);
    assert!(!set(json!({"search": ["name"], "renamed": {"title": "name"}})).unwrap().changed);
    refused(set(json!({"search": ["name"], "language": "klingon"})), BAD_SCHEMA, "tables.t.language");
    refused(set(json!({"language": "english"})), BAD_SCHEMA, "there are none");
}
