//! The words that some embedding models need before a question and before a passage.

use super::provider::EMBEDDING_MODEL;
use sdk::prelude::*;
use sdk::settings::Setting;

pub static QUERY_PREFIX: Setting = Setting::text(
    "ai.embedding_query_prefix",
    "What `ai.embedding_model` needs before a question, such as `query:`, or `none`. The default follows from the model's name.",
)
.validated(check_length);
pub static PASSAGE_PREFIX: Setting = Setting::text(
    "ai.embedding_passage_prefix",
    "What `ai.embedding_model` needs before a passage, such as `passage:`, or `none`. The default follows from the model's name.",
)
.validated(check_length);

const PREFIX_BYTES_MAX: usize = 512;
const REPRESENT: &str = "Represent this sentence for searching relevant passages: ";
/// The parts of a model's name, and its prefixes as its model card gives them. The first match applies.
const KNOWN: [(&[&str], [&str; 2]); 6] = [
    (&["nomic-embed-text"], ["search_query: ", "search_document: "]),
    (&["e5-large-instruct"], ["", ""]),
    (&["e5-small", "e5-base", "e5-large"], ["query: ", "passage: "]),
    (&["arctic-embed2", "arctic-embed-m-v2", "arctic-embed-l-v2"], ["query: ", ""]),
    (&["arctic-embed", "mxbai-embed-large", "bge-small-en", "bge-base-en", "bge-large-en"], [REPRESENT, ""]),
    (&["embeddinggemma"], ["task: search result | query: ", "title: none | text: "]),
];

fn check_length(prefix: &str) -> std::result::Result<(), String> {
    (prefix.len() <= PREFIX_BYTES_MAX).then_some(()).ok_or_else(|| format!("expected at most {PREFIX_BYTES_MAX} bytes"))
}

/// Returns the prefixes of a question and of a passage.
pub fn of(cx: &Cx, model: &str) -> Result<[String; 2]> {
    let name = model.to_ascii_lowercase();
    let known = KNOWN.iter().find(|(parts, _)| parts.iter().any(|part| name.contains(part)));
    let mut prefixes = known.map_or([""; 2], |(_, prefixes)| *prefixes).map(String::from);
    if model == cx.settings().require(&EMBEDDING_MODEL)? {
        for (prefix, setting) in prefixes.iter_mut().zip([&QUERY_PREFIX, &PASSAGE_PREFIX]) {
            match cx.settings().get(setting)?.as_deref() {
                None => {}
                Some("none") => prefix.clear(),
                // A setting cannot end in a space.
                Some(set) => *prefix = format!("{set} "),
            }
        }
    }
    Ok(prefixes)
}
