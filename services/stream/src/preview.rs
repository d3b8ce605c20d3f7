//! What a link leads to, as the page itself says: OpenGraph (https://ogp.me) or Twitter's cards.

use super::api::*;
use html5gum::{Token, Tokenizer};
use sdk::fetch::Fetch;
use sdk::prelude::*;
use std::collections::BTreeMap;
use std::time::Duration;

/// What a page said is taken for true so long; it is asked once meanwhile, whoever links to it.
const HOUR: Duration = Duration::from_secs(3600);
const PAGE_BYTES_MAX: usize = 512 << 10;
const VALUE_BYTES_MAX: usize = 1024;
/// A page's address is the name of its entity.
const LINK_BYTES_MAX: usize = 1024;

/// An entity of its own for each page, shared by all accounts: it holds nothing but what anybody can fetch there.
pub static CARD: Row<BTreeMap<String, String>> = Row::new("card").expiring();

/// Ours, and what pages call it, the first that is there.
const TAGS: &[(&str, &[&str])] = &[
    ("site", &["og:site_name", "twitter:site"]),
    ("title", &["og:title", "twitter:title"]),
    ("description", &["og:description", "twitter:description"]),
    ("type", &["og:type", "twitter:card"]),
    ("url", &["og:url", "twitter:url"]),
    ("image", &["twitter:image:src", "og:image", "twitter:image"]),
];

/// The first word that is a link.
pub fn link(text: &str) -> Option<String> {
    let is_link = |word: &&str| word.starts_with("http://") || word.starts_with("https://");
    text.split(' ').find(is_link).filter(|url| url.len() <= LINK_BYTES_MAX).map(str::to_string)
}

pub async fn preview(job: Job, req: PreviewRequest) -> Result<()> {
    // The message is whole without: a job that failed would wait for somebody to look after it.
    let _ = describe(&job, req).await;
    Ok(())
}

async fn describe(job: &Job, req: PreviewRequest) -> Result<()> {
    let PreviewRequest { channel, seq, url } = req;
    let known = job.call(CardRequest { url: url.clone() }).await?;
    let metadata = if known.known { known.metadata } else { look(job, url).await? };
    if !metadata.is_empty() {
        job.call(DescribeRequest { channel, seq, metadata }).await?;
    }
    Ok(())
}

async fn look(job: &Job, url: String) -> Result<BTreeMap<String, String>> {
    let fetch = Fetch { timeout: Duration::from_secs(5), max_body: PAGE_BYTES_MAX, ..Fetch::get(url.clone()) };
    // A page that cannot be read has nothing to say: the message is fine without.
    let page = job.fetch(fetch).await.ok().filter(|page| page.status == 200);
    let mut metadata = page.map(|page| tags(&page.body)).unwrap_or_default();
    let whole = ["type", "image", "title", "url"].iter().all(|tag| metadata.contains_key(*tag));
    match whole {
        true => drop(metadata.insert("created".into(), job.here().now().to_string())),
        false => metadata.clear(),
    }
    job.call(KeepCardRequest { url, metadata: metadata.clone() }).await?;
    Ok(metadata)
}

/// What the page's `meta` elements say, under our names.
pub fn tags(page: &[u8]) -> BTreeMap<String, String> {
    let mut said = BTreeMap::new();
    for Ok(token) in Tokenizer::new(page) {
        let Token::StartTag(tag) = token else { continue };
        if tag.name.as_slice() != b"meta" {
            continue;
        }
        let attribute = |name: &str| {
            let found = tag.attributes.iter().find(|(key, _)| key.as_slice() == name.as_bytes());
            found.map(|(_, value)| String::from_utf8_lossy(&value.value).into_owned())
        };
        if let (Some(name), Some(content)) = (attribute("property").or_else(|| attribute("name")), attribute("content"))
        {
            said.entry(name).or_insert(content);
        }
    }
    let mut metadata = BTreeMap::new();
    for (ours, theirs) in TAGS {
        let found = theirs.iter().find_map(|name| said.get(*name)).map(|value| value.trim());
        if let Some(value) = found.filter(|value| !value.is_empty()) {
            let end = value.floor_char_boundary(VALUE_BYTES_MAX);
            metadata.insert(ours.to_string(), value[..end].to_string());
        }
    }
    metadata
}

pub fn card(view: &View, _: CardRequest) -> Result<CardResponse> {
    let card = view.get(&CARD)?;
    Ok(CardResponse { known: card.is_some(), metadata: card.unwrap_or_default() })
}

pub fn keep_card(tx: &mut Tx, req: KeepCardRequest) -> Result<PreviewResponse> {
    tx.put_until(&CARD, &req.metadata, tx.now().plus(HOUR))?;
    Ok(PreviewResponse {})
}
