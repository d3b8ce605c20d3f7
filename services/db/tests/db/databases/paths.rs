//! Tests of paths through references, and of the refusal of paths that do not fit the schema.

use super::teams::{ops, watch};
use super::*;
use std::time::Duration;

fn closed(properties: Value) -> Value {
    json!({"properties": properties, "additionalProperties": false})
}

fn blog_schema() -> Value {
    let (text, rule) = (json!({"type": "string"}), "post.deleted_at == null and post.author.name != 'Eve'");
    json!({"tables": {
        "authors": {"schema": closed(json!({"name": text})), "indexes": [{"fields": ["name"]}]},
        "posts": {
            "schema": closed(json!({"author": text, "deleted_at": text, "likes": {"type": "integer"}})),
            "references": {"author": "authors"},
            "rules": {"read": "deleted_at == null", "update": "true"},
        },
        "comments": {"references": {"post": "posts cascade"}, "rules": {"read": rule, "create": rule}, "search": ["text"]},
    }})
}

/// Ann has the post `p` with the comment 1, and the deleted post `q` with the comment 2.
fn blog() -> Sandbox {
    let s = Sandbox::new(service());
    assert_eq!(set_schema(&s, blog_schema()).unwrap().warnings, [""; 0]);
    write(
        &s,
        [
            create("authors", "a", json!({"name": "Ann"})),
            create("posts", "p", json!({"author": "a", "likes": 1})),
            create("posts", "q", json!({"author": "a", "deleted_at": "2025-12-22"})),
            create("comments", 1, json!({"post": "p", "text": "nice"})),
            create("comments", 2, json!({"post": "q", "text": "nice"})),
        ],
    );
    s
}

fn delete_where(s: &Sandbox, table: &str, query: &str) -> Result<DeleteWhereResponse> {
    s.ask::<DeleteWhereRequest>(json!({"table": format!("app/{table}"), "query": query}))
}

#[test]
fn a_mistaken_read_is_refused() {
    let s = blog();
    for (endpoint, mut request, reason, words) in [
        ("Read", json!({"query": "deletedAt == null"}), BAD_QUERY, "no field deletedAt. Did you mean deleted_at?"),
        ("Read", json!({"query": "likes.x == 1", "offset": 5}), BAD_QUERY, "posts has no field likes.x"),
        ("Count", json!({"query": "author.nmae == 'Ann'"}), BAD_QUERY, "authors has no field nmae. Did you mean name?"),
        ("Count", json!({"query": "author == 1"}), BAD_QUERY, "author is text, but is used as a number"),
        ("Count", json!({"query": "likes > $now"}), BAD_QUERY, "likes is a number, but is used as text"),
        ("Count", json!({"query": "comments.text == 'x'"}), BAD_QUERY, "write any(comments.post, …)"),
        ("Read", json!({"orderBy": "Likes desc"}), BAD_ORDER, "Did you mean likes?"),
        ("Read", json!({"fields": ["author.name"]}), BAD_PATH, "Use expand"),
        ("Aggregate", json!({"field": "like"}), BAD_PATH, "field: posts has no field like"),
        ("Aggregate", json!({"group_by": ["autor.name"]}), BAD_PATH, "Did you mean author?"),
        ("TryRule", json!({"rule": "likes == 'x'", "records": [{}]}), BAD_RULE, "not a number"),
    ] {
        request["table"] = "app/posts".into();
        refused(s.call_json(endpoint, request), reason, words);
    }
    let count = |query: &str| s.call_json("Count", json!({"table": "app/posts", "query": query}));
    assert_eq!(count("likes == '1' and author.name == 'Ann'").unwrap(), json!({"count": 1}));
    refused(count("author.name == Ann"), BAD_QUERY, "Put text in quotes");
    refused(count("count(comments) > 1"), BAD_QUERY, "Did you mean comments.post?");
}

