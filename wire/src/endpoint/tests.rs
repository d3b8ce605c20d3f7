//! Tests the endpoint table, its keys, schema hashes and request checks.

use super::*;
use serde::Deserialize;

crate::endpoints! { demo:
    Command Put(PutRequest) -> Empty, key(|r: &PutRequest| r.name.to_lowercase(), "name, in lower case");
    internal sensitive Command Make(MakeRequest) -> Empty, key id or new;
    Query Get(GetRequest) -> Empty, key id or "default";
    body(14 << 20) Local Add(AddRequest) -> Empty;
    Gather List(ListRequest) -> ListResponse, page(names: String, 10..100);
    frees shared Command Drop(DropRequest) -> Empty, key id;
}

mod later {
    use crate::Format;

    crate::endpoints! { later since(Format(9)):
        Local First(First) -> First;
        since(Format(10)) {
            destructive Handler Reset(Reset) -> First;
            internal since(Format(11)) Handler WipeAll(WipeAll) -> First;
            frees Handler Logout(Logout) -> First;
        }
        Handler Dropdown(Dropdown) -> First;
    }
    crate::api_types! {
        pub struct First {}
        pub struct Reset {}
        pub struct WipeAll {}
        pub struct Logout {}
        pub struct Dropdown {}
    }

    #[test]
    fn the_innermost_since_declaration_sets_an_endpoints_format() {
        assert_eq!(endpoints().iter().map(|endpoint| endpoint.since.0).collect::<Vec<_>>(), [9, 10, 11, 10, 9]);
    }

    #[test]
    fn an_endpoint_is_destructive_by_declaration_or_by_name() {
        let destructive = endpoints().into_iter().filter(|endpoint| endpoint.destructive);
        assert_eq!(destructive.map(|endpoint| endpoint.name).collect::<Vec<_>>(), ["Reset", "WipeAll", "Logout"]);
    }
}

#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
struct DropRequest {
    id: String,
}
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
struct ListRequest {
    limit: i32,
    cursor: String,
}
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
struct ListResponse {
    names: Vec<String>,
    cursor: String,
}
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
struct PutRequest {
    /// its name
    #[schemars(transform = limits::Bound::bytes(0, 8).on())]
    name: String,
    title: i64,
}
/// Make one.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
struct MakeRequest {
    id: String,
}
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
struct GetRequest {
    id: String,
}
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
struct AddRequest {}
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
struct Empty {}

#[test]
fn the_table_declares_each_endpoints_kind_key_and_permitted_callers() {
    let table: Vec<_> = endpoints().into_iter().map(|e| (e.id(), e.kind, e.key, e.internal)).collect();
    assert_eq!(
        table,
        [
            ("demo.put".into(), Kind::Command, "name, in lower case", false),
            ("demo.make".into(), Kind::Command, "id or new", true),
            ("demo.get".into(), Kind::Query, "id or \"default\"", false),
            ("demo.add".into(), Kind::Local, "", false),
            ("demo.list".into(), Kind::Gather, "", false),
            ("demo.drop".into(), Kind::Command, "id", false),
        ]
    );
    assert_eq!(endpoints()[1].summary(), "Make one.");
    assert!(endpoints().iter().all(|e| (e.frees, e.shared) == (e.name == "Drop", e.name == "Drop")));
    assert_eq!((endpoints()[0].space("ann"), endpoints()[5].space("ann")), ("ann", ""));
    assert!(endpoints()[1].sensitive && !endpoints()[0].sensitive);
    assert_eq!((endpoints()[0].body_bytes_max, endpoints()[3].body_bytes_max), (1 << 20, 14 << 20));
}

#[test]
fn keys_come_from_the_request() {
    let put = PutRequest { name: "Ann".into(), title: 0 };
    assert_eq!((endpoints()[0].key_of)(&encode(&put).unwrap()).unwrap(), Key::Entity("ann".into()));
    assert_eq!(MakeRequest::default().key(), Key::New);
    assert_eq!(GetRequest::default().key(), Key::Entity("default".into()));
}

#[test]
fn the_schema_hash_covers_fields_but_not_descriptions_or_limits() {
    let hash = |mut schema: Value| {
        strip_prose(&mut schema);
        schema.to_string()
    };
    let mut reworded = schema_of::<PutRequest>();
    reworded["properties"]["name"]["description"] = "another word".into();
    for limit in limits::KEYWORDS {
        reworded["properties"]["name"][*limit] = 5.into();
    }
    assert_eq!(hash(reworded.clone()), hash(schema_of::<PutRequest>()));
    reworded["properties"].as_object_mut().unwrap().shift_remove("title");
    assert_ne!(hash(reworded), hash(schema_of::<PutRequest>()));
}

#[test]
fn limits_are_checked_on_the_binary_request() {
    let put = &endpoints()[0];
    put.check(&encode(&PutRequest { name: "n".repeat(8), title: 0 }).unwrap()).unwrap();
    let error = put.check(&encode(&PutRequest { name: "n".repeat(9), title: 0 }).unwrap()).unwrap_err();
    assert!(error.is(&reasons::BAD_FIELD) && error.outcome == crate::Outcome::NotRun, "{error:?}");
    assert_eq!(error.detail, "name: must be up to 8 bytes, it has 9");
    assert!(put.check(&[1, 2]).unwrap_err().is(&reasons::BAD_BODY));
}

#[test]
fn page_limits_come_from_the_endpoint_table() {
    let list = &endpoints()[4];
    let asked = |limit, cursor: usize| encode(&ListRequest { limit, cursor: "c".repeat(cursor) }).unwrap();
    list.check(&asked(100, limits::CURSOR_BYTES_MAX)).unwrap();
    assert_eq!(list.check(&asked(101, 0)).unwrap_err().detail, "limit: must be at most 100, it is 101");
    assert!(list.check(&asked(1, limits::CURSOR_BYTES_MAX + 1)).is_err());
}

#[test]
fn json_of_the_wrong_shape_is_a_bad_request() {
    let error = (endpoints()[0].request_from_json)(serde_json::json!({"title": "x"})).unwrap_err();
    assert!(error.is(&reasons::BAD_BODY) && error.outcome == crate::Outcome::NotRun, "{error:?}");
    for json in [serde_json::json!([]), serde_json::json!(["a", 1]), serde_json::json!("a"), Value::Null] {
        let error = (endpoints()[0].request_from_json)(json).unwrap_err();
        assert_eq!(error.detail, "the body must be a JSON object");
    }
}
