//! Renamed, backfilled and dropped fields.

use super::teams::{ops, watch};
use super::*;

fn set(s: &Sandbox, posts: Value) -> Result<SetSchemaResponse> {
    set_schema(s, json!({"tables": {"posts": posts}}))
}

fn with_posts(definition: Value, posts: Value) -> Sandbox {
    let s = with_tables(json!({"posts": definition}));
    write(&s, posts.as_array().unwrap().iter().enumerate().map(|(id, post)| create("posts", id, post.clone())));
    s
}

fn exported(s: &Sandbox) -> Value {
    let page = s.ask::<ExportDatabaseRequest>(json!({"database": "app"})).unwrap();
    page.records.into_iter().map(|record| Value::Object(record.0)).collect()
}

/// Returns a blog whose definition uses these names.
fn blog([title, owner, post]: [&str; 3], is_renamed: bool) -> Value {
    let own = format!("{owner} == $user");
    let mut schema = json!({"lookups": {"mine": format!("posts.id where {own}")}, "tables": {
        "posts": {
            "schema": {"$ref": "#/$defs/post", "$defs": {"post": {
                "properties": {title: {"type": "string"}, owner: {}}, "required": [title], "additionalProperties": false,
            }}},
            "rules": {"read": own, "create": "true", "update": "true"},
            "fields": {owner: "creator"},
            "indexes": [{"fields": [format!("lower({title})")], "unique": true}],
            "search": [title],
        },
        "notes": {"references": {post: "posts cascade"}, "rules": {"read": format!("{post} in $mine")}},
    }});
    if is_renamed {
        schema["tables"]["posts"]["renamed"] = json!({"title": "name", "author": "owner"});
        schema["tables"]["notes"]["renamed"] = json!({"post": "about"});
    }
    schema
}

#[test]
fn both_names_work_at_once_whichever_the_definition_uses() {
    let (old, new) = (["title", "author", "post"], ["name", "owner", "about"]);
    for (defined, [title, owner, post]) in [(old, old), (old, new), (new, old), (new, new)] {
        let s = with_schema(blog(old, false));
        for (id, user, text) in [("1", "ann", "Pear"), ("2", "ann", "apple"), ("3", "bob", "fig")] {
            transact(&s, Some(user), &[create("posts", id, json!({"title": text}))]).unwrap();
            write(&s, [create("notes", id, json!({"post": id}))]);
        }
        assert_eq!(set_schema(&s, blog(defined, true)).unwrap().warnings, [""; 0]);
        assert!(describe(&s).states.iter().flat_map(|table| &table.indexes).all(|index| index.ready));
        assert_eq!([visible(&s, Some("ann"), "posts"), visible(&s, Some("bob"), "notes")], ["12", "3"]);

        let sorted = json!({"table": "app/posts", "orderBy": format!("lower({title})"), "fields": [title]});
        assert_eq!(read(&s, sorted.clone())[0], json!({"id": "2", title: "apple"}));
        assert_eq!(s.ask::<ExplainRequest>(sorted).unwrap().index, "lower(name)");
        let by_parent = format!("unaccent({post}.{title}) nulls last");
        let query = format!("{post}.{owner} == 'ann'");
        assert_eq!(ids(&s, json!({"table": "app/notes", "query": query, "orderBy": by_parent})), "21");
        assert_eq!(ids(&s, json!({"table": "app/posts", "query": format!("any(notes.{post}, id == '3')")})), "3");
        let expand = json!({"table": "app/notes", "id": "1", "expand": [format!("{post}.notes.{post}")]});
        let parent = s.ask::<ReadRequest>(expand).unwrap().records[0].0["_expand"][post].clone();
        assert_eq!([&parent[title], &parent["_expand"][format!("notes.{post}")][0][post]], ["Pear", "1"]);
        let groups = s.ask::<AggregateRequest>(json!({"table": "app/posts", "group_by": [owner]})).unwrap().groups;
        assert_eq!((&groups[0].key.0[owner], groups[0].records), (&json!("ann"), 2));
        let found = s.ask::<SearchRequest>(json!({"table": "app/posts", "text": "fig"})).unwrap();
        assert_eq!(found.records[0].0[title], "fig");

        let edit = |record: Value| transact(&s, Some("bob"), &[update("posts", "1", record)]);
        refused(edit(json!({owner: "bob"})), PROTECTED_FIELD, "owner");
        refused(edit(json!({title: "FIG"})), NOT_UNIQUE, "name");
        refused(edit(json!({title: 1})), INVALID_RECORD, "name");
        // The answer must not confirm a guess of a value that the user cannot read.
        for guess in ["Pear", "plum"] {
            refused(edit(json!({"title": guess, "name": "other"})), BAD_RECORD, "send only one");
        }
        refused(transact(&s, None, &[create("notes", 4, json!({post: "9"}))]), MISSING_REFERENCE, "about");
        write(&s, [delete("posts", "1")]);
        assert_eq!(visible(&s, None, "notes"), "23");
    }
}

