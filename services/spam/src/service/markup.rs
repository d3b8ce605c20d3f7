//! The signs of spam in a message's links and HTML.

use super::mail::Mail;
use html5gum::{StartTag, Token};
use service_support_common::prose;

const HIDING: &[&str] = &["display:none", "visibility:hidden", "font-size:0", "font-size:0px", "opacity:0"];

#[derive(Default)]
pub struct Markup {
    /// The hosts that the links lead to.
    pub hosts: Vec<String>,
    pub images: usize,
    /// True if a link shows one site and leads to another.
    pub misleads: bool,
    pub hides: bool,
    /// True if the HTML has a script or a form.
    pub is_active: bool,
}

impl Markup {
    pub fn of(mail: &Mail) -> Markup {
        let words = mail.plain.split(|sign: char| sign.is_whitespace() || "<>()\"".contains(sign));
        let mut markup = Markup { hosts: words.filter_map(host).collect(), ..Markup::default() };
        let (mut target, mut label) = (None, String::new());
        for token in prose::html_tokens(&mail.html) {
            match token {
                Token::StartTag(tag) => {
                    markup.hides |=
                        attribute(&tag, "style").replace(' ', "").split([';', '!']).any(|rule| HIDING.contains(&rule));
                    match tag.name.as_slice() {
                        b"a" => {
                            (target, label) = (host(&attribute(&tag, "href")), String::new());
                            markup.hosts.extend(target.clone());
                        }
                        b"img" => markup.images += 1,
                        b"script" | b"form" => markup.is_active = true,
                        _ => {}
                    }
                }
                Token::String(text) if target.is_some() => label += &String::from_utf8_lossy(&text.value),
                Token::EndTag(tag) if tag.name.as_slice() == b"a" => {
                    markup.misleads |=
                        target.take().is_some_and(|real| host(&label).is_some_and(|shown| !same_site(&real, &shown)));
                }
                _ => {}
            }
        }
        markup
    }
}

/// Returns whether `name` is `domain` or one of its subdomains.
pub fn is_within(name: &str, domain: &str) -> bool {
    name.strip_suffix(domain).is_some_and(|rest| rest.is_empty() || rest.ends_with('.'))
}

pub fn same_site(one: &str, other: &str) -> bool {
    is_within(one, other) || is_within(other, one)
}

/// Returns the host of anything that looks like a web address, without `www.`. It is as lenient as a browser, because
/// URLs in spam are often malformed.
fn host(link: &str) -> Option<String> {
    let link = link.trim().to_ascii_lowercase();
    let rest = ["http://", "https://", "www."].iter().find_map(|start| link.strip_prefix(start))?;
    let host = rest.split(['/', '\\', '?', '#', ' ', '\n']).next()?.rsplit('@').next()?.split(':').next()?;
    Some(host.trim_start_matches("www.").trim_end_matches(['.', ',']).to_string()).filter(|host| !host.is_empty())
}

/// Returns an attribute's value in lower case, or an empty string if it is missing.
fn attribute(tag: &StartTag<()>, name: &str) -> String {
    let found = tag.attributes.iter().find(|(key, _)| key.as_slice() == name.as_bytes());
    found.map(|(_, value)| String::from_utf8_lossy(&value.value).to_ascii_lowercase()).unwrap_or_default()
}
