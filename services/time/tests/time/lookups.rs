//! Tests of postcodes and IP addresses.

use super::*;
use serde_json::json;

#[test]
fn postcodes_and_ip_addresses_are_found_by_every_endpoint() {
    let time = time();
    let call = |endpoint: &str, request| time.call_json(endpoint, request).unwrap();
    assert_eq!(call("Now", json!({"location": "sw1a2aa"}))["location"], "Europe/London");
    assert_eq!(call("Zone", json!({"location": "SW1A 2AA"}))["latitude"], 51.50354);
    let converted = call("Convert", json!({"time": "2026-07-01 12:00", "from": "SW1A 2AA", "to": "133.11.0.1"}));
    assert_eq!(converted["to"]["timezone"], "Asia/Tokyo");
    assert_eq!(call("Zone", json!({"location": "133.11.0.1:443"}))["place"], "Japan");
    let batch =
        call("Batch", json!({"locations": ["133.11.0.1", "ZZ1 1ZZ", "JE2 4WD", "192.0.2.1", "8.8.8.8", "90210"]}));
    assert_eq!(batch["zones"][0]["zone"]["country"], "Japan");
    let failed = batch["failed"].as_array().unwrap();
    assert!(failed.len() == 5 && failed.iter().all(|failure| failure["reason"] == "location_not_found"), "{failed:?}");
}
