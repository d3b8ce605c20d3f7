//! The calls with which an import or a restore reaches into an account.

use actors::system::account_data::{ExportRequest, Portable};
use client::Client;
use futures::{StreamExt, TryStreamExt, stream};
use node_command::failure::Failure;
use node_server::accounts::api::{Account, ReadRequest};
use node_server::accounts::restores::api::RestoreStepRequest;
use serde_json::Value;
use wire::JsonObject;
use wire::error::reasons::NO_SUCH_SERVICE;

/// How many small calls are made at the same time.
const CONCURRENCY: usize = 32;

/// Returns the account, unless it does not exist or is deleted.
pub async fn find_account(client: &Client, account: &str) -> Result<Option<Account>, Failure> {
    Ok(found(client.call(ReadRequest { account: account.into() }).await)?)
}

/// Calls a service's endpoint as `account`. Requests and responses are JSON, because the CLI links no service's types.
pub async fn step(client: &Client, account: &str, endpoint: &str, request: Value) -> Result<Value, client::Error> {
    let request = JsonObject(if let Value::Object(fields) = request { fields } else { Default::default() });
    let step = RestoreStepRequest::default().account(account.into()).endpoint(endpoint.into()).request(request);
    Ok(Value::Object(client.call(step).await?.response.0))
}

/// Passes the account's rows in `service` to `visit`. A service that the cluster lacks has none.
pub async fn read_rows(
    client: &Client,
    account: &str,
    service: &str,
    mut visit: impl FnMut(Portable),
) -> Result<(), Failure> {
    let visit = |row| {
        visit(row);
        Ok(())
    };
    try_read_rows(client, account, service, visit).await
}

/// Works like [`read_rows`], but stops at the first error of `visit`.
pub async fn try_read_rows(
    client: &Client,
    account: &str,
    service: &str,
    mut visit: impl FnMut(Portable) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let mut request = ExportRequest { account: account.into(), service: service.into(), ..Default::default() };
    loop {
        let page = match client.call(request.clone()).await {
            Err(error) if error.is(&NO_SUCH_SERVICE) => return Ok(()),
            page => page?,
        };
        page.rows.into_iter().try_for_each(&mut visit)?;
        if page.cursor.is_empty() {
            return Ok(());
        }
        request.cursor = page.cursor;
    }
}

/// Awaits the calls, several at a time, and returns their results in order.
pub async fn concurrently<T, E>(calls: impl Iterator<Item = impl Future<Output = Result<T, E>>>) -> Result<Vec<T>, E> {
    stream::iter(calls).buffered(CONCURRENCY).try_collect().await
}

/// Turns a 404 into `None`.
pub fn found<T>(answer: Result<T, client::Error>) -> Result<Option<T>, client::Error> {
    match answer {
        Err(client::Error::Answered(error)) if error.code == 404 => Ok(None),
        answer => answer.map(Some),
    }
}

pub fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

pub fn items(value: &Value) -> &[Value] {
    value.as_array().map(Vec::as_slice).unwrap_or_default()
}

/// Returns the readable form of an exported row's value.
pub fn value_of(row: &Portable) -> Value {
    serde_json::from_str(&row.value_json).unwrap_or_default()
}
