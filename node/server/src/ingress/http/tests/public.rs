//! Tests the pages that need no token: the console, the OpenAPI document and M3O's catalogue.

use super::*;
use crate::ingress::Catalogue;
use sdk::Service;

const BROWSER: &str = "text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8";

fn with(services: &[Service]) -> Arc<IngressState> {
    ingress(Fake::echo(), |ingress| ingress.catalogue = Catalogue::new(services))
}

async fn page(ingress: &Arc<IngressState>, host: &str) -> Reply {
    let mut req = request("GET", "/", &[("accept", BROWSER)], "");
    req.headers_mut().insert("host", host.parse().unwrap());
    send(ingress, req).await
}

async fn explore(what: &str, body: &str) -> Value {
    let reply =
        send(&with(&services::all()), request("POST", &format!("/publicapi/explore/{what}"), &[], body.to_string()))
            .await;
    assert_eq!(reply.code, 200, "{what} {body}: {}", reply.text);
    reply.json()
}

fn names(answer: &Value) -> Vec<&str> {
    answer["apis"].as_array().unwrap().iter().map(|api| api["name"].as_str().unwrap()).collect()
}

#[tokio::test]
async fn the_root_path_returns_the_console_to_browsers_and_the_version_to_other_clients() {
    let server = with(&services::all());
    let reply = page(&server, "127.0.0.1:9").await;
    assert_eq!((reply.code, reply.header("content-type")), (200, "text/html; charset=utf-8"));
    let vary: Vec<_> = reply.headers.get_all("vary").iter().collect();
    assert_eq!(vary, ["Accept", "Origin"]);
    assert!(reply.text.contains("/console/main.js"), "{}", reply.text);
    let reply = send(&server, request("GET", "/", &[("accept", "*/*")], "")).await;
    assert_eq!(reply.json(), json!({"version": crate::VERSION}));
    assert_eq!(send(&server, request("POST", "/", &[("accept", BROWSER)], "")).await.code, 405);
}

#[tokio::test]
async fn the_console_page_is_static_and_has_a_strict_content_security_policy() {
    let server = with(&services::all());
    let reply = page(&server, "localhost\"><b>").await;
    assert_eq!(reply.text, include_str!("../../../../../console/index.html"), "the page should be served unchanged");
    let policy = reply.header("content-security-policy");
    for rule in ["default-src 'none';", "script-src 'self';", "frame-ancestors 'none';", "trusted-types 'none'"] {
        assert!(policy.contains(rule) && !policy.contains("unsafe"), "{policy}");
    }
    let script = send(&server, request("GET", "/console/main.js", &[], "")).await;
    assert_eq!((script.code, script.header("content-type")), (200, "text/javascript; charset=utf-8"));
    for (tag, code) in [(script.header("etag"), 304), ("W/\"older\"", 200)] {
        assert_eq!(send(&server, request("GET", "/console/main.js", &[("if-none-match", tag)], "")).await.code, code);
    }
    for path in ["/console/../Cargo.toml", "/console/nothing.js", "/console/catalogue/wallt"] {
        assert_eq!(send(&server, request("GET", path, &[], "")).await.json()["code"], 404, "{path}");
    }
}

