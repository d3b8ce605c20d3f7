//! Tests of what end users may do, and of what refusals reveal.

use super::*;
use sdk::end_user::{CLOSED, NOT_ALLOWED};

fn owned() -> Sandbox {
    let records = json!([{"id": "a", "owner": "ann"}, {"id": "b", "owner": "bob"}, {"id": "c", "owner": "ann"}]);
    let sandbox = ruled(records);
    set_rules(&sandbox, "owner == $user");
    sandbox
}

fn ids_of(sandbox: &Sandbox, user: &str, request: Value) -> String {
    let page = as_user::<ReadRequest>(sandbox, user, request).unwrap();
    page.records.iter().map(|record| record.0["id"].as_str().unwrap()).collect()
}

/// Calls every endpoint that is open to end users on `table`, and returns the errors.
fn refusals(s: &Sandbox, table: &str) -> Vec<sdk::Error> {
    let writes = json!([{"op": "upsert", "record": {"id": "b"}}, {"op": "delete", "id": "a"}]);
    let request = json!({"table": table, "id": "b", "record": {"n": 1}, "field": "n", "text": "x", "writes": writes});
    let watch = WatchRequest::default().table(table.into());
    vec![
        as_user::<ReadRequest>(s, "ann", request.clone()).unwrap_err(),
        as_user::<GetRequest>(s, "ann", request.clone()).unwrap_err(),
        as_user::<CountRequest>(s, "ann", request.clone()).unwrap_err(),
        as_user::<AggregateRequest>(s, "ann", request.clone()).unwrap_err(),
        as_user::<SearchRequest>(s, "ann", request.clone()).unwrap_err(),
        as_user::<CreateRequest>(s, "ann", request.clone()).unwrap_err(),
        as_user::<UpdateRequest>(s, "ann", request.clone()).unwrap_err(),
        as_user::<DeleteRequest>(s, "ann", request.clone()).unwrap_err(),
        as_user::<BatchRequest>(s, "ann", request).unwrap_err(),
        s.items_as_user(&end_user("ann"), WatchPageRequest::default().table(table.into())).unwrap_err(),
        s.items_as_user(&end_user("ann"), watch.clone()).unwrap_err(),
        s.items_as_user(&end_user("ann"), watch.after(99).table_id("other".into())).unwrap_err(),
    ]
}

#[test]
fn a_table_without_rules_looks_like_one_that_does_not_exist() {
    let s = ruled(json!([{"id": "a"}, {"id": "b"}]));
    let before = s.dump();
    assert_eq!([refusals(&s, "app/missing"), refusals(&s, "missing/t")], [refusals(&s, RULED), refusals(&s, RULED)]);
    assert!(refusals(&s, RULED).iter().all(|error| error.is(&NOT_ALLOWED)));
    assert_eq!(s.dump(), before);
}

#[test]
fn a_standalone_table_has_no_rules_and_is_closed_to_end_users() {
    let s = holding(1, json!([{"id": "a"}, {"id": "b"}]));
    let before = s.dump();
    s.refuses::<SetRulesRequest>(json!({"table": "default", "read": "true"}), BAD_TABLE, "not in a database");
    s.refuses::<ReadRulesRequest>(json!({"table": "default"}), BAD_TABLE, "not in a database");
    s.refuses::<TryRuleRequest>(json!({"table": "default", "records": [{}]}), BAD_TABLE, "not in a database");
    assert_eq!(refusals(&s, "default"), refusals(&s, "missing"));
    for error in refusals(&s, "default") {
        assert!(error.is(&NOT_ALLOWED) && error.detail.contains("tables of a database"), "{error:?}");
    }
    assert_eq!(s.dump(), before);
}

#[test]
fn only_the_record_endpoints_are_open_to_end_users() {
    let service = service();
    let public = service.endpoints().filter(|endpoint| !endpoint.internal);
    let open: Vec<_> = public.map(|endpoint| endpoint.name).filter(|name| service.user_entry(name).is_some()).collect();
    assert_eq!(
        open,
        [
            "Create",
            "Read",
            "Update",
            "Delete",
            "Count",
            "Batch",
            "Aggregate",
            "Watch",
            "Search",
            "WatchPage",
            "Get",
            "Transact",
            "StoreFile",
            "BeginUpload",
            "FinishUpload",
            "ReadFile",
            "History",
            "Undelete",
        ]
    );
    assert!(as_user::<SetRulesRequest>(&owned(), "ann", json!({"read": "true"})).unwrap_err().is(&CLOSED));
}

#[test]
fn rules_are_validated_and_are_removed_by_a_drop() {
    let s = ruled(json!([]));
    s.refuses::<SetRulesRequest>(
        of_ruled(json!({"read": "true", "update": "owner =="})),
        BAD_RULE,
        "update: position 9",
    );
    s.refuses::<SetRulesRequest>(of_ruled(json!({"read": "owner == $name"})), BAD_RULE, "$name");
    s.ask::<SetRulesRequest>(of_ruled(json!({"read": " true ", "create": "true", "delete": " "}))).unwrap();
    let rules = s.ask::<ReadRulesRequest>(json!({"table": RULED})).unwrap();
    assert_eq!(rules, Rules::default().read("true".into()).create("true".into()));
    assert_eq!(as_user::<CreateRequest>(&s, "", json!({"record": {"n": 1}})).unwrap().version, 1);
    s.ask::<DropTableRequest>(json!({"table": RULED})).unwrap();
    s.ask::<SetSchemaRequest>(json!({"database": "app", "tables": {"t": {}}})).unwrap();
    assert_eq!(refusals(&s, RULED), refusals(&s, "app/missing"));
}

