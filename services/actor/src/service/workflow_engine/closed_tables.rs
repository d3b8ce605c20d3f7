//! Keeps a step with `once` from beginning while a migration has closed a table that it may write to.
//!
//! Such a step cannot wait halfway, because the migration refuses the writes of code that began before it ended.

use crate::api::Loaded;
use crate::service::load;
use futures::future::join_all;
use guest::gateway::GuestCall;
use sdk::prelude::*;
use serde_json::{Value, json};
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
/// A node reuses an answer for this long for each round of calls that it took, which limits the rate of those calls.
const REUSE_PER_ROUND: Duration = Duration::from_millis(100);
const CALLS_AT_ONCE: usize = 8;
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
    let scopes = &loaded.settings.scopes;
    // A project's endpoints write to the account's tables, as its functions do.
    let calls_endpoints = scopes.iter().any(|scope| wire::installation::is_name(scope) && !scope.ends_with(":read"));
    if !calls_endpoints && !WRITES.iter().any(|scope| gateway.check_scopes(scopes, &[scope.to_string()]).is_ok()) {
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

/// Examines every database. One that does not answer is passed over, because the step may not need it.
async fn search(cx: &Cx, loaded: &Loaded) -> Answer {
    let mut closed = None;
    let mut rounds = 0;
    let mut cursor = Some(String::new());
    while let Some(after) = cursor {
        let listed = ask(cx, loaded, "ListDatabases", json!({ "cursor": after })).await.unwrap_or_default();
        rounds += 1;
        for databases in listed["databases"].as_array().map_or(&[][..], Vec::as_slice).chunks(CALLS_AT_ONCE) {
            let calls: Vec<_> = databases.iter().map(|database| closed_in(cx, loaded, database)).collect();
            closed = closed.or(join_all(calls).await.into_iter().flatten().next());
            rounds += 1;
        }
        cursor = listed["cursor"].as_str().filter(|next| !next.is_empty()).map(String::from);
    }
    Answer { closed, expires: cx.node_context().now().plus(REUSE_PER_ROUND * rounds) }
}

async fn closed_in(cx: &Cx, loaded: &Loaded, database: &Value) -> Option<String> {
    let described = ask(cx, loaded, "DescribeDatabase", json!({ "database": database })).await.ok()?;
    let mut explanations = described["states"].as_array()?.iter().filter_map(|table| table["closed"].as_str());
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
        time: CALL_TIME,
        ..GuestCall::default()
    };
    Ok(serde_json::from_str(&load::gateway(cx)?.call(call).await?).unwrap_or_default())
}
