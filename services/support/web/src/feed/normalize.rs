//! Rewrites an XML feed as well-formed RSS 2.0 or Atom 1.0 that holds only the elements we use.
//!
//! `feed-rs` alone returns empty entries for Atom 0.3, rejects RSS with an unusual version, forgets `xml:base` in
//! summaries, drops unescaped markup, and fails a whole feed for a bare `&` or a fault in an element that we never read.

use super::date;
use crate::html::{escape, plain, resolve};
use base64::Engine;
use quick_xml::escape::{resolve_xml_entity, unescape};
use quick_xml::events::{BytesStart, Event};
use quick_xml::name::ResolveResult;
use quick_xml::reader::Config;
use quick_xml::{NsReader, Reader};
use url::Url;

const RSS_ROOT: &str = r#"<rss version="2.0" xmlns:content="http://purl.org/rss/1.0/modules/content/" xmlns:media="http://search.yahoo.com/mrss/"><channel>"#;
pub const ATOM_ROOT: &str = r#"<feed xmlns:media="http://search.yahoo.com/mrss/">"#;
/// The media type that marks an item's picture, as opposed to an enclosure.
pub const PICTURE: &str = "image/any";
/// Substrings of namespace URIs, each with the prefix by which this module refers to that namespace. The first match is
/// used.
const NAMESPACES: &[(&str, &str)] = &[
    ("purl.org/rss/1.0/modules/content", "content"),
    ("purl.org/rss/1.0/modules", "other"),
    ("purl.org/dc/", "dc"),
    ("search.yahoo.com/mrss", "media"),
    ("itunes.com/dtds/podcast", "itunes"),
    ("w3.org/1999/xhtml", "xhtml"),
    ("w3.org/2005/atom", ""),
    ("purl.org/atom/ns", ""),
    ("purl.org/rss/1.0", ""),
];
/// These limits bound the memory that is needed for a document with very many tiny elements.
pub const ITEMS_MAX: usize = 10_000;
const OUTPUT_BYTES_MAX: usize = 24 << 20;
const DEPTH_MAX: usize = 8;

/// An open element that holds fields: the root, a channel, an item or a media group.
struct Container {
    base: Url,
    end_tag: &'static str,
    is_in_item: bool,
}

struct Rewriter<'a> {
    reader: NsReader<&'a [u8]>,
    out: String,
    open: Vec<Container>,
    /// The namespace of the root element and the document's default namespace. Publishers choose both freely.
    own_namespaces: Vec<String>,
    is_atom: bool,
    items: usize,
    /// The names of the text fields that have been written for the current item.
    written: Vec<&'static str>,
}

/// Returns the rewritten document, or says why it is not a feed.
pub fn normalize(xml: &str, base: &Url) -> Result<String, String> {
    let mut reader = NsReader::from_str(xml);
    be_lenient(reader.config_mut());
    let (out, open, own_namespaces, written) = Default::default();
    let mut rewriter = Rewriter { reader, out, open, own_namespaces, is_atom: false, items: 0, written };
    loop {
        match rewriter.reader.read_event().map_err(invalid)? {
            Event::Start(tag) if rewriter.open.is_empty() => rewriter.root(&tag, base)?,
            Event::Start(tag) => rewriter.element(&tag)?,
            Event::End(_) if !rewriter.open.is_empty() => {
                rewriter.out.extend(rewriter.open.pop().map(|container| container.end_tag));
                if rewriter.open.is_empty() {
                    return Ok(rewriter.out);
                }
            }
            Event::Eof if rewriter.open.is_empty() => return Err("the document is not a feed".into()),
            Event::Eof => return Err("the feed ends before its last end tag".into()),
            _ => {}
        }
        if rewriter.out.len() > OUTPUT_BYTES_MAX {
            return Err("the feed is too large".into());
        }
    }
}

