//! Keeps a step with `once` from beginning while a migration has closed a table that it may write to.
//!
//! Such a step cannot wait halfway, because the migration refuses the writes of code that began before it ended.

use crate::api::Loaded;
use crate::service::load;
use sdk::prelude::*;
use serde_json::{Value, json};
use service_support_guest::gateway::GuestCall;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

/// The scopes with which code can write to a table.
const WRITES: [&str; 8] = [
    "db:Create",
    "db:Update",
    "db:Delete",
    "db:Batch",
    "db:Transact",
    "db:DeleteWhere",
    "db:Truncate",
    "function:Call",
];
/// A node reuses an answer for this long for each call that it took, which limits the rate of those calls.
const REUSE_PER_CALL: Duration = Duration::from_millis(100);
const CALL_TIME: Duration = Duration::from_secs(2);

#[derive(Clone)]
struct Answer {
    closed: Option<String>,
    expires: Time,
}

#[derive(Default)]
struct Answers(Mutex<BTreeMap<Arc<str>, Answer>>);

/// Returns the explanation of a closed table, if the account has one and the workflow may write to tables.
pub async fn find(cx: &Cx, loaded: &Loaded) -> Result<Option<String>> {
    let gateway = load::gateway(cx)?;
    if !WRITES.iter().any(|scope| gateway.check_scopes(&loaded.settings.scopes, &[scope.to_string()]).is_ok()) {
        return Ok(None);
    }
    let answers = cx.node_context().resources().get_or_default::<Answers>();
    let current = || {
        let mut all = answers.0.lock().unwrap_or_else(PoisonError::into_inner);
        let now = cx.node_context().now();
        all.retain(|_, answer| answer.expires > now);
        all
    };
    if let Some(answer) = current().get(&cx.account()) {
        return Ok(answer.closed.clone());
    }
    let answer = search(cx, loaded).await;
    current().insert(cx.account(), answer.clone());
    Ok(answer.closed)
}

/// Examines the first page of databases. One that does not answer is passed over, because the step may not need it.
async fn search(cx: &Cx, loaded: &Loaded) -> Answer {
    let listed = ask(cx, loaded, "ListDatabases", json!({})).await.unwrap_or_default();
    let (mut closed, mut calls) = (None, 1);
    for database in listed["databases"].as_array().map_or(&[][..], Vec::as_slice) {
        calls += 1;
        let described = ask(cx, loaded, "DescribeDatabase", json!({ "database": database })).await.unwrap_or_default();
        closed = closed.or_else(|| closed_table(&described));
    }
    Answer { closed, expires: cx.node_context().now().plus(REUSE_PER_CALL * calls) }
}

fn closed_table(database: &Value) -> Option<String> {
    let mut explanations = database["states"].as_array()?.iter().filter_map(|table| table["closed"].as_str());
    explanations.find(|text| !text.is_empty()).map(String::from)
}

async fn ask(cx: &Cx, loaded: &Loaded, endpoint: &str, request: Value) -> Result<Value> {
    let call = GuestCall {
        account: cx.account().to_string(),
        guest: load::label(&loaded.class.name),
        scopes: vec![format!("db:{endpoint}")],
        depth: 1,
        service: "db".into(),
        endpoint: endpoint.into(),
        json: request.to_string(),
        request_id: String::new(),
        time: CALL_TIME,
    };
    Ok(serde_json::from_str(&load::gateway(cx)?.call(call).await?).unwrap_or_default())
}
