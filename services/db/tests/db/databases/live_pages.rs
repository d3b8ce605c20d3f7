//! Tests of `WatchPage`.

use super::*;
use proptest::prelude::*;
use std::sync::{Arc, Mutex};

const VISIBLE: &str = "hidden == false";

fn schema(people_rule: &str, posts_rule: &str) -> Value {
    json!({
        "lookups": {"followed": "follows.author where hidden == false and user == $user"},
        "tables": {
            "people": {"rules": {"read": people_rule}},
            "follows": {},
            "posts": {"rules": {"read": posts_rule}, "references": {"author": "people cascade"}},
            "comments": {"rules": {"read": VISIBLE}, "references": {"post": "posts cascade", "author": "people unset"}},
        },
    })
}

/// Returns a write that fits each table. A few ids and values make writes meet often.
fn put(table: &str, id: u8, n: u8, to: u8, hidden: bool) -> Value {
    let record = json!({"n": n, "author": to.to_string(), "post": n.to_string(), "user": "ann", "hidden": hidden});
    json!({"op": "upsert", "table": table, "id": id.to_string(), "record": record})
}

fn blog() -> Sandbox {
    let s = with_schema(schema(VISIBLE, VISIBLE));
    for table in ["people", "posts", "comments"] {
        write(&s, (0..4).map(|id| put(table, id, id, id, false)));
    }
    s
}

fn pages(s: &Sandbox, user: Option<&str>, request: &Value) -> Result<Vec<ReadResponse>> {
    let request: WatchPageRequest = serde_json::from_value(request.clone()).unwrap();
    match user {
        Some(user) => s.items_as_user(&person(user), request),
        None => s.items(request),
    }
}

/// Shows each page as the values at `pointer` in its records.
fn shown(pages: &[ReadResponse], pointer: &str) -> String {
    let value = |record: &sdk::JsonObject| json!(record.0).pointer(pointer).cloned();
    json!(pages.iter().map(|page| page.records.iter().map(value).collect()).collect::<Vec<Vec<_>>>()).to_string()
}

fn newest() -> Value {
    json!({"table": "app/posts", "orderBy": "n desc", "limit": 2, "expand": ["author"], "fields": ["n"]})
}

#[test]
fn a_page_follows_its_records_their_authors_and_the_rules() {
    let s = blog();
    s.meanwhile(|s| write(s, [update("people", "3", json!({"n": 30}))]));
    s.meanwhile(|s| write(s, [delete("posts", "3")]));
    s.meanwhile(|s| write(s, [update("people", "1", json!({"hidden": true}))]));
    s.meanwhile(|s| write(s, [update("people", "1", json!({"hidden": false}))]));
    s.meanwhile(|s| drop(set_schema(s, schema("", VISIBLE)).unwrap()));
    s.meanwhile(|s| drop(set_schema(s, schema(VISIBLE, "n == 0")).unwrap()));
    let items = pages(&s, Some("ann"), &newest()).unwrap();
    assert_eq!(shown(&items, "/_expand/author/n"), "[[3,2],[30,2],[2,1],[2,null],[2,1],[null,null],[0]]");

    s.meanwhile(|s| drop(set_schema(s, schema(VISIBLE, "")).unwrap()));
    refused(pages(&s, Some("ann"), &newest()), NOT_ALLOWED, "");
}

#[test]
fn a_page_is_not_read_again_for_other_authors_tables_or_hidden_records() {
    // Each read is followed by a pause, which advances the sandbox's clock.
    let time_after = |writes: Vec<Value>| {
        let s = blog();
        s.meanwhile(|s| write(s, writes));
        assert_eq!(pages(&s, Some("ann"), &newest()).unwrap().len(), 1);
        s.view("app/", |view| sdk::Read::now(view).0)
    };
    let others = vec![put("people", 0, 1, 0, false), put("comments", 0, 1, 0, false), put("posts", 9, 9, 3, true)];
    assert_eq!(time_after(others), time_after(vec![]));
    assert!(time_after(vec![put("posts", 0, 1, 0, false)]) > time_after(vec![]));
}

