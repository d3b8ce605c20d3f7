//! A checkout workflow, which the mock script engine replays. The script's source is just its version number, and odd
//! versions have one extra step.

use crate::run::RunState;
use crate::trip;
use guest::code::digest;
use guest::engine::{Failure, Host, HostCall, STEP_MISSED};
use guest::http::{HttpRequest, HttpResponse};
use serde_json::{Value, json};
use std::time::Duration;

pub const NAME: &str = "checkout";
pub const PRICE: i64 = 3;

/// Returns the URL at which the carrier is told to ship an order.
pub fn carrier(order: &str) -> String {
    format!("https://carrier.example/{order}")
}

/// Answers a request in place of the script engine, for this workflow or for [`trip`].
pub async fn answer(run: &RunState, code: &[u8], request: Value, host: &dyn Host) -> Result<HttpResponse, Failure> {
    let is_trip = code.starts_with(trip::NAME.as_bytes());
    if request.is_null() {
        let name = if is_trip { trip::NAME } else { NAME };
        let workflows = json!([{"name": name, "methods": [], "open": [], "state_version": 1}]);
        return Ok(HttpResponse::json(200, workflows.to_string()));
    }
    // This engine names checkpoints, so that nodes keep the journals of runs, but it always loses them.
    match (request["checkpoint"] == "", request["step"].is_null()) {
        (true, _) => {}
        (false, true) => return Ok(HttpResponse::json(200, r#"{"lacks_checkpoint":true}"#)),
        (false, false) => return Err(Failure::Unavailable(STEP_MISSED.into())),
    }
    let checkpoint = digest(request.to_string().as_bytes());
    let policy = json!({"retries": 4, "backoff_seconds": 0.2});
    let mut steps = vec![
        json!({"name": "charge", "policy": policy}),
        json!({"kind": "sleep", "name": "pack", "seconds": 0.5}),
        json!({"kind": "signal", "name": "approval", "signal": "approval"}),
        json!({"name": "ship", "policy": {"once": true}}),
    ];
    if String::from_utf8_lossy(code).parse::<u64>().is_ok_and(|version| version % 2 == 1) {
        steps.insert(0, json!({"name": "added", "policy": policy}));
    }
    let history = request["history"].as_array().cloned().unwrap_or_default();
    let mut response = json!({"end": {"result": "shipped"}, "is_missed": true});
    if is_trip {
        steps.clear();
        match trip::replay(&request) {
            Ok(step) => steps.push(step),
            Err(end) => response["end"] = end,
        }
    }
    for mut step in steps {
        step["checkpoint"] = json!(checkpoint);
        response = match history.iter().find(|done| done["name"] == step["name"]) {
            Some(done) if done["error"].is_null() => continue,
            Some(done) => json!({"end": {"error": done["error"]["message"], "step": step["name"]}, "is_missed": true}),
            None if step["name"] == request["step"]["name"] => attempt(&request, host).await,
            None => json!({"open": [step], "checkpoint": checkpoint, "is_missed": true}),
        };
        break;
    }
    // No version of either workflow leaves out or reorders a step of another.
    response["differences"] = json!({});
    // Sometimes delay the response. This leaves time for the node to crash after a step has taken effect, or for
    // another node to execute the same workflow run concurrently.
    let ms = if run.is_faulty() && run.between(0, 2) == 0 { run.between(0, 2000) } else { run.between(0, 20) };
    // tidy: sleep because running a script takes virtual time
    tokio::time::sleep(Duration::from_millis(ms)).await;
    if run.is_faulty() && run.between(0, 24) == 0 {
        return Err(Failure::Crashed("the engine's process ended".into()));
    }
    Ok(HttpResponse::json(200, response.to_string()))
}

async fn attempt(request: &Value, host: &dyn Host) -> Value {
    let order = request["input"]["wallet"].as_str().or(request["id"].as_str()).unwrap_or_default();
    let call = match request["step"]["name"].as_str() {
        Some(name @ ("charge" | "refund")) => {
            let endpoint = if name == "charge" { "Debit" } else { "Credit" };
            let json = json!({"id": order, "amount": PRICE, "reference": order}).to_string();
            HostCall::Call { service: "wallet".into(), endpoint: endpoint.into(), json, key: String::new() }
        }
        Some("ship") => HostCall::Fetch(HttpRequest::post_json(carrier(order), "{}".into())),
        _ => return json!({}),
    };
    match host.call(call).await {
        Ok(_) => json!({}),
        Err(error) => {
            let is_unknown = error.outcome == wire::Outcome::Unknown;
            json!({"error": {"message": error.detail, "code": error.code, "is_unknown": is_unknown}})
        }
    }
}
