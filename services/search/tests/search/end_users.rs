//! Tests of the rule of an index, as two users and an anonymous caller see it.

use super::*;
use rand::{Rng, SeedableRng, rngs::SmallRng};
use sdk::end_user::{EndUser, NOT_ALLOWED};

fn set_rule(sandbox: &Sandbox, read: &str) -> sdk::Result<SetRulesResponse> {
    sandbox.call(SetRulesRequest::default().index("i".into()).read(read.into()))
}

fn search_as(sandbox: &Sandbox, id: &str, request: Value) -> sdk::Result<SearchResponse> {
    let request: SearchRequest = serde_json::from_value(request).unwrap();
    sandbox.call_as_user(&EndUser::default().id(id.into()), request.index("i".into()))
}

#[test]
fn rules_decide_which_records_each_user_finds() {
    let sandbox = holding(json!({
        "a": {"owner": "ann"},
        "b": {"owner": "ann-marie", "members": ["bob", "ann"]},
        "c": {"owner": "Ann", "public": true},
        "d": {"owner": "", "public": "true"},
        "e": {"rank": 5},
    }));
    for (rule, for_ann, for_ann_marie, for_anonymous) in [
        ("true", "abcde", "abcde", "abcde"),
        ("owner == $user", "a", "b", ""),
        ("owner == $user OR public == true", "ac", "bc", "c"),
        ("members == $user", "b", "", ""),
        ("owner != $user", "bcde", "acde", ""),
        ("NOT (owner == $user OR rank > 1)", "bcd", "acd", ""),
        ("NOT (owner == $user AND rank > 1)", "abcde", "abcde", "abcd"),
        ("NOT owner != $user", "a", "b", ""),
        ("owner >= $user", "ab", "b", ""),
        ("owner == 'ann*' OR owner == null", "e", "e", "e"),
        ("$user != ''", "abcde", "abcde", ""),
        ("$user == ''", "", "", ""),
        ("$user == 'ann' OR rank == 5", "abcde", "e", "e"),
    ] {
        set_rule(&sandbox, rule).unwrap();
        for (id, expected) in [("ann", for_ann), ("ann-marie", for_ann_marie), ("", for_anonymous)] {
            let page = search_as(&sandbox, id, json!({"query": "x == null", "params": {"user": "Ann"}})).unwrap();
            let ids: String = page.records.iter().map(|record| record.id.as_str()).collect();
            assert_eq!((ids.as_str(), page.total as usize), (expected, expected.len()), "{rule} for {id:?}");
        }
    }
}

#[test]
fn any_requires_a_single_array_item_to_satisfy_the_whole_condition() {
    let sandbox = holding(json!({
        "a": {"members": [{"id": "ann", "role": "viewer", "until": "2030-01-01"}, {"id": "bob", "role": "owner"}]},
        "b": {"members": [{"id": "ann", "role": "owner", "keys": [{"n": 1, "on": false}, {"n": 2, "on": true}]}]},
        "c": {"members": []},
        "d": {"any": 1, "team": {"members": [{"id": "ann"}]}},
    }));
    for (rule, for_ann, for_bob, for_anonymous, warnings) in [
        ("members.id == $user AND members.role == 'owner'", "ab", "a", "", 1),
        ("any(members, id == $user AND role == 'owner')", "b", "a", "", 0),
        ("any(members, id == $user AND role != 'viewer')", "b", "a", "", 0),
        ("any(members, id == $user AND until > '2029-12-31T23:00:00Z')", "a", "", "", 0),
        ("any(members, id == $user OR until == null)", "ab", "ab", "ab", 0),
        ("any(members, id == $user AND any(keys, n == 2 AND on == true))", "b", "", "", 0),
        ("any(members, any(keys, n == 1 AND on == true))", "", "", "", 0),
        ("NOT any(members, id == $user)", "cd", "bcd", "", 0),
        ("any(team.members, id == $user) AND any == 1", "d", "", "", 0),
    ] {
        assert_eq!(set_rule(&sandbox, rule).unwrap().warnings.len(), warnings, "{rule}");
        for (id, expected) in [("ann", for_ann), ("bob", for_bob), ("", for_anonymous)] {
            let page = search_as(&sandbox, id, json!({"query": "x == null"})).unwrap();
            let ids: String = page.records.iter().map(|record| record.id.as_str()).collect();
            assert_eq!(ids, expected, "{rule} for {id:?}");
        }
    }
    assert!(search_as(&sandbox, "ann", json!({"query": "any(members, id == 'x')"})).unwrap_err().is(&BAD_QUERY));
}

