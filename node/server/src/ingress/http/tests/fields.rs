//! Tests the rules for fields in JSON bodies, forms, queries and MCP.

use super::*;
use crate::ingress::Catalogue;
use crate::status::Status;
use crate::testing::CreditResponse;
use wire::Format;

wire::endpoints! { shop:
    [NeverEmpty("id")] Command Order(OrderRequest) -> CreditResponse, key id or "default";
    since(Format(9)) Command Refund(RefundRequest) -> CreditResponse, key id;
}

wire::api_types! {
    /// Orders something.
    pub struct OrderRequest { pub id: String, pub amount: i64 }
    /// Refunds an order.
    pub struct RefundRequest { pub id: String }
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
    let service = sdk::Service::new("shop", "A service with a target");
    let service = service
        .command(|_, _: OrderRequest| Ok(CreditResponse::default()))
        .command(|_, _: RefundRequest| Ok(CreditResponse::default()));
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
async fn an_endpoint_of_a_later_format_is_refused_until_that_format_is_active() {
    for (active, code, calls) in [(Format::V8, 503, 0), (Format(9), 200, 1)] {
        let fake = Fake::echo();
        let reply = send(&shop(fake.clone(), active), post("/v1/shop/Refund", r#"{"id":"a"}"#)).await;
        assert_eq!((reply.code, fake.seen().len()), (code, calls), "{}", reply.text);
    }
}

#[tokio::test]
async fn an_unknown_field_or_an_empty_target_is_refused_wherever_it_is_sent() {
    let fake = Fake::echo();
    let ingress = shop(fake.clone(), Format::V8);
    for (name, value, reason, detail) in [
        ("comment", "hi", "unknown_field", "`comment`"),
        ("shop_id", "ada", "unknown_field", "did you mean `id`"),
        ("id", "", "bad_field", "must not be null or empty"),
    ] {
        for request in each_way(name, value) {
            let reply = send(&ingress, request).await;
            assert_eq!((reply.code, &reply.json()["reason"]), (400, &json!(reason)));
            assert!(reply.text.contains(detail), "{}", reply.text);
        }
    }
    assert!(fake.seen().is_empty());
}

#[tokio::test]
async fn every_endpoint_of_the_node_itself_refuses_an_unknown_field() {
    let fake = Fake::echo();
    let ingress = shop(fake.clone(), Format::V8);
    let data_sets = service_support_data::store::endpoints();
    let all = crate::system::endpoints().chain(crate::accounts::api::endpoints()).chain(data_sets);
    for endpoint in all.filter(|endpoint| !endpoint.internal) {
        let path = format!("/v1/{}/{}", endpoint.service, endpoint.name);
        let reply = send(&ingress, post(&path, r#"{"no_such_field":1}"#)).await;
        assert_eq!(reply.json()["reason"], "unknown_field", "{path}");
    }
    assert!(fake.seen().is_empty());
}

#[tokio::test]
async fn the_headers_of_stored_pages_are_accepted_and_change_nothing() {
    let ingress = shop(Fake::echo(), Format::V8);
    for (name, value) in [("commons-edition", "2027"), ("commons-edition", "2026"), ("commons-strict", "false")] {
        for (body, code) in [(r#"{"amount":5}"#, 200), (r#"{"comment":"hi"}"#, 400)] {
            assert_eq!(send(&ingress, with(post("/v1/shop/Order", body), name, value)).await.code, code, "{name}");
        }
    }
}

#[tokio::test]
async fn a_release_is_read_without_any_other_header() {
    let ingress = shop(Fake::echo(), Format::V8);
    for (release, reason) in [("shop%2F3", Value::Null), ("shop", json!("bad_release"))] {
        let reply = send(&ingress, with(post("/v1/shop/Order", "{}"), "commons-release", release)).await;
        assert_eq!(reply.json()["reason"], reason);
    }
}

#[tokio::test]
async fn mcp_tool_calls_follow_the_rules_for_fields() {
    let ingress = shop(Fake::echo(), Format::V8);
    let call = async |arguments: Value| {
        let params = json!({"name": "shop_Order", "arguments": arguments});
        let message = json!({"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": params});
        send(&ingress, post("/mcp", message.to_string())).await.json()["result"].take()
    };
    assert_eq!(call(json!({"amount": 5, "_request_id": "a"})).await["isError"], false);
    assert_eq!(call(json!({"id": null})).await["structuredContent"]["reason"], "bad_field");
    assert_eq!(call(json!({"shop_id": "ada"})).await["structuredContent"]["reason"], "unknown_field");
}

#[tokio::test]
async fn the_newest_mcp_revision_requires_metadata_and_accepts_a_base64_tool_name() {
    let ingress = shop(Fake::echo(), Format::V8);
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
