//! Converts untrusted HTML to plain text, or to HTML that is safe to show.
//!
//! Both conversions work on tokens and build no tree. Tree construction takes quadratic time and memory on some inputs,
//! and any caller can make a node read a feed.

use crate::collapse;
use html5gum::{StartTag, Token};
use service_support_common::prose::html_tokens;
use url::Url;

const INLINE: &[&str] = &[
    "a", "abbr", "b", "cite", "code", "del", "em", "i", "ins", "kbd", "mark", "q", "s", "small", "span", "strong",
    "sub", "sup", "time", "u",
];
const BLOCK: &[&str] = &[
    "audio",
    "blockquote",
    "caption",
    "dd",
    "details",
    "div",
    "dl",
    "dt",
    "figcaption",
    "figure",
    "h1",
    "h2",
    "h3",
    "h4",
    "h5",
    "h6",
    "li",
    "ol",
    "p",
    "pre",
    "summary",
    "table",
    "tbody",
    "td",
    "tfoot",
    "th",
    "thead",
    "tr",
    "ul",
    "video",
];
const VOID: &[&str] = &["br", "hr", "img", "source"];
/// The elements whose content is not text for a reader.
const HIDDEN: &[&str] = &["iframe", "noembed", "noframes", "noscript", "script", "style", "textarea", "title"];
const TEXT_ATTRIBUTES: &[&str] =
    &["alt", "colspan", "controls", "datetime", "dir", "height", "lang", "rowspan", "start", "title", "width"];
const URL_ATTRIBUTES: &[&str] = &["cite", "href", "poster", "src"];
/// The deepest nesting of elements that is kept. Deeper elements lose their tags and keep their text.
const DEPTH_MAX: usize = 64;
const URL_BYTES_MAX: usize = 2048;

/// Escapes text for an element or a double-quoted attribute of HTML or XML.
pub fn escape(text: &str) -> String {
    escape_text(text).replace('"', "&quot;")
}

fn escape_text(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}

/// Returns the text of `html` on one line, with its entities decoded.
pub fn plain(html: &str) -> String {
    collapse(&lines(html))
}

/// Returns the text of `html`, with a line break for each `br` and a blank line between blocks.
pub fn lines(html: &str) -> String {
    let mut text = String::new();
    for token in visible_tokens(html) {
        let name = match token {
            Token::StartTag(tag) => tag.name,
            Token::EndTag(tag) => tag.name,
            Token::String(part) => {
                text += &String::from_utf8_lossy(&part.value);
                continue;
            }
            _ => continue,
        };
        if name.as_slice() == b"br" {
            text.push('\n');
        } else if find(BLOCK, &name).is_some() && !text.ends_with("\n\n") {
            text += "\n\n";
        }
    }
    text.trim().into()
}

/// Returns the absolute form of a link, if it is an `http` or `https` URL of a usable length.
pub fn resolve(base: &Url, link: &str) -> Option<Url> {
    base.join(link).ok().filter(|url| matches!(url.scheme(), "http" | "https") && url.as_str().len() <= URL_BYTES_MAX)
}

/// Rewrites `html` with only the allowed elements and attributes, balanced tags and absolute links. The result has at
/// most `bytes_max` bytes, plus the end tags of the elements that are still open at that point.
pub fn sanitize(html: &str, base: &Url, bytes_max: usize) -> String {
    let (mut out, mut open, mut base) = (String::new(), Vec::new(), base.clone());
    let close = |out: &mut String, open: &mut Vec<&str>, depth: usize| {
        out.extend(open.drain(depth..).rev().map(|name| format!("</{name}>")));
    };
    for token in visible_tokens(html) {
        let room = bytes_max.saturating_sub(out.len());
        match token {
            Token::StartTag(tag) if tag.name.as_slice() == b"base" => {
                let href = attributes(&tag).find(|(name, _)| *name == "href");
                base = href.and_then(|(_, href)| resolve(&base, &href)).unwrap_or(base);
            }
            Token::StartTag(tag) if open.len() < DEPTH_MAX => {
                let container = find(INLINE, &tag.name).or_else(|| find(BLOCK, &tag.name));
                let Some(name) = container.or_else(|| find(VOID, &tag.name)) else { continue };
                // These elements may leave out their end tag before the next one of their kind.
                if matches!(name, "p" | "li" | "td" | "th" | "dd" | "dt") && open.last() == Some(&name) {
                    let depth = open.len() - 1;
                    close(&mut out, &mut open, depth);
                }
                let start = start_tag(name, &tag, &base);
                if out.len() + start.len() > bytes_max {
                    break;
                }
                out += &start;
                open.extend(container);
            }
            Token::EndTag(tag) => {
                if let Some(depth) = open.iter().rposition(|name| name.as_bytes() == tag.name.as_slice()) {
                    close(&mut out, &mut open, depth);
                }
            }
            Token::String(part) => {
                let text = escape_text(&String::from_utf8_lossy(&part.value));
                if text.len() > room {
                    let cut = &text[..text.floor_char_boundary(room)];
                    let broken_entity = cut.rfind('&').filter(|at| !cut[*at..].contains(';'));
                    out += &cut[..broken_entity.unwrap_or(cut.len())];
                    break;
                }
                out += &text;
            }
            _ => {}
        }
    }
    close(&mut out, &mut open, 0);
    out.trim().into()
}

