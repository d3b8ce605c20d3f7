//! Tests that nobody inherits records or files by using the id of a deleted record.

use super::*;

fn schema(tasks: Option<Value>) -> Value {
    let teams = json!({"rules": {"create": "true", "delete": "true"}, "fields": {"owner": "creator"}});
    let tables = Value::from_iter([("teams", teams)].into_iter().chain(tasks.map(|tasks| ("tasks", tasks))));
    json!({"lookups": {"owned": "teams.id where owner == $user"}, "tables": tables})
}

fn found(s: &Sandbox, user: &str) -> Result<TransactResponse> {
    transact(s, Some(user), &[create("teams", "sales", json!({}))])
}

/// Asks for access to the team's files as `space` does.
fn opens_files(s: &Sandbox, user: &str) -> bool {
    let request = json!({"database": "app", "lookup": "owned", "user": user, "value": "sales"});
    let reply = s.ask::<LookupRequest>(request.clone()).unwrap();
    if reply.is_first_use {
        s.ask::<NoteFilesRequest>(request).unwrap();
    }
    !reply.values.is_empty()
}

#[test]
fn only_the_former_owner_or_a_token_reuses_an_id_that_opened_files() {
    let s = with_schema(schema(None));
    found(&s, "ann").unwrap();
    assert!(opens_files(&s, "ann"));
    transact(&s, Some("bob"), &[delete("teams", "sales")]).unwrap();
    refused(found(&s, "bob"), ALREADY_EXISTS, "deleted record");
    let upsert = json!({"table": "app/teams", "record": {"id": "sales"}, "upsert": true});
    refused(call::<UpdateRequest>(&s, Some(""), upsert), ALREADY_EXISTS, "deleted record");
    found(&s, "ann").unwrap();
    assert!(opens_files(&s, "ann"));
    write(&s, [delete("teams", "sales"), create("teams", "sales", json!({"owner": "bob"}))]);
    assert!(opens_files(&s, "bob"));
}

#[test]
fn an_id_without_known_remains_can_be_reused_but_opens_no_files() {
    let s = with_schema(schema(None));
    found(&s, "ann").unwrap();
    for _ in 0..2 {
        write(&s, [delete("teams", "sales")]);
        found(&s, "bob").unwrap();
        assert!(!opens_files(&s, "bob"));
    }
}

#[test]
fn an_id_is_taken_while_records_that_no_cascade_reached_may_name_it() {
    for references in [json!({"team": "teams cascade"}), json!({})] {
        let full = schema(Some(json!({"rules": {"read": "team in $owned"}, "references": references})));
        let s = with_schema(full.clone());
        found(&s, "ann").unwrap();
        write(&s, [create("tasks", "secret", json!({"team": "sales"}))]);
        if references != json!({}) {
            // Only a stored schema can have left out a table with references.
            stored::replace_schema(&s, json!({"lookups": {}, "tables": schema(None)["tables"], "left_out": ["tasks"]}));
        }
        transact(&s, Some("ann"), &[delete("teams", "sales")]).unwrap();
        refused(found(&s, "bob"), ALREADY_EXISTS, "deleted record");
        set_schema(&s, full).unwrap();
        refused(found(&s, "bob"), ALREADY_EXISTS, "deleted record");
        write(&s, [delete("tasks", "secret")]);
        found(&s, "bob").unwrap();
    }
}

#[test]
fn a_lookup_of_names_that_end_users_choose_is_refused() {
    for (lookup, fields, is_refused) in [
        ("teams.slug where owner == $user", json!({}), true),
        ("members.team.slug where user == $user", json!({"slug": "fixed"}), true),
        ("teams.slug where owner == $user", json!({"slug": "server"}), false),
        ("teams.slug where open == true", json!({}), false),
        ("members.team where user == $user", json!({}), false),
    ] {
        let indexes = json!([{"fields": ["slug"], "unique": true}]);
        let teams = json!({"rules": {"create": "true"}, "fields": fields, "indexes": indexes});
        let tables = json!({"teams": teams, "members": {"references": {"team": "teams cascade"}}});
        let reply = set_schema(&Sandbox::new(service()), json!({"lookups": {"mine": lookup}, "tables": tables}));
        assert_eq!(
            reply.map(drop).map_err(|error| error.detail.contains("changes its slug")),
            if is_refused { Err(true) } else { Ok(()) },
            "{lookup} {fields}"
        );
    }
}

#[test]
fn a_restore_warns_if_it_cannot_protect_every_id_and_does_so_again_when_it_is_repeated() {
    for (created, deleted, warnings) in [(4, 0, 0), (5, 0, 1), (6, 6, 1)] {
        let s = with_schema(schema(None));
        found(&s, "ann").unwrap();
        assert!(opens_files(&s, "ann"));
        write(&s, (0..created).map(|id| create("teams", id, json!({}))));
        write(&s, (0..deleted).map(|id| delete("teams", &id.to_string())));
        for _ in 0..2 {
            let begun = s.ask::<BeginDatabaseRestoreRequest>(json!({"database": "app", "replace": true})).unwrap();
            assert_eq!(begun.warnings.len(), warnings, "{created} created, {deleted} deleted");
        }
    }
}