#[test]
fn no_comparison_with_the_user_matches_for_an_anonymous_caller() {
    let owners = json!([{"id": "a"}, {"owner": null}, {"owner": ""}, {"owner": "ann"}, {"owner": ["", "\0nobody"]},
        {"owner": "\0nobody"}]);
    let s = ruled(owners);
    let tests = ["== $user", "!= $user", "< $user", ">= $user", "in [$user]", "contains $user", "startswith $user"];
    let of_user = ["$user == ''", "$user != ''", "$user in ['ann']", "$user != null", "$user startswith ''"];
    for rule in tests.map(|test| format!("owner {test}")).into_iter().chain(of_user.map(String::from)) {
        for rule in [format!("not {rule}"), format!("not not {rule}"), rule] {
            set_rules(&s, &rule);
            assert_eq!(
                ids_of(&s, "", json!({"query": "true or owner == $user", "params": {"user": "ann"}})),
                "",
                "{rule}"
            );
            for owner in [json!(null), json!(""), json!("ann")] {
                let refused = as_user::<CreateRequest>(&s, "", json!({"record": {"owner": owner}}));
                assert!(refused.unwrap_err().is(&NOT_ALLOWED), "{rule}");
            }
        }
    }
}

#[test]
fn a_query_cannot_bypass_the_read_rule() {
    let s = owned();
    for query in ["true", "owner == 'bob' or owner != 'bob'", "owner == $user", "not false"] {
        let params = if query.contains("$user") { json!({"user": "bob"}) } else { json!({}) };
        assert_eq!(ids_of(&s, "ann", json!({"query": query, "params": params})), "ac");
    }
    let unbalanced = as_user::<ReadRequest>(&s, "ann", json!({"query": "id == 'a') or (id == 'b'"}));
    assert!(unbalanced.unwrap_err().is(&BAD_QUERY));
    assert_eq!(ids_of(&s, "' or owner != '", json!({})), "");
    // A cursor would reveal that a hidden record follows.
    assert_eq!(as_user::<ReadRequest>(&s, "bob", json!({"limit": 1})).unwrap().cursor, "");
}

#[test]
fn a_read_by_id_obeys_the_current_rule() {
    let s = owned();
    let found = |user| ["a", "b", "c", "missing"].map(|id| ids_of(&s, user, json!({"id": id}))).concat();
    assert_eq!(["ann", "bob", ""].map(found), ["ac", "b", ""]);
    set_rules(&s, "owner != $user");
    assert_eq!(["ann", "bob", ""].map(found), ["b", "ac", ""]);
    s.ask::<SetRulesRequest>(of_ruled(json!({"create": "true"}))).unwrap();
    for id in ["a", "c", "missing"] {
        assert!(as_user::<ReadRequest>(&s, "ann", json!({"id": id})).unwrap_err().is(&NOT_ALLOWED));
    }
}

#[test]
fn errors_do_not_distinguish_a_hidden_record_from_a_missing_one() {
    let s = owned();
    let errors = |id: &str, if_version: i64| {
        let request = json!({"id": id, "record": {"owner": "ann"}, "if_version": if_version});
        let update = as_user::<UpdateRequest>(&s, "ann", request.clone()).unwrap_err();
        (update, as_user::<DeleteRequest>(&s, "ann", request).unwrap_err())
    };
    for if_version in [0, 1, 2] {
        assert_eq!(errors("b", if_version), errors("missing", 0));
    }
    assert_eq!(errors("c", 1).0.detail, "the version is not 1");
    let taken = |user| as_user::<CreateRequest>(&s, user, json!({"record": {"id": "b", "owner": "ann"}}));
    assert!(taken("ann").unwrap_err().is(&ALREADY_EXISTS) && taken("eve").unwrap_err().is(&NOT_ALLOWED));
}

#[test]
fn an_end_user_cannot_give_a_record_the_id_field_of_another_record() {
    let s = owned();
    for record in [json!({"id": "b"}), json!({"_id": "b"})] {
        assert!(as_user::<UpdateRequest>(&s, "ann", json!({"id": "a", "record": record})).unwrap_err().is(&BAD_ID));
    }
}

#[test]
fn the_planner_uses_an_index_on_the_field_of_the_rule() {
    let s = ruled((0..30).map(|n| json!({"id": n.to_string(), "owner": format!("user{n}")})).collect());
    set_rules(&s, "owner == $user");
    s.ask::<ConfigureTableRequest>(of_ruled(json!({"scan_rows": 2}))).unwrap();
    assert!(as_user::<ReadRequest>(&s, "user29", json!({})).unwrap_err().is(&NEEDS_INDEX));
    assert_eq!(ids_of(&s, "", json!({})), "");
    s.ask::<CreateIndexRequest>(of_ruled(json!({"field": "owner"}))).unwrap();
    finish_builds(&s);
    assert_eq!(ids_of(&s, "user29", json!({})), "29");
}
