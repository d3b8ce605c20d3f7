//! Link previews, made from a page's Open Graph (<https://ogp.me>) or Twitter card metadata.

use super::html::{decode, meta_elements};
use crate::api::*;
use sdk::fetch::{Fetch, FetchOptions};
use sdk::prelude::*;
use std::collections::BTreeMap;
use std::time::Duration;

/// How long a preview is cached. The page is not fetched again in that time, whoever links to it.
const HOUR: Duration = Duration::from_secs(3600);
/// Only this much of a page is read. Some sites put a megabyte of scripts before their metadata.
const PAGE_BYTES_MAX: usize = 2 << 20;
const VALUE_BYTES_MAX: usize = 1024;
/// The URL of a page is the key of its entity, which limits its length.
const LINK_BYTES_MAX: usize = 1024;

/// The cached preview of a page. All accounts share it, because it holds only what anyone can fetch from that page.
pub static CARD: Row<BTreeMap<String, String>> = Row::new("card").expiring();

/// Each metadata key, with the `meta` names that can supply it in order of preference.
const TAGS: &[(&str, &[&str])] = &[
    ("site", &["og:site_name", "twitter:site"]),
    ("title", &["og:title", "twitter:title"]),
    ("description", &["og:description", "twitter:description"]),
    ("type", &["og:type", "twitter:card"]),
    ("url", &["og:url", "twitter:url"]),
    ("image", &["twitter:image:src", "og:image", "twitter:image"]),
];

/// Returns the first word that is a link.
pub fn link(text: &str) -> Option<String> {
    let is_link = |word: &&str| word.starts_with("http://") || word.starts_with("https://");
    text.split_whitespace().find(is_link).filter(|url| url.len() <= LINK_BYTES_MAX).map(str::to_string)
}

pub async fn preview(job: Job, req: PreviewRequest) -> Result<()> {
    // Errors are ignored, because the message is usable without a preview and a failed job would need an operator's
    // attention.
    let _ = describe(&job, req).await;
    Ok(())
}

async fn describe(job: &Job, req: PreviewRequest) -> Result<()> {
    let PreviewRequest { channel, seq, url } = req;
    let known = job.call(CardRequest { url: url.clone() }).await?;
    let metadata = if known.known { known.metadata } else { fetch_metadata(job, url).await? };
    if !metadata.is_empty() {
        job.call(DescribeRequest { channel, seq, metadata }).await?;
    }
    Ok(())
}

async fn fetch_metadata(job: &Job, url: String) -> Result<BTreeMap<String, String>> {
    let fetch = Fetch { timeout: Duration::from_secs(5), max_body: PAGE_BYTES_MAX, ..Fetch::get(url.clone()) };
    // A page that cannot be fetched gets an empty preview.
    let page = match job.open(fetch, FetchOptions::default()).await {
        Ok(page) if page.head.status == 200 => page.read_prefix(PAGE_BYTES_MAX).await.ok(),
        _ => None,
    };
    let mut metadata = match page {
        Some(page) => job.compute(move || tags(&page.body, page.header("content-type").unwrap_or_default())).await?,
        None => BTreeMap::new(),
    };
    let is_complete = ["type", "image", "title", "url"].iter().all(|tag| metadata.contains_key(*tag));
    match is_complete {
        true => drop(metadata.insert("created".into(), job.node_context().now().to_string())),
        false => metadata.clear(),
    }
    job.call(KeepCardRequest { url, metadata: metadata.clone() }).await?;
    Ok(metadata)
}

/// Returns the page's preview metadata under the keys of [`TAGS`].
pub fn tags(body: &[u8], content_type: &str) -> BTreeMap<String, String> {
    let mut found_tags = BTreeMap::new();
    for mut element in meta_elements(decode(body, content_type).as_bytes()) {
        let name = element.remove("property").or_else(|| element.remove("name"));
        if let (Some(name), Some(content)) = (name, element.remove("content"))
            && TAGS.iter().any(|(_, names)| names.contains(&name.as_str()))
        {
            found_tags.entry(name).or_insert(content);
        }
    }
    let mut metadata = BTreeMap::new();
    for (key, names) in TAGS {
        let found = names.iter().find_map(|name| found_tags.get(*name)).map(|value| value.trim());
        if let Some(value) = found.filter(|value| !value.is_empty()) {
            let end = value.floor_char_boundary(VALUE_BYTES_MAX);
            metadata.insert(key.to_string(), value[..end].to_string());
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
