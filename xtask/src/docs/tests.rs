use super::*;
use std::collections::BTreeMap;

fn files(openapi: &str) -> BTreeMap<String, String> {
    site(openapi).unwrap().into_iter().collect()
}

#[test]
fn every_endpoint_is_documented_and_no_link_is_broken() {
    let openapi = openapi().unwrap();
    let files = files(&openapi);
    let pages: String =
        files.iter().filter(|(name, _)| name.ends_with(".html")).map(|(_, page)| page.as_str()).collect();
    assert_eq!(pages.matches("<h2 id=").count(), openapi.matches("\"post\": {").count());
    for link in pages.split("href=\"").skip(1).filter_map(|rest| rest.split('"').next()) {
        let (file, id) = link.split_once('#').unwrap_or((link, ""));
        assert!(files.get(file).is_some_and(|page| id.is_empty() || page.contains(&format!("id=\"{id}\""))), "{link}");
    }
    for told in [
        "<code>accounts.balance</code>",
        "map of string",
        "length ≤ 128",
        "insufficient_credit",
        "commons call wallet Debit",
    ] {
        assert!(files["wallet.html"].contains(told), "{told}");
    }
    assert!(files["index.html"].contains("<th><code>outcome</code>"));
}

#[test]
fn html_in_descriptions_is_escaped() {
    let files = files(&openapi().unwrap().replace("\"description\": \"", "\"description\": \"<script>"));
    assert!(files["wallet.html"].contains("&lt;script&gt;"));
    assert!(files.iter().all(|(name, page)| !name.ends_with(".html") || !page.contains("<script")));
}
