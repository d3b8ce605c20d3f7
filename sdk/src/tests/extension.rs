//! Tests extensions, which are later versions of a released endpoint, and how the cluster's active format limits their
//! use.

use crate::describe::describe;
use crate::prelude::*;
use crate::{Endpoint, Format, Sandbox};
use serde_json::{Value, json};
use wire::endpoint::encode;
use wire::error::reasons;
use wire::limits::Bound;

endpoints! { shelf:
    Command Put(Put) -> Reply, key id;
    extends(Put) Command PutV2(PutV2) -> ReplyV2, key id;
    extends(Put) since(Format(5)) Command PutV3(PutV3) -> ReplyV2, key id;
    Query Get(Get) -> Reply, key id;
    extends(Get) reads Handler GetV2(GetV2) -> ReplyV2;
    Handler Import(Import) -> Reply;
    replaces(Import) body(2 << 20) Handler ImportV2(ImportV2) -> ReplyV2;
    Gather List(List) -> Names, page(names: String, 10..100);
    extends(List) Gather ListV2(ListV2) -> Names, page(names: String, 10..100);
    extends(Put) Command Lossy(Lossy) -> Reply, key id;
    replaces(Put) Command Greedy(Greedy) -> Reply, key id;
    extends(Get) Handler Writing(Writing) -> Reply;
}

api_types! {
    pub struct Put {
        pub id: String,
        #[schemars(transform = Bound::bytes(0, 4).on())]
        pub text: String,
        pub parts: Vec<Part>,
    }
    pub struct PutV2 {
        pub id: String,
        #[schemars(transform = Bound::bytes(0, 8).on())]
        pub text: String,
        pub parts: Vec<PartV2>,
        pub is_pinned: bool,
    }
    pub struct PutV3 {
        pub id: String,
        #[schemars(transform = Bound::bytes(0, 8).on())]
        pub text: String,
        pub parts: Vec<PartV2>,
        pub is_pinned: bool,
        pub colour: String,
    }
    pub struct Part { pub size: u32 }
    pub struct PartV2 { pub size: u32, pub weight: u32 }
    pub struct Get { pub id: String }
    pub struct GetV2 { pub id: String, pub verbose: bool }
    pub struct Import { pub content: String }
    pub struct ImportV2 { pub content: String }
    pub struct List { pub limit: i64, pub cursor: String }
    pub struct ListV2 { pub limit: i64, pub cursor: String, pub prefix: String }
    pub struct Names { pub names: Vec<String>, pub cursor: String }
    pub struct Reply { pub is_v4: bool }
    pub struct ReplyV2 { pub is_v4: bool, pub count: i64 }
    pub struct Lossy { pub id: String, pub text: String, pub parts: Vec<Get> }
    pub struct Greedy { pub id: String }
    pub struct Writing { pub id: String }
}

fn service() -> Service {
    Service::new("shelf", "A service with extensions.")
        .command(|tx, _: Put| Ok(Reply { is_v4: tx.is_active(Format::V4) }))
        .command(|tx, _: PutV2| Ok(ReplyV2 { is_v4: tx.is_active(Format::V4), count: 2 }))
        .command(|_, _: PutV3| Ok(ReplyV2::default().count(3)))
        .query(|view, _: Get| Ok(Reply { is_v4: view.is_active(Format::V4) }))
        .handler(|cx: Cx, _: GetV2| async move { Ok(ReplyV2 { is_v4: cx.is_active(Format::V4), count: 2 }) })
        .handler(|cx: Cx, _: Import| async move { Ok(Reply { is_v4: cx.is_active(Format::V4) }) })
        .handler(|_, _: ImportV2| async { Ok(ReplyV2::default()) })
        .example("Get", Get::default().id("a".into()), Reply { is_v4: true })
        .example("Get more", GetV2::default().verbose(true), ReplyV2 { is_v4: true, count: 2 })
}

/// Returns the name of the chosen endpoint, or the reason of the error.
fn chosen(endpoint: &str, request: &Value, active: u32) -> String {
    match service().versions(endpoint).unwrap().select(request.clone(), Format(active)) {
        Ok((endpoint, _)) => endpoint.name.into(),
        Err(error) => error.reason.into(),
    }
}

