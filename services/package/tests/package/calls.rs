//! Tests how an endpoint's request and refusal are read, and what is kept under the request id of its call.

use super::*;
use guest::endpoint::BUILT_IN_FIELDS;
use guest::engine::{HostCall, Report};
use guest::http::HttpResponse;
use guest::testing::{engine, responded};
use sdk::end_user::EndUser;
use std::collections::BTreeSet;
use std::time::Duration;

/// An installation whose code makes one payment, and then refuses if the request says so. `Echo` returns its request.
struct Installed {
    package: Sandbox,
    functions: Sandbox,
    gateway: FakeGateway,
}

impl Installed {
    fn new() -> Installed {
        let (functions, gateway) =
            (Sandbox::new(service_function::service()).account("acme.1"), FakeGateway::default());
        let package = Sandbox::new(service()).account("acme.1").beside(&functions);
        let engine = Arc::new(engine(|_, invocation| {
            let Some(request) = &invocation.request else { return (vec![], responded("{}")) };
            let body: Value = serde_json::from_slice(&request.body.0).unwrap();
            let response = match body[1]["refuse"] == true {
                true => HttpResponse::json(400, json!(["taken", "it is taken", body[1]["options"]]).to_string()),
                false if body[0] == "Echo" => HttpResponse::json(200, body[1].to_string()),
                false => HttpResponse::json(200, r#"{"paid":true}"#),
            };
            let (service, endpoint) = ("wallet".into(), "Debit".into());
            let pay = HostCall::Call { service, endpoint, json: "{}".into(), key: String::new() };
            (vec![pay], Report { result: Ok(response), logs: vec![] })
        }));
        for sandbox in [&functions, &package] {
            sandbox.provide(Arc::new(gateway.shared()));
            sandbox.provide(engine.clone());
        }
        let main = service_function::DeployRequest::default().name(MAIN_FUNCTION.into()).runtime("js".into());
        functions.call(main.source("code".into()).private(true)).unwrap();
        Installed { package, functions, gateway }
    }

    /// Returns how many payments were sent, and under how many request ids.
    fn payments(&self) -> (usize, usize) {
        let calls = self.gateway.calls();
        (calls.len(), calls.iter().map(|call| &call.request_id).collect::<BTreeSet<_>>().len())
    }
}

fn book(declaration: Value, json: &str) -> CallRequest {
    let context = Context { request_id: "one".into(), ..Context::default() };
    CallRequest::default()
        .endpoint("Book".into())
        .declaration(declaration.to_string())
        .json(json.into())
        .context(context)
}

#[test]
fn a_refusal_is_kept_for_a_day_even_if_the_interface_changes() {
    let (rooms, request) = (Installed::new(), r#"{"refuse":true,"slot":9}"#);
    let refused = rooms.package.call(book(json!({"errors": {"taken": 409}}), request)).unwrap_err();
    assert!(refused.is_refusal() && (refused.code, &*refused.reason) == (409, "taken"), "{refused:?}");
    let retry = |request| rooms.package.call(book(json!({"request": {"required": ["day"]}}), request)).unwrap_err();
    rooms.functions.advance(Duration::from_secs(86_399));
    assert_eq!(retry(r#"{ "slot": 9, "refuse": true }"#), refused);
    assert_eq!(retry(r#"{"day":1}"#).reason, "request_id_reused");
    rooms.functions.advance(Duration::from_secs(1));
    assert_eq!((&*retry(request).reason, rooms.payments()), ("bad_field", (1, 1)));
}

#[test]
fn a_reply_that_does_not_fit_is_not_kept_and_its_retry_pays_under_the_same_id() {
    let rooms = Installed::new();
    let misfit = rooms.package.call(book(json!({"response": {"required": ["place"]}}), "")).unwrap_err();
    assert!(misfit.code == 500 && misfit.detail.contains("place"), "{misfit:?}");
    for _ in 0..2 {
        assert_eq!(rooms.package.call(book(json!({}), "{}")).unwrap().json, r#"{"paid":true}"#);
        assert_eq!(rooms.payments(), (2, 1));
    }
}

#[test]
fn endpoints_and_users_do_not_share_a_request_id() {
    let (rooms, call) = (Installed::new(), || book(json!({}), "{}"));
    let by = |user: &str| call().user(Some(EndUser::default().id(user.into())));
    for request in [call(), call().endpoint("Hold".into()), by("ann"), by("bob"), by("ann"), call()] {
        rooms.package.call(request).unwrap();
    }
    assert_eq!(rooms.payments(), (4, 4));
}

#[test]
fn a_null_that_the_schema_does_not_admit_counts_as_missing_at_every_depth() {
    let declaration = json!({"request": {
        "properties": {
            "count": {"type": "integer", "default": 1},
            "size": {"enum": [1, 2]},
            "note": {"type": ["string", "null"], "default": "none"},
            "any": {},
            "one": {"anyOf": [{"$ref": "#/$defs/line"}, {"type": "null"}]},
            "list": {"items": {"$ref": "#/$defs/line"}},
            "map": {"additionalProperties": {"$ref": "#/$defs/line"}},
            "named": {"required": ["name"], "properties": {"name": {"type": "string"}}},
        },
        "$defs": {"line": {"type": "object", "properties": {"price": {"type": "number"}}}},
    }});
    let (rooms, line) = (Installed::new(), json!({"price": null}));
    let echo = |request: &Value| {
        let call = book(declaration.clone(), &request.to_string()).endpoint("Echo".into()).context(Context::default());
        rooms.package.call(call).map(|reply| serde_json::from_str::<Value>(&reply.json).unwrap())
    };
    for (request, mut expected) in [
        (json!({"count": null, "size": null}), json!({"note": "none"})),
        (
            json!({"count": null, "note": null, "any": line, "one": null}),
            json!({"note": null, "any": line, "one": null}),
        ),
        (json!({"note": "", "one": line, "list": [line]}), json!({"note": "", "one": {}, "list": [{}]})),
        (json!({"note": "", "map": {"a": line}}), json!({"note": "", "map": {"a": {}}})),
    ] {
        expected["count"] = 1.into();
        assert_eq!(echo(&request).unwrap(), expected, "{request}");
    }
    for request in [json!({"named": {"name": null}}), json!({"list": [null]}), json!({"map": {"a": null}})] {
        assert_eq!(echo(&request).unwrap_err().reason, "bad_field", "{request}");
    }
}

#[test]
fn an_object_with_properties_is_closed_at_every_depth_for_every_sender() {
    let declaration = json!({"visitors": true, "request": {
        "properties": {
            "name": {"type": "string"},
            "line": {"$ref": "#/$defs/line"},
            "list": {"items": {"$ref": "#/$defs/line"}},
            "pair": {"prefixItems": [{}, {"$ref": "#/$defs/line"}]},
            "map": {"additionalProperties": {"$ref": "#/$defs/line"}},
            "both": {"allOf": [{"$ref": "#/$defs/line"}, {"properties": {"note": {}}, "required": ["id"]}]},
            "either": {"anyOf": [{"$ref": "#/$defs/line"}, {"type": "null"}]},
            "tags": {"properties": {}, "patternProperties": {"^x-": {}}},
            "gift": {"properties": {"wrap": {}}, "if": {"required": ["wrap"]}, "then": {"properties": {"paper": {}}}},
            "open": {"properties": {"price": {}}, "additionalProperties": true},
            "any": {"type": "object"},
        },
        "$defs": {"line": {"properties": {"price": {}}}},
    }});
    let (rooms, line) = (Installed::new(), json!({"price": 1, "role": "admin"}));
    for (request, unknown) in [
        (json!({"name": "ann", "role": "admin"}), Some("role")),
        (json!({"role": null}), Some("role")),
        (json!({"line": line}), Some("line.role")),
        (json!({"list": [{}, line]}), Some("list.role")),
        (json!({"pair": [{}, line]}), Some("pair.role")),
        (json!({"map": {"a": line}}), Some("map.a.role")),
        (json!({"both": {"id": 1, "role": 1}}), Some("both.role")),
        (json!({"either": line}), Some("either.role")),
        (json!({"tags": {"role": 1}}), Some("tags.role")),
        (json!({"pair": [line], "both": {"id": 1, "price": 1, "note": 1}, "tags": {"x-a": line}}), None),
        (json!({"gift": {"wrap": true, "paper": "red"}, "open": line, "any": line}), None),
    ] {
        for user in [None, Some(EndUser::default()), Some(EndUser::default().id("ann".into()))] {
            let runs = rooms.payments().0;
            let call = book(declaration.clone(), &request.to_string()).context(Context::default()).user(user);
            let error = rooms.package.call(call).err();
            let named =
                error.as_ref().map(|error| (&*error.reason, error.detail.split('`').nth(1).unwrap_or_default()));
            assert_eq!(named, unknown.map(|path| ("unknown_field", path)), "{request}");
            assert_eq!(rooms.payments().0 - runs, usize::from(unknown.is_none()), "{request}");
        }
    }
}

#[test]
fn an_endpoint_gets_the_fields_that_a_built_in_service_sends_without_declaring_them() {
    let context = Context { scopes: vec![BUILT_IN_FIELDS.into()], ..Context::default() };
    let call = book(json!({"request": {"properties": {"email": {}}}}), r#"{"username":"ann"}"#).context(context);
    assert_eq!(Installed::new().package.call(call.endpoint("Echo".into())).unwrap().json, r#"{"username":"ann"}"#);
}

#[test]
fn a_refusal_keeps_its_wait_and_its_data() {
    let refuse = |rooms: &Installed, options: Value| {
        let request = json!({"refuse": true, "options": options}).to_string();
        rooms.package.call(book(json!({"errors": {"taken": 409}}), &request)).unwrap_err()
    };
    let rooms = Installed::new();
    for _ in 0..2 {
        let error = refuse(&rooms, json!({"retryAfterMs": 1500.5, "data": {"by": "a\u{1e}{}"}}));
        assert_eq!((error.code, error.retry_after_ms, &*error.detail), (409, 1501, "it is taken"));
        assert_eq!((error.data.map(|data| *data), rooms.payments()), (Some(json!({"by": "a\u{1e}{}"})), (1, 1)));
    }
    assert_eq!(refuse(&Installed::new(), json!({"retryAfterMs": -5})).retry_after_ms, 0);
}
