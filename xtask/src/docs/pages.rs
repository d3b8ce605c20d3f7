//! Renders the pages as HTML. All text from the OpenAPI document goes through [`escape`].

use super::fields;
use serde_json::Value;

/// The index, and a page for each service.
pub fn all(document: &Value) -> Vec<(String, String)> {
    let mut pages = vec![("index.html".into(), frame(document, "Services", &index(document)))];
    for tag in items(&document["tags"]) {
        let name = text(&tag["name"]);
        let mut body = format!("{}<p>{}</p>\n", paragraphs(&tag["description"]), links(document, &name));
        body.extend(endpoints(document, &name).map(|(one, operation)| endpoint(document, &name, &one, operation)));
        pages.push((format!("{name}.html"), frame(document, &name, &body)));
    }
    pages
}

fn frame(document: &Value, title: &str, body: &str) -> String {
    let link = |tag: &Value| format!("<a href=\"{0}.html\">{0}</a>\n", text(&tag["name"]));
    let services: String = items(&document["tags"]).map(link).collect();
    format!(
        r#"<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>{title} · Commons</title>
<link rel="stylesheet" href="style.css">
<nav aria-label="Services"><a href="index.html"><b>Commons {version}</b></a>
{services}<a href="openapi.json">OpenAPI</a></nav>
<main><h1>{title}</h1>
{body}</main>
</html>
"#,
        version = text(&document["info"]["version"])
    )
}

fn index(document: &Value) -> String {
    let row = |tag: &Value| {
        let (name, summary) = (text(&tag["name"]), prose(&tag["description"]));
        format!(
            "<tr><th><a href=\"{name}.html\">{name}</a><td>{summary}<br><small>{}</small>\n",
            links(document, &name)
        )
    };
    let rows: String = items(&document["tags"]).map(row).collect();
    let calls = paragraphs(&document["info"]["description"]);
    let error = fields::table(document, &document["components"]["schemas"]["Error"]);
    format!("<table>{rows}</table>\n<h2>Calls</h2>\n{calls}<h2>Errors</h2>\n{error}")
}

fn endpoints<'a>(document: &'a Value, service: &str) -> impl Iterator<Item = (String, &'a Value)> {
    let prefix = format!("/v1/{service}/");
    entries(&document["paths"])
        .filter_map(move |(path, item)| Some((escape(path.strip_prefix(&prefix)?), item.get("post")?)))
}

fn links(document: &Value, service: &str) -> String {
    let links = endpoints(document, service).map(|(name, _)| format!("<a href=\"{service}.html#{name}\">{name}</a>"));
    links.collect::<Vec<_>>().join(" · ")
}

fn endpoint(document: &Value, service: &str, name: &str, operation: &Value) -> String {
    let done = &operation["responses"]["200"];
    let [request, reply] = [&operation["requestBody"], done].map(|part| &part["content"]["application/json"]);
    let mut out = format!("<h2 id=\"{name}\">{name} <small>POST /v1/{service}/{name}</small></h2>\n");
    out += &(paragraphs(&operation["summary"]) + &paragraphs(&operation["description"]));
    out += &format!("<h3>Request</h3>\n{}", fields::table(document, &request["schema"]));
    let schema = reply.get("x-commons-item-schema").unwrap_or(&reply["schema"]);
    out += &format!("<h3>Reply</h3>\n{}{}", paragraphs(&done["description"]), fields::table(document, schema));
    let reason = |one: &Value| format!("{}&nbsp;<code>{}</code>", text(&one["code"]), text(&one["reason"]));
    let reasons: Vec<_> = items(&operation["x-commons-reasons"]).map(reason).collect();
    if !reasons.is_empty() {
        out += &format!("<h3>Errors of its own</h3>\n<p>{}</p>\n", reasons.join(" · "));
    }
    out + &example(operation, request, reply)
}

/// Renders an endpoint's first example, the only one for which the OpenAPI document has code samples.
fn example(operation: &Value, request: &Value, reply: &Value) -> String {
    let Some((key, example)) = entries(&request["examples"]).next() else { return String::new() };
    let mut out = format!("<h3>Example: {}</h3>\n", prose(&example["summary"]));
    for (at, sample) in items(&operation["x-codeSamples"]).enumerate() {
        let (open, label, source) =
            (if at == 0 { " open" } else { "" }, text(&sample["label"]), text(&sample["source"]));
        out += &format!("<details{open}><summary>{label}</summary><pre>{source}</pre></details>\n");
    }
    if let Some(value) = reply["examples"][key].get("value") {
        out += &format!("<details open><summary>reply</summary><pre>{}</pre></details>\n", text(value));
    }
    out
}

pub fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

pub fn entries(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    object.as_object().into_iter().flatten()
}

fn paragraphs(value: &Value) -> String {
    format!("<p>{}</p>\n", prose(value).replace("\n\n", "</p>\n<p>"))
}

/// Renders a description as HTML, with text in backticks formatted as code.
pub fn prose(value: &Value) -> String {
    let part = |(at, part): (usize, &str)| if at % 2 == 1 { format!("<code>{part}</code>") } else { part.into() };
    text(value).split('`').enumerate().map(part).collect()
}

/// Returns a string without its quotes, and any other value as JSON.
pub fn text(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => escape(text),
        other => escape(&format!("{other:#}")),
    }
}

pub fn escape(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}
