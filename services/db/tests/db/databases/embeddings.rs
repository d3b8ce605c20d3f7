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
    /// What the server does with a request for the first model once the second is the default.
    first: First,
    query_prefix: &'static str,
    lacks_second: bool,
    failure: Option<Error>,
    /// Whether the next call is refused, as a node does after a provider's 429.
    is_limited: bool,
    requests: Vec<Vec<String>>,
}

#[derive(Clone, Copy, Default, PartialEq)]
enum First {
    #[default]
    Serves,
    Refuses,
    /// The server ignores the name, and answers with the second model.
    Pretends,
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
            None if model.is_second && has("xxxy") => return Err(PROVIDER_FAILED.refuse("out of memory")),
            None if model.lacks_second && request.model.is_empty() => {
                return Err(service_ai::UNKNOWN_MODEL.because("no"));
            }
            None if has("crash") => return Err(PROVIDER_FAILED.refuse("status 500")),
            None => {}
        }
        let asks_for_first = request.model == "first";
        if asks_for_first && model.first == First::Refuses {
            return Err(service_ai::UNKNOWN_MODEL.because("no such model"));
        }
        assert_eq!(request.background, request.purpose == "passage" || (request.model.is_empty() && has("ok")));
        let is_second = model.is_second && (!asks_for_first || model.first == First::Pretends);
        let letters = if is_second { ['y', 'x'] } else { ['x', 'y'] };
        let vector =
            |text: &String| letters.map(|letter| text.replace("ok", "x").matches(letter).count() as f64).into();
        let name = if model.is_second && !asks_for_first { "second" } else { "first" };
        let reply = EmbedResponse::default().vectors(request.texts.iter().map(vector).collect());
        Ok(reply.model(name.into()).query_prefix(model.query_prefix.into()))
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
fn after_a_change_of_model_a_search_is_complete_or_refused() {
    let ids: Vec<String> = ('a'..='l').map(String::from).collect();
    let texts: Vec<String> = (0..12).map(|at| "x".repeat(12 - at) + &"y".repeat(at)).collect();
    for (first, changes_prefix) in
        [(First::Serves, false), (First::Refuses, false), (First::Pretends, false), (First::Serves, true)]
    {
        let sandbox = with_model(embedding());
        add(&sandbox, &ids.iter().zip(&texts).map(|(id, text)| (&**id, &**text)).collect::<Vec<_>>());
        pass_seconds(&sandbox, 2);
        MODEL.with_borrow_mut(|model| match changes_prefix {
            true => model.query_prefix = "query: ",
            false => (model.is_second, model.first) = (true, first),
        });
        let mut answers = vec![];
        for step in 0..300 {
            let page = near(&sandbox, None, json!({"near": "x"})).map(|page| page.records.len());
            if page.is_ok() {
                assert_eq!(found(&sandbox, None, json!("x")), if step > 5 { "bcdefghijkl" } else { "abcdefghijkl" });
            }
            answers.push(page.map_err(|error| assert!(error.is(&MODEL_UNAVAILABLE), "{error}")).is_ok());
            if step == 5 {
                write(&sandbox, [delete("t", "a")]);
            }
            sandbox.advance(Duration::from_millis(20));
        }
        assert_eq!((answers[0], answers[299]), (first == First::Serves, true));
        let status = status(&sandbox);
        assert_eq!((status.count, status.waiting, status.model == "second"), (11, 0, !changes_prefix));
    }
}

#[test]
fn a_write_that_meets_another_model_rebuilds_the_vectors_and_a_change_back_keeps_the_old_ones() {
    let sandbox = with_model(embedding());
    add(&sandbox, &[("a", "x"), ("b", "y")]);
    pass_seconds(&sandbox, 2);
    for is_second in [true, false] {
        MODEL.with_borrow_mut(|model| model.is_second = is_second);
        assert_eq!(found(&sandbox, None, json!("x")), "ab");
    }
    requests();
    pass_seconds(&sandbox, 3);
    assert!(requests().is_empty());
    MODEL.with_borrow_mut(|model| model.is_second = true);
    add(&sandbox, &[("c", "xy")]);
    pass_seconds(&sandbox, 4);
    assert_eq!((status(&sandbox).model, found(&sandbox, None, json!("x"))), ("second".into(), "acb".into()));
}

#[test]
fn a_rebuild_waits_for_the_retries_of_old_texts_but_not_for_new_texts() {
    let sandbox = with_model(embedding());
    add(&sandbox, &[("a", "xxxy"), ("b", "y")]);
    pass_seconds(&sandbox, 2);
    MODEL.with_borrow_mut(|model| model.lacks_second = true);
    assert_eq!(found(&sandbox, None, json!("x")), "ab");
    MODEL.with_borrow_mut(|model| (model.lacks_second, model.is_second) = (false, true));
    add(&sandbox, &[("c", "crash"), ("d", "xy")]);
    pass_seconds(&sandbox, 10);
    assert_eq!((status(&sandbox).model, found(&sandbox, None, json!("x"))), ("first".into(), "ab".into()));
    write(&sandbox, [delete("t", "a")]);
    pass_seconds(&sandbox, 62);
    assert_eq!((status(&sandbox).model, found(&sandbox, None, json!("x"))), ("second".into(), "db".into()));
}

#[test]
fn the_end_of_a_long_text_is_found_also_among_codes() {
    let sandbox = with_model(embedding());
    let long = "x is a word. ".repeat(1500) + "\n\n" + &"y is a word. ".repeat(120);
    let ids: Vec<String> = ('a'..='l').map(String::from).collect();
    add(
        &sandbox,
        &ids.iter().map(|id| (&**id, if id == "e" || id == "f" { &long[..] } else { "xxy" })).collect::<Vec<_>>(),
    );
    pass_seconds(&sandbox, 3);
    let sent = requests();
    assert!(sent.iter().all(|parts| parts.len() <= 32));
    assert!(sent.concat().iter().all(|part| part.len() < 880 && (part.ends_with('.') || part == "xxy")));
    assert_eq!(found(&sandbox, None, json!("y")), "efabcdghijkl");
    write(&sandbox, [update("t", "e", json!({"text": "x"}))]);
    pass_seconds(&sandbox, 3);
    assert_eq!(found(&sandbox, None, json!("y")), "fabcdghijkle");
}

#[test]
fn a_result_for_an_earlier_text_is_not_stored() {
    let sandbox = with_model(embedding());
    add(&sandbox, &[("a", "y")]);
    let values = service_db::internals::vector::values::to_bytes(&[1.0, 0.0]);
    let late = inner::Embedded::default().position(1).digest(sdk::Bytes(vec![0; 16])).values(values);
    let model = inner::Model::default().name("first".into()).dimensions(2);
    let request = inner::StoreVectorsRequest::default().table("app/t".into()).model(Some(model));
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
