use sdk::fetch::{FORBIDDEN_ADDRESS, Fetched};
use sdk::{Result, Sandbox};
use service_rss::internals::{CountRequest, ENCLOSURES, INDEX, StoreRequest};
use service_rss::*;
use std::time::Duration;

const MINUTE: Duration = Duration::from_secs(60);
const DAY: Duration = Duration::from_secs(86_400);

fn serve(sandbox: &Sandbox, status: u16, headers: &[(&str, &str)], items: &str) {
    let headers: Vec<_> = headers.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect();
    let body = format!("<rss><channel><title>Blog</title>{items}</channel></rss>").into_bytes();
    sandbox.answer_fetches(move |fetch| {
        Ok(Fetched { status, headers: headers.clone(), body: body.clone(), url: fetch.url.clone() })
    });
}

/// Returns an item whose date is `minute` minutes into 2024.
fn item(id: &str, title: &str, minute: u32) -> String {
    let date = format!("2024-01-01T{:02}:{:02}:00Z", minute / 60, minute % 60);
    format!("<item><guid>{id}</guid><title>{title}</title><pubDate>{date}</pubDate></item>")
}

fn add(sandbox: &Sandbox, name: &str) -> Result<AddResponse> {
    sandbox.call(AddRequest::default().name(name.into()).url(format!("https://a.test/{name}")).category(name.into()))
}

fn following(items: &str) -> Sandbox {
    let sandbox = Sandbox::new(service());
    serve(&sandbox, 200, &[], items);
    add(&sandbox, "a").unwrap();
    sandbox
}

fn titles(sandbox: &Sandbox, request: FeedRequest) -> String {
    sandbox.call(request).unwrap().entries.into_iter().map(|entry| entry.title).collect::<Vec<_>>().join(" ")
}

fn state(sandbox: &Sandbox) -> Feed {
    sandbox.call(ListRequest::default()).unwrap().feeds.remove(0)
}

fn wait(sandbox: &Sandbox) -> Duration {
    sandbox.cx().node_context().now().until(state(sandbox).next_fetch)
}

/// Runs the next fetch, and returns the whole minutes until the one after it.
fn refetch(sandbox: &Sandbox) -> u64 {
    sandbox.advance(wait(sandbox));
    wait(sandbox).as_secs() / 60
}

#[test]
fn the_documented_examples_pass() {
    let sandbox = Sandbox::new(service());
    sandbox.replay(include_str!("../fixtures/examples.json"));
    sandbox.run_examples();
}

#[test]
fn bad_requests_name_their_cause_and_store_nothing() {
    let sandbox = Sandbox::new(service());
    let request = |name: &str, url: &str| AddRequest::default().name(name.into()).url(url.into());
    assert!(sandbox.call(request("", "https://a.test")).unwrap_err().is(&MISSING_NAME));
    for url in ["", " ", "a.test/feed", "file:///feed.xml", "https://user:secret@a.test/é"] {
        assert!(sandbox.call(request("a", url)).unwrap_err().is(&INVALID_URL), "{url}");
    }
    assert!(sandbox.call(FeedRequest::default().name("a".into())).unwrap_err().is(&NOT_FOUND));
    assert_eq!(sandbox.row_count(), 0);
    sandbox.call(request("a", " https://bücher.test/my feed\r\n")).unwrap();
    assert_eq!(state(&sandbox).url, "https://xn--bcher-kva.test/my%20feed");
    assert_eq!(state(&sandbox).id, "12638187200555641996");
}

#[test]
fn feeds_are_merged_by_date_and_paged_within_one_account() {
    let sandbox = following(&[item("1", "a1", 1), item("3", "a3", 3)].concat());
    serve(&sandbox, 200, &[], &[item("4", "b4", 4), item("2", "b2", 2)].concat());
    add(&sandbox, "b").unwrap();
    let all = FeedRequest::default;
    assert_eq!(titles(&sandbox, all()), "b4 a3 b2 a1");
    assert_eq!(titles(&sandbox, all().offset(1).limit(2)), "a3 b2");
    assert_eq!(titles(&sandbox, all().name("a".into()).offset(1)), "a1");
    assert_eq!(titles(&sandbox, all().category("b".into())), "b4 b2");
    assert_eq!(titles(&sandbox.account("other"), all()), "");
}