#[tokio::test]
async fn the_console_gets_service_descriptions_and_code_snippets() {
    let server = with(&services::all());
    let wallet = send(&server, request("GET", "/console/catalogue/wallet", &[], "")).await;
    assert!(wallet.text.contains("Add to a wallet.") && wallet.header("x-content-type-options") == "nosniff");
    let path = "/console/snippets/wallet/Credit";
    let code = send(&server, request("POST", path, &[], r#"{"amount":"9007199254740993"}"#)).await.json();
    assert_eq!(code["cli"], "commons call wallet Credit --amount 9007199254740993");
    assert!(code["rust"].as_str().unwrap().contains("amount: 9007199254740993,"), "{code}");
    for (body, code) in [(r#"{"amount":[{}],"metadata":7}"#, 200), ("{", 400), (&" ".repeat(20_000), 413)] {
        assert_eq!(send(&server, request("POST", path, &[], body.to_string())).await.code, code);
    }
    assert_eq!(send(&server, request("POST", "/console/snippets/wallet/Nothing", &[], "{}")).await.code, 404);
}

#[tokio::test]
async fn the_openapi_document_names_the_requested_host() {
    let server = with(&services::all());
    let reply = send(&server, request("GET", "/openapi.json", &[("x-forwarded-proto", "https")], "")).await;
    assert_eq!((reply.code, reply.header("content-type")), (200, "application/json"));
    let mut want = sdk::describe::openapi::openapi(&services::all(), crate::VERSION);
    want["servers"] = json!([{"url": "https://localhost:8080"}]);
    assert_eq!(reply.json(), want);
    let mut req = request("GET", "/openapi.json", &[], "");
    req.headers_mut().insert("host", "a\"b".parse().unwrap());
    assert_eq!(send(&server, req).await.json()["servers"][0]["url"], "http://localhost:8080");
    let dev = ingress(Fake::echo(), |ingress| ingress.access = Access::dev(TOKEN, "local"));
    let document = send(&dev, request("GET", "/openapi.json", &[], "")).await.json();
    assert_eq!(document["security"], json!([{"bearer": []}, {"basic": []}, {}]), "dev mode needs no token");
}

#[tokio::test]
async fn the_catalogue_is_listed_and_searched_as_m3o_does() {
    let index = explore("Index", "{}").await;
    let all = names(&index);
    assert!(all.is_sorted() && all.contains(&"wallet"), "{all:?}");
    let cache = index["apis"].as_array().unwrap().iter().find(|api| api["name"] == "cache").unwrap();
    assert_eq!(
        (&cache["category"], &cache["display_name"], &cache["icon"]),
        (&json!("storage"), &json!("Cache"), &json!(""))
    );
    assert_eq!(cache["endpoints"][0], json!({"name": "Cache.Get"}));
    let page = explore("Index", r#"{"limit":"1","offset":1}"#).await;
    assert_eq!(names(&page), all[1..2]);
    // The search ignores case, and the service whose name matches comes first.
    let found = explore("Search", r#"{"search_term":"WALLET"}"#).await;
    assert_eq!(names(&found)[0], "wallet");
    assert_eq!(
        names(&explore("Search", r#"{"search_term":"wallet","categories":["storage"]}"#).await),
        Vec::<&str>::new()
    );
    assert_eq!(
        names(&explore("Search", r#"{"categories":["Storage"]}"#).await),
        ["cache", "db", "file", "lists", "notes", "search", "secret", "space"]
    );
    let categories = explore("ListCategories", "").await;
    assert!(categories["categories"].as_array().unwrap().contains(&json!("finance")), "{categories}");
    let prices = explore("Pricing", "{}").await;
    let cache = prices["prices"].as_array().unwrap().iter().find(|price| price["name"] == "cache").unwrap();
    assert_eq!((&cache["pricing"]["Cache.ListKeys"], &cache["quotas"]["Cache.Get"]), (&json!("0"), &json!("0")));
}

#[tokio::test]
async fn search_ranks_names_before_endpoints_before_descriptions() {
    use crate::testing::{BalanceRequest, WatchRequest};
    let by_summary = Service::new("aaa", "keeps a demo");
    // This service has the endpoint `Demo.Watch`, so a search for "watch" must find it.
    let by_endpoint = Service::new("demo", "x").not_yet::<WatchRequest>("y").not_yet::<BalanceRequest>("y");
    let by_name = Service::new("watchers", "z");
    let server = with(&[by_summary, by_endpoint, by_name, Service::new("bbb", "to watch")]);
    let reply = send(&server, request("GET", "/publicapi/explore/search?search_term=watch", &[], "")).await;
    assert_eq!(names(&reply.json()), ["watchers", "demo", "bbb"]);
    let reply = send(&server, request("GET", "/publicapi/explore/Search?search_term=demo", &[], "")).await;
    assert_eq!(names(&reply.json()), ["demo", "aaa"]);
}

#[tokio::test]
async fn the_catalogue_returns_service_documents_as_json_encoded_strings() {
    let api = explore("API", r#"{"name":"Wallet"}"#).await;
    assert_eq!((&api["summary"]["name"], &api["api"]["id"]), (&json!("wallet"), &json!("wallet")));
    let inside = |name: &str| serde_json::from_str::<Value>(api["api"][name].as_str().unwrap()).unwrap();
    let document = inside("open_api_json");
    assert_eq!(document["servers"][0]["url"], "http://localhost:8080/v1");
    assert!(document["paths"]["/wallet/Wallet/Credit"]["post"].is_object());
    assert_eq!(document["security"], json!([{"bearer": []}]));
    assert_eq!(inside("examples_json")["credit"][0]["response"], json!({"balance": "10"}));
    assert_eq!(inside("postman_json")["item"][0]["request"]["method"], "POST");
    let server = with(&services::all());
    for (path, body, code) in [
        ("API", r#"{"name":"wallt"}"#, 404),
        ("Nothing", "{}", 404),
        ("Index", "{", 400),
        ("Index", r#"{"limit":"x"}"#, 400),
        ("Index", &"x".repeat(20_000), 413),
    ] {
        let reply = send(&server, request("POST", &format!("/publicapi/explore/{path}"), &[], body.to_string())).await;
        assert_eq!((reply.code, &reply.json()["id"]), (code, &json!("v1")), "{path} {}", reply.text);
    }
    let form = [("content-type", "application/x-www-form-urlencoded")];
    let reply = send(&server, request("POST", "/publicapi/explore/API?name=cache", &form, "name=wallet")).await;
    assert_eq!(reply.json()["api"]["name"], "wallet", "the body must override the query");
}

#[tokio::test]
async fn a_foreign_page_cannot_read_a_node_in_dev_mode() {
    let server = ingress(Fake::echo(), |ingress| ingress.access = Access::dev(TOKEN, "local"));
    let (wrong, right) = ("Bearer cmn_wrong", format!("Bearer {TOKEN}"));
    let origin = ("origin", "http://evil.example");
    let site = ("sec-fetch-site", "cross-site");
    for path in ["/", "/console/catalogue", "/console/main.js", "/openapi.json", "/publicapi/explore/Index"] {
        assert_eq!(send(&server, request("GET", path, &[], "")).await.code, 200, "{path}");
        for foreign in [vec![origin], vec![site], vec![origin, ("authorization", wrong)], vec![("origin", "null")]] {
            let reply = send(&server, request("GET", path, &foreign, "")).await;
            assert_eq!((reply.code, &reply.json()["reason"]), (403, &json!("foreign_origin")), "{path} {foreign:?}");
        }
        let mut rebound = request("GET", path, &[], "");
        rebound.headers_mut().insert("host", "evil.example".parse().unwrap());
        assert_eq!(send(&server, rebound).await.code, 403, "{path}");
        assert_eq!(
            send(&server, request("GET", path, &[origin, ("authorization", &right)], "")).await.code,
            200,
            "{path}"
        );
    }
    let opened = [site, ("sec-fetch-mode", "navigate"), ("sec-fetch-dest", "document"), ("accept", BROWSER)];
    assert_eq!(send(&server, request("GET", "/", &opened, "")).await.code, 200, "other sites may link to the page");
    let framed = [site, ("sec-fetch-mode", "navigate"), ("sec-fetch-dest", "iframe"), ("accept", BROWSER)];
    assert_eq!(send(&server, request("GET", "/", &framed, "")).await.code, 403, "other sites may not frame the page");
}