#[test]
fn an_end_user_gets_no_suggestions_and_learns_nothing_about_a_closed_table() {
    let s = blog();
    let request = json!({"table": "app/posts", "query": "author.nmae == 1 or author.name == 1"});
    assert_eq!(call::<ReadRequest>(&s, Some("bob"), request).unwrap(), ReadResponse::default());
    let request = json!({"table": "app/posts", "query": "like == 1"});
    let expected = "query: posts has no field like";
    assert_eq!(call::<ReadRequest>(&s, Some("bob"), request.clone()).unwrap_err().detail, expected);
    assert_eq!(watch(&s, "bob", request).unwrap_err().detail, expected);
}

#[test]
fn a_mistaken_schema_is_refused() {
    let fields = json!({"is_admin": {"type": "boolean"}, "email": {}, "boss": {"type": "integer"}});
    for (mut table, words) in [
        (
            json!({"fields": {"isAdmin": "server"}}),
            "fields.isAdmin: t declares no field isAdmin. Did you mean is_admin?",
        ),
        (
            json!({"schema": {"required": ["made"], "additionalProperties": false}}),
            "no field made, so writes will fail",
        ),
        (json!({"fields": {"email": "isAdmin == true"}}), "fields.email: t has no field isAdmin"),
        (json!({"rules": {"read": "deletedAt == null"}}), "rules.read: t has no field deletedAt"),
        (json!({"indexes": [{"fields": ["lower(Email)"], "unique": true}]}), "Did you mean email?"),
        (json!({"search": ["mail"]}), "search: t has no field mail"),
        (json!({"references": {"boss": "t"}}), "references.boss: is always text"),
        (json!({"references": {"email": "t"}, "indexes": [{"fields": ["email.boss"]}]}), "in its own table"),
        (json!({"schema": {"properties": {"id": {"type": "boolean"}}}}), "properties.id: is always text"),
        (json!({"schema": {"properties": {"a": {"maxlength": 1}}}}), "Did you mean maxLength?"),
        (json!({"schema": {"properties": {"a": {"unique": true}}}}), "Use a unique index"),
        (json!({"schema": {"require": ["a"], "x-note": 1}}), "Did you mean required?"),
        (json!({"schema": {"properties": fields}, "fields": {"isAdmin": "server"}}), "declares no field isAdmin"),
        (json!({"schema": {"properties": {"done": {}}}, "rules": {"read": "dnoe == null"}}), "Did you mean done?"),
        (json!({"schema": {"properties": {"owner": {}}}, "rules": {"read": "ownr == null"}}), "Did you mean owner?"),
        (json!({"schema": closed(json!({}))}), "lookups.all: t has no field email"),
    ] {
        if table["schema"].is_null() {
            table["schema"] = closed(fields.clone());
        }
        let s = Sandbox::new(service());
        refused(set_schema(&s, json!({"lookups": {"all": "t.email"}, "tables": {"t": table}})), BAD_SCHEMA, words);
    }
}

#[test]
fn names_are_found_behind_refs_alternatives_patterns_and_arrays() {
    let s = with_tables(json!({"t": {"schema": {
        "$defs": {"line": closed(json!({"sku": {"enum": ["jam"]}}))},
        "allOf": [{"properties": {"lines": {"type": "array", "items": {"$ref": "#/$defs/line"}}, "free": {}}}],
        "properties": {"one": {"anyOf": [{"type": "null"}, {"$ref": "#/$defs/line"}]}},
        "patternProperties": {"^x_": {}},
        "unevaluatedProperties": false,
    }}}));
    let count = |query: &str| s.ask::<CountRequest>(json!({"table": "app/t", "query": query}));
    let valid = "lines.sku == 'jam' or any(lines, sku == 'jam') or one.sku == 'jam' or x_1 == 1 or free.a.b == 1";
    assert_eq!(count(valid).unwrap().warnings, [""; 0]);
    for query in ["lines.sk == 1", "any(lines, id == 'a')", "one.sku > 1", "one.x == 1", "y_1 == 1", "lines == 'a'"] {
        assert!(count(query).unwrap_err().is(&BAD_QUERY), "{query}");
    }
}

