//! Stores the entries of a feed, and reads those of one feed or of all.

use super::rows::*;
use crate::api::{internal::*, *};
use sdk::prelude::*;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// How long an entry is kept after it was first seen.
const KEPT: Duration = Duration::from_secs(90 * 86_400);
const LIMIT_DEFAULT: i64 = 25;
/// How many feeds are queried at once.
const FAN_OUT: usize = 32;

/// Writes the new and changed items of a document, and deletes the oldest entries beyond [`ENTRIES_MAX`].
pub fn merge(tx: &mut Tx, url: &str, items: Vec<ParsedItem>) -> Result<()> {
    let (now, before) = (tx.now(), tx.get_or_default(&INDEX)?);
    let mut unlisted: BTreeMap<&str, &Indexed> = before.iter().map(|known| (known.id.as_str(), known)).collect();
    let mut index = vec![];
    let listed: BTreeSet<_> = items.iter().map(|item| item.id.clone()).collect();
    for ParsedItem { id, digest, link, title, summary, content, date, enclosures } in items {
        // Entries that were stored before format 5 lack their enclosures, and have the plain digest. The flipped bit
        // makes them count as changed.
        let digest = digest ^ 1;
        // If several items have the same id in the document, the parser gives them distinct ids, which can change as
        // other items are added or removed. The stored entry keeps its original id.
        let is_renamed = |known: &&&Indexed| known.digest == digest && !listed.contains(&known.id);
        let id = unlisted.values().find(is_renamed).map_or(id, |known| known.id.clone());
        let known = unlisted.remove(id.as_str());
        let date = date.or(known.map(|known| known.date)).unwrap_or(now);
        let expires = known.map_or(now.plus(KEPT), |known| known.expires);
        if expires > now && known.is_none_or(|known| known.digest != digest) {
            let entry = StoredEntry { feed: url.into(), link, title, summary, content, date };
            tx.put_at_until(&ENTRIES, &id, &entry, expires)?;
            if !enclosures.is_empty() {
                let stored = |Enclosure { url, media_type, size }| StoredEnclosure { url, media_type, size };
                tx.put_at_until(&ENCLOSURES, &id, &enclosures.into_iter().map(stored).collect(), expires)?;
            } else if known.is_some() {
                tx.delete_at(&ENCLOSURES, &id)?;
            }
        }
        index.push(Indexed { id, date, expires, digest });
    }
    // Only entries that the publisher no longer lists are deleted, because the next fetch would store a listed entry
    // again as a new one.
    for known in before.iter().filter(|known| unlisted.contains_key(known.id.as_str())) {
        if index.len() < ENTRIES_MAX {
            index.push(known.clone());
        } else {
            tx.delete_at(&ENTRIES, &known.id)?;
            tx.delete_at(&ENCLOSURES, &known.id)?;
        }
    }
    index.sort_by(|a, b| (b.date, &a.id).cmp(&(a.date, &b.id)));
    if index == before { Ok(()) } else { tx.put(&INDEX, &index) }
}

pub fn newest(view: &View, req: NewestRequest) -> Result<NewestResponse> {
    view.need(&FEED, NOT_FOUND, "feed not found")?;
    let live = view.get_or_default(&INDEX)?.into_iter().filter(|known| known.expires > view.now());
    Ok(NewestResponse { entries: live.take(req.count as usize).map(|known| (known.date, known.id)).collect() })
}

pub fn read(view: &View, req: ReadRequest) -> Result<FeedResponse> {
    let (index, mut entries) = (view.get_or_default(&INDEX)?, vec![]);
    for id in req.ids {
        if let Some(StoredEntry { feed, link, title, summary, content, date }) = view.get_at(&ENTRIES, &id)? {
            // An undated entry is stored with the time at which it was first seen, so it expires exactly `KEPT` after
            // its date.
            let undated = index.iter().any(|known| known.id == id && known.expires == date.plus(KEPT));
            let files = view.get_at(&ENCLOSURES, &id)?.unwrap_or_default().into_iter();
            let enclosures =
                files.map(|StoredEnclosure { url, media_type, size }| Enclosure { url, media_type, size }).collect();
            entries.push(Entry { id, feed, link, title, summary, content, date, undated, enclosures });
        }
    }
    Ok(FeedResponse { entries })
}

/// Selects the page using only the dates and ids of the feeds' entries, and then reads only the entries on that page.
pub async fn feed(cx: Cx, req: FeedRequest) -> Result<FeedResponse> {
    let (offset, limit) = (req.offset.max(0), if req.limit > 0 { req.limit } else { LIMIT_DEFAULT });
    let is_merged = req.name.is_empty();
    let names = if is_merged { names(&cx, &req.category).await? } else { vec![req.name] };
    let count = offset + limit;
    let mut newest = vec![];
    for names in names.chunks(FAN_OUT) {
        let requests: Vec<_> = names.iter().map(|name| NewestRequest { name: name.clone(), count }).collect();
        for (name, reply) in names.iter().zip(cx.call_all(&requests).await) {
            match reply {
                // The feed was removed after it had been listed.
                Err(error) if is_merged && error.is(&NOT_FOUND) => {}
                Err(error) if error.is(&NOT_FOUND) => return Err(NOT_FOUND.because(error.detail)),
                reply => newest.extend(reply?.entries.into_iter().map(|(date, id)| (Reverse(date), id, name))),
            }
        }
        newest.sort();
        newest.truncate(count as usize);
    }
    let mut ids: BTreeMap<&String, Vec<String>> = BTreeMap::new();
    for (_, id, name) in newest.into_iter().skip(offset as usize) {
        ids.entry(name).or_default().push(id);
    }
    let requests: Vec<_> = ids.into_iter().map(|(name, ids)| ReadRequest { name: name.clone(), ids }).collect();
    let mut entries = vec![];
    for reply in cx.call_all(&requests).await {
        entries.extend(reply?.entries);
    }
    entries.sort_by(|a, b| (b.date, &a.id).cmp(&(a.date, &b.id)));
    Ok(FeedResponse { entries })
}

async fn names(cx: &Cx, category: &str) -> Result<Vec<String>> {
    let (mut names, mut cursor) = (vec![], String::new());
    loop {
        let page = cx.call(ListRequest::default().cursor(cursor)).await?;
        let wanted = page.feeds.into_iter().filter(|feed| category.is_empty() || feed.category == category);
        names.extend(wanted.map(|feed| feed.name));
        cursor = page.cursor;
        if cursor.is_empty() {
            return Ok(names);
        }
    }
}
