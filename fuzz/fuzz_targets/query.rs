//! Fuzzes the query-string parser. Any text parses to an object or an error, and an object's plain strings survive
//! being printed as a query and parsed again.
#![no_main]

use libfuzzer_sys::fuzz_target;
use serde_json::{Map, Value};
use std::fmt::Write;

// Include the source file directly, because depending on `node` would build RocksDB.
#[allow(dead_code, reason = "only the server uses the rest of this module")]
#[path = "../../node/server/src/ingress/http/query.rs"]
mod query;

fn print(object: &Map<String, Value>, outer: &str, out: &mut String) {
    for (name, value) in object {
        let name = format!("{outer}{name}");
        match value {
            Value::Object(inner) => print(inner, &format!("{name}."), out),
            Value::String(text) => {
                let mut part = |text: &str| text.bytes().for_each(|byte| write!(out, "%{byte:02X}").unwrap());
                part(&name);
                out.push('=');
                text.bytes().for_each(|byte| write!(out, "%{byte:02X}").unwrap());
                out.push('&');
            }
            other => panic!("every value is text or an object, not {other}"),
        }
    }
}

fuzz_target!(|text: &str| {
    let Ok(Value::Object(object)) = query::parse(text) else { return };
    let mut printed = String::new();
    print(&object, "", &mut printed);
    assert_eq!(query::parse(&printed).expect("a printed query should parse"), Value::Object(object), "{printed}");
});
