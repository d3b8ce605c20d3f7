//! The endpoints of `sentiment`. VADER scores single sentences, so a text is split into sentences and their scores are
//! combined.

use crate::api::*;
use sdk::prelude::*;
use service_support_common::prose;
use std::collections::BTreeSet;
use std::sync::LazyLock;
use vader_parity::{SentimentIntensityAnalyzer, SentimentScores};

/// Texts longer than this are scored in the CPU pool. Shorter texts are scored inline, so that they do not wait for
/// image processing in the pool's queue.
const INLINE_BYTES_MAX: usize = 10 << 10;
const SENTENCES_MAX: usize = 1000;
const TERMS_MAX: usize = 10;
/// The full stop after one of these does not end a sentence.
const ABBREVIATIONS: &[&str] = &["Mr.", "Mrs.", "Ms.", "Dr.", "St.", "vs.", "e.g.", "i.e."];

static VADER: LazyLock<SentimentIntensityAnalyzer> = LazyLock::new(SentimentIntensityAnalyzer::new);

pub async fn analyze(cx: Cx, req: AnalyzeRequest) -> Result<AnalyzeResponse> {
    if req.text.trim().is_empty() {
        return Err(BLANK_TEXT.because("text is blank"));
    }
    check_language(&req.lang)?;
    if req.text.len() <= INLINE_BYTES_MAX { Ok(judge(&req)) } else { cx.compute(move || judge(&req)).await }
}

pub async fn batch(cx: Cx, req: BatchRequest) -> Result<BatchResponse> {
    if let Some(at) = req.texts.iter().position(|text| text.trim().is_empty()) {
        return Err(BLANK_TEXT.because(format!("texts[{at}] is blank")));
    }
    check_language(&req.lang)?;
    let results = req.texts.into_iter().map(|text| judge(&AnalyzeRequest { text, ..Default::default() }));
    cx.compute(move || BatchResponse { results: results.collect() }).await
}

fn check_language(lang: &str) -> Result<()> {
    let lang = lang.to_ascii_lowercase();
    let is_english = matches!(lang.as_str(), "" | "english" | "en") || lang.starts_with("en-");
    if is_english { Ok(()) } else { Err(UNSUPPORTED_LANGUAGE.because("only support english")) }
}

fn judge(req: &AnalyzeRequest) -> AnalyzeResponse {
    // Text without `>` is not parsed as HTML, because the parser would read the rest of "if a<b all is well" as a tag.
    let text = if req.text.contains('>') { prose::of_html(&req.text) } else { req.text.clone() };
    // Phones write "isn’t" with a curly apostrophe, and VADER would miss the negation.
    let text = text.replace('’', "'");
    let sentences = sentences(&text);
    let scores: Vec<_> = sentences.iter().map(|sentence| VADER.polarity_scores(sentence)).collect();
    let mean = |of: fn(&SentimentScores) -> f64| round(scores.iter().map(of).sum::<f64>() / scores.len().max(1) as f64);
    let (compound, positive, negative) = (mean(|one| one.compound), mean(|one| one.pos), mean(|one| one.neg));
    let scored = sentences.into_iter().zip(&scores).map(|(text, score)| Scored { text, compound: score.compound });
    AnalyzeResponse {
        score: f64::from(compound > 0.0),
        compound,
        positivity: round((compound + 1.0) / 2.0),
        positive,
        neutral: round((1.0 - positive - negative).max(0.0)),
        negative,
        sentences: if req.explain { scored.take(SENTENCES_MAX).collect() } else { vec![] },
        terms: if req.explain { terms(&text) } else { vec![] },
    }
}

fn sentences(text: &str) -> Vec<String> {
    let ends = |word: &&str| {
        word.trim_end_matches(['"', '\'', '”', ')']).ends_with(['.', '!', '?']) && !ABBREVIATIONS.contains(word)
    };
    text.split_whitespace().collect::<Vec<_>>().split_inclusive(ends).map(|words| words.join(" ")).collect()
}

fn terms(text: &str) -> Vec<Scored> {
    let bare = text.split_whitespace().map(|word| word.trim_matches(['.', ',', '!', '?', '"']).to_lowercase());
    let scored = bare
        .collect::<BTreeSet<_>>()
        .into_iter()
        .map(|text| Scored { compound: VADER.polarity_scores(&text).compound, text });
    let mut terms: Vec<_> = scored.filter(|term| term.compound != 0.0).collect();
    terms.sort_by(|a, b| b.compound.abs().total_cmp(&a.compound.abs()));
    terms.truncate(TERMS_MAX);
    terms
}

/// Rounds to four decimals, as VADER does. Adding 0 turns -0 into 0.
fn round(value: f64) -> f64 {
    (value * 1e4).round() / 1e4 + 0.0
}
