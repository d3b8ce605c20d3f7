//! Tests of the errors, ownership, expiry, visit counts, listing and destinations of links.

use sdk::{Reason, Sandbox};
use service_url::*;
use std::time::Duration;
use wire::{Outcome, Rfc3339};

const LONG: &str = "https://example.com/a?b=c#d";

fn links() -> Sandbox {
    Sandbox::new(service())
}

fn create(links: &Sandbox, id: &str) -> sdk::Result<URLPair> {
    create_to(links, id, LONG)
}

fn create_to(links: &Sandbox, id: &str, to: &str) -> sdk::Result<URLPair> {
    let request = CreateRequest { id: id.into(), destination_url: to.into(), ..Default::default() };
    links.call(request).map(|made| made.url)
}

fn resolve(links: &Sandbox, id: &str) -> sdk::Result<String> {
    links.call(ResolveRequest { id: id.into(), ..Default::default() }).map(|found| found.destination_url)
}

fn update(links: &Sandbox, id: &str, to: &str) -> sdk::Result<UpdateResponse> {
    links.call(UpdateRequest { id: id.into(), destination_url: to.into(), ..Default::default() })
}

fn delete(links: &Sandbox, id: &str) {
    links.call(DeleteRequest { id: id.into(), ..Default::default() }).unwrap();
}

/// Returns the id and visit count of each link.
fn list(links: &Sandbox) -> Vec<(String, i64)> {
    let pairs = links.call(ListRequest::default()).unwrap().url_pairs;
    pairs.into_iter().map(|pair| (pair.id, pair.hit_count)).collect()
}

#[track_caller]
fn refused<T: std::fmt::Debug>(what: sdk::Result<T>, id: &str, reason: Reason, detail: &str) {
    let error = what.unwrap_err();
    assert!(error.is(&reason), "{error:?}");
    assert_eq!((error.id.as_str(), error.detail.as_str(), error.outcome), (id, detail, Outcome::Ran));
}

#[test]
fn each_refusal_names_what_is_wrong() {
    let links = links();
    create(&links, "mine").unwrap();
    let bad = |what, why: &str| refused(what, "url.create", BAD_DESTINATION, &format!("destinationURL: {why}"));
    bad(create_to(&links, "x", "javascript:alert(1)"), "must begin with http:// or https://");
    bad(create_to(&links, "x", "data://text"), "must begin with http:// or https://");
    bad(create_to(&links, "x", "https://ann:pw@example.com/"), "must not contain credentials");
    bad(create_to(&links, "x", "http://LOCALHOST:8080/u/mine"), "is a short link itself");
    create_to(&links, "elsewhere", "http://localhost:8080/v1").unwrap();
    refused(create(&links, "mine"), "url.create", ALREADY_EXISTS, "id already exists");
    refused(create(&links, "a/b"), "url.create", BAD_ID, "id: may contain only A–Z, a–z, 0–9, _ and -");
    refused(create(&links, "API"), "url.create", BAD_ID, "id: API is reserved");
    let over = CreateRequest { destination_url: LONG.into(), expires_at: Rfc3339(-1), ..Default::default() };
    refused(links.call(over), "url.create", BAD_EXPIRY, "expiresAt: is in the past");
    refused(resolve(&links, ""), "url.resolve", MISSING_ID, "missing id or short url");
    refused(resolve(&links, "nobodys"), "url.resolve", NOT_FOUND, "not found");
    refused(update(&links, "", LONG), "url.update", MISSING_ID, "missing id or short url");
    refused(update(&links, "nobodys", LONG), "url.update", NOT_FOUND, "not found");
    refused(links.call(DeleteRequest::default()), "url.delete", MISSING_ID, "missing id or short url");
    let error = create_to(&links, "x", "").unwrap_err();
    assert_eq!((error.detail.as_str(), error.outcome), ("missing destination url", Outcome::NotRun));
    assert_eq!(list(&links).len(), 2, "a refused call must create no link");
}

