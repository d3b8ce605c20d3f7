//! Tests of `SetSchema`, of the ordinary table endpoints on a database's tables, and of operations on whole databases.

use super::*;

#[test]
fn an_invalid_schema_is_refused_with_the_place_of_its_mistake() {
    let s = Sandbox::new(service());
    let many = |count: usize, value: Value| Value::from_iter((0..count).map(|n| (format!("n{n}"), value.clone())));
    let indexes = Vec::from_iter((0..17).map(|n| json!({"fields": [format!("f{n}")]})));
    let patterns = Vec::from_iter((0..65).map(|n| json!({"pattern": n.to_string()})));
    for (table, words) in [
        (json!([]), "tables.t: must be an object"),
        (json!({"rule": {}}), "unknown field `rule`"),
        (json!({"rules": {"write": "true"}}), "unknown field `write`"),
        (json!({"rules": {"read": "team in $typo"}}), "tables.t.rules.read"),
        (json!({"fields": {"a": "fixd"}}), "tables.t.fields.a"),
        (json!({"fields": {"a.b": "fixed"}}), "top-level"),
        (json!({"references": {"a": "other cascade"}}), "no table other"),
        (json!({"references": {"a": "t delete"}}), "restrict, cascade or unset"),
        (json!({"references": {"a": "t unset"}, "schema": {"required": ["a"]}}), "required"),
        (json!({"indexes": [{"fields": ["a"], "uniq": true}]}), "unknown field `uniq`"),
        (json!({"indexes": [{"fields": []}]}), "tables.t"),
        (json!({"indexes": indexes}), "at most 16 indexes"),
        (json!({"schema": {"type": "text"}}), "tables.t.schema"),
        (json!({"schema": {"allOf": patterns}}), "at most 64 different patterns"),
    ] {
        refused(set_schema(&s, json!({"tables": {"t": table}})), BAD_SCHEMA, words);
    }
    for (schema, words) in [
        (json!({"lookups": {"mine": "other.id where a == $user"}}), "no table other"),
        (json!({"lookups": {"user": "t.id where a == $user"}, "tables": {"t": {}}}), "lookups.user"),
        (json!({"lookups": many(33, json!(""))}), "at most 32 lookups"),
        (json!({"tables": many(101, json!({}))}), "at most 100 tables"),
        (json!({"tables": {"a-b": {}, "A_b": {}}}), "another table"),
        (json!({"tables": {"x".repeat(61): {}}}), "64 bytes"),
    ] {
        refused(set_schema(&s, schema), BAD_SCHEMA, words);
    }
    s.refuses::<SetSchemaRequest>(json!({"database": "a/b"}), BAD_SCHEMA, "database");
    assert_eq!(s.row_count(), 0);
}

#[test]
fn a_record_gets_its_defaults_and_must_match_the_schema() {
    let address = json!({"default": {}, "properties": {"zip": {"type": "string"}, "land": {"default": "UK"}}});
    let properties = json!({"title": {"type": "string"}, "n": {"type": "integer", "default": 0}, "address": address});
    let s = with_tables(
        json!({"t": {"schema": {"required": ["title"], "properties": properties, "additionalProperties": false}}}),
    );
    let create = |record| s.ask::<CreateRequest>(json!({"table": "App/T", "record": record}));
    refused(create(json!({"n": 1})), INVALID_RECORD, "title: ");
    refused(create(json!({"title": "a", "typo": 1})), INVALID_RECORD, "typo: ");
    let error = create(json!({"title": "a", "address": {"zip": 4711}})).unwrap_err();
    assert!(error.detail.starts_with("address.zip: ") && !error.detail.contains("4711"), "{error:?}");
    let id = create(json!({"title": "a"})).unwrap().id;
    assert_eq!(records(&s, None, "t"), [json!({"id": id, "title": "a", "n": 0, "address": {"land": "UK"}})]);
    s.refuses::<UpdateRequest>(json!({"table": "app/t", "id": id, "unset": ["title"]}), INVALID_RECORD, "title");
    create(json!({"title": "big", "n": wire::exact::integer("25000000000000000001")})).unwrap();
}

#[test]
fn an_update_cannot_turn_a_record_into_a_big_integer() {
    let (s, record) = (with_tables(json!({"t": {}})), json!({"$commons:integer": "25000000000000000001", "x": 1}));
    let id = s.ask::<CreateRequest>(json!({"table": "app/t", "id": "a", "record": record})).unwrap().id;
    s.refuses::<UpdateRequest>(json!({"table": "app/t", "id": id, "unset": ["x"]}), BAD_RECORD, "reserved");
    assert_eq!(records(&s, None, "t")[0]["x"], 1);
}

