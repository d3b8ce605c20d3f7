//! Keeps code that has been running since before a migration from writing to the migrated table afterwards.
//!
//! `commons push` tells `db` when it has switched the code, and ends its conversions somewhat more than [`GRACE`] later.
//! Until then `db` holds or converts every write. So only an invocation that is older than that needs to ask,
//! and a retry that has got records from its journal.

use crate::built_in::DB;
use crate::gateway::{GuestCall, MIGRATION_CHECK, NOT_GRANTED};
use crate::resources::gateway;
use sdk::prelude::*;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::time::Duration;
use wire::{Outcome, Reason};

const GRACE: Duration = Duration::from_secs(2);
/// The reason with which `db` refuses a write to a table that it holds.
pub const MIGRATING: Reason = Reason::unavailable("migrating");
/// The reason with which `db` refuses a write of a release that is older than a conversion of its table.
pub const OUTDATED_RELEASE: Reason = Reason::conflict("outdated_release");
const WRITES: [&str; 6] = ["Create", "Update", "Batch", "Transact", "Import", "DeleteWhere"];

/// Returns whether `db` has left a write undone because of a migration.
pub fn is_held(error: &Error) -> bool {
    (error.is(&MIGRATING) || error.is(&OUTDATED_RELEASE)) && error.outcome == Outcome::NotRun
}

/// Refuses a write if its table has been migrated since `began`.
pub async fn check(cx: &Cx, call: &GuestCall, began: Time) -> Result<()> {
    check_since(cx, call, began, GRACE).await
}

/// Refuses a write if its table has been migrated since an earlier attempt made a `read` that the code has got again.
/// The attempt's next pass then reads the converted records.
pub async fn check_replay(cx: &Cx, call: &GuestCall, read: Option<Time>) -> Result<()> {
    let Some(read) = read else { return Ok(()) };
    Box::pin(check_since(cx, call, read, Duration::ZERO)).await
}

async fn check_since(cx: &Cx, call: &GuestCall, began: Time, grace: Duration) -> Result<()> {
    if !writes_records(call) || began.until(cx.node_context().now()) < grace {
        return Ok(());
    }
    for table in tables(&serde_json::from_str(&call.json).unwrap_or_default()) {
        if is_migrated(cx, call, &table, began, grace).await? {
            let detail = format!("table {table} has been migrated since this code began to run");
            return Err(MIGRATING.because(detail).with_outcome(Outcome::NotRun));
        }
    }
    Ok(())
}

pub fn writes_records(call: &GuestCall) -> bool {
    call.is_to_db() && WRITES.iter().any(|it| it.eq_ignore_ascii_case(&call.endpoint))
}

/// Returns whether a table of the call was switched after `since`, and at least `grace` ago.
pub async fn is_migrated(cx: &Cx, call: &GuestCall, table: &str, since: Time, grace: Duration) -> Result<bool> {
    let scopes = match call.service.contains('.') {
        true => [call.scopes.clone(), vec![MIGRATION_CHECK.to_string()]].concat(),
        false => vec![format!("{DB}:ReadConversion")],
    };
    let question = GuestCall {
        scopes,
        endpoint: "ReadConversion".into(),
        json: json!({ "table": table }).to_string(),
        request_id: String::new(),
        ..call.clone()
    };
    let reply: Value = match gateway(cx)?.call(question).await {
        Ok(reply) => serde_json::from_str(&reply).unwrap_or_default(),
        // The write itself reports that its table is invalid or missing, or that it lacks a grant.
        Err(error) if matches!(error.code, 400 | 404) || error.is(&NOT_GRANTED) => return Ok(false),
        Err(error) => return Err(error),
    };
    // `db` reports 0 for a table that has never been migrated.
    let ago = reply["switched_ms_ago"].as_str().and_then(|ms| ms.parse().ok()).unwrap_or(0);
    Ok(ago > 0 && (grace..since.until(cx.node_context().now())).contains(&Duration::from_millis(ago)))
}

/// Returns the tables of databases that a request writes to.
pub fn tables(request: &Value) -> BTreeSet<String> {
    let parts = request["writes"].as_array().into_iter().flatten().chain([request]);
    let full_name = |table: &str| match table.contains('/') {
        true => Some(table.to_string()),
        false => request["database"].as_str().map(|database| format!("{database}/{table}")),
    };
    parts.filter_map(|part| part["table"].as_str()).filter_map(full_name).collect()
}