#[test]
fn a_link_is_resolved_from_any_url_that_ends_in_its_id() {
    let links = links();
    create(&links, "mine").unwrap();
    for short in ["mine", "/u/mine", "https://m3o.one/url/mine", "http://localhost:8080/u/mine/?x=/y#z"] {
        let found = links.call(ResolveRequest { short_url: short.into(), ..Default::default() }).unwrap();
        assert_eq!(found.destination_url, LONG, "{short}");
    }
    let both = ResolveRequest { id: "mine".into(), short_url: "https://x.org/u/other".into() };
    assert_eq!(links.call(both).unwrap().destination_url, LONG, "the id must take precedence over the short URL");
}

#[test]
fn ids_are_unique_across_accounts_and_other_accounts_see_only_the_destination() {
    let ann = links();
    let bob = ann.account("bob");
    create(&ann, "mine").unwrap();
    refused(create(&bob, "mine"), "url.create", ALREADY_EXISTS, "id already exists");
    assert_eq!(resolve(&bob, "mine").unwrap(), LONG);
    refused(update(&bob, "mine", "https://evil.example/"), "url.update", NOT_FOUND, "not found");
    delete(&bob, "mine");
    let one = ListRequest { short_url: "mine".into(), ..Default::default() };
    assert_eq!((list(&bob), bob.call(one.clone()).unwrap().url_pairs), (vec![], vec![]));
    assert_eq!(ann.call(one).unwrap().url_pairs.len(), 1);
    assert_eq!((list(&ann), resolve(&ann, "mine").unwrap()), (vec![("mine".into(), 1)], LONG.into()));
    delete(&ann, "mine");
    assert_eq!((list(&ann), ann.row_count()), (vec![], 0), "a deleted link must leave no rows");
    create(&bob, "mine").unwrap();
}

#[test]
fn generated_ids_are_short_and_unique() {
    let links = links();
    let mut all = std::collections::BTreeSet::new();
    for _ in 0..100 {
        let made = links.call(ShortenRequest { destination_url: LONG.into() }).unwrap().short_url;
        let id = made.strip_prefix("http://localhost:8080/u/").unwrap().to_string();
        assert_eq!(id.len(), 9, "{id}");
        assert_eq!(resolve(&links, &id).unwrap(), LONG);
        all.insert(id);
    }
    assert_eq!(all.len(), 100);
}

#[test]
fn a_link_expires_on_time_and_its_id_can_be_reused() {
    let links = links();
    let soon = CreateRequest {
        id: "soon".into(),
        destination_url: LONG.into(),
        expires_at: Rfc3339(60_000_000_000),
        ..Default::default()
    };
    links.call(soon).unwrap();
    update(&links, "soon", "https://example.com/").unwrap();
    links.advance(Duration::from_secs(59));
    assert_eq!(resolve(&links, "soon").unwrap(), "https://example.com/");
    links.advance(Duration::from_secs(1));
    refused(resolve(&links, "soon"), "url.resolve", NOT_FOUND, "not found");
    assert_eq!(list(&links), []);
    links.sweep().unwrap();
    assert_eq!(links.row_count(), 0);
    create(&links, "soon").unwrap();
}

#[test]
fn a_link_stops_resolving_after_max_hits_visits() {
    let links = links();
    let twice = CreateRequest { id: "twice".into(), destination_url: LONG.into(), max_hits: 2, ..Default::default() };
    links.call(twice).unwrap();
    resolve(&links, "twice").unwrap();
    resolve(&links, "twice").unwrap();
    let detail = "not found: the link has reached its maximum number of visits";
    refused(resolve(&links, "twice"), "url.resolve", NOT_FOUND, detail);
    assert_eq!(list(&links), [("twice".to_string(), 2)], "the link's owner must still see it");
}

#[test]
fn links_are_listed_newest_first_in_pages() {
    let links = links();
    for n in 0..5 {
        create(&links, &format!("link-{n}")).unwrap();
        links.advance(Duration::from_nanos(1));
    }
    let (mut seen, mut cursor) = (vec![], String::new());
    loop {
        let page = links.call(ListRequest { limit: 2, cursor, ..Default::default() }).unwrap();
        assert!(page.url_pairs.len() <= 2);
        seen.extend(page.url_pairs.into_iter().map(|pair| pair.id));
        cursor = page.cursor;
        if cursor.is_empty() {
            break;
        }
    }
    assert_eq!(seen, ["link-4", "link-3", "link-2", "link-1", "link-0"]);
}