#[test]
fn repeating_a_schema_changes_nothing_and_a_table_omitted_from_the_schema_keeps_its_records() {
    let schema = json!({"tables": {"a": {"rules": {"read": "true"}, "indexes": [{"fields": ["n"]}]}, "b": {}}});
    let s = with_schema(schema.clone());
    write(&s, [create("a", "1", json!({"n": 1}))]);
    let rows = s.dump();
    assert_eq!((set_schema(&s, schema.clone()).unwrap(), s.dump()), (SetSchemaResponse::default().ready(true), rows));
    assert!(set_schema(&s, json!({"tables": {"b": {}}})).unwrap().warnings[0].contains("tables.a"));
    assert_eq!((visible(&s, None, "a"), describe(&s).states[0].in_schema), ("1".into(), false));
    refused(transact(&s, None, &[delete("a", "1")]), NO_TABLE, "left out");
    refused(call::<ReadRequest>(&s, Some("ann"), json!({"table": "app/a"})), NOT_ALLOWED, "");
    set_schema(&s, schema.clone()).unwrap();
    assert_eq!(visible(&s, Some("ann"), "a"), "1");
    s.ask::<DropTableRequest>(json!({"table": "app/a"})).unwrap();
    assert_eq!(describe(&s).states.len(), 1);
    set_schema(&s, schema).unwrap();
    assert_eq!(visible(&s, None, "a"), "");
}

#[test]
fn table_endpoints_work_on_a_table_of_a_database_and_edit_its_schema() {
    let s = with_tables(json!({"t": {}, "other": {}}));
    let ask = |endpoint: &str, mut request: Value| {
        request["table"] = "app/t".into();
        s.call_json(endpoint, request)
    };
    let writes = json!([{"record": {"id": "a", "n": 1, "text": "sun"}}, {"record": {"id": "b", "n": 2}}]);
    assert_eq!(ask("Batch", json!({"writes": writes})).unwrap()["ids"], json!(["a", "b"]));
    for _ in 0..2 {
        ask("CreateIndex", json!({"field": "n", "unique": true})).unwrap();
        ask("ConfigureSearch", json!({"fields": ["text"]})).unwrap();
        settle(&s);
    }
    ask("SetRules", json!({"read": "n > 1"})).unwrap();
    refused(ask("SetRules", json!({"read": "n >"})), BAD_RULE, "read");
    refused(ask("Update", json!({"id": "a", "record": {"n": 2}})), NOT_UNIQUE, "");
    refused(ask("Update", json!({"id": "a", "record": {"n": 3}, "if_version": 2})), OTHER_VERSION, "");
    assert_eq!(ask("ReadRules", json!({})).unwrap()["read"], "n > 1");
    assert_eq!(ask("Explain", json!({"query": "n == 2"})).unwrap()["index"], "n");
    assert_eq!(ask("Search", json!({"text": "sun"})).unwrap()["total"], 1);
    let (definition, ready) = (describe(&s).tables.0["t"].clone(), describe(&s).ready);
    assert_eq!((&definition["indexes"], ready), (&json!([{"fields": ["n"], "unique": true}]), true));
    assert!(!set_schema(&s, json!({"tables": describe(&s).tables})).unwrap().changed);
    ask("DropIndex", json!({"field": "n"})).unwrap();
    ask("ConfigureSearch", json!({"fields": []})).unwrap();
    ask("ConfigureTable", json!({"max_rows": 2})).unwrap();
    refused(ask("ConfigureTable", json!({"split_rows": 1})), BAD_TABLE, "spread");
    refused(ask("Create", json!({"record": {"n": 2}})), FULL, "2 records");
    assert_eq!(ask("DescribeTable", json!({})).unwrap()["indexes"], json!([]));
    ask("Delete", json!({"id": "a"})).unwrap();
    assert_eq!(s.items(WatchRequest::default().table("app/t".into()).after(2)).unwrap()[0].op, "delete");
    write(&s, [create("other", "o", json!({}))]);
    ask("Truncate", json!({})).unwrap();
    assert_eq!((&ask("Count", json!({})).unwrap()["count"], visible(&s, None, "other")), (&json!(0), "o".into()));
    s.refuses::<RenameTableRequest>(json!({"from": "app/t", "to": "app/u"}), BAD_TABLE, "app/t");
    assert!(s.call(ListTablesRequest {}).unwrap().tables.is_empty());
}