#[test]
fn delete_where_never_deletes_a_record_for_lacking_a_forbidden_field() {
    let s = blog();
    for (table, query) in [
        ("posts", "deletedAt == null"),
        ("posts", "likes > 5 or not exists(deletedAt)"),
        ("comments", "post.deletedAt in [null, 'x']"),
        ("authors", "not any(posts.author, deletedAt > 'x')"),
        ("authors", "count(posts.author, exists(deletedAt)) == 0"),
    ] {
        refused(delete_where(&s, table, query), BAD_QUERY, "Did you mean deleted_at?");
    }
    refused(delete_where(&s, "posts", "exists(legacy)"), BAD_QUERY, "no field legacy");
    assert_eq!(delete_where(&s, "comments", "post.id == null").unwrap().deleted, 0);
    assert_eq!(delete_where(&s, "comments", "post.deleted_at < $now + 36500d").unwrap().deleted, 1);
    assert_eq!(delete_where(&s, "posts", "count(comments.post) == 0").unwrap().deleted, 1);
    assert_eq!(visible(&s, None, "posts") + &visible(&s, None, "comments"), "p1");
}

#[test]
fn delete_where_spares_the_records_that_match_only_because_of_it() {
    let s = with_tables(json!({"folders": {"references": {"parent": "folders"}}}));
    write(&s, (0..20).map(|n| create("folders", n, json!({"parent": null}))));
    write(&s, (0..20).map(|n| create("folders", 20 + n, json!({"parent": n.to_string()}))));
    delete_where(&s, "folders", "count(folders.parent) == 0").unwrap();
    settle(&s);
    let left = records(&s, None, "folders");
    assert!(left.len() == 20 && left.iter().all(|folder| folder["parent"].is_null()), "{left:?}");
}

#[test]
fn a_reference_cannot_be_removed_while_a_deletion_follows_it() {
    let s = with_tables(json!({"a": {}, "b": {"references": {"to": "a"}}}));
    write(&s, (0..20).map(|n| create("b", n, json!({"to": null}))));
    assert!(!delete_where(&s, "b", "to.id == null").unwrap().done);
    refused(set_schema(&s, json!({"tables": {"a": {}, "b": {}}})), TABLE_IN_USE, "deletion");
}

#[test]
fn a_rule_sees_hidden_records_and_the_earlier_writes_of_its_transaction() {
    let s = blog();
    assert_eq!(visible(&s, Some(""), "comments"), "1");
    let search = json!({"table": "app/comments", "text": "nice", "query": "post.author == 'a'"});
    assert_eq!([None, Some("")].map(|user| call::<SearchRequest>(&s, user, search.clone()).unwrap().total), [2, 1]);
    let (hide, comment) =
        (update("posts", "p", json!({"deleted_at": "x"})), create("comments", 3, json!({"post": "p"})));
    refused(transact(&s, Some("bob"), &[hide.clone(), comment.clone()]), NOT_ALLOWED, "writes[1]");
    transact(&s, Some("bob"), &[comment, hide]).unwrap();
    assert_eq!(visible(&s, Some("bob"), "comments"), "");
}

#[test]
fn the_absence_of_referring_records_does_not_admit_an_anonymous_caller() {
    for rule in [
        "not any(bans.room, user == $user)",
        "count(bans.room, user == $user) == 0",
        "not any(bans.room, id in $own)",
        "count(bans.room, id in $own) < 1",
    ] {
        let rooms = json!({"rules": {"read": rule, "update": rule}});
        let tables = json!({"rooms": rooms, "bans": {"references": {"room": "rooms"}}});
        let s = with_schema(json!({"lookups": {"own": "bans.id where user == $user"}, "tables": tables}));
        write(&s, [create("rooms", "r", json!({"n": 1})), create("bans", "b", json!({"room": "r", "user": "eve"}))]);
        for user in ["ann", "eve", ""] {
            let may_write = transact(&s, Some(user), &[update("rooms", "r", json!({"n": 2}))]).is_ok();
            assert_eq!([visible(&s, Some(user), "rooms") == "r", may_write], [user == "ann"; 2], "{rule}: {user}");
        }
    }
}

