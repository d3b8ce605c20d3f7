//! The definition of the `ai` service: its settings, endpoints, errors and examples.

mod chat;
mod check;
mod dialect;
mod errors;
mod pictures;
mod prefixes;
mod prompt;
mod provider;
mod said;
pub mod stream;
mod tools;

use crate::api::*;
use sdk::Service;

/// Returns the `ai` service.
pub fn service() -> Service {
    let service = Service::new("ai", "Chat, embeddings, moderation and pictures from a language model")
        .category("text")
        .display_name("AI")
        .provider(&provider::SERVER)
        .provider(&provider::EMBEDDING_SERVER)
        .setting(&provider::MODEL)
        .setting(&provider::EMBEDDING_MODEL)
        .setting(&prefixes::QUERY_PREFIX)
        .setting(&prefixes::PASSAGE_PREFIX)
        .setting(&provider::MODERATION_MODEL)
        .setting(&provider::IMAGE_MODEL)
        .setting(&provider::ALLOWED_MODELS)
        .setting(&provider::MAX_TOKENS)
        .allowance(&provider::TOKENS)
        .allowance(&provider::IMAGES)
        .provider_check(check::check)
        .handler(chat::chat)
        .stream(stream::stream)
        .handler(chat::complete)
        .handler(chat::edit)
        .handler(tools::embed)
        .handler(tools::moderate)
        .handler(tools::generate)
        .refuses::<ChatRequest>(&[MISSING_FIELD, BAD_ROLE, BAD_OPTION, BAD_IMAGE, TOO_LONG, UNKNOWN_MODEL])
        .refuses::<StreamRequest>(&[MISSING_FIELD, BAD_ROLE, BAD_OPTION, BAD_IMAGE, TOO_LONG, UNKNOWN_MODEL])
        .refuses::<CompleteRequest>(&[MISSING_FIELD, TOO_LONG, UNKNOWN_MODEL])
        .refuses::<EditRequest>(&[MISSING_FIELD, TOO_LONG, UNKNOWN_MODEL])
        .refuses::<EmbedRequest>(&[MISSING_FIELD, BAD_OPTION, TOO_LONG, UNKNOWN_MODEL]);
    other_examples(chat_examples(service))
}

fn usage(prompt_tokens: u32, completion_tokens: u32) -> Option<Usage> {
    Some(Usage { prompt_tokens, completion_tokens })
}

fn chat_examples(service: Service) -> Service {
    let (question, answer) = ("What is the capital of France?", "The capital of France is Paris.");
    let (source, stop) = (|| provider::NAME.to_string(), || "stop".to_string());
    let words = ["The", " capital", " of"].map(String::from);
    let pieces = words.iter().map(|word| StreamResponse::default().words(vec![word.clone()]).partial(true));
    let last = StreamResponse::default().words(words.to_vec()).finish_reason("length".into()).usage(usage(37, 3));
    service
        .example(
            "Ask a question",
            ChatRequest::default().prompt(question.into()),
            ChatResponse::default().reply(answer.into()).finish_reason(stop()).usage(usage(37, 8)).source(source()),
        )
        .stream_example(
            "Read the first three tokens as they are generated",
            StreamRequest::default().prompt(question.into()).max_tokens(3),
            pieces.chain([last]).collect(),
        )
        .example(
            "Get the most likely reply",
            CompleteRequest { text: question.into() },
            CompleteResponse::default().text(answer.into()).finish_reason(stop()).usage(usage(37, 8)).source(source()),
        )
        .example(
            "Fix the spelling",
            EditRequest::default().text("The wether is nice.".into()),
            EditResponse::default().text("The weather is nice.".into()).finish_reason(stop()).source(source()),
        )
}

fn other_examples(service: Service) -> Service {
    let source = || provider::NAME.to_string();
    let names = ["hate", "hate/threatening", "self-harm", "sexual", "sexual/minors", "violence", "violence/graphic"];
    let categories = names.map(|name| (name.to_string(), name == "violence"));
    let scores = categories.clone().map(|(name, applies)| (name, if applies { 0.9 } else { 0.01 }));
    service
        .example(
            "Turn a text into a vector (only three numbers are shown)",
            EmbedRequest::default().texts(vec!["The weather is lovely today.".into()]),
            EmbedResponse::default()
                .vectors(vec![vec![0.0193, 0.12, 0.1596]])
                .usage(usage(8, 0))
                .source(source())
                .model("text-embedding-3-small".into()),
        )
        .example(
            "Check a comment",
            ModerateRequest { text: "I will hurt you.".into() },
            ModerateResponse::default()
                .flagged(true)
                .categories(categories.into())
                .scores(scores.into())
                .source(source()),
        )
        .example(
            "Generate a picture (only its first bytes are shown)",
            GenerateRequest::default().text("A lighthouse at dawn".into()),
            GenerateResponse::default().images(vec![Image::default().base64("iVBORw0KGgo=".into())]).source(source()),
        )
}
