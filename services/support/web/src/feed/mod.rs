//! Reads RSS, Atom and JSON Feed documents.
//!
//! A document is decoded to UTF-8, rewritten as well-formed RSS or Atom (`normalize`, `json`), parsed by
//! `feed-rs`, and then sanitised. This takes milliseconds or more, so call it in `Cx::compute`.

mod date;
mod declaration;
mod json;
mod normalize;
#[cfg(test)]
mod tests;

use crate::html::{escape, plain, resolve, sanitize};
use crate::{collapse, hex_id, truncate};
use feed_rs::model::{Entry, Link, Text};
use sdk::Time;
use sdk::fetch::Fetched;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use url::Url;

/// The largest document that is fetched.
pub const DOCUMENT_BYTES_MAX: usize = 5 << 20;
/// The `Accept` header for a feed.
pub const ACCEPT: &str = "application/atom+xml, application/rss+xml, application/feed+json, application/xml, */*;q=0.5";
const TITLE_BYTES_MAX: usize = 1024;
/// The most enclosures that are kept of one item.
pub const ENCLOSURES_MAX: usize = 10;
/// The maximum bytes of HTML in an item's summary and content together, excluding the end tags that close them.
const HTML_BYTES_MAX: usize = 54 << 10;
/// The summary's share of [`HTML_BYTES_MAX`] if the item also has content.
const SUMMARY_BYTES_MAX: usize = 8 << 10;

/// A parsed feed.
#[derive(Debug, Default, PartialEq)]
pub struct Document {
    pub title: String,
    /// The URL of the feed's web site.
    pub site: String,
    /// How long the publisher asks readers to cache the feed.
    pub ttl: Duration,
    /// The items in the publisher's order, each id once.
    pub items: Vec<Item>,
}

/// One item of a feed. Its links are absolute, and `summary` and `content` are sanitised HTML.
#[derive(Debug, Default, PartialEq)]
pub struct Item {
    /// The MD5 of the item's own id, or else of its link, or else of its title and date.
    pub identity: String,
    /// Equal to `identity`, unless several items of the document share that identity. It is then a hash of more fields.
    pub id: String,
    pub link: String,
    pub title: String,
    pub summary: String,
    pub content: String,
    pub date: Option<Time>,
    pub image: String,
    pub categories: Vec<String>,
    pub enclosures: Vec<Enclosure>,
}

/// A file that belongs to an item. The fields that the feed does not state are empty or 0.
#[derive(Debug, Default, PartialEq)]
pub struct Enclosure {
    pub url: String,
    pub media_type: String,
    pub bytes: i64,
}

/// Parses a response and keeps the newest `items_max` items. The error says why the response is not a feed.
pub fn parse(response: &Fetched, items_max: usize) -> Result<Document, String> {
    let url = Url::parse(&response.url).map_err(|why| format!("the feed's URL is invalid: {why}"))?;
    let base = response.header("content-location").and_then(|location| resolve(&url, location)).unwrap_or(url);
    let text = charset::decode(&response.body, declaration::encoding(&response.body));
    let text = text.trim_start_matches(|c: char| c.is_whitespace() || c == '\u{feff}');
    let source = if text.starts_with('{') { json::to_atom(text, &base)? } else { normalize::normalize(text, &base)? };
    // The default generator invents a random id for an item that has none.
    let parser = feed_rs::parser::Builder::new().id_generator(|_, _, _| String::new()).build();
    let feed = parser.parse(source.as_bytes()).map_err(|why| format!("the document is not a valid feed: {why}"))?;

    let mut entries: Vec<(usize, Entry)> = feed.entries.into_iter().enumerate().collect();
    entries.sort_by_key(|(_, entry)| Reverse(date(entry)));
    entries.truncate(items_max);
    entries.sort_by_key(|(position, _)| *position);
    let items = with_distinct_ids(entries.into_iter().map(|(_, entry)| item(entry, &base)).collect());
    Ok(Document {
        title: title(feed.title),
        site: page_link(&feed.links, &base).unwrap_or_default(),
        ttl: Duration::from_secs(u64::from(feed.ttl.unwrap_or(0)) * 60),
        items,
    })
}

