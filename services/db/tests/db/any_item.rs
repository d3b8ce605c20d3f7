//! Tests of `any(…)` in queries and rules, and of the warning for rules that probably need it.

use super::*;
use sdk::end_user::NOT_ALLOWED;

const OWNERS: &str = "any(members, id == $user and role == 'owner')";

fn teams() -> Value {
    let (viewer, owner) = (json!({"id": "ann", "role": "viewer"}), json!({"id": "bob", "role": "owner"}));
    json!([
        {"id": "a", "members": [viewer, owner]},
        {"id": "b", "members": [{"id": "ann", "role": "owner", "keys": [{"n": 1, "on": false}, {"n": 2, "on": true}]}]},
        {"id": "c", "members": []},
        {"id": "d", "any": 1},
        {"id": "e", "members": [[viewer, owner], "ann", null]},
        {"id": "f", "members": {"id": "ann", "role": "owner"}},
        {"id": "g", "groups": [{"members": [viewer]}, {"members": [owner]}]},
    ])
}

#[test]
fn one_item_must_meet_the_whole_condition() {
    let sandbox = holding(0, teams());
    sandbox.ask::<CreateIndexRequest>(json!({"field": "members.id"})).unwrap();
    finish_builds(&sandbox);
    for (query, expected) in [
        ("any(members, id == 'ann' and role == 'owner')", "b"),
        ("ANY ( `members` , id == 'bob' or role == 'viewer' )", "a"),
        ("any(members, id == 'a')", ""),
        ("any(members, role != 'owner')", "a"),
        ("not any(members, id == 'bob')", "bc"),
        ("any(members, any(keys, n == 2 and on == true))", "b"),
        ("any(members, any(keys, n == 1 and on == true))", ""),
        ("any(groups.members, id == 'bob' and role == 'owner')", "g"),
        ("any(groups.members, id == 'ann' and role == 'owner')", ""),
        ("any == 1 or any in [2] or any.x == 3", "d"),
        ("members.id == 'ann' and members.role == 'owner'", "abef"),
    ] {
        let mut found: Vec<char> = ids(&sandbox, json!({"query": query})).chars().collect();
        found.sort_unstable();
        assert_eq!(String::from_iter(found), expected, "{query}");
    }
    let deep = format!("{}n == 1{}", "any(a, ".repeat(40), ")".repeat(40));
    let wide = vec!["any(a, n == 1 and n == 2)"; 30].join(" or ");
    for query in
        ["any(members)", "any(members, )", "any(, n == 1)", "any(a, n == 1", "any(instant(a), n == 1)", &deep, &wide]
    {
        assert!(sandbox.ask::<ReadRequest>(json!({"query": query})).unwrap_err().is(&BAD_QUERY), "{query}");
    }
}

#[test]
fn a_viewer_cannot_act_as_an_owner() {
    let sandbox = ruled(teams());
    set_rules(&sandbox, OWNERS);
    let promoted = json!({"members": [{"id": "ann", "role": "owner"}]});
    let update = as_user::<UpdateRequest>(&sandbox, "ann", json!({"id": "a", "record": promoted}));
    assert!(update.unwrap_err().is(&NOT_ALLOWED));
    for (user, id) in [("ann", "a"), ("ann", "e"), ("bob", "b"), ("", "a")] {
        assert!(as_user::<DeleteRequest>(&sandbox, user, json!({"id": id})).unwrap_err().is(&NOT_ALLOWED));
    }
    assert_eq!(as_user::<CountRequest>(&sandbox, "ann", json!({})).unwrap().count, 1);
    as_user::<DeleteRequest>(&sandbox, "bob", json!({"id": "a"})).unwrap();
    as_user::<DeleteRequest>(&sandbox, "ann", json!({"id": "b"})).unwrap();
    assert_eq!(ids(&sandbox, json!({"table": RULED})), "cdefg");
}

#[test]
fn a_negated_any_does_not_admit_anonymous_callers() {
    let sandbox = ruled(teams());
    for (rule, for_bob, for_anonymous) in [
        ("not any(members, id == $user)", 2, 0),
        ("any(members, id != $user)", 2, 0),
        ("not any(members, $user != '')", 1, 0),
        ("any(members, id == $user or role == 'viewer')", 1, 1),
        ("not any(members, role == 'viewer')", 2, 2),
    ] {
        set_rules(&sandbox, rule);
        let count = |user| as_user::<CountRequest>(&sandbox, user, json!({})).unwrap().count;
        assert_eq!((count("bob"), count("")), (for_bob, for_anonymous), "{rule}");
    }
}

#[test]
fn comparisons_that_may_match_different_items_get_a_warning() {
    let sandbox = ruled(teams());
    for (rule, field) in [
        ("members.id == $user and members.role == 'owner'", Some("members")),
        ("members.id == $user and (open == true or members.role != 'viewer')", Some("members")),
        ("bans.id != $user or bans.active != true", Some("bans")),
        ("`a.b`.id == $user and instant(`a.b`.until) > '2026-01-01'", Some("`a.b`")),
        ("any(members, id == $user) and members.role == 'owner'", Some("members")),
        ("any(teams, members.id == $user and members.role == 'owner')", Some("members")),
        (OWNERS, None),
        ("any(members, id == $user) and any(members, role == 'owner')", None),
        ("members.id == $user or members.role == 'guest'", None),
        ("members.id == $user and team.open == true and n > 1 and n < 5", None),
    ] {
        let warnings = sandbox.ask::<SetRulesRequest>(of_ruled(json!({"delete": rule}))).unwrap().warnings;
        assert_eq!(warnings.len(), usize::from(field.is_some()), "{rule}: {warnings:?}");
        let expected = format!("tables.t.rules.delete: several comparisons look into {}. ", field.unwrap_or_default());
        assert!(warnings.iter().all(|warning| warning.starts_with(&expected)), "{warnings:?}");
    }
}
