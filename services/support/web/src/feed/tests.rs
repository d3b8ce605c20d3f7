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
fn the_encoding_is_detected_even_if_it_is_declared_wrongly() {
    let title = "Новости дня и погода на завтра";
    let xml = |label: &str| format!("<?xml version='1.0' encoding='{label}'?>\r\n<rss><title>{title}</title></rss>");
    let legacy = |label: &str| encoding_rs::WINDOWS_1251.encode(&xml(label)).0.into_owned();
    let wide = |text: String, bytes: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(bytes).collect::<Vec<u8>>();
    for (body, content_type) in [
        (format!("\u{feff}\r\n {}", xml("utf-8")).into_bytes(), "text/xml; charset=iso-8859-1"),
        (xml("iso-8859-1").into_bytes(), ""),
        (xml("utf-16").into_bytes(), ""),
        (wide(format!("\u{feff}{}", xml("utf-16")), u16::to_le_bytes), ""),
        (wide(xml("utf-16"), u16::to_be_bytes), ""),
        (legacy("Windows-1251"), "text/xml; charset=utf-8"),
        (legacy("utf-8"), "text/xml; charset=\"windows-1251\""),
        (legacy("utf-8"), ""),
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
fn pictures_are_found_and_other_enclosures_are_not() {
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
