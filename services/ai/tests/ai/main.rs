mod conversations;
mod embeddings;
mod servers;

use futures::StreamExt;
use futures::executor::block_on;
use sdk::fetch::{NO_ANSWER, Streamed};
use sdk::provider::{ALLOWANCE_USED, PROVIDER_FAILED, PROVIDER_REFUSED};
use sdk::settings::NOT_CONFIGURED;
use sdk::{Fetched, Sandbox};
use serde_json::{Value, json};
use service_ai::internals::stream::Events;
use service_ai::*;
use std::time::Duration;

const HELLO: &str = r#"{"choices":[{"finish_reason":"stop","message":{"content":"Hello"}}]}"#;

fn reply(status: u16, body: &str) -> sdk::Result<Fetched> {
    Ok(Fetched { status, body: body.into(), ..Fetched::default() })
}

fn recorded() -> Sandbox {
    let sandbox = Sandbox::new(service());
    sandbox.replay(include_str!("../../fixtures/examples.json"));
    sandbox
}

fn answering(status: u16, body: &'static str) -> Sandbox {
    let sandbox = recorded();
    sandbox.answer_fetches(move |_| reply(status, body));
    sandbox
}

fn chat() -> ChatRequest {
    ChatRequest::default().prompt("France?".into())
}

fn last_request(on: &Sandbox) -> Value {
    serde_json::from_slice(&on.fetches().pop().unwrap().body).unwrap()
}

#[test]
fn examples_match_the_actual_replies() {
    recorded().run_examples();
}

#[test]
fn openai_is_called_only_with_an_api_key_which_is_never_sent_to_another_server() {
    let on = recorded();
    on.unconfigure("ai.api");
    let error = on.call(chat()).unwrap_err();
    assert!(error.is(&NOT_CONFIGURED) && error.detail.contains("ai.api") && on.fetches().is_empty());
    on.configure("ai.api_key", "sk-test");
    on.call(chat()).unwrap();
    assert_eq!(
        (&last_request(&on)["max_completion_tokens"], last_request(&on).get("max_tokens")),
        (&json!(1000), None)
    );
    on.configure("ai.embedding_api", "http://localhost:9/v1");
    on.call(EmbedRequest::default().texts(vec!["a".into()])).unwrap();
    assert!(!format!("{:?}", on.fetches().pop()).contains("sk-test"));
}

#[test]
fn the_model_gets_messages_then_context_then_the_prompt() {
    let on = recorded();
    let messages = vec![Message::default().role(" System".into()).content("a".into())];
    on.call(chat().messages(messages).context(vec![Context::default().prompt("b".into()).reply("c".into())])).unwrap();
    let sent = [("system", "a"), ("user", "b"), ("assistant", "c"), ("user", "France?")];
    let sent = sent.map(|(role, content)| json!({"role": role, "content": content}));
    assert_eq!(last_request(&on), json!({"model": "gpt-4.1-mini", "messages": sent, "max_tokens": 1000}));
}

#[test]
fn bad_requests_do_not_reach_the_server() {
    let on = recorded();
    on.configure("ai.allowed_models", "small, large");
    let long = Context::default().prompt("a".repeat(256 << 10)).reply(String::new());
    for (request, reason) in [
        (chat().prompt(" ".into()), MISSING_FIELD),
        (chat().role("tool".into()), BAD_ROLE),
        (chat().context(vec![long]), TOO_LONG),
        (chat().max_tokens(1001), TOO_LONG),
        (chat().model("larger".into()), UNKNOWN_MODEL),
    ] {
        assert_eq!(on.call(request).unwrap_err().reason, reason.word);
    }
    assert!(on.fetches().is_empty());
    on.call(chat().model("large".into())).unwrap();
}

#[test]
fn the_daily_cap_counts_reported_tokens_for_each_account_and_not_cached_replies() {
    let on = recorded();
    on.configure("ai.tokens_per_day", "130");
    for _ in 0..5 {
        on.call(CompleteRequest::default().text("France?".into())).unwrap();
        on.advance(Duration::from_secs(1));
    }
    on.call(chat()).unwrap();
    on.items(StreamRequest::default().prompt("France?".into())).unwrap();
    assert!(on.call(chat()).unwrap_err().is(&ALLOWANCE_USED));
    assert_eq!(on.fetches().len(), 3);
    on.account("other").call(CompleteRequest::default().text("France?".into())).unwrap();
    assert_eq!(on.fetches().len(), 4);
    on.advance(Duration::from_secs(86_400));
    on.call(chat()).unwrap();
}

#[test]
fn model_server_errors_are_explained_without_quoting_a_key() {
    for (status, body, reason) in [
        (200, r#"{"choices":[],"note":"sk-key"}"#, PROVIDER_FAILED),
        (400, r#"{"error":{"code":"context_length_exceeded","message":"sk-key"}}"#, TOO_LONG),
        (404, r#"{"error":{"message":"model \"sk-key\" not found, try pulling it first"}}"#, UNKNOWN_MODEL),
        (400, "sk-key", PROVIDER_REFUSED),
        (404, "sk-key", NOT_OFFERED),
    ] {
        let error = answering(status, body).call(chat()).unwrap_err();
        assert!(error.is(&reason) && !error.detail.contains("sk-key"), "{body}: {error}");
    }
}

#[test]
fn vectors_follow_the_order_of_the_texts() {
    let on = answering(200, r#"{"data":[{"index":1,"embedding":[2]},{"index":0,"embedding":[1]}]}"#);
    let embed = |count| on.call(EmbedRequest::default().texts(vec!["a".into(); count]));
    assert_eq!(embed(2).unwrap().vectors, [[1.0], [2.0]]);
    assert!(embed(3).unwrap_err().is(&PROVIDER_FAILED));
}

#[test]
fn pictures_have_their_own_daily_limit_and_invalid_options_get_defaults() {
    let on = recorded();
    on.configure("ai.images_per_day", "3");
    let generate = |limit| on.call(GenerateRequest::default().text("a".into()).limit(limit).size("huge".into()));
    generate(11).unwrap();
    assert_eq!(last_request(&on), json!({"model": "gpt-image-1", "prompt": "a", "n": 1, "size": "1024x1024"}));
    assert!(generate(3).unwrap_err().is(&ALLOWANCE_USED));
}

#[test]
fn a_broken_stream_ends_with_an_error() {
    for body in [
        "data: {\"choices\":[{\"delta\":{\"content\":\"a\"}}]}\n\n",
        "data: {\"error\":{\"message\":\"overloaded\"}}\n\ndata: [DONE]\n\n",
        "<html>",
    ] {
        let error = answering(200, body).items(StreamRequest::default().prompt("a".into())).unwrap_err();
        assert!(error.is(&PROVIDER_FAILED), "{body}");
    }
}

#[test]
fn events_may_be_split_anywhere_and_an_unresponsive_server_times_out() {
    let bytes = ": ping\r\n\r\ndata:é\r\n\r\ndata: b\n".bytes().map(|byte| Ok(vec![byte].into()));
    let body = futures::stream::iter(bytes).chain(futures::stream::pending()).boxed();
    let mut events = Events { response: Streamed::new(Fetched::default(), body, 100), buffer: vec![], start: 0 };
    let cx = recorded().cx();
    assert_eq!(block_on(events.next(&cx)).unwrap().unwrap(), "é".as_bytes());
    assert_eq!(block_on(events.next(&cx)).unwrap().unwrap(), b"b");
    assert!(block_on(events.next(&cx)).unwrap_err().is(&NO_ANSWER));
}
