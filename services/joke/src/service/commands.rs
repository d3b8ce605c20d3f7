//! The collection of jokes, and the endpoints that pick from it.

use crate::api::*;
use sdk::prelude::*;
use service_support_common::day::Day;
use service_support_common::{embedded, prose};
use std::collections::BTreeSet;
use std::sync::LazyLock;

/// The distance in the list of jokes between the jokes of consecutive days. It is a prime larger than the list, so
/// every joke is used before any repeats, and the categories are mixed.
const STRIDE: i64 = 1_000_003;

pub struct Joke {
    pub shown: JokeInfo,
    lang: &'static str,
    words: Vec<String>,
}

pub static JOKES: LazyLock<Vec<Joke>> = LazyLock::new(|| {
    let traditional = collection("traditional", include_str!("../../data/jokes.tsv"));
    traditional.chain(collection("pyjokes", embedded::text(include_bytes!("../../data/pyjokes.zst")))).collect()
});

fn collection(source: &'static str, rows: &'static str) -> impl Iterator<Item = Joke> {
    embedded::rows(rows).map(move |[id, lang, category, title, body]| Joke {
        shown: JokeInfo {
            id: id.into(),
            title: title.into(),
            body: body.into(),
            category: category.into(),
            source: source.into(),
        },
        lang,
        words: prose::words(title).chain(prose::words(body)).collect(),
    })
}

pub fn random(here: &NodeContext, req: RandomRequest) -> Result<JokesResponse> {
    let in_category = |joke: &Joke| req.category.is_empty() || joke.shown.category.eq_ignore_ascii_case(&req.category);
    if !JOKES.iter().any(in_category) {
        return Err(UNKNOWN_CATEGORY.because("unknown category"));
    }
    let heard: BTreeSet<_> = req.exclude.iter().collect();
    let mut left = some(in_language(&req.lang).filter(|joke| in_category(joke) && !heard.contains(&joke.shown.id)))?;
    let count = left.len().min(req.count.clamp(1, 10) as usize);
    let drawn = (0..count).map(|_| left.swap_remove(here.below(left.len() as u64) as usize).shown.clone());
    Ok(JokesResponse { jokes: drawn.collect() })
}

pub fn get(_: &NodeContext, req: GetRequest) -> Result<JokeResponse> {
    Ok(JokeResponse { joke: some(JOKES.iter().filter(|joke| joke.shown.id == req.id))?[0].shown.clone() })
}

pub fn daily(here: &NodeContext, req: DailyRequest) -> Result<JokeResponse> {
    let day = Day::parse_or("date", &req.date, Day::at(here.now()))?;
    let all = some(in_language(&req.lang))?;
    Ok(JokeResponse { joke: all[(day.0 * STRIDE).rem_euclid(all.len() as i64) as usize].shown.clone() })
}

pub fn search(_: &NodeContext, req: SearchRequest) -> Result<JokesResponse> {
    let asked: Vec<String> = prose::words(&req.query).collect();
    let found = in_language(&req.lang).filter(|joke| prose::finds(&asked, &joke.words));
    let limit = if req.limit > 0 { req.limit as usize } else { 10 };
    Ok(JokesResponse { jokes: found.take(limit).map(|joke| joke.shown.clone()).collect() })
}

pub fn categories(_: &NodeContext, req: CategoriesRequest) -> Result<CategoriesResponse> {
    let all: BTreeSet<_> = in_language(&req.lang).map(|joke| &joke.shown.category).collect();
    Ok(CategoriesResponse { categories: all.into_iter().cloned().collect() })
}

fn in_language(lang: &str) -> impl Iterator<Item = &'static Joke> {
    let lang = if lang.is_empty() { "en" } else { lang };
    JOKES.iter().filter(move |joke| joke.lang.eq_ignore_ascii_case(lang))
}

/// Returns the jokes, or an error if there are none.
fn some(jokes: impl Iterator<Item = &'static Joke>) -> Result<Vec<&'static Joke>> {
    Some(jokes.collect::<Vec<_>>()).filter(|jokes| !jokes.is_empty()).ok_or_else(|| NO_MATCH.because("no joke matches"))
}
