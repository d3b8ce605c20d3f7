//! Tests of extensions (newer versions of an endpoint with more fields) and of the unknown-field policy, in JSON
//! bodies, forms, queries and MCP.

use super::*;
use crate::ingress::Catalogue;
use crate::status::Status;
use crate::testing::CreditResponse;
use wire::Format;

wire::endpoints! { shop:
    Command Order(OrderRequest) -> CreditResponse, key id or "default";
    extends(OrderRequest) Command OrderV2(OrderV2Request) -> OrderV2Response, key id or "default";
}

wire::api_types! {
    /// Orders something.
    pub struct OrderRequest { pub id: String, pub amount: i64 }
    /// Orders something, perhaps as a gift.
    pub struct OrderV2Request { pub id: String, pub amount: i64, pub gift: bool }
    pub struct OrderV2Response { pub balance: i64, pub note: String, pub part: Option<crate::testing::Part>, pub fee: i64 }
}

struct Active(Format);

impl Status for Active {
    fn status(&self) -> Value {
        json!({})
    }
    fn ready(&self) -> Result<(), String> {
        Ok(())
    }
    fn active_format(&self) -> Format {
        self.0
    }
}

fn shop(fake: Arc<Fake>, active: Format) -> Arc<IngressState> {
    let service = sdk::Service::new("shop", "A service with an extension");
    let service = service
        .command(|_, _: OrderRequest| Ok(CreditResponse::default()))
        .command(|_, _: OrderV2Request| Ok(OrderV2Response::default()));
    ingress(fake, |ingress| {
        ingress.catalogue = Catalogue::new(&[service]);
        ingress.status = Arc::new(Active(active));
        ingress.mcp = vec!["shop:Order".into()];
    })
}

fn with(mut request: Request<Body>, name: &'static str, value: &str) -> Request<Body> {
    request.headers_mut().insert(name, value.parse().unwrap());
    request
}