/// Drops exact duplicates, and gives new ids to the remaining items that share an id. A new id is derived from the
/// link, title and date if they tell the items apart, so that it does not change when the item's text is edited.
fn with_distinct_ids(mut items: Vec<Item>) -> Vec<Item> {
    let head = |item: &Item| format!("{}\n{}\n{}\n{:?}", item.id, item.link, item.title, item.date.map(|date| date.0));
    let whole = |item: &Item| {
        let files: Vec<&str> = item.enclosures.iter().map(|file| file.url.as_str()).collect();
        [head(item).as_str(), &item.summary, &item.content, &files.join(" ")].join("\n")
    };
    let mut seen = BTreeSet::new();
    items.retain(|item| seen.insert(hex_id(&whole(item))));
    for describe in [&head as &dyn Fn(&Item) -> String, &whole] {
        let mut counts: BTreeMap<String, usize> = BTreeMap::new();
        items.iter().for_each(|item| *counts.entry(item.id.clone()).or_default() += 1);
        for item in items.iter_mut().filter(|item| counts[&item.id] > 1) {
            item.id = hex_id(&describe(item));
        }
    }
    items
}

fn item(entry: Entry, base: &Url) -> Item {
    let (date, image, enclosures) = (date(&entry), image(&entry, base).unwrap_or_default(), enclosures(&entry));
    let permalink = || Some(&entry.id).filter(|id| id.starts_with("http") && id.contains("://"));
    let link = page_link(&entry.links, base).or_else(|| Some(resolve(base, permalink()?)?.into())).unwrap_or_default();
    let title = title(entry.title);
    let content = entry.content.and_then(|content| Some(html(content.body?, content.content_type.as_str())));
    let summary = entry.summary.map(|text| html(text.content, text.content_type.as_str())).unwrap_or_default();
    let summary = sanitize(&summary, base, if content.is_some() { SUMMARY_BYTES_MAX } else { HTML_BYTES_MAX });
    let content = sanitize(&content.unwrap_or_default(), base, HTML_BYTES_MAX.saturating_sub(summary.len()));
    let dated_title = title.clone() + &date.map(|date| date.to_string()).unwrap_or_default();
    let identity = [entry.id.trim(), &link, &dated_title, &summary, &content].into_iter().find(|text| !text.is_empty());
    let id = hex_id(identity.unwrap_or_default());
    let categories = entry.categories.iter().take(20).map(|category| truncate(collapse(&category.term), 100)).collect();
    Item { identity: id.clone(), id, link, title, summary, content, date, image, categories, enclosures }
}

fn date(entry: &Entry) -> Option<Time> {
    let date = entry.published.or(entry.updated)?;
    date.timestamp_nanos_opt().map(Time)
}

fn title(text: Option<Text>) -> String {
    // Titles have been reduced to plain text when the document was rewritten.
    truncate(collapse(&text.map(|text| text.content).unwrap_or_default()), TITLE_BYTES_MAX)
}

fn html(text: String, media_type: &str) -> String {
    if media_type == "text/plain" { escape(&text) } else { text }
}

/// Returns the first link to a web page, as opposed to an enclosure or the feed itself.
fn page_link(links: &[Link], base: &Url) -> Option<String> {
    let pages = links.iter().filter(|link| link.rel.as_deref().is_none_or(|rel| rel == "alternate"));
    pages.filter(|link| !link.href.is_empty()).find_map(|link| resolve(base, &link.href)).map(String::from)
}

fn image(entry: &Entry, base: &Url) -> Option<String> {
    let mut media = entry.media.iter().flat_map(|media| &media.content);
    let image =
        media.find(|content| content.content_type.as_ref().is_some_and(|kind| kind.as_str().starts_with("image/")))?;
    resolve(base, image.url.as_ref()?.as_str()).map(String::from)
}

fn enclosures(entry: &Entry) -> Vec<Enclosure> {
    let files = entry.media.iter().flat_map(|media| &media.content).filter_map(|file| {
        let media_type = file.content_type.as_ref().map_or("", |kind| kind.as_str());
        let bytes = file.size.and_then(|size| size.try_into().ok()).unwrap_or(0);
        let url = file.url.as_ref().filter(|_| media_type != normalize::PICTURE)?.to_string();
        Some(Enclosure { url, media_type: truncate(media_type.into(), 256), bytes })
    });
    let mut seen = BTreeSet::new();
    files.filter(|file| seen.insert(file.url.clone())).take(ENCLOSURES_MAX).collect()
}

impl Item {
    /// Returns the summary, or else the content, as plain text.
    pub fn text(&self) -> String {
        plain(if self.summary.is_empty() { &self.content } else { &self.summary })
    }
}
