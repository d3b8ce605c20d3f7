//! Checks a request, chooses the provider and orders its articles.

use super::{feeds, thenewsapi};
use crate::api::*;
use sdk::prelude::*;
use sdk::settings::Setting;
use service_support_common::day::Day;
use service_support_web::is_chosen;
use std::collections::BTreeSet;

pub static PROVIDER: Setting = Setting::choice(
    "news.provider",
    &["auto", "feeds", "thenewsapi"],
    "Where news comes from. `auto` uses TheNewsAPI if `news.apikey` is set, and the feeds in `news.feeds` otherwise.",
)
.default("auto");

/// The categories, in the order in which `Headlines` returns them.
pub const CATEGORIES: &[&str] =
    &["general", "business", "sports", "tech", "science", "health", "entertainment", "politics", "food", "travel"];
const TOP_STORIES_MAX: usize = 25;

/// A checked request.
pub struct Filter {
    pub languages: Vec<String>,
    pub locales: Vec<String>,
    pub day: Day,
    pub is_today: bool,
}

/// An article, followed by others about the same event.
pub struct Story {
    pub category: String,
    pub articles: Vec<Article>,
}

/// The stories that a provider returned, in the provider's order.
pub struct Stories {
    pub stories: Vec<Story>,
    pub source: &'static str,
    pub updated: Time,
    pub stale: bool,
}

pub async fn headlines(cx: Cx, req: HeadlinesRequest) -> Result<HeadlinesResponse> {
    let filter = Filter::new(&cx, &req.language, &req.locale, &req.date)?;
    let Stories { mut stories, source, updated, stale } =
        if is_keyed(&cx)? { thenewsapi::headlines(&cx, &filter).await? } else { feeds::stories(&cx, &filter).await? };
    stories.sort_by_cached_key(|story| {
        let rank = CATEGORIES.iter().position(|known| *known == story.category).unwrap_or(CATEGORIES.len());
        let published = story.articles.first().map(|article| article.published_at.clone());
        (rank, story.category.clone(), std::cmp::Reverse(published))
    });
    Ok(HeadlinesResponse { articles: distinct(stories).collect(), source: source.into(), updated, stale })
}

pub async fn top_stories(cx: Cx, req: TopStoriesRequest) -> Result<TopStoriesResponse> {
    let filter = Filter::new(&cx, &req.language, &req.locale, &req.date)?;
    let Stories { stories, source, updated, stale } =
        if is_keyed(&cx)? { thenewsapi::top(&cx, &filter).await? } else { feeds::stories(&cx, &filter).await? };
    let articles = distinct(stories).take(TOP_STORIES_MAX).collect();
    Ok(TopStoriesResponse { articles, source: source.into(), updated, stale })
}

pub async fn check(cx: Cx) -> Result<String> {
    if is_keyed(&cx)? { thenewsapi::check(&cx).await } else { feeds::check(&cx).await }
}

fn is_keyed(cx: &Cx) -> Result<bool> {
    is_chosen(cx, &PROVIDER, &thenewsapi::THE_NEWS_API)
}

fn distinct(stories: Vec<Story>) -> impl Iterator<Item = Article> {
    let mut seen = BTreeSet::new();
    stories.into_iter().flat_map(|story| story.articles).filter(move |article| seen.insert(article.url.clone()))
}

pub fn is_language(code: &str) -> bool {
    code.len() == 2 && code.bytes().all(|byte| byte.is_ascii_lowercase())
}

impl Filter {
    fn new(cx: &Cx, language: &str, locale: &str, date: &str) -> Result<Filter> {
        let (languages, locales) = (codes(language, "en"), codes(locale, "us"));
        if let Some(code) = locales.iter().find(|code| !LOCALES.contains(&code.as_str())) {
            return Err(INVALID_LOCALE.because(format!("invalid locale {code:?}: use one of {}", LOCALES.join(" "))));
        }
        if let Some(code) = languages.iter().find(|code| !is_language(code)) {
            return Err(INVALID_LANGUAGE.because(format!("invalid language {code:?}: use two letters, such as en")));
        }
        let today = Day::at(cx.node_context().now());
        let day = Day::parse_or("date", date.trim(), today)?;
        if day > today {
            return Err(INVALID_DATE.because(format!("invalid date: {day} is after today, which is {today} in UTC")));
        }
        Ok(Filter { languages, locales, day, is_today: day == today })
    }
}

/// Splits a list of codes. They are sorted, so that equal lists share a cached reply.
fn codes(list: &str, default: &str) -> Vec<String> {
    let codes: BTreeSet<_> =
        list.split(',').map(|code| code.trim().to_lowercase()).filter(|code| !code.is_empty()).collect();
    if codes.is_empty() { vec![default.into()] } else { codes.into_iter().collect() }
}