#[test]
fn a_lookup_follows_references_and_keeps_their_tables() {
    let s = with_schema(json!({
        "lookups": {"orgs": "members.team.org where user == $user and not any(team.bans.team, user == $user)"},
        "tables": {"teams": {}, "members": {"references": {"team": "teams"}}, "bans": {"references": {"team": "teams"}}},
    }));
    write(&s, ["x", "y"].map(|id| create("teams", id, json!({"org": id}))));
    let own = |(table, id): (&str, &str)| create(table, id, json!({"team": id, "user": "ann"}));
    write(&s, [("members", "x"), ("members", "y"), ("bans", "y")].map(own));
    let request = |value| json!({"database": "app", "lookup": "orgs", "user": "ann", "value": value});
    assert_eq!(["", "x", "y"].map(|it| s.ask::<LookupRequest>(request(it)).unwrap().values.concat()), ["x", "x", ""]);
    assert_eq!(describe(&s).states[1].indexes[0].field, "user");
    refused(s.ask::<DropTableRequest>(json!({"table": "app/bans"})), TABLE_IN_USE, "lookups.orgs");
}

#[test]
fn a_watch_notices_related_changes_and_resumes_only_with_the_same_result() {
    let s = blog();
    s.meanwhile(|s| write(s, [update("posts", "q", json!({"likes": 5}))]));
    s.meanwhile(|s| write(s, [update("authors", "a", json!({"name": "Eve"}))]));
    s.meanwhile(|s| write(s, [update("authors", "a", json!({"name": "Ann"}))]));
    s.meanwhile(|s| write(s, ["1", "2"].map(|id| update("comments", id, json!({"text": "new"})))));
    let items = watch(&s, "bob", json!({"table": "app/comments", "existing": true})).unwrap();
    assert_eq!(ops(&items), "truncate create1 sync delete1 create1 update1");
    let mut request = json!({"table": "app/comments", "after": items[5].version, "table_id": items[5].table_id});
    s.meanwhile(|s| write(s, [update("posts", "p", json!({"deleted_at": "x"}))]));
    assert_eq!(ops(&watch(&s, "bob", request.clone()).unwrap()), "delete1");
    refused(watch(&s, "bob", request.clone()), CHANGES_GONE, "");
    request["existing"] = true.into();
    assert_eq!(ops(&watch(&s, "bob", request).unwrap()), "truncate sync");
}

#[test]
fn rules_compare_two_fields_and_use_the_time() {
    let s = with_schema(json!({"tables": {"t": {
        "schema": {"required": ["spent", "budget"]},
        "fields": {"made": "created_at"},
        "rules": {"read": "made > $now - 1h", "create": "spent <= budget", "update": "$now-15m < made"},
    }}}));
    let attempt = |write: Value| transact(&s, Some("ann"), &[write]).is_ok();
    assert_eq!([3, 2].map(|spent| attempt(create("t", 1, json!({"spent": spent, "budget": 2})))), [false, true]);
    for is_allowed in [true, false] {
        s.advance(Duration::from_secs(600));
        assert_eq!(attempt(update("t", "1", json!({"spent": 0}))), is_allowed);
    }
    s.meanwhile(|s| s.advance(Duration::from_secs(3600)));
    assert_eq!(ops(&watch(&s, "ann", json!({"table": "app/t"})).unwrap()), "sync delete1");
    let own_time = json!({"table": "app/t", "query": "made > $now", "params": {"now": "1969-01-01T00:00:00Z"}});
    assert_eq!([None, Some("ann")].map(|user| call::<CountRequest>(&s, user, own_time.clone()).unwrap().count), [1, 0]);
}

#[test]
fn expansions_nest_and_say_when_they_are_shortened() {
    let s = blog();
    let request = json!({"table": "app/comments", "id": "1", "expand": ["post.author", "post.comments.post"]});
    for (user, added, name) in [(None, 3..102, json!("Ann")), (Some("bob"), 102..103, Value::Null)] {
        write(&s, added.map(|n| create("comments", n, json!({"post": "p"}))));
        let page = call::<ReadRequest>(&s, user, request.clone()).unwrap();
        let of_post = &page.records[0].0["_expand"]["post"]["_expand"];
        assert_eq!((&of_post["author"]["name"], of_post["comments.post"].as_array().unwrap().len()), (&name, 100));
        assert_eq!(of_post.get("_truncated"), user.map(|_| json!(["comments.post"])).as_ref());
        assert_eq!(page.warnings.len(), usize::from(user.is_some()));
    }
}

