//! Vectors that the database gets from a model.

use super::vectors::{found, near, pass_seconds, status};
use super::*;
use guest::rates::LIMIT_REACHED;
use sdk::provider::{ALLOWANCE_USED, PROVIDER_FAILED, PROVIDER_LIMITED};
use sdk::{Cx, Error, Service};
use service_ai::{EmbedRequest, EmbedResponse, TOO_LONG};
use std::cell::RefCell;
use std::time::Duration;

#[derive(Default)]
struct Model {
    is_second: bool,
    failure: Option<Error>,
    /// Whether the next call is refused, as a node does after a provider's 429.
    is_limited: bool,
    requests: Vec<Vec<String>>,
}

thread_local! {
    static MODEL: RefCell<Model> = RefCell::default();
}

/// Counts the letters x and y. The second model swaps them, so a mixture of the two would find the wrong records.
async fn embed(_: Cx, request: EmbedRequest) -> Result<EmbedResponse> {
    MODEL.with_borrow_mut(|model| {
        model.requests.push(request.texts.clone());
        let has = |word: &str| request.texts.iter().any(|text| text == word);
        let is_limited = std::mem::take(&mut model.is_limited);
        match &model.failure {
            Some(failure) => return Err(failure.clone()),
            None if has("long") => return Err(TOO_LONG.because("too long")),
            None if is_limited => return Err(PROVIDER_LIMITED.refuse("wait")),
            None if has("costly") => {
                model.is_limited = true;
                return Err(PROVIDER_LIMITED.refuse("too many tokens"));
            }
            None if has("crash") => return Err(PROVIDER_FAILED.refuse("status 500")),
            None => {}
        }
        let letters = if model.is_second { ['y', 'x'] } else { ['x', 'y'] };
        let vector = |text: &String| letters.map(|letter| text.matches(letter).count() as f64).into();
        let name = if model.is_second { "second" } else { "first" };
        Ok(EmbedResponse::default().vectors(request.texts.iter().map(vector).collect()).model(name.into()))
    })
}

fn requests() -> Vec<Vec<String>> {
    MODEL.with_borrow_mut(|model| std::mem::take(&mut model.requests))
}

fn with_model(table: Value) -> Sandbox {
    MODEL.take();
    let model = Sandbox::new(Service::new("ai", "Counts letters").handler(embed));
    with_tables(json!({"t": table})).beside(&model)
}

fn embedding() -> Value {
    json!({"vector": {"from": "text"}, "rules": {"read": "$user == 'ann'"}, "limits": {"search": "3/h per user"}})
}

fn add(sandbox: &Sandbox, texts: &[(&str, &str)]) {
    write(sandbox, texts.iter().map(|(id, text)| create("t", id, json!({"text": text}))));
}

#[test]
fn older_and_changed_texts_are_embedded_once_and_in_batches() {
    let sandbox = with_model(json!({}));
    let set = |table: Value| set_schema(&sandbox, json!({"tables": {"t": table}})).unwrap();
    add(&sandbox, &[("a", "x"), ("b", "y"), ("c", " ")]);
    set(embedding());
    assert_eq!(status(&sandbox).waiting, 3);
    pass_seconds(&sandbox, 2);
    assert_eq!(requests(), [["x", "y"]]);
    assert_eq!(found(&sandbox, None, json!("xxy")), "ab");

    write(&sandbox, [update("t", "a", json!({"text": "xyy"})), update("t", "b", json!({"other": 1}))]);
    let page = near(&sandbox, None, json!({"near": [1, 0]})).unwrap();
    assert_eq!((page.records.len(), page.waiting), (1, 1));
    assert_eq!(near(&sandbox, Some("ann"), json!({"near": [1, 0]})).unwrap().waiting, 0);
    requests();
    set(json!({"vector": {"from": "body"}, "renamed": {"text": "body"}}));
    pass_seconds(&sandbox, 2);
    assert_eq!(requests(), [["xyy"]]);
    assert_eq!(found(&sandbox, None, json!([1, 0])), "ab");

    write(&sandbox, [create("t", "d", json!({"other": 1}))]);
    set(json!({"vector": {"from": "body"}, "renamed": {"text": "body"}, "backfill": {"body": "x"}}));
    pass_seconds(&sandbox, 2);
    assert_eq!(found(&sandbox, None, json!([1, 0])), "dab");
    sandbox.ask::<TruncateRequest>(json!({"table": "app/t"})).unwrap();
    assert_eq!((found(&sandbox, None, json!([1, 0])), status(&sandbox).count), (String::new(), 0));
}

