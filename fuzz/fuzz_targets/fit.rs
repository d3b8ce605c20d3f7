//! Fuzzes the coercion of JSON and form input for every endpoint. Any input is either coerced or rejected with an
//! error. A coerced value is valid for the request type, and its output form can be coerced again. The first two bytes
//! select the endpoint, and the third the origin of the value.
#![no_main]

use libfuzzer_sys::fuzz_target;
use serde_json::Value;
use std::sync::LazyLock;
use wire::Endpoint;
use wire::coerce::{Coercer, Origin};

static ENDPOINTS: LazyLock<Vec<(Endpoint, Coercer)>> = LazyLock::new(|| {
    let all = services::tables().into_iter().flat_map(|(_, table)| table);
    all.map(|endpoint| (endpoint.clone(), Coercer::of(&(endpoint.request)()))).collect()
});

fuzz_target!(|bytes: &[u8]| {
    let [high, low, from, text @ ..] = bytes else { return };
    let Ok(value) = serde_json::from_slice::<Value>(text) else { return };
    let (endpoint, fit) = &ENDPOINTS[usize::from(u16::from_be_bytes([*high, *low])) % ENDPOINTS.len()];
    let origin = if from % 2 == 0 { Origin::Json } else { Origin::Text };
    let Ok(strict) = fit.coerce(value, origin) else { return };
    let bytes = (endpoint.request_from_json)(strict.clone()).expect("a coerced value is a valid request");
    let again = fit.coerce(fit.render(strict), Origin::Json).expect("a rendered value can be coerced again");
    assert_eq!((endpoint.request_from_json)(again).expect("a value that was coerced twice is a valid request"), bytes);
    if let Err(error) = endpoint.check(&bytes) {
        assert!((400..500).contains(&error.code), "{error}");
    }
});
