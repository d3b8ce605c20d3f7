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

#[test]
fn a_reply_loses_its_undeclared_fields_at_every_depth() {
    let told_by = |kind: serde_json::Value, field: &str| json!({"properties": {"kind": kind, field: {}}});
    let variant = |kind: &str, field: &str| told_by(json!({"const": kind}), field);
    let line = json!({"$ref": "#/$defs/line"});
    let declaration = json!({"response": {
        "properties": {
            "line": line,
            "list": {"items": line},
            "pair": {"prefixItems": [{}], "unevaluatedItems": line},
            "map": {"additionalProperties": line},
            "both": {"allOf": [line, {"properties": {"note": {}}, "required": ["id"]}]},
            "either": {"anyOf": [line, {"type": "null"}]},
            "variant": {"oneOf": [variant("public", "price"), variant("private", "cost")]},
            "prefixed": {"anyOf": [told_by(json!({"pattern": "^pub"}), "price"), told_by(json!({"pattern": "^pri"}), "cost")]},
            "ranked": {"anyOf": [told_by(json!({"maximum": 1}), "price"), told_by(json!({"exclusiveMinimum": 1}), "cost")]},
            "gift": {"if": {"required": ["price"]}, "then": line, "else": {"properties": {"cost": {}}}},
            "tags": {"properties": {}, "patternProperties": {"^x-": line}},
            "strict": {"properties": {"price": {}}, "additionalProperties": false},
            "empty": {"additionalProperties": false},
            "open": {"properties": {"price": {}}, "additionalProperties": true},
            "any": {"type": "object"},
            "mail": {"format": "email"},
        },
        "$defs": {"line": {"type": "object", "properties": {"price": {}}}},
    }});
    let (rooms, whole, part) = (Installed::new(), json!({"price": 1.5, "cost": 2}), json!({"price": 1.5}));
    let of_kind = |kind: &str| json!({"kind": kind, "price": 1, "cost": 2});
    for (name, given, expected) in [
        ("line", &whole, &part),
        ("list", &json!([whole, whole]), &json!([part, part])),
        ("pair", &json!([whole, whole]), &json!([whole, part])),
        ("map", &json!({"a": whole}), &json!({"a": part})),
        ("both", &json!({"id": 1, "note": 1, "cost": 2}), &json!({"id": 1, "note": 1})),
        ("either", &whole, &part),
        ("variant", &of_kind("public"), &json!({"kind": "public", "price": 1})),
        ("variant", &of_kind("private"), &json!({"kind": "private", "cost": 2})),
        ("prefixed", &of_kind("public"), &json!({"kind": "public", "price": 1})),
        ("ranked", &json!({"kind": 1, "price": 1, "cost": 2}), &json!({"kind": 1, "price": 1})),
        ("gift", &whole, &part),
        ("tags", &json!({"x-a": whole, "cost": 2}), &json!({"x-a": part})),
        ("strict", &whole, &part),
        ("empty", &whole, &json!({})),
        ("open", &whole, &whole),
        ("any", &whole, &whole),
        ("mail", &json!("nobody"), &json!("nobody")),
    ] {
        let request = json!({ name: given, "salary": 91_234 }).to_string();
        let call = book(declaration.clone(), &request).endpoint("Echo".into()).context(Context::default());
        assert_eq!(rooms.package.call(call).unwrap().json, json!({ name: expected }).to_string());
    }
}

#[test]
fn a_request_must_have_its_formats() {
    let declaration = json!({"request": {"properties": {"at": {"format": "date-time"}, "to": {"format": "email"}}}});
    let rooms = Installed::new();
    let error = rooms.package.call(book(declaration.clone(), r#"{"at":"next tuesday","to":"nobody"}"#)).unwrap_err();
    let fields = Vec::from_iter(error.failed_at.unwrap().fields.into_iter().map(|it| it.field + " " + &it.keyword));
    assert_eq!((error.code, fields.join(", "), rooms.payments().0), (400, "at format, to format".into(), 0));
    rooms.package.call(book(declaration, r#"{"at":"2027-01-31T12:00:00Z","to":"ann@example.com"}"#)).unwrap();
}

#[test]
fn an_outage_is_not_kept_and_clients_are_asked_to_retry_only_if_that_repeats_nothing() {
    use wire::{Outcome, Source};
    let options = json!({"temporaryStatus": 503, "source": "cluster", "retryAfterMs": 700});
    let request = json!({"refuse": true, "options": options}).to_string();
    let ann = || Some(EndUser::default().id("ann".into()));
    for (call, outcome, source, ids) in [
        (book(json!({}), &request), Outcome::Unknown, Source::Cluster, Some(1)),
        (book(json!({}), &request).user(ann()), Outcome::Unknown, Source::Cluster, Some(1)),
        (book(json!({}), &request).context(Context::default()), Outcome::Unknown, Source::Service, None),
        (book(json!({"reads": true}), &request), Outcome::NotRun, Source::Cluster, None),
    ] {
        let rooms = Installed::new();
        for _ in 0..2 {
            let error = rooms.package.call(call.clone()).unwrap_err();
            assert_eq!((error.code, error.retry_after_ms, error.outcome, error.source), (503, 700, outcome, source));
            assert_eq!(error.detail == "it is taken", call.user.is_none(), "{error:?}");
        }
        let (sent, under) = rooms.payments();
        assert!(sent >= 2 && ids.is_none_or(|ids| ids == under), "{sent} payments under {under} ids");
    }
}
