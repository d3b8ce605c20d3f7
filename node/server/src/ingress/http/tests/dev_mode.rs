//! Tests that only programs and pages of this machine can call the node without a token (P21).

use super::*;

async fn code(method: &str, path: &str, host: &str, headers: &[(&str, &str)]) -> u16 {
    let server = ingress(Fake::echo(), |ingress| ingress.access = Access::dev(TOKEN, "local"));
    let mut req = request(method, path, headers, "");
    req.headers_mut().insert("host", host.parse().unwrap());
    send(&server, req).await.code
}

const LOCAL_HOST: &str = "localhost:8080";

#[tokio::test]
async fn local_programs_and_pages_need_no_token() {
    for host in [LOCAL_HOST, "127.0.0.1:8080", "[::1]:8080"] {
        assert_eq!(code("POST", "/v1/demo/Credit", host, &[]).await, 200, "{host}");
    }
    for origin in ["http://localhost:3000", "http://127.0.0.1:3000", "https://[::1]"] {
        assert_eq!(code("POST", "/v1/demo/Credit", LOCAL_HOST, &[("origin", origin)]).await, 200, "{origin}");
    }
    for key in ["Bearer ", "Bearer YOUR_TOKEN", "Basic bWU6"] {
        assert_eq!(code("POST", "/v1/demo/Credit", LOCAL_HOST, &[("authorization", key)]).await, 200, "{key}");
    }
}

#[tokio::test]
async fn a_foreign_host_is_refused() {
    for host in ["evil.example", "10.0.0.1:8080", "localhost.evil.example:8080"] {
        assert_eq!(code("POST", "/v1/demo/Credit", host, &[]).await, 403, "{host}");
        assert_eq!(code("GET", "/status", host, &[]).await, 403, "{host}");
    }
}

#[tokio::test]
async fn a_cross_site_request_is_refused() {
    assert_eq!(code("POST", "/v1/demo/Credit", LOCAL_HOST, &[("sec-fetch-site", "cross-site")]).await, 403);
    assert_eq!(code("POST", "/v1/demo/Credit", LOCAL_HOST, &[("sec-fetch-site", "same-site")]).await, 200);
}

#[tokio::test]
async fn a_null_origin_is_refused() {
    assert_eq!(code("POST", "/v1/demo/Credit", LOCAL_HOST, &[("origin", "null")]).await, 403);
}

#[tokio::test]
async fn a_foreign_origin_is_refused() {
    for origin in
        ["http://evil.example", "https://localhost.evil.example", "file://", "http://127.0.0.1@evil.example", ""]
    {
        assert_eq!(code("POST", "/v1/demo/Credit", LOCAL_HOST, &[("origin", origin)]).await, 403, "{origin}");
    }
    let both = [("origin", "http://localhost:3000"), ("origin", "http://evil.example")];
    assert_eq!(code("POST", "/v1/demo/Credit", LOCAL_HOST, &both).await, 403);
}

#[tokio::test]
async fn a_get_from_another_page_changes_nothing() {
    assert_eq!(code("GET", "/v1/demo/Credit", LOCAL_HOST, &[]).await, 200);
    for (site, want) in [("same-origin", 200), ("none", 200), ("same-site", 403), ("cross-site", 403), ("odd", 403)] {
        assert_eq!(code("GET", "/v1/demo/Credit", LOCAL_HOST, &[("sec-fetch-site", site)]).await, want, "{site}");
    }
    assert_eq!(code("GET", "/v1/demo/Balance", LOCAL_HOST, &[("sec-fetch-site", "same-site")]).await, 200);
}

#[tokio::test]
async fn a_valid_token_works_from_any_origin_and_an_invalid_one_never_does() {
    let key = format!("Bearer {TOKEN}");
    let foreign = [("authorization", key.as_str()), ("origin", "http://evil.example")];
    assert_eq!(code("POST", "/v1/demo/Credit", "node.example", &foreign).await, 200);
    assert_eq!(code("POST", "/v1/demo/Credit", LOCAL_HOST, &[("authorization", "Bearer cmn_wrong")]).await, 401);
}

#[tokio::test]
async fn a_caller_on_another_machine_needs_a_token() {
    let server = ingress(Fake::echo(), |ingress| ingress.access = Access::dev(TOKEN, "local"));
    let req = request("POST", "/v1/demo/Credit", &[], "");
    let response = Middleware::new(server, None).answer(req, &client_at([10, 0, 0, 7])).await;
    assert_eq!(response.status().as_u16(), 401);
}
