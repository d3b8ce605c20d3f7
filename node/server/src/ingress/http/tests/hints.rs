//! Tests the hints and warnings about tokens, and the list of allowed origins.

use super::*;

#[tokio::test]
async fn a_401_keeps_its_detail_and_explains_the_token_that_was_sent() {
    let ingress = ingress(Fake::echo(), |_| {});
    let unknown = format!("Bearer {}", crate::accounts::secret::mint("acme", &[7; 20]));
    for (path, authorization, expected) in [
        ("/v1/demo/Credit", "", "No token"),
        ("/status", "", "No token"),
        ("/v1/demo/Credit", "Bearer undefined", "not a Commons token"),
        ("/v1/demo/Credit", &unknown[..40], "damaged"),
        ("/v1/demo/Credit", &unknown, "expired"),
        (&format!("/v1/demo/Credit?token={TOKEN}"), "", "in the URL"),
        ("/v1/demo/Credit?access_token=abc", "", "in the URL"),
    ] {
        let reply = send(&ingress, request("GET", path, &[("authorization", authorization)], "")).await;
        assert_eq!((reply.code, &reply.json()["detail"]), (401, &json!("Unauthorized")));
        assert!(reply.json()["hint"].as_str().unwrap().contains(expected), "{path} {authorization}: {}", reply.text);
    }
}

#[tokio::test]
async fn dev_mode_warns_when_it_ignores_a_token() {
    let fake = Fake::echo();
    let ingress = ingress(fake.clone(), |ingress| ingress.access = Access::dev(TOKEN, "local"));
    let call = async |query: &str, authorization: &str| {
        let path = format!("/v1/demo/Credit?{query}");
        send(&ingress, request("POST", &path, &[("authorization", authorization)], "")).await
    };
    for authorization in ["", "Bearer undefined"] {
        assert_eq!(call(&format!("token={TOKEN}"), authorization).await.code, 401);
    }
    assert!(fake.seen().is_empty());
    assert_eq!(call("token=abc", "").await.json()["reason"], "unknown_field");
    for (authorization, warns) in [("Bearer undefined", true), ("", false), (&format!("Bearer {TOKEN}"), false)] {
        let reply = call("", authorization).await;
        assert_eq!((reply.code, reply.header("commons-warning").contains("--require-token")), (200, warns));
    }
}

#[tokio::test]
async fn only_listed_origins_get_cors_headers() {
    let access = Access::with_token(TOKEN, "local").with_allowed_origins(vec!["https://app.example".into()]);
    let ingress = ingress(Fake::echo(), |ingress| ingress.access = access);
    for method in ["OPTIONS", "POST"] {
        let asked = ("access-control-request-headers", "mcp-protocol-version,mcp-method");
        let from = async |origin| send(&ingress, request(method, "/mcp", &[("origin", origin), asked], "")).await;
        let reply = from("https://app.example").await;
        assert_eq!(reply.header("access-control-allow-origin"), "https://app.example");
        assert_eq!(reply.header("access-control-allow-headers") == asked.1, method == "OPTIONS");
        for origin in ["http://app.example", "https://app.example.other.example", "null"] {
            let reply = from(origin).await;
            assert_eq!((reply.header("access-control-allow-origin"), reply.header("vary")), ("", "Origin"));
        }
    }
}
