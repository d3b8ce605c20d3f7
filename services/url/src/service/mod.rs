//! The definition of the `url` service: its rows, endpoints, errors and examples.

mod commands;
mod destination;
mod handlers;
mod pauses;

use crate::api::*;
use commands::{LINK, MINE, change, delete, draw, look, make, mine, note, visit};
use handlers::{create, follow, list, resolve, shorten, update};
use sdk::Service;
use sdk::public::Route;
use wire::Rfc3339;

/// Returns the definition of the `url` service.
pub fn service() -> Service {
    let (id, short_url) = ("my-site".to_string(), "http://localhost:8080/u/my-site".to_string());
    let long = "https://mysite.com/this-is-a-rather-long-web-address".to_string();
    let pair = |destination: &str, hit_count| URLPair {
        id: id.clone(),
        destination_url: destination.into(),
        short_url: short_url.clone(),
        created: Rfc3339(0),
        hit_count,
    };
    Service::new("url", "Short links that count their visits")
        .category("web")
        .display_name("URL")
        .hints(HINTS)
        .row(&LINK)
        .owned(&LINK, |link| &mut link.owner)
        .table(&MINE)
        .reconcile(LINK.name(), commands::list_again)
        .row(&pauses::PAUSED)
        .handler(create)
        .handler(shorten)
        .handler(resolve)
        .handler(update)
        .command(delete)
        .handler(list)
        .command(make)
        .command(visit)
        .command(change)
        .query(look)
        .command(draw)
        .command(note)
        .query(mine)
        .handler(follow)
        .command(pauses::pause)
        .query(pauses::list)
        .query(pauses::check_owner)
        .route(&Route::shared("u"), |visit| Ok(FollowRequest { id: id_of("", &visit.path), is_head: visit.is_head }))
        .refuses::<CreateRequest>(&[BAD_ID, BAD_DESTINATION, BAD_EXPIRY, ALREADY_EXISTS])
        .refuses::<ShortenRequest>(&[BAD_DESTINATION])
        .refuses::<ResolveRequest>(&[MISSING_ID, NOT_FOUND])
        .refuses::<UpdateRequest>(&[MISSING_ID, BAD_DESTINATION, NOT_FOUND])
        .refuses::<DeleteRequest>(&[MISSING_ID])
        .refuses::<ListRequest>(&[MISSING_ID])
        .example(
            "Create a link with a chosen id",
            CreateRequest { id: id.clone(), destination_url: long.clone(), ..Default::default() },
            CreateResponse { url: pair(&long, 0) },
        )
        .example(
            "Resolve a link",
            ResolveRequest { short_url: short_url.clone(), ..Default::default() },
            ResolveResponse { destination_url: long },
        )
        .example(
            "Change a link's destination",
            UpdateRequest {
                short_url: short_url.clone(),
                destination_url: "https://example.com/new".into(),
                ..Default::default()
            },
            UpdateResponse {},
        )
        .example(
            "List your links",
            ListRequest::default(),
            ListResponse { url_pairs: vec![pair("https://example.com/new", 1)], cursor: String::new() },
        )
        .example("Delete a link", DeleteRequest { id, ..Default::default() }, DeleteResponse {})
        .example(
            "Shorten an address",
            ShortenRequest { destination_url: "https://example.com/a/long/way?to=go".into() },
            ShortenResponse { short_url: "http://localhost:8080/u/nB4CwG4Wa".into() },
        )
}