#[test]
fn orders_place_nulls_and_accents_and_totals_cover_text_and_decimals() {
    let s = holding(
        2,
        json!([
            {"id": "a", "v": "Zoe", "n": 0.1}, {"id": "b", "v": null, "n": 0.1}, {"id": "c", "v": "Émile", "n": 0.1},
            {"id": "d"}, {"id": "e", "v": "ann"},
        ]),
    );
    for (order, expected) in
        [("v desc NULLS LAST", "ceadb"), ("v nulls first", "bdaec"), ("unaccent(v) nulls last", "ecabd")]
    {
        assert_eq!(ids(&s, json!({"orderBy": order, "limit": 2})), expected, "{order}");
    }
    s.refuses::<ReadRequest>(json!({"orderBy": "count(a.b)"}), BAD_ORDER, "database");
    let [texts, numbers] = ["v", "n"].map(|field| s.ask::<AggregateRequest>(json!({"field": field})).unwrap());
    assert_eq!((texts.min_text.as_deref(), texts.max_text.as_deref()), (Some("Zoe"), Some("Émile")));
    assert_eq!((numbers.sum, numbers.max_text, texts.groups), (0.3, None, vec![]));
}

/// The environment variable `DB_RECORDS` sets the size of the table. The number of rows examined must not depend on it.
#[test]
fn a_page_that_is_filtered_through_a_reference_examines_one_page_of_rows() {
    let count = std::env::var("DB_RECORDS").map_or(900, |count| count.parse().unwrap());
    // This test keeps a node's limits.
    let (s, by_name) = (Sandbox::new(service_db::service()), json!([{"fields": ["name"]}]));
    let tables = json!({"a": {"indexes": by_name}, "b": {"indexes": by_name, "references": {"to": "a"}}});
    set_schema(&s, json!({"tables": tables})).unwrap();
    write(&s, (0..200).map(|n| create("a", n, json!({"name": n}))));
    write(&s, (0..count).map(|n: usize| create("b", n, json!({"name": n, "to": (n % 30).to_string()}))));
    for (table, query, expected) in [
        ("app/b", "to.name == 7", ("to", 25, 27)),
        ("app/b", "to.name >= 7 and to.name < 9", ("to", 25, 29)),
        ("app/b", "to.name >= 0", ("", 25, 52)),
        ("app/b", "name == 7 and to.name >= 0", ("name", 1, 2)),
        ("app/a", "any(b.to, name == 50)", ("id", 1, 2)),
    ] {
        let plan = s.ask::<ExplainRequest>(json!({"table": table, "query": query})).unwrap();
        assert_eq!((&*plan.index, plan.returned, plan.examined), expected, "{query}");
    }
}

#[test]
fn a_rule_whose_value_lacks_its_quotes_or_dollar_sign_is_refused() {
    let s = Sandbox::new(service());
    for rule in ["owner == user", "role != admin"] {
        refused(set_schema(&s, json!({"tables": {"t": {"rules": {"create": rule}}}})), BAD_SCHEMA, "expected a value");
    }
}

#[test]
fn an_unknown_function_is_named_on_either_side_of_a_query_or_a_rule() {
    let s = with_tables(json!({"t": {}}));
    for text in ["nearness(lat, lng, 52.5, 13.4) < 5000", "a < nearness(b)"] {
        let why = "there is no function nearness()";
        refused(s.ask::<CountRequest>(json!({"table": "app/t", "query": text})), BAD_QUERY, why);
        refused(set_schema(&s, json!({"tables": {"t": {"rules": {"read": text}}}})), BAD_SCHEMA, why);
    }
}

#[test]
fn a_misspelt_referring_table_is_refused_without_a_json_schema() {
    let s = with_tables(json!({"posts": {}, "comments": {"references": {"post": "posts"}}}));
    let count = |query: &str| s.ask::<CountRequest>(json!({"table": "app/posts", "query": query}));
    refused(count("any(comment.post, likes > 1)"), BAD_QUERY, "any(comments.post, …)");
    assert!(count("comment.text == 'x'").unwrap().warnings.is_empty());
}
