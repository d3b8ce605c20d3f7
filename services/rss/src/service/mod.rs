//! The definition of the `rss` service: its rows, endpoints, errors and examples.

mod crawl;
mod entries;
mod feeds;
pub(crate) mod rows;
mod schedule;

use crate::api::*;
use sdk::Service;
use wire::Rfc3339;

/// Returns the `rss` service.
pub fn service() -> Service {
    let (name, url) = (|| "blog".to_string(), || "https://example.com/feed.xml".to_string());
    let entry = Entry {
        id: "f97c5d29941bfb1b2fdab0874906ab82".into(),
        feed: url(),
        link: "https://example.com/hello".into(),
        title: "Hello".into(),
        summary: "<p>The first post.</p>".into(),
        content: String::new(),
        date: Rfc3339(1_704_067_200_000_000_000),
        ..Entry::default()
    };
    Service::new("rss", "Follow feeds and read their entries")
        .category("web")
        .display_name("RSS")
        .row(&rows::FEED)
        .row(&rows::INDEX)
        .table(&rows::ENTRIES)
        .table(&rows::ENCLOSURES)
        .table(&rows::COUNTED)
        .row(&rows::COUNT)
        .command(feeds::add)
        .command(feeds::remove)
        .handler(entries::feed)
        .gather(feeds::list())
        .command(feeds::count)
        .command(feeds::uncount)
        .command(feeds::undo_add)
        .command(schedule::due)
        .job(crawl::crawl)
        .command(schedule::store)
        .command(schedule::failed)
        .query(entries::newest)
        .query(entries::read)
        .refuses::<AddRequest>(&[MISSING_NAME, INVALID_URL, TOO_MANY_FEEDS])
        .refuses::<RemoveRequest>(&[MISSING_NAME])
        .refuses::<FeedRequest>(&[NOT_FOUND])
        .example("List the feeds", ListRequest::default(), ListResponse::default())
        .example("Follow a feed", AddRequest { name: name(), url: url(), category: "news".into() }, AddResponse {})
        .example("Read a feed", FeedRequest::default().name(name()), FeedResponse { entries: vec![entry] })
        .example("Stop following a feed", RemoveRequest { name: name() }, RemoveResponse {})
}
