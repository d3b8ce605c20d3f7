//! Prefixes, the reserve of tokens, and inputs that make a server fail.

use super::*;

const VECTOR: &str = r#"{"data":[{"index":0,"embedding":[1]}]}"#;

fn embed(text: &str) -> EmbedRequest {
    EmbedRequest::default().texts(vec![text.into()])
}

#[test]
fn a_purpose_adds_the_prefix_of_the_model_or_of_the_settings() {
    let on = answering(200, VECTOR);
    let sent =
        |purpose: &str| on.call(embed("a").purpose(purpose.into())).map(|_| last_request(&on)["input"][0].take());
    on.configure("ai.embedding_model", "nomic-embed-text:v1.5");
    assert_eq!(["", "query", "passage"].map(|it| sent(it).unwrap()), ["a", "search_query: a", "search_document: a"]);
    on.configure("ai.embedding_query_prefix", "Q:");
    on.configure("ai.embedding_passage_prefix", "none");
    assert_eq!(["query", "passage"].map(|it| sent(it).unwrap()), ["Q: a", "a"]);
    assert!(sent("document").unwrap_err().is(&BAD_OPTION));
}

#[test]
fn background_work_leaves_a_quarter_of_the_tokens() {
    let on = answering(200, VECTOR);
    on.configure("ai.tokens_per_day", "8");
    let accepted = |background| (0..9).filter(|_| on.call(embed("a").background(background)).is_ok()).count();
    assert_eq!([accepted(true), accepted(false)], [6, 2]);
}

#[test]
fn an_input_that_makes_the_server_fail_does_not_lock_out_others() {
    let too_large =
        r#"{"error":{"message":"input (602 tokens) is too large to process. increase the physical batch size"}}"#;
    for (status, body, code, next) in
        [(500, too_large, 400, 200), (500, "NaN", 502, 200), (200, "{}", 502, 200), (502, "", 502, 503)]
    {
        let on = answering(status, body);
        (0..5).for_each(|_| assert_eq!(on.call(embed("a")).unwrap_err().code, code));
        on.answer_fetches(|_| reply(200, VECTOR));
        assert_eq!(on.call(embed("a")).map_or_else(|error| error.code, |_| 200), next, "{body}");
    }
}