#[test]
fn a_record_that_is_sent_back_keeps_the_edited_copy() {
    let s = with_posts(json!({}), json!([{"done": false, "size": {"a": 1.0, "b": 2}}]));
    set(&s, json!({"renamed": {"done": "closed", "size": "area"}})).unwrap();
    let mut held = records(&s, None, "posts").remove(0);
    (held["done"], held["size"], held["area"]) = (true.into(), json!({"b": 2, "a": 1}), 7.into());
    for _ in 0..2 {
        write(&s, [update("posts", "0", held.clone())]);
        assert_eq!(exported(&s), json!([{"id": "0", "closed": true, "area": 7}]));
    }
    (held["size"], held["area"]) = (8.into(), 9.into());
    refused(transact(&s, None, &[update("posts", "0", held)]), BAD_RECORD, "area: the write has different values");

    let mut unset = update("posts", "0", records(&s, None, "posts").remove(0));
    unset["record"].as_object_mut().unwrap().remove("size");
    unset["unset"] = json!(["size"]);
    write(&s, [unset, update("posts", "0", json!({"done": false, "closed": true}))]);
    assert_eq!(exported(&s), json!([{"id": "0", "closed": false}]));
}

#[test]
fn an_old_name_is_refused_once_its_declaration_is_removed() {
    let s = with_posts(json!({}), json!([{"title": "a"}]));
    set(&s, json!({"renamed": {"title": "name"}})).unwrap();
    let mut held = records(&s, None, "posts").remove(0);
    refused(set(&s, json!({"rules": {"read": "title == null"}})), BAD_SCHEMA, "title was renamed to name");
    refused(set(&s, json!({"fields": {"title": "server"}})), BAD_SCHEMA, "To go back");
    refused(set(&s, json!({"renamed": {"title": "label"}})), BAD_SCHEMA, "renamed to name already");
    set(&s, json!({})).unwrap();
    assert!(!set(&s, json!({})).unwrap().changed);
    refused(transact(&s, None, &[update("posts", "0", json!({"title": "b"}))]), BAD_RECORD, "renamed to name");
    let deletion = json!({"table": "app/posts", "query": "title == null"});
    refused(s.ask::<DeleteWhereRequest>(deletion), BAD_QUERY, "renamed to name");
    held["name"] = "c".into();
    write(&s, [update("posts", "0", held)]);
    assert_eq!(records(&s, None, "posts"), [json!({"id": "0", "name": "c"})]);

    set(&s, json!({"schema": {"properties": {"title": {}, "name": {}}}})).unwrap();
    write(&s, [update("posts", "0", json!({"title": "Dr"}))]);
    settle(&s);
    assert_eq!(exported(&s), json!([{"id": "0", "name": "c", "title": "Dr"}]));
    refused(set(&s, json!({"renamed": {"title": "name"}})), BAD_SCHEMA, "different fields");
}

#[test]
fn a_value_that_already_has_the_new_name_is_never_lost_and_passes_no_protection() {
    let posts = json!([{"a": 1}, {"b": 2}, {"a": 3, "b": 4}]);
    for (protected, expected) in [
        ("a", json!([{"b": 1}, {"b_before_rename": 2}, {"b": 3, "b_before_rename": 4}])),
        ("b", json!([{"b": 1}, {"b": 2}, {"b": 4, "a_before_rename": 3}])),
        ("c", json!([{"b": 1}, {"b": 2}, {"b": 3, "b_before_rename": 4}])),
    ] {
        let indexes = json!([{"fields": ["a"]}, {"fields": ["b"]}]);
        let s = with_posts(json!({"fields": {protected: "server"}, "indexes": indexes}), posts.clone());
        set(&s, json!({"renamed": {"a": "b"}, "indexes": [{"fields": ["b"]}]})).unwrap();
        for _ in 0..2 {
            assert_eq!(exported(&s), expected);
            let found = ids(&s, json!({"table": "app/posts", "query": "b < 3"}));
            assert_eq!(found, if protected == "a" { "0" } else { "01" });
            settle(&s);
        }
    }
}