#[test]
fn a_unicode_destination_is_stored_and_redirected_to_in_ascii() {
    let links = links();
    let short_url = create(&links, "changed").unwrap().short_url;
    for (given, stored) in [
        ("https://wiki.example.org/wiki/Zürich#Brücken", "https://wiki.example.org/wiki/Z%C3%BCrich#Br%C3%BCcken"),
        ("https://Bücher.example/?q=東京", "https://xn--bcher-kva.example/?q=%E6%9D%B1%E4%BA%AC"),
        ("http://faß.example:81/a%20b c", "http://xn--fa-hia.example:81/a%20b%20c"),
        (" https://example.com/?q=\"a\\b`\"\n", "https://example.com/?q=%22a%5Cb%60%22"),
        ("HTTPS://Example.com:443/a/../b?c='d'", "HTTPS://Example.com:443/a/../b?c='d'"),
    ] {
        let made = create_to(&links, "", given).unwrap();
        update(&links, "changed", given).unwrap();
        assert_eq!(made.destination_url, stored);
        assert_eq!([&made.short_url, &short_url].map(|url| links.public_get(url).unwrap().location), [stored; 2]);
    }
}

#[test]
fn ascii_conversion_never_admits_an_unsafe_destination() {
    let (links, padding) = (links(), "0".repeat(3000));
    for given in [
        "javascript:alert('é')//http://example.com",
        "java\nscript://example.com/é",
        "https://example.com/é\r\nSet-Cookie: a=b",
        &format!("https://example.com/{padding}\r\nSet-Cookie: a=b"),
        &format!("https://example.com:{padding}1@other.example/"),
        "https://example.com\\@other.example/",
        "https://änn:pw@example.com/",
        "https://exa mple.com/",
        "http://ｌocalhost:8080/u/é",
        &format!("https://example.com/{}", "é".repeat(6000)),
    ] {
        assert!(create_to(&links, "x", given).unwrap_err().is(&BAD_DESTINATION), "{given:.60}");
    }
    assert_eq!(links.row_count(), 0);
}

fn address_of(bytes: usize) -> String {
    format!("{LONG}{}", "e".repeat(bytes - LONG.len()))
}

#[test]
fn long_destinations_are_kept_whole() {
    let links = links();
    for bytes in [2049, 8000, DESTINATION_BYTES_MAX] {
        let id = create_to(&links, "", &address_of(bytes)).unwrap().id;
        assert_eq!(resolve(&links, &id).unwrap(), address_of(bytes));
    }
    assert_eq!(create_to(&links, "", &address_of(DESTINATION_BYTES_MAX + 1)).unwrap_err().code, 400);
}

#[test]
fn a_page_of_long_destinations_ends_early_and_skips_nothing() {
    let links = links();
    for n in 0..130 {
        let destination = address_of(DESTINATION_BYTES_MAX);
        links.call(MakeRequest { id: n.to_string(), destination, ..Default::default() }).unwrap();
    }
    let first = links.call(ListRequest { limit: 1000, ..Default::default() }).unwrap();
    let rest = links.call(ListRequest { limit: 1000, cursor: first.cursor, ..Default::default() }).unwrap();
    assert_eq!((first.url_pairs.len(), rest.url_pairs.len(), &*rest.cursor), (128, 2, ""));
}

#[test]
fn a_lost_list_is_rebuilt_from_the_links_of_its_account() {
    let links = links();
    create(&links, "mine").unwrap();
    create(&links.account("other"), "theirs").unwrap();
    links.lose_entity("links").unwrap();
    assert_eq!(list(&links), []);
    links.reconcile().unwrap();
    assert_eq!(list(&links), [("mine".to_string(), 0)]);
}