fn start_tag(name: &str, tag: &StartTag<()>, base: &Url) -> String {
    let safe = attributes(tag).filter_map(|(attribute, value)| {
        let is_text = TEXT_ATTRIBUTES.contains(&attribute) || (attribute == "href" && value.starts_with("mailto:"));
        let value = if is_text { value } else { resolve(base, &value)?.into() };
        Some(format!(" {attribute}=\"{}\"", escape(&value)))
    });
    format!("<{name}{}>", safe.collect::<String>())
}

/// Returns the allowed attributes of a tag.
fn attributes(tag: &StartTag<()>) -> impl Iterator<Item = (&'static str, String)> {
    tag.attributes.iter().filter_map(|(name, value)| {
        let name = find(TEXT_ATTRIBUTES, name).or_else(|| find(URL_ATTRIBUTES, name))?;
        Some((name, String::from_utf8_lossy(&value.value).into_owned()))
    })
}

fn visible_tokens(html: &str) -> impl Iterator<Item = Token> {
    let mut is_hidden = false;
    html_tokens(html).filter(move |token| {
        match token {
            Token::StartTag(tag) => is_hidden = find(HIDDEN, &tag.name).is_some(),
            Token::EndTag(_) => is_hidden = false,
            _ => {}
        }
        !is_hidden
    })
}

fn find(names: &[&'static str], name: &[u8]) -> Option<&'static str> {
    names.iter().copied().find(|known| known.as_bytes() == name)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn clean(html: &str, bytes_max: usize) -> String {
        sanitize(html, &Url::parse("https://a.test/blog/feed").unwrap(), bytes_max)
    }

    #[test]
    fn only_allowed_markup_is_kept() {
        for (html, want) in [
            ("<P onclick=x() style='a:b'>Hi<script>x('<b>')</script> <b>you", "<p>Hi <b>you</b></p>"),
            ("<a href='1?a&b' title='\"'>x</a>", r#"<a href="https://a.test/blog/1?a&amp;b" title="&quot;">x</a>"#),
            ("<a href=' java&#9;script:x()'>x</a><img src='data:text/html,x'>", "<a>x</a><img>"),
            ("<base href='javascript:x()//'><a href=#b>x</a>", r#"<a href="https://a.test/blog/feed#b">x</a>"#),
            ("<svg><style><img src=x onerror=y></style></svg><iframe src=//b.test>z</iframe>a", "a"),
            ("</div><!-- <b> --><form><input>1 &lt; 2</form>", "1 &lt; 2"),
            ("<ul><li>a<li>b</ul>", "<ul><li>a</li><li>b</li></ul>"),
        ] {
            assert_eq!(clean(html, 1000), want);
        }
    }

    #[test]
    fn long_and_deep_html_stays_balanced() {
        assert_eq!(clean("<p>é &amp; more</p>", 9), "<p>é </p>");
        let deep = clean(&"<div>".repeat(1000), 100_000);
        assert_eq!(deep, "<div>".repeat(DEPTH_MAX) + &"</div>".repeat(DEPTH_MAX));
    }

    #[test]
    fn text_keeps_words_and_paragraphs_apart() {
        let html = "<p>H<sub>2</sub>O &amp; #<span>salt</span><br>two</p><p>three</p><style>p{}</style>";
        assert_eq!(lines(html), "H2O & #salt\ntwo\n\nthree");
        assert_eq!(plain(html), "H2O & #salt two three");
    }
}
