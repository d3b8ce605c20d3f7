//! The actor class of a till, which collects money. When it closes, it pays that into a wallet and clears itself.

use crate::run::RunState;
use guest::http::HttpResponse;
use sdk::Json;
use serde_json::{Value, json};
use service_actor::{Outcome, ServiceCall, Timer, Turn};
use std::time::Duration;

/// The name of the class, which is also its source.
pub const CLASS: &str = "Till";

/// Answers a request in place of the script engine.
pub async fn answer(run: &RunState, request: Value) -> HttpResponse {
    let Ok(turn) = serde_json::from_value::<Turn>(request) else {
        let classes = json!([{"name": CLASS, "methods": [], "open": [], "state_version": 1}]);
        return HttpResponse::json(200, classes.to_string());
    };
    let ms_max = if run.is_faulty() && run.between(0, 12) == 0 { 3000 } else { 100 };
    // tidy: sleep because messages and other runners must be able to arrive during a turn
    tokio::time::sleep(Duration::from_millis(run.between(0, ms_max))).await;
    let mut held = turn.state.0.as_i64().unwrap_or(0);
    let mut outcomes = vec![];
    for message in turn.messages {
        let outcome = Outcome::default().id(message.id.clone());
        held += message.args.0.as_i64().unwrap_or(0);
        if message.method == "close" {
            let credit = ServiceCall::default().service("wallet".into()).endpoint("Credit".into());
            let credit = credit.request(Json(json!({"amount": held, "reference": message.id})));
            // The state keeps the amount, so only the service's deletion prevents a second payment.
            outcomes.push(outcome.calls(Vec::from_iter((held > 0).then_some(credit))).clears_actor(true));
            break;
        }
        outcomes.push(outcome.timers(vec![Timer::default().name("idle".into()).seconds(1.0).method("close".into())]));
    }
    HttpResponse::json(200, json!({"state": held, "state_version": 1, "outcomes": outcomes}).to_string())
}
