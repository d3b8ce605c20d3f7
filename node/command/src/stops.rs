//! A switch with which tests stop a push, a rollback, a restore, an export or an import after each of its writes.
//!
//! With `COMMONS_TEST_STOP_AFTER_WRITES=1`, the command prints `stopped after SERVICE.Endpoint` to stderr after each
//! write, and waits for a line on stdin. It goes on renewing its lock. Once stdin is closed, it no longer waits.

use std::sync::LazyLock;
use tokio::sync::Mutex;
use wire::Request;

static IS_ON: LazyLock<bool> = LazyLock::new(|| crate::env::env("COMMONS_TEST_STOP_AFTER_WRITES").is_some());
/// Concurrent writes take turns, so that none is in flight during a stop.
static TURN: Mutex<()> = Mutex::const_new(());

/// Awaits a call of a service, or of `INSTALLATION.SERVICE`, and then stops unless the endpoint only reads.
pub async fn after_call<T>(service: &str, endpoint: &str, call: impl Future<Output = T>) -> T {
    stop_if(*IS_ON && !only_reads(service, endpoint), service, endpoint, call).await
}

/// Sends a request, and then stops unless it only reads or is a dry run.
pub async fn after_request<R: Request>(client: &client::Client, request: R) -> Result<R::Response, client::Error> {
    let stops = *IS_ON && !R::READS && !serde_json::to_value(&request).is_ok_and(|fields| fields["dry_run"] == true);
    stop_if(stops, R::SERVICE, R::ENDPOINT, client.call(request)).await
}

fn only_reads(service: &str, endpoint: &str) -> bool {
    let service = crate::linked::services().iter().find(|known| service.rsplit('.').next() == Some(known.name()));
    service.and_then(|service| service.run(endpoint)).is_some_and(|(endpoint, _)| endpoint.reads)
}

async fn stop_if<T>(stops: bool, service: &str, endpoint: &str, call: impl Future<Output = T>) -> T {
    let _turn = if stops { Some(TURN.lock().await) } else { None };
    let result = call.await;
    if stops {
        crate::output::remark(&format!("stopped after {service}.{endpoint}"));
        // If stdin cannot be read, nobody is there to wait for.
        let _ = tokio::task::spawn_blocking(|| std::io::stdin().read_line(&mut String::new())).await;
    }
    result
}
