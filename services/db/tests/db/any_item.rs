//! Tests of `any(…)` in queries and rules, and of the warning for rules that probably need it.

use super::*;
use sdk::Format;
use sdk::end_user::NOT_ALLOWED;
use wire::error::reasons::UPGRADE_PENDING;

const OWNERS: &str = "any(members, id == $user and role == 'owner')";

fn teams(split_rows: i64) -> Sandbox {
    let (viewer, owner) = (json!({"id": "ann", "role": "viewer"}), json!({"id": "bob", "role": "owner"}));
    let records = json!([
        {"id": "a", "members": [viewer, owner]},
        {"id": "b", "members": [{"id": "ann", "role": "owner", "keys": [{"n": 1, "on": false}, {"n": 2, "on": true}]}]},
        {"id": "c", "members": []},
        {"id": "d", "any": 1},
        {"id": "e", "members": [[viewer, owner], "ann", null]},
        {"id": "f", "members": {"id": "ann", "role": "owner"}},
        {"id": "g", "groups": [{"members": [viewer]}, {"members": [owner]}]},
    ]);
    holding(split_rows, records)
}

#[test]
fn one_item_must_meet_the_whole_condition() {
    let sandbox = teams(0);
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
    for split_rows in [0, 1] {
        let sandbox = teams(split_rows);
        set_rules(&sandbox, OWNERS);
        let promoted = json!({"members": [{"id": "ann", "role": "owner"}]});
        let update = as_user::<UpdateRequest>(&sandbox, "ann", json!({"id": "a", "record": promoted}));
        assert!(update.unwrap_err().is(&NOT_ALLOWED));
        for (user, id) in [("ann", "a"), ("ann", "e"), ("bob", "b"), ("", "a")] {
            assert!(as_user::<DeleteRequest>(&sandbox, user, json!({"id": id})).unwrap_err().is(&NOT_ALLOWED));
        }
        assert_eq!(as_user::<CountV2Request>(&sandbox, "ann", json!({})).unwrap().count, 1);
        as_user::<DeleteRequest>(&sandbox, "bob", json!({"id": "a"})).unwrap();
        as_user::<DeleteRequest>(&sandbox, "ann", json!({"id": "b"})).unwrap();
        assert_eq!(ids(&sandbox, json!({})), "cdefg");
    }
}

#[test]
fn a_negated_any_does_not_admit_anonymous_callers() {
    let sandbox = teams(0);
    for (rule, for_bob, for_anonymous) in [
        ("not any(members, id == $user)", 2, 0),
        ("any(members, id != $user)", 2, 0),
        ("not any(members, $user != '')", 1, 0),
        ("any(members, id == $user or role == 'viewer')", 1, 1),
        ("not any(members, role == 'viewer')", 2, 2),
    ] {
        set_rules(&sandbox, rule);
        let count = |user| as_user::<CountV2Request>(&sandbox, user, json!({})).unwrap().count;
        assert_eq!((count("bob"), count("")), (for_bob, for_anonymous), "{rule}");
    }
}

#[test]
fn any_is_rejected_until_format_5_is_active() {
    let sandbox = teams(0);
    set_rules(&sandbox, "true");
    sandbox.set_format(Format::V4);
    let before = sandbox.dump();
    for rule in [OWNERS, &format!("true or {OWNERS}")] {
        assert!(sandbox.ask::<SetRulesRequest>(json!({"delete": rule})).unwrap_err().is(&UPGRADE_PENDING));
        assert!(as_user::<ReadV2Request>(&sandbox, "", json!({"query": rule})).unwrap_err().is(&UPGRADE_PENDING));
    }
    assert!(sandbox.ask::<CountRequest>(json!({"query": "any(a, n == 1)"})).unwrap_err().is(&UPGRADE_PENDING));
    assert_eq!(sandbox.dump(), before);
}

#[test]
fn comparisons_that_may_match_different_items_get_a_warning() {
    let sandbox = teams(0);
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
        let warnings = sandbox.ask::<SetRulesRequest>(json!({"delete": rule})).unwrap().warnings;
        assert_eq!(warnings.len(), usize::from(field.is_some()), "{rule}: {warnings:?}");
        let expected = format!("delete: several comparisons look into {}. ", field.unwrap_or_default());
        assert!(warnings.iter().all(|warning| warning.starts_with(&expected)), "{warnings:?}");
    }
}

#[test]
fn a_rule_that_may_find_the_user_in_part_of_a_string_gets_a_warning() {
    let sandbox = teams(0);
    let warnings = |rule: &str| sandbox.ask::<SetRulesRequest>(json!({"read": rule})).unwrap().warnings.concat();
    assert!(warnings("open == true or members contains $user").starts_with("read: if the field is text"));
    assert_eq!(warnings("owner == $user and tags contains 'new'"), "");
}