/// The same field in a JSON body, a query and a form.
fn each_way(name: &str, value: &str) -> [Request<Body>; 3] {
    let form = post("/v1/shop/Order", format!("amount=5&{name}={value}"));
    [
        post("/v1/shop/Order", json!({"amount": 5, name: value}).to_string()),
        post(&format!("/v1/shop/Order?{name}={value}"), r#"{"amount":5}"#),
        with(form, "content-type", "application/x-www-form-urlencoded"),
    ]
}

#[tokio::test]
async fn a_request_with_a_new_field_uses_the_newer_endpoint_version_once_its_format_is_active() {
    for (gift, active, endpoint, fee) in [
        ("false", Format::V3, "Order", Value::Null),
        ("false", Format::V4, "Order", Value::Null),
        ("true", Format::V4, "OrderV2", json!("0")),
    ] {
        for request in each_way("gift", gift) {
            let fake = Fake::echo();
            let reply = send(&shop(fake.clone(), active), request).await;
            assert_eq!((reply.code, &reply.json()["fee"], fake.seen()[0].endpoint), (200, &fee, endpoint));
            assert_eq!(reply.header("commons-ignored-fields"), "");
        }
    }
    for request in each_way("gift", "true") {
        let fake = Fake::echo();
        let reply = send(&shop(fake.clone(), Format::V3), request).await;
        assert_eq!((reply.code, &reply.json()["reason"], fake.seen().len()), (503, &json!("upgrade_pending"), 0));
    }
}

#[tokio::test]
async fn a_newer_version_of_an_endpoint_has_no_path_or_scope_of_its_own() {
    let ingress = shop(Fake::echo(), Format::V4);
    assert_eq!(send(&ingress, post("/v1/shop/OrderV2", "{}")).await.code, 404);
    assert!(crate::ingress::scopes::check("shop:OrderV2", &ingress.catalogue).is_err());
    let extension = ingress.catalogue.find_any_version("shop", "OrderV2").unwrap();
    assert!(crate::accounts::scope::allow(&["shop:Order".into()], &extension.endpoint).is_ok());
}

#[tokio::test]
async fn a_harmless_unknown_field_is_reported_unless_strict_mode_refuses_it() {
    let fake = Fake::echo();
    let ingress = shop(fake.clone(), Format::V4);
    for request in each_way("comment", "hi") {
        let reply = send(&ingress, with(request, "commons-strict", "true")).await;
        assert_eq!((reply.code, &reply.json()["reason"]), (400, &json!("unknown_field")));
    }
    for request in each_way("shop_id", "ada") {
        let reply = send(&ingress, request).await;
        assert!(reply.code == 400 && reply.text.contains("did you mean `id`"), "{}", reply.text);
    }
    assert_eq!(send(&ingress, with(post("/v1/shop/Order", "{}"), "commons-strict", "yes")).await.code, 400);
    assert!(fake.seen().is_empty());
    for request in each_way("comment", "hi") {
        let reply = send(&ingress, request).await;
        assert_eq!((reply.code, reply.header("commons-ignored-fields")), (200, "comment"));
    }
    // The query already gives the target `id`, so the unknown `shop_id` in the body is not treated as an attempt to
    // name the target.
    let reply = send(&ingress, post("/v1/shop/Order?id=ada", r#"{"shop_id":"ada","amount":"x"}"#)).await;
    assert_eq!((&reply.json()["reason"], reply.header("commons-ignored-fields")), (&json!("bad_body"), "shop_id"));
}

#[tokio::test]
async fn the_ignored_fields_header_stays_within_proxy_size_limits() {
    let fields: serde_json::Map<_, _> = (0..40).map(|n| (format!("{n}{}", "é".repeat(40)), json!(1))).collect();
    let reply = send(&shop(Fake::echo(), Format::V4), post("/v1/shop/Order", json!(fields).to_string())).await;
    assert!(reply.code == 200 && (1..=1024).contains(&reply.header("commons-ignored-fields").len()));
}

#[tokio::test]
async fn mcp_tool_calls_follow_the_unknown_field_policy() {
    let ingress = shop(Fake::echo(), Format::V4);
    let call = async |arguments: Value| {
        let params = json!({"name": "shop_Order", "arguments": arguments});
        let message = json!({"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": params});
        send(&ingress, post("/mcp", message.to_string())).await.json()["result"].take()
    };
    let result = call(json!({"gift": true, "comment": "hi", "_request_id": "a"})).await;
    assert_eq!(result["structuredContent"]["fee"], "0");
    assert_eq!(result["content"][1]["text"], "These arguments are unknown and were ignored: comment");
    assert_eq!(call(json!({"shop_id": "ada"})).await["structuredContent"]["reason"], "unknown_field");
}

#[tokio::test]
async fn the_newest_mcp_revision_requires_metadata_and_accepts_a_base64_tool_name() {
    let ingress = shop(Fake::echo(), Format::V4);
    let version = json!({"io.modelcontextprotocol/protocolVersion": "2026-07-28"});
    let whole = wire::coerce::merge(version.clone(), json!({"io.modelcontextprotocol/clientCapabilities": {}}));
    for (name, meta, status, code) in [
        ("shop_Order", &whole, 200, Value::Null),
        ("=?base64?c2hvcF9PcmRlcg==?=", &whole, 200, Value::Null),
        ("=?base64?b3RoZXI=?=", &whole, 400, json!(-32020)),
        ("=?base64?!?=", &whole, 400, json!(-32020)),
        ("shop_Order", &version, 400, json!(-32602)),
        ("shop_Order", &Value::Null, 400, json!(-32602)),
    ] {
        let params = json!({"name": "shop_Order", "_meta": meta});
        let message = json!({"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": params});
        let request = with(post("/mcp", message.to_string()), "mcp-protocol-version", "2026-07-28");
        let reply = send(&ingress, with(with(request, "mcp-method", "tools/call"), "mcp-name", name)).await;
        assert_eq!((reply.code, &reply.json()["error"]["code"]), (status, &code), "{name} {meta}");
    }
}