#[test]
fn a_dropped_field_leaves_the_stored_rows_and_is_ignored_in_writes() {
    let s = with_posts(json!({}), json!([{"n": 1, "secret": "x"}]));
    let closed = json!({"properties": {"n": {}}, "additionalProperties": false});
    set_schema(&s, json!({"tables": {"posts": {"schema": closed, "dropped": ["secret"]}}})).unwrap();
    write(&s, [create("posts", 1, json!({"n": 2, "secret": "x"}))]);
    assert_eq!(ids(&s, json!({"table": "app/posts", "query": "secret == 'x'"})), "");
    refused(
        s.ask::<DeleteWhereRequest>(json!({"table": "app/posts", "query": "secret == null"})),
        BAD_QUERY,
        "dropped",
    );
    let page = s.ask::<ReadRequest>(json!({"table": "app/posts", "expand": ["secret", "posts.secret"]})).unwrap();
    assert_eq!(page.records[0].0["_expand"], json!({}));
    set(&s, json!({})).unwrap();
    assert_eq!(exported(&s), json!([{"n": 1}, {"n": 2}]));
    settle(&s);
    let row = s.view("app/", |view| record::stored::row_at(&sdk::Read::read_section(view, "posts"), 1)).unwrap();
    assert_eq!((&*row.json, row.version), (r#"{"n":1}"#, 1));
}

#[test]
fn watches_and_events_go_on_under_the_old_name() {
    let rules = json!({"read": "hidden == null"});
    let s = with_posts(json!({"rules": rules}), json!([{"n": 1}]));
    s.meanwhile(move |s| {
        write(s, [json!({"n": 2}), json!({"n": 3, "hidden": true})].map(|record| update("posts", "0", record)));
        set(s, json!({"rules": rules, "renamed": {"n": "count", "hidden": "private"}, "topic": "posts"})).unwrap();
        write(s, [delete("posts", "0"), create("posts", 1, json!({"count": 4}))]);
    });
    let items = watch(&s, "ann", json!({"table": "app/posts", "query": "n > 1", "records": true})).unwrap();
    assert_eq!(ops(&items), "sync create0 delete0 create1");
    assert_eq!([1, 3].map(|at| items[at].record.0["n"].clone()), [2, 4]);
    let event = &s.sent()[1].request["events"][1]["message"]["record"];
    assert_eq!([&event["n"], &event["count"]], [4, 4]);
}

#[test]
fn a_watch_starts_again_if_a_backfill_changes_its_result() {
    for (query, expected) in [("state == 'open'", "sync truncate create0 sync"), ("n == 1", "sync")] {
        let s = with_posts(json!({}), json!([{"n": 1}]));
        s.meanwhile(|s| assert!(set(s, json!({"backfill": {"state": "open"}})).unwrap().changed));
        let items = s.items(WatchRequest::default().table("app/posts".into()).query(query.into())).unwrap();
        assert_eq!(ops(&items), expected);
    }
}

#[test]
fn a_mistaken_declaration_is_refused_and_changes_nothing() {
    let unique = json!([{"fields": ["code"], "unique": true}]);
    let s = with_posts(json!({"indexes": unique}), json!([{"a": 1}, {"a": 2}]));
    for (definition, words) in [
        (json!({"renamed": {"a": "b", "b": "a"}}), "cycle"),
        (json!({"renamed": {"a": "id"}}), "other than id"),
        (json!({"renamed": {"a.b": "c"}}), "top-level"),
        (json!({"renamed": {"a": "_id"}}), "reserved"),
        (json!({"renamed": ["a"]}), "write renamed"),
        (json!({"renamed": {"a": "b"}, "schema": {"properties": {"a": {}, "b": {}}}}), "one field"),
        (json!({"dropped": ["a"], "rules": {"read": "a == null"}}), "rules.read: a is listed in `dropped`"),
        (json!({"dropped": ["a"], "renamed": {"a": "b"}}), "would delete the values of b"),
        (json!({"dropped": ["a"], "schema": {"required": ["a"]}}), "the definition uses it"),
        (json!({"backfill": {"b": 1}, "schema": {"properties": {"b": {"type": "string"}}}}), "backfill.b"),
        (json!({"backfill": {"b": null}}), "no null"),
        (json!({"dropped": ["a"], "backfill": {"code": 1}, "indexes": unique}), "unique index code"),
    ] {
        refused(set(&s, definition), BAD_SCHEMA, words);
    }
    assert_eq!(exported(&s), json!([{"a": 1}, {"a": 2}]));
}

#[test]
fn a_watch_with_existing_records_sends_them_again_in_their_new_form() {
    let changes = [json!({"renamed": {"a": "b"}}), json!({"backfill": {"b": 2}}), json!({"dropped": ["a"]})];
    // A query with `$now` is run again instead of following the change log.
    for (change, query) in changes.iter().flat_map(|change| ["", "instant(at) < $now"].map(|query| (change, query))) {
        let s = with_posts(json!({}), json!([{"a": 1, "at": "1969-01-01T00:00:00Z"}]));
        let request = WatchRequest::default().table("app/posts".into()).query(query.into()).existing(true);
        let definition = change.clone();
        s.meanwhile(move |s| assert!(set(s, definition).unwrap().changed));
        let items = s.first_items(request.clone(), 6).unwrap();
        assert_eq!(ops(&items), "truncate create0 sync truncate create0 sync", "{change} {query}");
        assert_eq!(json!([items[4].record]), json!(records(&s, None, "posts")));

        let resumed = request.after(items[2].version).table_id(items[2].table_id.clone());
        assert_eq!(ops(&s.first_items(resumed.clone(), 3).unwrap()), "truncate create0 sync");
        write(&s, [delete("posts", "0")]);
        if query.is_empty() {
            assert_eq!(ops(&s.items(resumed.existing(false)).unwrap()), "delete0");
        }
    }
}

#[test]
fn queries_give_the_same_results_while_a_backfill_rebuilds_their_indexes() {
    let fields: [&[&str]; 6] =
        [&["tag"], &["team", "tag desc", "n"], &["items(all)"], &["at.x"], &["items(own)", "tag"], &["late", "tag"]];
    let indexes = fields.map(|fields| json!({"fields": fields}));
    let post = |n: usize| match n % 3 {
        0 => json!({"n": n, "team": n % 4, "own": [n % 2, 5]}),
        tag => json!({"n": n, "team": n % 4, "tag": tag, "all": [n], "at": {"x": tag}, "own": [5]}),
    };
    let posts = Value::from_iter((0..24).map(post));
    let indexed = with_posts(json!({"indexes": indexes}), posts.clone());
    let plain = with_posts(json!({}), posts);
    indexed.ask::<ConfigureTableRequest>(json!({"table": "app/posts", "scan_rows": 22})).unwrap();
    // The second backfill finds an index that the first has outdated.
    for backfill in [json!({"tag": 1}), json!({"tag": 1, "all": [1], "at": {"x": 1}, "late": 7})] {
        set(&indexed, json!({"indexes": indexes, "backfill": backfill})).unwrap();
        set(&plain, json!({"backfill": backfill})).unwrap();
    }
    // The last column says whether an index must serve the query throughout, as lookups and transactions need it to.
    let queries = [
        ("tag == 1", "", true),
        ("tag == 2", "", true),
        ("tag < 2", "tag", true),
        ("team == 0 and tag == 1", "n", true),
        ("team == 1 and tag >= 1", "tag desc, n", true),
        ("tag == 2 or team == 3", "n", true),
        ("tag == 1 or at.x == 1", "", true),
        ("at.x == 1", "", true),
        ("late == 7", "", true),
        ("own contains 0 or own contains 5", "", true),
        ("own contains 1 and tag == 1", "", true),
        ("all contains 2 or all contains 4", "", true),
        ("all contains 1", "", false),
    ];
    for round in 0..20 {
        for (query, order, needs_index) in queries {
            let request = json!({"table": "app/posts", "query": query, "orderBy": order});
            assert_eq!(read(&indexed, request.clone()), read(&plain, request.clone()), "{round}: {query}");
            let counts = [&indexed, &plain].map(|s| s.ask::<CountRequest>(request.clone()).unwrap().count);
            assert_eq!(counts[0], counts[1], "{round}: {query}");
            let sorted = json!({"table": "app/posts", "query": query, "orderBy": "other"});
            assert!(!needs_index || !indexed.ask::<ExplainRequest>(sorted).unwrap().index.is_empty(), "{query}");
        }
        let id = (round * 3 % 23).to_string();
        let change = match round % 4 {
            0 => json!({"op": "update", "table": "posts", "id": id, "unset": ["tag"]}),
            1 => update("posts", &id, json!({"other": 1})),
            2 => update("posts", &id, json!({"tag": 2})),
            _ => delete("posts", &id),
        };
        write(&indexed, [change.clone()]);
        write(&plain, [change]);
        indexed.advance(index::BUILD_PAUSE);
    }
    for _ in 0..20 {
        indexed.advance(index::BUILD_PAUSE);
    }
    let described = describe(&indexed);
    assert!(described.ready && described.states[0].indexes.len() == 6, "{described:?}");
}
