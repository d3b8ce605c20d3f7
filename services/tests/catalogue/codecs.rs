//! Every request and response type survives a round trip through JSON and binary: empty, as in the examples, and with
//! every field set.

use super::schema::{sample, zero};
use super::{catalogue, endpoints};
use guest::gateway::Context;
use sdk::{Endpoint, Result};
use serde_json::{Value, json};
use wire::coerce::{Coercer, Origin};

type Encode = fn(Value) -> Result<Vec<u8>>;
type Decode = fn(&[u8]) -> Result<Value>;

#[track_caller]
fn round_trips(what: &str, value: Value, encode: Encode, decode: Decode) {
    let bytes = encode(value.clone()).unwrap_or_else(|e| panic!("{what}: {e}"));
    let back = decode(&bytes).unwrap_or_else(|e| panic!("{what}: {e}"));
    assert_eq!(back, value, "{what}");
    assert_eq!(encode(back).unwrap(), bytes, "{what}");
}

fn request(endpoint: &Endpoint, value: Value) {
    round_trips(&format!("request of {}", endpoint.id()), value, endpoint.request_from_json, endpoint.request_to_json);
}

fn response(endpoint: &Endpoint, value: Value) {
    round_trips(
        &format!("response of {}", endpoint.id()),
        value,
        endpoint.response_from_json,
        endpoint.response_to_json,
    );
}

#[test]
fn values_with_every_field_set_survive_a_round_trip() {
    for endpoint in endpoints() {
        let (asked, answered) = ((endpoint.request)(), (endpoint.response)());
        request(&endpoint, sample(&asked, &asked));
        response(&endpoint, sample(&answered, &answered));
    }
}

#[test]
fn the_examples_survive_a_round_trip() {
    for (service, table) in catalogue() {
        for example in service.examples() {
            let endpoint =
                table.iter().find(|endpoint| endpoint.name == example.endpoint).expect("the example's endpoint exists");
            request(endpoint, example.request.clone());
            match &example.response {
                Value::Array(items) => items.iter().for_each(|item| response(endpoint, item.clone())),
                reply => response(endpoint, reply.clone()),
            }
        }
    }
}

#[test]
fn an_empty_request_has_its_zero_values() {
    for endpoint in endpoints() {
        let empty = (endpoint.request_from_json)(json!({})).unwrap_or_else(|e| panic!("{}: {e}", endpoint.id()));
        let shown = (endpoint.request_to_json)(&empty).unwrap();
        let schema = (endpoint.request)();
        for (name, value) in shown.as_object().expect("a request is an object") {
            let mut want = zero(&schema, &schema["properties"][name]);
            // `package` leaves these fields out while they are zero, so that its released JSON stays the same.
            for place in ["", "/interface"].into_iter().filter(|_| endpoint.service == "package") {
                if let Some(Value::Object(fields)) = want.pointer_mut(place) {
                    fields.retain(|field, _| {
                        !["workers", "timeout", "project", "secrets", "worker_seconds"].contains(&field.as_str())
                    });
                }
            }
            assert_eq!(*value, want, "{}: an omitted {name} must have its zero value", endpoint.id());
        }
        request(&endpoint, shown);
    }
}

/// A service may register other types than its table declares, and may convert JSON text by itself.
#[test]
fn registered_endpoints_have_the_schemas_bytes_and_replies_of_the_declared_ones() {
    let (mut read, mut printed) = (0, 0);
    for (service, table) in catalogue() {
        for declared in &table {
            let (own, name) = (&service.run(declared.name).unwrap().0, declared.name);
            let (asked, answered) = ((declared.request)(), (declared.response)());
            assert!((own.request)() == asked && (own.response)() == answered, "{name}");
            let examples = || service.examples().iter().filter(|example| example.endpoint == name);
            for request in examples().map(|example| example.request.clone()).chain([json!({}), sample(&asked, &asked)])
            {
                let bytes = (declared.request_from_json)(request.clone()).unwrap();
                assert_eq!((own.request_from_json)(request.clone()).unwrap(), bytes, "{name}");
                assert_eq!((own.key_of)(&bytes), (declared.key_of)(&bytes), "{name}");
                assert_eq!(own.check(&bytes), declared.check(&bytes), "{name}");
                // `package.CallReadOnly` is left out, because its context is inside its field `call`.
                if let Some(set_context) = own.set_context.filter(|_| asked["properties"]["call"].is_null()) {
                    let encode_with = |context: &Context| {
                        let mut json = (declared.request_to_json)(&bytes).unwrap();
                        json["context"] = json!(context);
                        (declared.request_from_json)(json).unwrap()
                    };
                    let forged = encode_with(&Context { scopes: vec!["admin".into()], ..Context::default() });
                    let real = Context { request_id: "id".into(), time_ms: 5, ..Context::default() };
                    let direct = set_context(&forged, &wire::endpoint::encode(&real).unwrap()).unwrap();
                    assert_eq!(direct, encode_with(&real), "{name}");
                }
                if let Some(direct) = (own.text.request)(&request.to_string()) {
                    let strict = Coercer::of(&asked).coerce(request, Origin::Json).unwrap();
                    assert_eq!(direct, (declared.request_from_json)(strict).unwrap(), "{name}");
                    read += 1;
                }
            }
            let replies = examples().map(|example| example.response.clone()).filter(Value::is_object);
            for reply in replies.chain([sample(&answered, &answered)]) {
                let bytes = (declared.response_from_json)(reply.clone()).unwrap();
                assert_eq!(
                    (own.response_to_json)(&bytes).unwrap().to_string(),
                    (declared.response_to_json)(&bytes).unwrap().to_string()
                );
                if let Some(direct) = (own.text.reply)(&bytes) {
                    let shown = Coercer::of(&answered).render((declared.response_to_json)(&bytes).unwrap());
                    assert_eq!(direct, wire::exact::print(shown.to_string()), "{name}");
                    printed += 1;
                }
            }
        }
    }
    assert!(read >= 6 && printed >= 10, "{read} requests and {printed} replies were converted directly");
}