#[test]
fn an_outage_pauses_the_work_visibly_and_spends_little() {
    for failure in [PROVIDER_FAILED.refuse("it is down"), ALLOWANCE_USED.refuse("it is down")] {
        let sandbox = with_model(embedding());
        MODEL.with_borrow_mut(|model| model.failure = Some(failure));
        add(&sandbox, &[("a", "x"), ("b", "y")]);
        pass_seconds(&sandbox, 1);
        requests();
        (0..200).for_each(|_| sandbox.advance(Duration::from_secs(3600)));
        assert!(requests().iter().all(|texts| texts == &["ok"]));
        let paused = status(&sandbox);
        assert!(paused.paused.ends_with("it is down") && (paused.waiting, paused.refused) == (2, 0), "{paused:?}");
        assert!(near(&sandbox, None, json!({"near": [1, 0]})).unwrap().warnings[0].contains("it is down"));
        assert!(near(&sandbox, Some("ann"), json!({"near": [1, 0]})).unwrap().warnings.is_empty());

        MODEL.with_borrow_mut(|model| model.failure = None);
        pass_seconds(&sandbox, 62);
        assert_eq!((found(&sandbox, None, json!("y")), status(&sandbox).paused), ("ba".into(), String::new()));
    }
}

#[test]
fn a_refused_text_blocks_no_other_and_is_not_sent_for_ever() {
    let sandbox = with_model(embedding());
    add(&sandbox, &[("a", "crash"), ("b", "long"), ("c", "zero"), ("d", "x")]);
    pass_seconds(&sandbox, 2);
    assert_eq!(found(&sandbox, None, json!("x")), "d");
    let refused = status(&sandbox);
    assert_eq!((refused.refused, refused.waiting, &*refused.refusal), (3, 0, "record a: provider_failed: status 500"));
    requests();
    (0..100).for_each(|_| sandbox.advance(Duration::from_secs(3600)));
    let sent = requests().concat();
    assert_eq!(["crash", "long", "zero"].map(|text| sent.iter().filter(|it| *it == text).count()), [3, 0, 3]);
    set_schema(&sandbox, json!({"tables": {"t": embedding()}})).unwrap();
    pass_seconds(&sandbox, 2);
    assert!(requests().concat().contains(&"long".into()));

    write(&sandbox, [update("t", "a", json!({"text": "y"})), delete("t", "b"), update("t", "c", json!({"text": ""}))]);
    pass_seconds(&sandbox, 2);
    assert_eq!((found(&sandbox, None, json!("x")), status(&sandbox).refused), ("da".into(), 0));
}

#[test]
fn a_text_that_is_too_costly_blocks_no_other() {
    let sandbox = with_model(embedding());
    add(&sandbox, &[("a", "costly"), ("b", &"x".repeat(40_000)), ("c", "x")]);
    pass_seconds(&sandbox, 20);
    let status = status(&sandbox);
    assert_eq!((status.count, status.waiting, status.refused), (1, 1, 1));
    assert!(requests().concat().iter().all(|text| text.len() < 10));
}

#[test]
fn a_search_or_a_write_that_meets_another_model_rebuilds_the_vectors() {
    for is_noticed_by_search in [true, false] {
        let sandbox = with_model(embedding());
        add(&sandbox, &[("a", "x"), ("b", "y")]);
        pass_seconds(&sandbox, 2);
        MODEL.with_borrow_mut(|model| model.is_second = true);
        if is_noticed_by_search {
            let page = near(&sandbox, None, json!({"near": "x"})).unwrap();
            assert_eq!((page.records.len(), page.waiting), (0, 2));
        }
        add(&sandbox, &[("c", "xy")]);
        pass_seconds(&sandbox, 3);
        assert_eq!((found(&sandbox, None, json!("x")), status(&sandbox).model), ("acb".into(), "second".into()));
    }
}

#[test]
fn a_result_for_an_earlier_text_is_not_stored() {
    let sandbox = with_model(embedding());
    add(&sandbox, &[("a", "y")]);
    let values = service_db::internals::vector::values::to_bytes(&[1.0, 0.0]);
    let late = inner::Embedded::default().position(1).digest(sdk::Bytes(vec![0; 16])).values(values);
    let request = inner::StoreVectorsRequest::default().table("app/t".into()).model("first".into()).dimensions(2);
    sandbox.call(request.results(vec![late])).unwrap();
    assert_eq!((status(&sandbox).count, status(&sandbox).waiting), (0, 1));
}

#[test]
fn only_readers_search_by_text_and_within_their_limit() {
    let sandbox = with_model(embedding());
    add(&sandbox, &[("a", "x")]);
    pass_seconds(&sandbox, 2);
    requests();
    assert_eq!(found(&sandbox, Some("bo"), json!("x")), "");
    refused(near(&sandbox, Some("ann"), json!({"near": "x", "query": "("})), BAD_QUERY, "");
    refused(near(&sandbox, Some("ann"), json!({"near": "x".repeat(2049)})), BAD_VECTOR, "at most 2048 bytes");
    assert!(requests().is_empty());

    MODEL.with_borrow_mut(|model| model.failure = Some(ALLOWANCE_USED.refuse("ai.tokens_per_day")));
    refused(near(&sandbox, Some("ann"), json!({"near": "x"})), MODEL_UNAVAILABLE, "at the moment");
    MODEL.take();
    assert_eq!([1, 2].map(|_| found(&sandbox, Some("ann"), json!("x"))), ["a", "a"]);
    refused(near(&sandbox, Some("ann"), json!({"near": "x"})), LIMIT_REACHED, "3/h per user");
    assert_eq!([found(&sandbox, Some("ann"), json!([1, 0])), found(&sandbox, None, json!("x"))], ["a", "a"]);
}
