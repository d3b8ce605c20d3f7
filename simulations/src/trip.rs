//! A pinned workflow that the mock script engine replays. A run takes a signal, restarts and takes another. It then
//! waits for a child run, which charges a wallet, sleeps, and refunds if it is cancelled meanwhile.

use serde_json::{Value, json};

pub const NAME: &str = "trip";

/// Returns the step that the function waits for, or else how it has ended.
pub fn replay(request: &Value) -> Result<Value, Value> {
    let history = request["history"].as_array().cloned().unwrap_or_default();
    let done = |name: &str| history.iter().find(|row| row["name"] == name);
    let is_thrown = |row: &Value| !row["error"].is_null();
    let thrown = |row: &Value| Err(json!({"error": row["error"]["message"], "step": row["name"]}));
    let step = |name: &str| Ok(json!({"name": name, "policy": {"retries": 2, "backoff_seconds": 0.2}}));
    let input = &request["input"];
    if input["wallet"].is_string() {
        return match (done("charge"), done("hold"), done("refund")) {
            (None, ..) => step("charge"),
            (Some(row), ..) | (.., Some(row)) if is_thrown(row) => thrown(row),
            (_, None, _) => Ok(json!({"kind": "sleep", "name": "hold", "seconds": 1})),
            (_, Some(hold), None) if is_thrown(hold) => step("refund"),
            _ => Err(json!({"result": "booked"})),
        };
    }
    let id = request["id"].as_str().unwrap_or_default();
    let child = json!({"workflow": NAME, "id": format!("{id}-booking"), "input": {"wallet": id}});
    match (done("city"), done("book")) {
        (None, _) => Ok(json!({"kind": "signal", "name": "city", "signal": "city"})),
        (Some(row), _) | (_, Some(row)) if is_thrown(row) => thrown(row),
        (Some(city), _) if input.is_null() => Err(json!({"result": city["result"], "is_restart": true})),
        (_, None) => Ok(json!({"kind": "child", "name": "book", "child": child})),
        (Some(city), Some(book)) => Err(json!({"result": [input, city["result"], book["result"]]})),
    }
}
