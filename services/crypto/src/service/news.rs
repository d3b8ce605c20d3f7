//! News about a coin, from the feeds that the operator names.

use super::coinbase::{self, Typed};
use crate::api::*;
use feed_rs::model::{Entry, Text};
use futures::future::{join, join_all};
use sdk::provider::Provider;
use sdk::settings::Setting;
use sdk::{Cx, Fetch, Fetched, Result, Time};
use service_support_common::prose;
use service_support_markets::{MINUTE, bad_reply, shortened, sourced};
use std::collections::BTreeSet;
use std::time::Duration;

static URLS: Setting = Setting::text(
    "crypto.feeds",
    "The public URLs of up to 10 RSS or Atom feeds with news about coins, separated by spaces or commas.",
)
.validated(|list| match split(list).count() {
    1..=10 => split(list).try_for_each(|url| Fetch::get(url).check().map(drop).map_err(|error| error.detail)),
    _ => Err("expected 1 to 10 URLs".into()),
});
pub static FEEDS: Provider = Provider::new("feeds", &URLS).timeout(Duration::from_secs(6));

const ARTICLES_MAX: usize = 50;

fn split(list: &str) -> impl Iterator<Item = &str> {
    list.split(|c: char| c == ',' || c.is_whitespace()).filter(|url| !url.is_empty())
}

pub async fn news(cx: Cx, request: NewsRequest) -> Result<NewsResponse> {
    let symbol = Typed::parse(&request.symbol)?;
    let urls = cx.settings().require(&URLS)?;
    let load = |url: &str| FEEDS.get("").at(url).max_body(2 << 20).cache(10 * MINUTE, 100 * MINUTE).decode(&cx, read);
    let (feeds, names) = join(join_all(split(&urls).map(load).collect::<Vec<_>>()), coinbase::names(&cx)).await;
    // If the currency names cannot be fetched, articles are matched by the ticker symbol alone.
    let names = names.map(|reply| reply.value).unwrap_or_default();
    // The symbols of some coins, such as WBTC, look like a currency pair.
    let pair = symbol.pair().filter(|_| !names.contains_key(&symbol.plain));
    let coin = pair.map_or(symbol.plain.as_str(), |(base, _)| base);
    let name = names.get(coin).map(|name| spaced(name).to_lowercase());

    let working: Vec<_> = feeds.iter().flatten().collect();
    let Some(oldest) = working.iter().min_by_key(|reply| reply.updated) else {
        return Err(feeds.into_iter().find_map(Result::err).unwrap_or_else(|| URLS.missing()));
    };
    let is_about = |article: &Article| {
        let text = spaced(&format!("{} {}", article.title, article.description));
        text.contains(&spaced(coin)) || name.as_ref().is_some_and(|name| text.to_lowercase().contains(name))
    };
    let mut found: Vec<_> = working.iter().flat_map(|reply| &reply.value).filter(|(_, one)| is_about(one)).collect();
    found.sort_by_key(|(time, _)| std::cmp::Reverse(*time));
    let mut seen = BTreeSet::new();
    let unique = found.into_iter().filter(|(_, article)| seen.insert((&article.url, &article.title)));
    let response = NewsResponse::default()
        .articles(unique.take(ARTICLES_MAX).map(|(_, article)| article.clone()).collect())
        .symbol(symbol.shown.clone())
        .failed_feeds((feeds.len() - working.len()) as i32);
    Ok(sourced!(oldest, response))
}

/// Returns the words of a text with a space on both sides of each, so that a search finds only whole words.
fn spaced(text: &str) -> String {
    let words: Vec<&str> = text.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty()).collect();
    format!(" {} ", words.join(" "))
}

fn read(response: &Fetched) -> Result<Vec<(Option<Time>, Article)>> {
    // The parser's default id generator is random, so it is replaced.
    let parser = feed_rs::parser::Builder::new().id_generator(|_, _, _| String::new()).build();
    let feed = parser.parse(&response.body[..]).map_err(|_| bad_reply("a feed's server", "is not a feed"))?;
    let source = plain(feed.title);
    let article = |entry: Entry| {
        let time = entry.published.or(entry.updated).and_then(|time| time.timestamp_nanos_opt()).map(Time);
        let mut pages = entry.links.into_iter().filter(|link| link.rel.as_deref().is_none_or(|rel| rel == "alternate"));
        let page = pages.find(|link| link.href.starts_with("https://") || link.href.starts_with("http://"));
        let article = Article {
            title: plain(entry.title),
            description: plain(entry.summary),
            url: page.map(|link| link.href).unwrap_or_default(),
            date: time.map(|time| time.to_string()).unwrap_or_default(),
            source: source.clone(),
        };
        (time, article)
    };
    Ok(feed.entries.into_iter().map(article).collect())
}

fn plain(text: Option<Text>) -> String {
    let text = prose::of_html(&text.map(|text| text.content).unwrap_or_default());
    shortened(&text.split_whitespace().collect::<Vec<_>>().join(" "))
}