#[test]
fn an_index_without_a_rule_gives_end_users_the_same_error_as_a_missing_index() {
    let sandbox = Sandbox::new(service());
    let search = || search_as(&sandbox, "ann", json!({"text": "x"}));
    let missing = search().unwrap_err();
    assert!(missing.is(&NOT_ALLOWED));
    for rule in ["owner == $uid", "owner", "$user > 'a'", "$user != null", "$uid != ''"] {
        let error = set_rule(&sandbox, rule).unwrap_err();
        assert!(error.is(&BAD_QUERY) && error.detail.starts_with("read: position"), "{rule}: {error}");
    }
    assert_eq!(sandbox.row_count(), 0);
    set_rule(&sandbox, "true").unwrap();
    assert_eq!(search().unwrap().total, 0);
    set_rule(&sandbox, "").unwrap();
    assert_eq!(search().unwrap_err(), missing);
    set_rule(&sandbox, "true").unwrap();
    sandbox.call(DeleteIndexRequest { index: "i".into() }).unwrap();
    sandbox.call(CreateIndexRequest { index: "i".into(), ..Default::default() }).unwrap();
    assert_eq!(search().unwrap_err(), missing);

    let service = service();
    let open = endpoints().into_iter().map(|endpoint| endpoint.name).filter(|name| service.user_entry(name).is_some());
    assert_eq!(open.collect::<Vec<_>>(), ["Search"]);
}

/// The whole response, including scores, facets, highlights and cursor, equals that of an index without the hidden
/// records.
#[test]
fn hidden_records_have_no_effect_on_a_response() {
    let mut hits = 0;
    for seed in 0..10 {
        let random = &mut SmallRng::seed_from_u64(seed);
        let mut pick = |from: &[&'static str]| from[random.random_range(0..from.len())];
        let mut record = |at: usize| {
            let title = [(); 3].map(|()| pick(&["red", "reed", "fox", "box", ""])).join(" ");
            let (owner, state) = (pick(&["ann", "bob", "ann bob"]), pick(&["open", "draft", "not open"]));
            (at.to_string(), json!({"title": title, "owner": owner, "state": state}))
        };
        let records: Vec<_> = (0..20).map(&mut record).collect();
        for id in ["ann", "bob", ""] {
            let visible = records.iter().filter(|(_, data)| data["owner"] == id || data["state"] == "open");
            let (all, only_visible) = (holding(records.iter().cloned().collect()), holding(visible.cloned().collect()));
            set_rule(&all, "owner == $user OR state == 'open'").unwrap();
            set_rule(&only_visible, "owner != null").unwrap();
            for mut request in [
                json!({"text": "red fox"}),
                json!({"query": "title == 're*' OR title == 'fux~'"}),
                json!({"query": "title != 'red'", "sort": "owner"}),
                json!({"query": "owner == 'bob' OR title == '\"red fox\"'"}),
            ] {
                (request["facets"], request["highlight"]) = (json!(["owner", "state"]), json!(["title"]));
                request["limit"] = 3.into();
                let page = search_as(&all, id, request.clone()).unwrap();
                assert_eq!(page, search_as(&only_visible, id, request.clone()).unwrap(), "seed {seed}: {request}");
                hits += page.total;
            }
        }
    }
    assert!(hits > 200, "{hits}");
}
