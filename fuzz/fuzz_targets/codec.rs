//! Fuzzes the binary codec. Any input decodes to a payload or an error, and a decoded payload can be encoded again. The
//! first byte selects the type. For a request, the second byte helps to select the endpoint.
#![no_main]

use libfuzzer_sys::fuzz_target;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::fmt::Debug;
use std::sync::LazyLock;
use wire::rpc::{Body, Call, Credit, Hello, Reply, RequestId, Welcome};
use wire::{Endpoint, Error, codec};

static ENDPOINTS: LazyLock<Vec<Endpoint>> =
    LazyLock::new(|| services::tables().into_iter().flat_map(|(_, table)| table).collect());

fn reads<T: Serialize + DeserializeOwned + PartialEq + Debug>(bytes: &[u8]) {
    if let Ok(value) = codec::decode::<T>(bytes) {
        assert_eq!(codec::decode::<T>(&codec::encode(&value).unwrap()).unwrap(), value);
    }
}

/// Handles a binary request the way the RPC listener does.
fn enters(endpoint: &Endpoint, bytes: &[u8]) {
    let checked = endpoint.check(bytes);
    let key = (endpoint.key_of)(bytes);
    if checked.is_ok() {
        key.expect("a request that passed the check should decode");
        let shown = (endpoint.request_to_json)(bytes).expect("a request that passed the check should decode");
        (endpoint.request_from_json)(shown).expect("a request should survive a round trip through JSON");
    }
}

fuzz_target!(|bytes: &[u8]| {
    let [which, low, rest @ ..] = bytes else { return };
    match *which {
        0 => reads::<Hello>(rest),
        1 => reads::<Welcome>(rest),
        2 => reads::<Call>(rest),
        3 => reads::<Body>(rest),
        4 => reads::<RequestId>(rest),
        5 => reads::<Reply>(rest),
        6 => reads::<Credit>(rest),
        7 => reads::<Error>(rest),
        which => enters(&ENDPOINTS[usize::from(u16::from_be_bytes([which, *low])) % ENDPOINTS.len()], rest),
    }
});