#[test]
fn databases_and_their_tables_are_not_created_on_first_use() {
    let s = with_tables(json!({"t": {}}));
    let rows = s.row_count();
    for (table, reason) in
        [("app/typo", NO_TABLE), ("typo/t", NO_DATABASE), ("app/", BAD_TABLE), ("app/t/u", BAD_TABLE)]
    {
        for endpoint in ["Create", "Read", "Count", "CreateIndex", "ConfigureTable", "Truncate", "DropTable"] {
            let request = match endpoint {
                "Create" => json!({"table": table, "record": {"n": 1}}),
                "CreateIndex" => json!({"table": table, "field": "n"}),
                _ => json!({"table": table}),
            };
            let error = s.call_json(endpoint, request).unwrap_err();
            assert!(error.is(&reason), "{endpoint} {table}: {error:?}");
        }
    }
    assert_eq!(s.row_count(), rows);
    refused(s.account("other").ask::<ReadRequest>(json!({"table": "app/t"})), NO_DATABASE, "");
}

#[test]
fn an_export_has_every_record_once_and_a_drop_leaves_no_row() {
    let s = with_tables(json!({"a": {}, "b": {}, "c": {"search": ["text"]}, "d": {}}));
    write(&s, (0..10).map(|n| create("a", n, json!({"n": n}))).chain([create("c", "x", json!({"text": "y"}))]));
    let (mut request, mut exported) = (json!({"database": "app"}), String::new());
    loop {
        let page = s.ask::<ExportDatabaseRequest>(request.clone()).unwrap();
        exported += &format!("{}:{} ", page.table, page.ids.concat());
        if page.cursor.is_empty() {
            break;
        }
        request["cursor"] = page.cursor.into();
    }
    assert_eq!(exported, "a:01234 a:56789 c:x ");
    s.refuses::<ExportDatabaseRequest>(json!({"database": "app", "cursor": "a/x"}), BAD_CURSOR, "cursor");
    s.ask::<DropDatabaseRequest>(json!({"database": "app"})).unwrap();
    settle(&s);
    assert_eq!(s.dump(), Vec::<String>::new());
}

#[test]
fn a_database_is_closed_while_it_is_restored() {
    let s = with_tables(json!({"t": {}}));
    let (app, replace) = (json!({"database": "App"}), json!({"database": "app", "replace": true}));
    assert_eq!(s.ask::<LocateDatabaseRequest>(app.clone()).unwrap().entity, "app/");
    refused(s.ask::<BeginDatabaseRestoreRequest>(app.clone()), ALREADY_EXISTS, "app");
    s.ask::<BeginDatabaseRestoreRequest>(replace).unwrap();
    s.ask::<BeginDatabaseRestoreRequest>(app.clone()).unwrap();
    refused(set_schema(&s, json!({})), RESTORING, "");
    refused(transact(&s, None, &[]), RESTORING, "");
    refused(s.ask::<ReadRequest>(json!({"table": "app/t"})), RESTORING, "");
    refused(s.ask::<FinishDatabaseRestoreRequest>(app.clone()), NO_DATABASE, "");
    s.ask::<DropDatabaseRequest>(app).unwrap();
    assert_eq!(s.row_count(), 0);
}

#[test]
fn versions_after_a_restore_are_higher_than_any_lost_version() {
    let s = with_tables(json!({"t": {}}));
    write(&s, [create("t", "a", json!({}))]);
    s.set_history(1_000_000);
    let versions = transact(&s, None, &[create("t", "b", json!({})), delete("t", "a")]).unwrap().versions;
    assert!(versions[0] > 1_000_000 && versions[1] == versions[0] + 1);
}

#[test]
fn a_table_uses_the_address_only_through_its_read_rule_and_that_rules_lookups() {
    let lookups = json!({"invited": "a.team where to == $user.email", "joined": "a.team where user == $user"});
    for (read, expected) in
        [("to == $user.email", true), ("team in $invited", true), ("team in $joined", false), ("true", false)]
    {
        let rules = json!({"read": read, "create": "to == $user.email"});
        let s = with_schema(json!({"lookups": lookups, "tables": {"a": {"rules": rules}, "b": {}}}));
        let of_other =
            |has_paths| sdk::end_user::UsesAddressRequest::default().table("app/b".into()).has_paths(has_paths);
        assert_eq!([true, false].map(|has_paths| s.call(of_other(has_paths)).unwrap().uses_address), [expected, false]);
        let ask = |table: &str| s.call(sdk::end_user::UsesAddressRequest::default().table(table.into())).unwrap();
        assert_eq!((ask("App/A").uses_address, ask("a").uses_address), (expected, false), "{read}");
    }
}
