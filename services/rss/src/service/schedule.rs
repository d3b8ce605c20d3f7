//! Decides when a feed is fetched. A feed always has either a job in progress or a timer for its next one.

use super::entries;
use super::rows::{FEED, StoredFeed};
use crate::api::internal::*;
use sdk::Retry;
use sdk::prelude::*;
use service_support_web::truncate;
use std::time::Duration;

const TIMER: &str = "due";
const JOB: &str = "crawl";
/// The time between fetches. A publisher or a failure can lengthen it up to [`INTERVAL_MAX`].
const INTERVAL: Duration = Duration::from_secs(15 * 60);
const INTERVAL_MAX: Duration = Duration::from_secs(86_400);
/// The wait after the first failure. It doubles with each further one.
const BACKOFF: Duration = Duration::from_secs(5 * 60);

/// Stores `feed` and starts to fetch it, in place of any fetch that is in progress or scheduled.
pub fn start(tx: &mut Tx, feed: StoredFeed) -> Result<()> {
    let (name, run) = (tx.key().to_string(), tx.random() as i64);
    let StoredFeed { url, etag, last_modified, .. } = feed.clone();
    tx.put(&FEED, &StoredFeed { run: Some(run), next_fetch: tx.now(), ..feed })?;
    tx.cancel_timer(TIMER)?;
    let request = CrawlRequest { name: name.clone(), run, url, etag, last_modified };
    tx.start(JOB, request, Retry::never())?.if_failed(FailedRequest { name, run, ..FailedRequest::default() })
}

pub fn stop(tx: &mut Tx) -> Result<()> {
    tx.cancel_timer(TIMER)?;
    tx.cancel_job(JOB)
}

pub fn due(tx: &mut Tx, _: DueRequest) -> Result<Nothing> {
    if let Some(feed) = tx.get(&FEED)? {
        start(tx, feed)?;
    }
    Ok(Nothing {})
}

pub fn store(tx: &mut Tx, req: StoreRequest) -> Result<Nothing> {
    let Some(mut feed) = finishing(tx, req.run)? else { return Ok(Nothing {}) };
    if let Some(Parsed { title, site, etag, last_modified, ttl, items }) = req.document {
        entries::merge(tx, &feed.url, items)?;
        feed = StoredFeed { title, site, etag, last_modified, ttl_seconds: ttl, ..feed };
    }
    let wait = INTERVAL.max(seconds(req.max_age.max(feed.ttl_seconds)));
    finish(tx, StoredFeed { failures: 0, last_fetched: Some(tx.now()), last_error: String::new(), ..feed }, wait)
}

pub fn failed(tx: &mut Tx, req: FailedRequest) -> Result<Nothing> {
    let Some(feed) = finishing(tx, req.run)? else { return Ok(Nothing {}) };
    let (failures, last_error) = (feed.failures.saturating_add(1), truncate(req.why, 512));
    let wait = sdk::Backoff::new(BACKOFF, 2, Duration::MAX).after(failures).max(seconds(req.retry_after));
    finish(tx, StoredFeed { failures, last_error, ..feed }, wait)
}

/// Returns the feed if `run` is the number of the fetch that is currently in progress.
fn finishing(tx: &mut Tx, run: i64) -> Result<Option<StoredFeed>> {
    // The reply that is stored for retries can expire early, because a repeated result is ignored anyway: its `run` no
    // longer matches.
    tx.keep_reply_until(tx.now().plus(BACKOFF));
    Ok(tx.get(&FEED)?.filter(|feed| feed.run == Some(run)))
}

fn finish(tx: &mut Tx, feed: StoredFeed, wait: Duration) -> Result<Nothing> {
    // The jitter spreads out the fetches of feeds that were added together.
    let jitter = Duration::from_secs(tx.random() % 60);
    let next_fetch = tx.now().plus(wait.min(INTERVAL_MAX) + jitter);
    tx.put(&FEED, &StoredFeed { run: None, next_fetch, ..feed })?;
    tx.set_timer(TIMER, next_fetch, DueRequest { name: tx.key().into() })?;
    Ok(Nothing {})
}

fn seconds(seconds: i64) -> Duration {
    Duration::from_secs(seconds.try_into().unwrap_or(0))
}