impl Rewriter<'_> {
    fn root(&mut self, tag: &BytesStart, base: &Url) -> Result<(), String> {
        let (start, end_tag) = match tag.local_name().into_inner() {
            "rss" | "RDF" => (RSS_ROOT, "</channel></rss>"),
            "feed" => (ATOM_ROOT, "</feed>"),
            "html" | "HTML" => return Err("the document is a web page, not a feed".into()),
            _ => return Err("the document is not an RSS, Atom or JSON feed".into()),
        };
        self.is_atom = start == ATOM_ROOT;
        self.own_namespaces = [self.namespace(tag).ok(), attribute(tag, "xmlns")].into_iter().flatten().collect();
        self.out += start;
        self.open.push(Container { base: rebase(base, tag), end_tag, is_in_item: false });
        Ok(())
    }

    fn element(&mut self, tag: &BytesStart) -> Result<(), String> {
        let parent = &self.open[self.open.len() - 1];
        let (base, is_in_item) = (rebase(&parent.base, tag), parent.is_in_item);
        let (prefix, name) = (self.prefix(tag), tag.local_name().into_inner());
        let tags = match (prefix.as_str(), name) {
            _ if self.open.len() >= DEPTH_MAX => None,
            ("", "channel") | ("media", "group") => Some(("", "")),
            ("", "item" | "entry") if !is_in_item && self.items < ITEMS_MAX => {
                self.items += 1;
                self.written.clear();
                Some(self.pick(("<item>", "</item>"), ("<entry>", "</entry>")))
            }
            _ => None,
        };
        if let Some((start, end_tag)) = tags {
            self.out += start;
            self.open.push(Container { base, end_tag, is_in_item: is_in_item || !start.is_empty() });
            return Ok(());
        }
        let inner = self.reader.read_text(tag.name()).map_err(invalid)?;
        self.field(&prefix, tag, &inner, &base);
        Ok(())
    }

    /// Writes the element that takes the place of `tag`, if we use it. `inner` is the source between its tags.
    fn field(&mut self, prefix: &str, tag: &BytesStart, inner: &str, base: &Url) {
        let link = |link: &str| resolve(base, link).filter(|_| !link.trim().is_empty()).map(|url| escape(url.as_str()));
        let (summary, content) = self.pick(("description", "content:encoded"), ("summary", "content"));
        let name = match (prefix, tag.local_name().into_inner()) {
            ("" | "dc", "title") => "title",
            ("", "description" | "summary") | ("dc" | "media", "description") | ("itunes", "summary") => summary,
            ("", "content" | "fullitem") | ("content", "encoded") | ("xhtml", "body") => content,
            ("", "id" | "guid") => self.pick("guid", "id"),
            ("", "pubDate" | "pubdate" | "published" | "issued" | "date") | ("dc", "date" | "issued") => "pubDate",
            ("", "updated") | ("" | "dc", "modified") => "updated",
            ("", "ttl") => "ttl",
            ("", "category") | ("dc", "subject") => {
                let term = escape(&attribute(tag, "term").unwrap_or_else(|| read(inner).text));
                return self.out += &format!(r#"<category term="{term}">{term}</category>"#);
            }
            ("", "link") if attribute(tag, "rel").is_none_or(|rel| rel.eq_ignore_ascii_case("alternate")) => {
                let url = link(&attribute(tag, "href").unwrap_or_else(|| read(inner).text));
                return self.out.extend(url.map(|url| format!(r#"<link href="{url}">{url}</link>"#)));
            }
            ("", "enclosure" | "link") | ("media", "content" | "thumbnail") => {
                return self.media(prefix, tag, base);
            }
            _ => return,
        };
        // `feed-rs` keeps the last of repeated elements, but an element from an extension namespace must not replace
        // the standard element.
        let is_repeated = self.written.contains(&name);
        if inner.trim().is_empty() || (is_repeated && !matches!(prefix, "" | "content")) {
            return;
        }
        let is_plain = (self.is_atom && prefix.is_empty()) || prefix == "media";
        let (kind, text) = match name {
            "title" => ("text", plain(&html(tag, inner, is_plain))),
            _ if name == summary || name == content => {
                ("html", format!(r#"<base href="{}">{}"#, escape(base.as_str()), html(tag, inner, is_plain)))
            }
            "pubDate" | "updated" => match date::parse(&plain(&read(inner).text)) {
                Some(time) => ("text", time.to_string()),
                None => return,
            },
            _ => ("text", read(inner).text.trim().into()),
        };
        self.written.extend((!is_repeated).then_some(name));
        self.out += &format!(r#"<{name} type="{kind}">{}</{name}>"#, escape(&text));
    }

    /// Writes a link to a file as an enclosure, as the item's picture, or as both.
    fn media(&mut self, prefix: &str, tag: &BytesStart, base: &Url) {
        let either = |one, other| attribute(tag, one).or_else(|| attribute(tag, other));
        let url = either("url", "href").filter(|url| !url.trim().is_empty());
        let Some(url) = url.and_then(|url| resolve(base, &url)) else { return };
        if either("type", "medium").map_or(prefix == "media", |kind| kind.starts_with("image")) {
            self.out += &picture(&url);
        }
        let is_linked = attribute(tag, "rel").is_some_and(|rel| rel.eq_ignore_ascii_case("enclosure"));
        if is_linked || matches!(tag.local_name().into_inner(), "enclosure" | "content") {
            let (media_type, bytes) = (attribute(tag, "type"), either("length", "fileSize"));
            self.out += &enclosure(&url, &media_type.unwrap_or_default(), &bytes.unwrap_or_default());
        }
    }

    fn pick<T>(&self, rss: T, atom: T) -> T {
        if self.is_atom { atom } else { rss }
    }

    /// Returns the element's namespace URI, or else its undeclared prefix, which is empty if it has none.
    fn namespace(&self, tag: &BytesStart) -> Result<String, String> {
        match self.reader.resolver().resolve_element(tag.name()).0 {
            ResolveResult::Bound(namespace) => Ok(namespace.0.into()),
            ResolveResult::Unknown(prefix) => Err(prefix),
            ResolveResult::Unbound => Err(String::new()),
        }
    }

    /// Returns the usual prefix of the element's namespace, which is empty for RSS and Atom themselves.
    fn prefix(&self, tag: &BytesStart) -> String {
        match self.namespace(tag) {
            Ok(uri) if self.own_namespaces.contains(&uri) => String::new(),
            Ok(uri) => {
                let uri = uri.to_ascii_lowercase();
                NAMESPACES.iter().find(|(part, _)| uri.contains(part)).map_or("other", |(_, prefix)| prefix).into()
            }
            Err(prefix) => prefix,
        }
    }
}

pub fn picture(url: &Url) -> String {
    enclosure(url, PICTURE, "")
}

pub fn enclosure(url: &Url, media_type: &str, bytes: &str) -> String {
    let [url, media_type, bytes] = [url.as_str(), media_type.trim(), bytes.trim()].map(escape);
    format!(r#"<media:content url="{url}" type="{media_type}" fileSize="{bytes}"/>"#)
}

/// The inside of an element.
#[derive(Default)]
struct Inner {
    /// Its character data, with XML's entities decoded. Other entities are left for the HTML parser.
    text: String,
    /// Its source as HTML, without namespace prefixes.
    markup: String,
    has_elements: bool,
}

fn read(source: &str) -> Inner {
    let (mut reader, mut inner) = (Reader::from_str(source), Inner::default());
    be_lenient(reader.config_mut());
    loop {
        let (text, markup) = match reader.read_event() {
            Ok(Event::Text(text)) => (text.to_string(), text.to_string()),
            Ok(Event::CData(text)) => (text.to_string(), escape(&text)),
            Ok(Event::GeneralRef(entity)) => {
                let source = format!("&{};", &*entity);
                let character = entity.resolve_char_ref().ok().flatten().map(String::from);
                (character.or(resolve_xml_entity(&entity).map(String::from)).unwrap_or(source.clone()), source)
            }
            Ok(Event::Start(tag)) => {
                inner.has_elements = true;
                (String::new(), format!("<{}{}>", tag.local_name().into_inner(), tag.attributes_raw()))
            }
            Ok(Event::End(tag)) => (String::new(), format!("</{}>", tag.local_name().into_inner())),
            Ok(Event::Eof) | Err(_) => return inner,
            Ok(_) => continue,
        };
        inner.text += &text;
        inner.markup += &markup;
    }
}

/// Returns a text field as HTML. `is_plain` says whether the feed's format treats a field without a `type` as plain
/// text.
fn html(tag: &BytesStart, source: &str, is_plain: bool) -> String {
    let Inner { mut text, markup, has_elements } = read(source);
    let kind = attribute(tag, "type").map(|kind| kind.to_ascii_lowercase());
    let mode = attribute(tag, "mode").unwrap_or_default();
    let is_xhtml = kind.as_deref().is_some_and(|kind| kind.contains("xhtml")) && mode != "escaped";
    if mode == "base64" {
        let bytes = base64::prelude::BASE64_STANDARD.decode(text.split_whitespace().collect::<String>());
        text = String::from_utf8_lossy(&bytes.unwrap_or_default()).into();
    } else if has_elements || is_xhtml {
        return markup;
    }
    match kind.as_deref() {
        Some(kind) if kind.contains("html") => text,
        Some("text" | "plain" | "text/plain") => escape(&text),
        // Any other media type is binary content.
        Some(_) => String::new(),
        None if is_plain && mode.is_empty() => escape(&text),
        // RSS does not say whether a title is HTML. Without an end tag, `Vec<T>` is more likely to be text.
        None if tag.local_name().into_inner() == "title" && !text.contains("</") => text.replace('<', "&lt;"),
        None => text,
    }
}

fn attribute(tag: &BytesStart, name: &str) -> Option<String> {
    let value = tag.try_get_attribute(name).ok()??.value;
    Some(unescape(&value).map_or_else(|_| value.to_string(), String::from))
}

fn rebase(base: &Url, tag: &BytesStart) -> Url {
    attribute(tag, "xml:base").and_then(|own| resolve(base, &own)).unwrap_or_else(|| base.clone())
}

fn be_lenient(config: &mut Config) {
    config.allow_dangling_amp = true;
    config.allow_unmatched_ends = true;
    config.check_end_names = false;
    config.expand_empty_elements = true;
}

fn invalid(error: quick_xml::Error) -> String {
    format!("the feed is not valid XML: {error}")
}
