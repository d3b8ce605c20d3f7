use super::*;

fn read(body: impl Into<Vec<u8>>, content_type: &str) -> Result<Document, String> {
    let headers = vec![("content-type".into(), content_type.into())];
    parse(&Fetched { status: 200, headers, body: body.into(), url: "https://a.test/blog/feed".into() }, 3)
}

fn rss(items: &str) -> Vec<Item> {
    read(format!("<rss><channel>{items}</channel></rss>"), "").unwrap().items
}

#[test]
fn every_format_gives_the_same_item() {
    let documents = [
        r#"<rss version="2.0" xmlns:a="http://www.w3.org/2005/Atom"><channel><title>Blog</title><link>/</link>
           <a:link rel="self" href="feed"/><image><title>Logo</title></image><item><guid>one</guid><link>1</link>
           <title>Fish &amp; chips</title><description><![CDATA[<a href="2">x</a>]]></description>
           <author>José（j@a.test）</author><pubDate>Tue, 02 Jan 2024 04:04:05 +0100</pubDate></item></channel></rss>"#,
        r#"<r:RDF xmlns:r="r" xmlns="http://my.netscape.com/rdf/simple/0.9/" xmlns:d="http://purl.org/dc/elements/1.1/">
           <channel><title>Blog</title><link>/</link></channel><item><guid>one</guid><link>1</link>
           <title>Fish & chips</title><d:title>Other</d:title><description><a href="2">x</a></description>
           <d:date>2024-01-02T03:04:05Z</d:date></item></r:RDF>"#,
        r#"<feed xmlns="http://www.w3.org/2005/Atom" xml:base="/"><title>Blog</title><link href="."/>
           <entry xml:base="blog/"><id>one</id><link rel="edit" href="e"/><link href="1"/><content/>
           <title type="html">Fish &amp;amp; &lt;b>chips&lt;/b></title><updated>2024-01-02T03:04:05Z</updated>
           <summary type="html">&lt;a href="2">x&lt;/a></summary></entry></feed>"#,
        r#"<feed version="0.3" xmlns="http://purl.org/atom/ns#"><title>Blog</title><link href="/"/><entry><id>one</id>
           <link rel="alternate" href="1"/><title mode="base64">RmlzaCAmIGNoaXBz</title><issued>2024-01-02T03:04:05Z</issued>
           <summary type="text/html" mode="escaped">&lt;a href="2">x&lt;/a></summary></entry></feed>"#,
        r#"{"version": "https://jsonfeed.org/version/1.1", "title": "Blog", "home_page_url": "/", "items": [{"id": "one",
           "url": "1", "title": "Fish & chips", "content_html": "<a href=2>x</a>", "date_published": "2024-01-02T03:04:05Z"}]}"#,
    ];
    for source in documents {
        let Document { title, site, items, .. } = read(source, "").unwrap();
        assert_eq!((title.as_str(), site.as_str(), items.len()), ("Blog", "https://a.test/", 1), "{source}");
        let Item { id, link, title, summary, content, date, .. } = &items[0];
        assert_eq!([id, link, title], ["f97c5d29941bfb1b2fdab0874906ab82", "https://a.test/blog/1", "Fish & chips"]);
        assert_eq!(format!("{summary}{content}"), r#"<a href="https://a.test/blog/2">x</a>"#, "{source}");
        assert_eq!(date.unwrap().to_string(), "2024-01-02T03:04:05Z");
    }
}

#[test]
fn the_encoding_comes_from_the_mark_or_the_declaration_or_is_guessed() {
    let title = "Новости дня и погода на завтра";
    let plain = format!("<rss><title>{title}</title></rss>");
    let xml = |label: &str| format!("<?xml version='1.0' encoding='{label}'?>\r\n{plain}");
    let legacy = |text: &str| charset::Encoding::for_label(b"cp1251").unwrap().encode(text).0.into_owned();
    for (body, content_type) in [
        (format!("\u{feff}\r\n {}", xml("iso-8859-1")).into_bytes(), "text/xml; charset=iso-8859-1"),
        (plain.clone().into_bytes(), "text/xml; charset=iso-8859-1"),
        (xml("utf-16").into_bytes(), ""),
        (format!("\u{feff}{}", xml("utf-16")).encode_utf16().flat_map(u16::to_le_bytes).collect(), ""),
        (legacy(&xml("Windows-1251")), "text/xml; charset=utf-8"),
        (legacy(&plain), ""),
    ] {
        assert_eq!(read(body, content_type).unwrap().title, title, "{content_type}");
    }
}

