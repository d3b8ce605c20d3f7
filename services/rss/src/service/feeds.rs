//! Adds, removes, counts and lists feeds.

use super::rows::*;
use super::schedule;
use crate::api::{internal::*, *};
use sdk::fetch::Url;
use sdk::prelude::*;

pub fn add(tx: &mut Tx, req: AddRequest) -> Result<AddResponse> {
    let url = parse_url(req.url.trim()).map_err(|why| INVALID_URL.because(format!("invalid url: {why}")))?;
    let mut feed = match tx.get(&FEED)? {
        Some(feed) if feed.url == url => feed,
        Some(_) => StoredFeed::default(),
        None => {
            tx.send(CountRequest { name: req.name.clone() })?.if_refused(UndoAddRequest { name: req.name })?;
            StoredFeed::default()
        }
    };
    (feed.url, feed.category) = (url, req.category);
    schedule::start(tx, feed)?;
    Ok(AddResponse {})
}

/// Accepts a URL as a browser shows it, which may have spaces and letters outside ASCII.
fn parse_url(text: &str) -> Result<String, String> {
    let Err(why) = Url::parse(text) else { return Ok(text.into()) };
    let is_readable = !text.is_ascii() || text.contains(' ');
    let encoded = url::Url::parse(text).ok().filter(|_| is_readable).ok_or(why)?;
    Url::parse(encoded.as_str()).map(|_| encoded.into())
}

pub fn remove(tx: &mut Tx, req: RemoveRequest) -> Result<RemoveResponse> {
    if tx.get(&FEED)?.is_some() {
        // Delete the rows one by one. If the feed has the same name as the entity that counts the account's feeds,
        // `delete_all` would delete the count too.
        tx.delete(&FEED)?;
        tx.delete(&INDEX)?;
        tx.delete_table(&ENTRIES);
        tx.delete_table(&ENCLOSURES);
        schedule::stop(tx)?;
        tx.send(UncountRequest { name: req.name })?.or_parked();
    }
    Ok(RemoveResponse {})
}

pub fn undo_add(tx: &mut Tx, req: UndoAddRequest) -> Result<Nothing> {
    remove(tx, RemoveRequest { name: req.name }).map(|_| Nothing {})
}

pub fn count(tx: &mut Tx, req: CountRequest) -> Result<Nothing> {
    if tx.get_at(&COUNTED, &req.name)?.is_none() {
        let count = tx.get_or_default(&COUNT)?;
        if count >= FEEDS_MAX {
            return Err(TOO_MANY_FEEDS.because(format!("an account can follow at most {FEEDS_MAX} feeds")));
        }
        tx.put(&COUNT, &(count + 1))?;
        tx.put_at(&COUNTED, &req.name, &true)?;
    }
    Ok(Nothing {})
}

pub fn uncount(tx: &mut Tx, req: UncountRequest) -> Result<Nothing> {
    if tx.get_at(&COUNTED, &req.name)?.is_some() {
        tx.delete_at(&COUNTED, &req.name)?;
        match tx.get_or_default(&COUNT)? {
            0 | 1 => tx.delete(&COUNT)?,
            count => tx.put(&COUNT, &(count - 1))?,
        }
    }
    Ok(Nothing {})
}

pub fn list() -> Listing<ListRequest, StoredFeed> {
    Listing::of(&FEED, |name, feed, _| {
        let StoredFeed { url, category, title, site, last_fetched, last_error, next_fetch, .. } = feed;
        let (id, name) = (fnv_1a(name).to_string(), name.into());
        Some(Feed { id, name, url, category, title, site, last_fetched, last_error, next_fetch })
    })
}

/// The FNV-1a hash, from which the original Go service derived a feed's id.
fn fnv_1a(text: &str) -> u64 {
    text.bytes().fold(0xcbf2_9ce4_8422_2325, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3))
}