#[test]
fn a_later_fetch_updates_entries_and_keeps_unlisted_ones_and_first_seen_dates() {
    let undated = "<item><title>undated</title></item>";
    let sandbox = following(&[item("1", "old", 1), item("2", "typo", 2), undated.into()].concat());
    serve(&sandbox, 200, &[], &[item("2", "fixed", 2), item("3", "new", 3), undated.into()].concat());
    assert_eq!(refetch(&sandbox), 15);
    assert_eq!(titles(&sandbox, FeedRequest::default()), "new fixed old undated");
    assert_eq!(sandbox.call(FeedRequest::default()).unwrap().entries[3].date.0, 0);
    assert_eq!(sandbox.fetches().len(), 2);
}

#[test]
fn cache_validators_are_sent_back_and_the_publisher_can_lengthen_the_fetch_interval() {
    let sandbox = following("");
    serve(&sandbox, 200, &[("etag", "\"1\""), ("last-modified", "é")], &(item("1", "a", 1) + "<ttl>60</ttl>"));
    assert_eq!(refetch(&sandbox), 60);
    serve(&sandbox, 304, &[("cache-control", "public, Max-Age=7200")], "");
    assert_eq!(refetch(&sandbox), 120);
    assert_eq!(sandbox.fetches()[2].headers[1..], [("if-none-match".to_string(), "\"1\"".to_string())]);
    assert_eq!((titles(&sandbox, FeedRequest::default()).as_str(), state(&sandbox).title.as_str()), ("a", "Blog"));
}

#[test]
fn failures_are_reported_and_back_off_until_a_success() {
    let sandbox = following(&item("1", "a", 1));
    serve(&sandbox, 429, &[("retry-after", "3600")], "");
    assert_eq!((refetch(&sandbox), state(&sandbox).last_error.as_str()), (60, "the server answered with status 429"));
    sandbox.answer_fetches(|_| Err(FORBIDDEN_ADDRESS.refuse("not public")));
    assert_eq!([(); 10].map(|()| refetch(&sandbox)), [10, 20, 40, 80, 160, 320, 640, 1280, 1440, 1440]);
    assert_eq!(state(&sandbox).last_error, "not public");
    assert_eq!(titles(&sandbox, FeedRequest::default()), "a");
    serve(&sandbox, 200, &[], "");
    assert_eq!((refetch(&sandbox), state(&sandbox).last_error.as_str()), (15, ""));
}

#[test]
fn old_entries_are_dropped_and_do_not_come_back() {
    let items =
        |range: std::ops::Range<u32>| range.map(|n| item(&n.to_string(), &n.to_string(), n)).collect::<String>();
    let sandbox = following(&items(0..501));
    let oldest = || titles(&sandbox, FeedRequest::default().offset(499));
    assert_eq!(oldest(), "1");
    let rows = sandbox.row_count();
    serve(&sandbox, 200, &[], &items(500..503));
    refetch(&sandbox);
    assert_eq!((oldest().as_str(), sandbox.row_count()), ("3", rows));
    sandbox.advance(90 * DAY);
    serve(&sandbox, 200, &[], &items(500..504));
    refetch(&sandbox);
    assert_eq!(titles(&sandbox, FeedRequest::default()), "503");
}

#[test]
fn a_long_entry_is_cut_to_fit_its_row() {
    let long = "<b>é".repeat(100) + &"x".repeat(70_000);
    let html = format!("<description><![CDATA[{long}]]></description><content><![CDATA[{long}]]></content>");
    let sandbox = following(&format!("<item><title>{}</title>{html}</item>", "é".repeat(600)));
    let entry = sandbox.call(FeedRequest::default()).unwrap().entries.remove(0);
    assert!(entry.title.len() == 1024 && entry.content.len() > 40_000 && entry.content.ends_with("</b>"));
}