#[test]
fn plain_text_is_not_treated_as_markup_and_script_links_are_dropped() {
    assert_eq!(rss("<item><title>Vec&lt;T>&nbsp;&amp;#8217;</title></item>")[0].title, "Vec<T> ’");
    let atom = "<feed><entry><title>&lt;b>a&lt;/b></title><content>&lt;script></content></entry></feed>";
    let item = &read(atom, "").unwrap().items[0];
    assert_eq!([&item.title, &item.content], ["<b>a</b>", "&lt;script&gt;"]);
    assert_eq!(rss("<item><link>javascript:x()</link></item>")[0].link, "");
}

#[test]
fn items_have_stable_ids_and_the_newest_are_kept_in_their_order() {
    let items = rss("<item><link>1</link></item><item><link>1</link></item><item><title>t</title></item>");
    assert_eq!(
        items.into_iter().map(|item| item.id).collect::<Vec<_>>(),
        [hex_id("https://a.test/blog/1"), hex_id("t")]
    );
    let dated = [2, 1, 4, 3].map(|day| format!("<item><title>{day}</title><pubDate>2024-01-0{day}</pubDate></item>"));
    assert_eq!(rss(&dated.concat()).into_iter().map(|item| item.title).collect::<String>(), "243");
}

#[test]
fn an_items_image_is_its_thumbnail_and_not_its_audio_enclosure() {
    let items = rss(r#"<item><enclosure url="a.mp3" type="audio/mpeg"/><media:thumbnail url="a.jpg"/></item>"#);
    assert_eq!(items[0].image, "https://a.test/blog/a.jpg");
}

#[test]
fn other_documents_are_refused_with_the_cause() {
    for (body, cause) in [
        ("", "not a feed"),
        ("<!doctype html><html>", "a web page"),
        ("<opml/>", "not an RSS, Atom or JSON feed"),
        ("<rss><channel><item><title>a</title>", "ends before"),
        ("<rss><channel><item><title>a", "not valid XML"),
        ("{}", "not a valid feed"),
    ] {
        assert!(read(body, "").unwrap_err().contains(cause), "{body}");
    }
}

#[test]
fn dates_are_read_as_publishers_write_them() {
    let times = "2025-03-04T10:15:00|2025-03-04 10:15|2025-03-04t11:15:00.000+01|2025-03-04 05:15:00 -0500 EST|\
        2025/3/4 10:15:00 UTC|20250304T101500Z|20250304111500+0100|1741083300|1741083300000|2025年3月4日 下午7:15 JST|\
        Tue, 04 Mar 2025 11:15:00 CET|Wed,4 March 25 10:15 UT|Tue, 04 Mar 2025 15:45:00 +05:30|04-Mar-2025 02:15:00 PST|\
        Tue Mar  4 10:15:00 2025|Tue Mar 04 21:15:00 AEDT 2025|Tue Mar 04 10:15:00 +0000 2025|04.03.2025 10:15 Uhr|\
        Tue Mar 04 2025 11:15:00 GMT+0100 (Central European Standard Time)|March 4th, 2025 at 5:15 a.m. EST|\
        10:15 AM, Mar. 4, 2025|Di, 04 Mär 2025 11:15:00 +0100|mar., 4 mars 2025 10:15:00 GMT|Tue, 03/04/2025 - 10:15|\
        martes, 4 de marzo de 2025, 10:15|4 марта 2025 13:15 MSK|2025-03-04T11:15:00+01:00[Europe/Paris]|\
        Mon, 03 Mar 2025 11:15 PM GMT-11|Tue,&nbsp;04 Mar 2025 10:15:00 Z";
    let others = [
        ("March 4, 2025", "2025-03-04T00:00:00Z"),
        ("20250304", "2025-03-04T00:00:00Z"),
        ("2025-03", "2025-03-01T00:00:00Z"),
        ("mar, 01 abr 2025 12:05 AM", "2025-04-01T00:05:00Z"),
        ("3/24/2025", "2025-03-24T00:00:00Z"),
        ("24/03/2025 24:00", "2025-03-25T00:00:00Z"),
        ("4 Sept 99", "1999-09-04T00:00:00Z"),
    ];
    let read = |text: &str| rss(&format!("<item><title>t</title><pubDate>{text}</pubDate></item>"))[0].date;
    for (text, time) in times.split('|').map(|text| (text, "2025-03-04T10:15:00Z")).chain(others) {
        assert_eq!(read(text).map(|time| time.to_string()).as_deref(), Some(time), "{text}");
    }
    let unreadable = "03/04/2025|yesterday|3 days ago|0000-00-00 00:00:00|0001-01-01T00:00:00Z|30 Feb 2025|10:15|Mar 4|\
        4 marraskuuta 2025|2025-03-04T25:00:00|2025-03-04T10:15+99|é:é|1:é|99999999999999999999:1";
    for text in unreadable.split('|') {
        assert_eq!(read(text), None, "{text}");
    }
    assert!(rss("<item><pubDate>soon</pubDate><dc:date>2025-03-04</dc:date></item>")[0].date.is_some());
}

#[test]
fn items_that_share_an_id_or_a_link_get_distinct_ids_regardless_of_their_order() {
    for shared in ["<guid>1</guid>", "<link>/</link>"] {
        let item =
            |(title, text)| format!("<item>{shared}<title>{title}</title><description>{text}</description></item>");
        let ids = |items: [(&'static str, &'static str); 3]| {
            rss(&items.map(item).concat()).into_iter().map(|item| item.id).collect()
        };
        let distinct: BTreeSet<String> = ids([("a", "1"), ("b", "2"), ("b", "3")]);
        assert_eq!(distinct.len(), 3);
        assert_eq!(ids([("b", "3"), ("a", "edited"), ("b", "2")]), distinct);
    }
}

#[test]
fn a_json_feed_is_read_even_if_fields_have_the_wrong_type() {
    let json = r#"{"version": "1.1", "author": "Ana", "items": [null, {"id": 7, "title": 1984, "tags": "a & b", "url": null,
        "authors": {"name": "Ana"}, "content_text": "1 < 2", "date_published": 1741083300, "summary": false,
        "attachments": [{"url": "a.mp3", "size_in_bytes": "12"}, {"title": "no file"}]}]}"#;
    let [item] = &read(json, "").unwrap().items[..] else { panic!("there must be one item") };
    assert_eq!([&item.id, &item.title, &item.content], [&hex_id("7"), "1984", "1 &lt; 2"]);
    assert_eq!((item.date, item.categories.join("")), (date::parse("2025-03-04 10:15"), "a & b".into()));
    assert_eq!(
        item.enclosures,
        [Enclosure { url: "https://a.test/blog/a.mp3".into(), bytes: 12, ..Default::default() }]
    );
    assert_eq!(read(r#"{"version": "https://jsonfeed.org/version/1", "items": null}"#, "").unwrap().items, []);
}

#[test]
fn enclosures_are_found_in_every_format() {
    for source in [
        r#"<rss><item><enclosure url="a.mp3?a&amp;b" type="audio/mpeg" length=" 12"/><media:thumbnail url="a.jpg"/>
           <media:content url="a.mp3?a&amp;b"/><enclosure url="javascript:x()"/><enclosure url=""/></item></rss>"#,
        r#"<feed><entry><link rel="enclosure" href="a.mp3?a&amp;b" type="audio/mpeg" length="12"/><link rel="edit" href="e"/></entry></feed>"#,
        r#"{"items": [{"attachments": [{"url": "a.mp3?a&b", "mime_type": "audio/mpeg", "size_in_bytes": 12}]}]}"#,
    ] {
        let file =
            Enclosure { url: "https://a.test/blog/a.mp3?a&b".into(), media_type: "audio/mpeg".into(), bytes: 12 };
        assert_eq!(read(source, "").unwrap().items[0].enclosures, [file], "{source}");
    }
}