#[test]
fn a_request_is_refused_as_by_read() {
    let s = blog();
    let mistakes = json!({"table": "app/typo", "expand": ["typo"], "limit": 1001, "query": "n =", "cursor": "x"});
    for (field, value) in mistakes.as_object().unwrap() {
        let mut request = newest();
        request[field] = value.clone();
        let error = pages(&s, Some("ann"), &request).unwrap_err();
        assert_eq!(error.detail, call::<ReadRequest>(&s, Some("ann"), request).unwrap_err().detail);
    }
}

#[test]
fn a_page_of_a_standalone_table_follows_its_name() {
    let s = Sandbox::new(service());
    s.meanwhile(|s| upsert(s, json!({"id": "a", "n": 1})));
    s.meanwhile(|s| upsert(s, json!({"id": "b", "n": 2})));
    s.meanwhile(|s| assert!(s.ask::<RenameTableRequest>(json!({"from": "default", "to": "old"})).is_ok()));
    // The sandbox gives each event to one of the page's two waits.
    s.meanwhile(|_| {});
    s.meanwhile(|s| upsert(s, json!({"id": "c", "n": 3})));
    s.meanwhile(|s| assert!(s.ask::<DropTableRequest>(json!({"table": "default"})).is_ok()));
    assert_eq!(shown(&pages(&s, None, &json!({"order": "desc"})).unwrap(), "/n"), "[[],[1],[2,1],[],[3],[]]");
}

#[test]
fn a_page_with_an_id_follows_what_its_query_tests() {
    let s = blog();
    s.meanwhile(|s| write(s, [update("people", "1", json!({"n": 0}))]));
    let request = json!({"table": "app/posts", "id": "1", "query": "author.n > 0"});
    assert_eq!(shown(&pages(&s, Some("ann"), &request).unwrap(), "/n"), "[[1],[]]");
}

fn any_write() -> impl Strategy<Value = Value> {
    let table = prop::sample::select(vec!["people", "posts", "comments", "follows"]);
    (table, 0..5_u8, 0..4_u8, 0..4_u8, 0..8_u8).prop_map(|(table, id, n, to, kind)| match kind {
        0 => delete(table, &id.to_string()),
        _ => put(table, id, n, to, kind < 3),
    })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]

    #[test]
    fn the_items_are_the_results_of_reading_after_each_write(
        writes in prop::collection::vec(any_write(), 20),
        user in prop::sample::select(vec![None, Some("ann")]),
        rule in prop::sample::select(vec![VISIBLE, "author in $followed", "author.hidden == false"]),
        order in prop::sample::select(vec!["n desc", "author.n", "count(comments.post) desc"]),
        expand in prop::sample::select(vec!["author", "comments.post", "comments.post.author", "author.posts.author"]),
        id in prop::sample::select(vec!["", "", "1"]),
        query in prop::sample::select(vec!["", "n in [1, 2]", "author.n > 0"]),
    ) {
        let s = blog();
        set_schema(&s, schema(VISIBLE, rule)).unwrap();
        let request =
            json!({"table": "app/posts", "id": id, "query": query, "orderBy": order, "limit": 2, "expand": [expand]});
        let results = Arc::new(Mutex::new(vec![call::<ReadRequest>(&s, user, request.clone()).unwrap()]));
        for write in writes {
            let (results, request) = (results.clone(), request.clone());
            s.meanwhile(move |s| {
                // A write is refused if it refers to a deleted record.
                if transact(s, None, &[write]).is_ok() {
                    results.lock().unwrap().push(call::<ReadRequest>(s, user, request).unwrap());
                }
            });
        }
        let items = pages(&s, user, &request).unwrap();
        let mut expected = results.lock().unwrap().clone();
        expected.dedup();
        prop_assert_eq!(items, expected);
    }
}