#[test]
fn a_write_goes_to_the_oldest_endpoint_version_that_can_represent_it() {
    const PENDING: &str = "upgrade_pending";
    for (endpoint, request, by_format) in [
        ("Put", json!({"id": "a", "text": "1234", "comment": "hi"}), ["Put", "Put", "Put"]),
        ("Put", json!({"is_pinned": "false", "colour": null, "parts": [{"weight": 0}]}), ["Put", "Put", "Put"]),
        ("Put", json!({"isPinned": true}), [PENDING, "PutV2", "PutV2"]),
        ("Put", json!({"parts": [{"size": 1}, {"weight": 1}]}), [PENDING, "PutV2", "PutV2"]),
        ("Put", json!({"text": "12345"}), [PENDING, "PutV2", "PutV2"]),
        ("Put", json!({"colour": "red"}), [PENDING, PENDING, "PutV3"]),
        ("Put", json!({"text": "123456789"}), ["bad_field"; 3]),
        ("Put", json!({"is_pinned": "maybe"}), ["bad_body"; 3]),
        ("Get", json!({"id": "a"}), ["Get", "GetV2", "GetV2"]),
        ("Get", json!({"verbose": true}), [PENDING, "GetV2", "GetV2"]),
        ("Import", json!({"content": "a"}), ["Import", "ImportV2", "ImportV2"]),
        ("Import", json!({"content": "a".repeat(1 << 20)}), [PENDING, "ImportV2", "ImportV2"]),
        ("Import", json!({"content": "a".repeat(2 << 20)}), ["too_large"; 3]),
    ] {
        assert_eq!(
            [3, 4, 5].map(|active| chosen(endpoint, &request, active)),
            by_format,
            "{:.80}",
            request.to_string()
        );
    }
}

#[test]
fn a_write_retried_after_the_upgrade_has_the_same_endpoint_and_bytes() {
    let versions = service().versions("Put").unwrap();
    let (endpoint, body) = versions.select(json!({"id": "a", "parts": [{"size": "1"}]}), Format::V4).unwrap();
    let released = Put::default().id("a".into()).parts(vec![Part { size: 1 }]);
    assert_eq!((endpoint.name, body), ("Put", encode(&released).unwrap()));
}

#[test]
fn a_sandbox_follows_its_active_format() {
    let sandbox = Sandbox::new(service());
    assert_eq!(sandbox.call_json("Put", json!({"id": "a"})).unwrap(), json!({"is_v4": true}));
    assert_eq!(sandbox.call_json("Get", json!({})).unwrap(), json!({"is_v4": true, "count": "2"}));
    assert!(sandbox.call(Get::default()).unwrap().is_v4);
    assert!(sandbox.call_json("GetV2", json!({})).unwrap_err().is(&reasons::NO_SUCH_ENDPOINT));
    assert!(sandbox.call_json("Get", json!({"shelf_id": "a"})).unwrap_err().is(&reasons::UNKNOWN_FIELD));
    sandbox.set_format(Format::V3);
    for endpoint in ["Put", "Get", "Import"] {
        assert_eq!(sandbox.call_json(endpoint, json!({})).unwrap(), json!({"is_v4": false}));
    }
    let error = sandbox.call(PutV2::default()).unwrap_err();
    assert!(error.is(&reasons::UPGRADE_PENDING) && error.outcome == wire::Outcome::NotRun, "{error:?}");
    assert_eq!((error.code, error.id.as_str()), (503, "shelf.put"));
}

#[test]
fn an_incompatible_extension_is_rejected_with_the_reason() {
    let table = endpoints();
    let find = |name: &str| -> &Endpoint { table.iter().find(|e| e.name == name).unwrap() };
    wire::extension::check(find("List"), find("ListV2")).unwrap();
    for (previous, extension, why) in [
        ("Put", "Lossy", "request.parts[].size is missing"),
        ("Put", "Greedy", "use `extends`"),
        ("Get", "Writing", "`reads`"),
        ("PutV2", "Lossy", "newer format"),
    ] {
        let error = wire::extension::check(find(previous), find(extension)).unwrap_err();
        assert!(error.contains(why), "{error}");
    }
}

#[test]
fn an_endpoint_and_its_extensions_are_described_as_one() {
    Sandbox::check_examples(service());
    let described = describe(&[service()]).remove(0);
    assert_eq!(described.endpoints.iter().map(|e| e.name.as_str()).collect::<Vec<_>>(), ["Put", "Get", "Import"]);
    let get = &described.endpoints[1];
    assert_eq!((get.kind, &get.request["title"]), (crate::Kind::Query, &json!("GetV2")));
    assert_eq!(get.examples[0].rust, r#"let reply = client.call(shelf::Get::default().id("a".into())).await?;"#);
    assert_eq!(get.examples[1].rust, "let reply = client.call(shelf::GetV2::default().verbose(true)).await?;");
    assert_eq!(get.examples[1].cli, "commons call shelf Get --verbose");
}

#[test]
fn openapi_does_not_require_reply_fields_that_an_extension_added() {
    let document = crate::describe::openapi::openapi(&[service()], "1");
    let reply = &document["components"]["schemas"]["shelf.ReplyV2"];
    assert_eq!((&reply["required"], &reply["properties"]["count"]["x-commons-since"]), (&json!(["is_v4"]), &json!(4)));
    assert!(document["paths"]["/v1/shelf/Get"]["get"].is_object() && document["paths"]["/v1/shelf/GetV2"].is_null());
}
