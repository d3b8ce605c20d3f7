use sdk::Sandbox;
use sdk::fetch::Fetched;
use serde_json::{Value, json};
use service_gifs::*;

fn answering(body: Value) -> Sandbox {
    let sandbox = Sandbox::new(service());
    sandbox.answer_fetches(move |_| Ok(Fetched { status: 200, body: body.to_string().into(), ..Fetched::default() }));
    sandbox
}

fn query(text: &str) -> SearchRequest {
    SearchRequest::default().query(text.into())
}

#[test]
fn the_documented_examples_pass() {
    let sandbox = Sandbox::new(service());
    sandbox.replay(include_str!("../fixtures/examples.json"));
    sandbox.run_examples();
}

#[test]
fn a_validation_error_names_the_invalid_field() {
    let sandbox = answering(json!({}));
    for (request, field) in [
        (query(" "), "query"),
        (query("*"), "query"),
        (query(&"é".repeat(51)), "query"),
        (query("a").limit(51), "limit"),
        (query("a").offset(5000), "offset"),
        (query("a").rating("x".into()), "rating"),
        (query("a").lang("eng".into()), "lang"),
    ] {
        let error = sandbox.call(request).unwrap_err();
        assert!(error.code == 400 && error.detail.contains(field), "{error}");
    }
    assert!(sandbox.fetches().is_empty());
}

#[test]
fn wikimedia_commons_is_searched_for_gifs_and_other_files_are_left_out() {
    let file = |id: u32, mime: &str| json!({"pageid": id, "title": "File:A.gif", "imageinfo": [{"mime": mime, "url": "u", "size": 3_000_000}]});
    let pages = [file(1, "image/png"), file(2, "image/gif")];
    let sandbox = answering(json!({"query": {"searchinfo": {"totalhits": 9}, "pages": pages}}));
    let reply = sandbox.call(query("cat -filemime:image/gif").offset(-1)).unwrap();
    assert_eq!(reply.pagination, Pagination::default().offset(0).total_count(9).count(1));
    assert_eq!([&reply.data[0].images.downsized.url, &reply.data[0].images.downsized_medium.url], ["", "u"]);
    assert!(sandbox.fetches()[0].url.contains("=cat%20filemime%20image%2Fgif%20filemime%3Aimage%2Fgif&gsrlimit=25"));
}

#[test]
fn giphy_is_used_once_it_has_a_key() {
    let original = json!({"height": "200", "width": 320, "size": "n/a", "mp4": "m", "mp4_size": "7", "webp": "w"});
    let item = json!({"id": "1", "bitly_url": "b", "title": null, "images": {"original": original}});
    let sandbox = answering(json!({"data": [item], "pagination": {"total_count": 250}}));
    sandbox.configure("gifs.api_key", "key");
    let reply = sandbox.call(query("a&b").rating(" PG-13".into())).unwrap();
    let want = ImageFormat::default().height(200).width(320).mp4_url("m".into()).mp4_size(7).webp_url("w".into());
    assert_eq!(reply.data[0].images, ImageFormats::default().original(want));
    assert_eq!((reply.data[0].short_url.as_str(), reply.pagination.total_count), ("b", 250));
    assert!(sandbox.fetches()[0].url.ends_with("search?q=a%26b&limit=25&offset=0&rating=pg-13&lang=en&api_key=key"));
    sandbox.call(query("a").lang("zh-tw".into())).unwrap();
    assert!(sandbox.fetches().last().unwrap().url.contains("&lang=zh-TW&"));
    sandbox.configure("gifs.provider", "commons");
    assert_eq!(sandbox.call(query("a")).unwrap_err().code, 502, "the wiki provider must reject Giphy's reply");
}