#[test]
fn the_result_of_a_replaced_fetch_is_ignored_and_remove_leaves_nothing() {
    let sandbox = following(&item("1", "a", 1));
    let before = state(&sandbox);
    sandbox.call(StoreRequest::default().name("a".into()).run(1).max_age(9999).document(None)).unwrap();
    assert_eq!(state(&sandbox), before);
    for _ in 0..2 {
        sandbox.call(RemoveRequest::default().name("a".into())).unwrap();
    }
    sandbox.advance(91 * DAY + MINUTE);
    sandbox.sweep().unwrap();
    assert_eq!((sandbox.row_count(), sandbox.fetches().len()), (0, 1));
}

#[test]
fn an_account_has_a_limited_number_of_feeds() {
    let sandbox = following("");
    for n in 1..FEEDS_MAX {
        sandbox.call(CountRequest::default().name(n.to_string())).unwrap();
    }
    add(&sandbox, "a").unwrap();
    assert!(add(&sandbox, "b").unwrap_err().is(&TOO_MANY_FEEDS));
    assert_eq!(sandbox.call(ListRequest::default()).unwrap().feeds.len(), 1);
    sandbox.call(RemoveRequest::default().name("a".into())).unwrap();
    add(&sandbox, "b").unwrap();
}

#[test]
fn an_entry_without_a_readable_date_is_marked_undated_and_keeps_its_first_seen_time() {
    let unreadable = |title| format!("<item><guid>u</guid><title>{title}</title><pubDate>03/04/2025</pubDate></item>");
    let sandbox = following(&item("1", "dated", 1));
    serve(&sandbox, 200, &[], &unreadable("first"));
    refetch(&sandbox);
    let first_seen = state(&sandbox).last_fetched.unwrap();
    serve(&sandbox, 200, &[], &unreadable("edited"));
    refetch(&sandbox);
    let [dated, undated] = &sandbox.call(FeedRequest::default()).unwrap().entries[..] else {
        panic!("expected exactly two entries")
    };
    assert_eq!(
        (dated.undated, undated.undated, undated.date, undated.title.as_str()),
        (false, true, first_seen, "edited")
    );
}

#[test]
fn items_that_share_an_id_are_each_stored_once_as_they_come_and_go() {
    let sandbox = following(&item("same", "a", 1));
    let (a, b, c) = (item("same", "a", 1), item("same", "b", 2), item("same", "c", 3));
    for (items, stored) in [(b.clone() + &a, "b a"), (c.clone() + &b, "c b a"), (c, "c b a")] {
        serve(&sandbox, 200, &[], &items);
        refetch(&sandbox);
        assert_eq!(titles(&sandbox, FeedRequest::default()), stored);
    }
}

#[test]
fn enclosures_are_added_to_entries_of_format_4_and_updated_with_their_entry() {
    let episode = r#"<item><guid>1</guid><enclosure url="/1.mp3" type="audio/mpeg" length="12"/></item>"#;
    let sandbox = Sandbox::new(service());
    serve(&sandbox, 200, &[], episode);
    add(&sandbox, "a").unwrap();
    let to_format_4 = |tx: &mut sdk::Tx| {
        let mut index = sdk::Read::get_or_default(tx, &INDEX)?;
        index[0].digest ^= 1;
        tx.delete_table(&ENCLOSURES);
        tx.put(&INDEX, &index)
    };
    sandbox.change("a", to_format_4).unwrap();
    let files = || sandbox.call(FeedRequest::default()).unwrap().entries.remove(0).enclosures;
    assert_eq!(files(), []);
    refetch(&sandbox);
    assert_eq!(
        files(),
        [Enclosure::default().url("https://a.test/1.mp3".into()).media_type("audio/mpeg".into()).size(12)]
    );
    serve(&sandbox, 200, &[], "<item><guid>1</guid></item>");
    refetch(&sandbox);
    assert_eq!(files(), []);
}
