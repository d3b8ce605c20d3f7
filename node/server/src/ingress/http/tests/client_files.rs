//! Tests what the node serves for clients: the JavaScript module and the description of `account`.

use super::*;
use std::collections::BTreeSet;

#[tokio::test]
async fn a_page_of_any_origin_loads_the_client_and_revalidates_it() {
    let server = ingress(Fake::echo(), |ingress| ingress.access = Access::dev(TOKEN, "local"));
    let origin = ("origin", "http://photos.localhost:8080");
    let reply = send(&server, request("GET", "/client.js", &[origin], "")).await;
    assert_eq!((reply.code, reply.header("content-type")), (200, "text/javascript; charset=utf-8"));
    assert_eq!(reply.header("access-control-allow-origin"), origin.1);
    assert!(reply.text.contains(r#""Whoami":"read""#) && reply.text.contains(r#""CreateToken":"write""#));
    for (tag, code) in [(reply.header("etag"), 304), ("W/\"older\"", 200)] {
        assert_eq!(send(&server, request("GET", "/client.js", &[("if-none-match", tag)], "")).await.code, code);
    }
}

#[tokio::test]
async fn the_account_document_has_every_public_endpoint_and_no_other() {
    let reply = send(&ingress(Fake::echo(), |_| {}), request("GET", "/account.openapi.json", &[], "")).await;
    let paths: BTreeSet<String> = reply.json()["paths"].as_object().unwrap().keys().cloned().collect();
    let public = crate::accounts::api::endpoints().into_iter().filter(|endpoint| !endpoint.internal);
    assert_eq!(paths, public.map(|endpoint| format!("/v1/account/{}", endpoint.name)).collect());
    let fields = &reply.json()["components"]["schemas"]["account.RevokeTokenRequest"]["properties"];
    assert_eq!(fields.as_object().unwrap().keys().collect::<Vec<_>>(), ["account", "id"]);
}
