//! Rewrites a JSON Feed as the Atom that `normalize` also produces.
//!
//! `feed-rs` alone refuses a whole feed for one field of another type, such as a number as an id. Here such a field is
//! converted or left out.

use super::date;
use super::normalize::{ATOM_ROOT, ITEMS_MAX, enclosure, picture};
use crate::html::{escape, resolve};
use serde_json::Value;
use url::Url;

/// Returns the rewritten document, or says why it is not a feed.
pub fn to_atom(json: &str, base: &Url) -> Result<String, String> {
    let feed: Value = serde_json::from_str(json).map_err(|why| format!("the document is not a valid feed: {why}"))?;
    if !text(&feed["version"]).contains("jsonfeed.org") && !feed["items"].is_array() {
        return Err("the document is not a valid feed: it has neither the version nor the items of a JSON Feed".into());
    }
    let url = |value: &Value| value.as_str().filter(|url| !url.trim().is_empty()).and_then(|url| resolve(base, url));
    let link = |value: &Value| url(value).map(|url| format!(r#"<link href="{}"/>"#, escape(url.as_str())));
    let mut out = ATOM_ROOT.to_string() + &element("title", "text", &text(&feed["title"]));
    out.extend(link(&feed["home_page_url"]));
    for item in list(&feed["items"]).iter().filter(|item| item.is_object()).take(ITEMS_MAX) {
        let (html, plain) = (text(&item["content_html"]), escape(&text(&item["content_text"])));
        let (content, spare) = if html.is_empty() { (plain, String::new()) } else { (html, plain) };
        let summary = Some(escape(&text(&item["summary"]))).filter(|summary| !summary.is_empty()).unwrap_or(spare);
        let time = |field: &str| date::parse(&text(&item[field])).map(|time| time.to_string()).unwrap_or_default();
        out += "<entry>";
        out.extend([
            element("id", "text", &text(&item["id"])),
            element("title", "text", &text(&item["title"])),
            element("summary", "html", &summary),
            element("content", "html", &content),
            element("published", "text", &time("date_published")),
            element("updated", "text", &time("date_modified")),
        ]);
        out.extend(link(&item["url"]).or_else(|| link(&item["external_url"])));
        out.extend(url(&item["image"]).map(|url| picture(&url)));
        let tags = list(&item["tags"]).iter().map(text).filter(|tag| !tag.is_empty());
        out.extend(tags.map(|tag| format!(r#"<category term="{}"/>"#, escape(&tag))));
        for file in list(&item["attachments"]) {
            let (media_type, bytes) = (text(&file["mime_type"]), text(&file["size_in_bytes"]));
            out.extend(url(&file["url"]).map(|url| enclosure(&url, &media_type, &bytes)));
        }
        out += "</entry>";
    }
    Ok(out + "</feed>")
}

fn element(name: &str, kind: &str, text: &str) -> String {
    if text.is_empty() { String::new() } else { format!(r#"<{name} type="{kind}">{}</{name}>"#, escape(text)) }
}

fn text(value: &Value) -> String {
    match value {
        Value::String(text) => text.trim().into(),
        Value::Number(number) => number.to_string(),
        _ => String::new(),
    }
}

/// Returns the items of an array. Any other value is treated as an array with one item.
fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice)
}
