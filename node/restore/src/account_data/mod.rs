//! `commons export` writes an account's data to a directory, and `commons import` loads such a directory into the same
//! or another cluster.

pub mod addresses;
pub mod calls;
pub mod carry_over;
mod export;
mod folder;
mod import;
mod indexes;
pub mod installations;
mod lock;
mod migration;
pub mod notes;
pub mod page_tokens;
pub mod pages;
mod pass;
pub mod present;
mod reading;
mod record_files;
pub mod source;
pub mod suspension;

pub use export::{Export, export, export_quiet, read_replies, refuse_own_account, wait_for_jobs, wait_for_suspension};
pub use folder::{at, sha256};
pub use import::{Import, import};
pub use lock::Lock;
pub use pass::{Pass, batches, send};

use carry_over::Undone;
use client::Client;
use folder::Manifest;
use node_command::connect::ConnectArgs;
use node_command::failure::Failure;
use node_command::output::Format;
use node_command::{output, table};
use serde_json::json;
use std::time::Duration;
use wire::Rfc3339;

/// How long an import or a restore waits for the steps of workflows that may finish in spite of the suspension.
pub const STEPS_WAIT: Duration = Duration::from_secs(30);
/// The most addresses or ids in a report for people.
pub const PRINTED_MAX: usize = 100;

/// Returns the first ids of a list, and their total number.
pub fn abridged(ids: &[String]) -> String {
    let printed: Vec<_> = ids.iter().take(PRINTED_MAX).map(|id| id.escape_debug().to_string()).collect();
    format!("{} ({} in all)", printed.join(", "), ids.len())
}

pub async fn connect(target: &ConnectArgs) -> Result<Client, Failure> {
    Ok(target.connect().await?.with_deadline(node_server::deadline::DEADLINE_MAX))
}

/// Asks the node which services it has.
async fn service_names(client: &Client) -> Result<Vec<String>, Failure> {
    #[derive(serde::Deserialize)]
    struct Listed {
        name: String,
    }
    let services = client.call_json("_", "Services", &json!({"names_only": true})).await?;
    let services: Vec<Listed> = serde_json::from_value(services)
        .map_err(|why| Failure::Run(format!("the node did not list its services: {why}")))?;
    Ok(services.into_iter().map(|service| service.name).collect())
}

/// Asks the node which format its cluster writes.
pub async fn active_format(client: &Client) -> Result<wire::Format, Failure> {
    let mut status = client.call_json("_", "Status", &json!({})).await?;
    serde_json::from_value(status["format"].take())
        .map_err(|why| Failure::Run(format!("the node did not report its format: {why}")))
}

/// Asks the node for the time by which it dates restore points.
pub async fn cluster_time(client: &Client) -> Result<Rfc3339, Failure> {
    let mut status = client.call_json("_", "Status", &json!({})).await?;
    serde_json::from_value(status["time"].take())
        .map_err(|why| Failure::Run(format!("the node did not report its time: {why}")))
}

async fn cluster_id(client: &Client) -> Result<String, Failure> {
    let status = client.call_json("_", "Status", &json!({})).await?;
    Ok(calls::text(&status["cluster_id"]).into())
}

/// Waits for the jobs that erase installations, because the rows that are written next may belong to one of them.
pub async fn wait_for_erasures(lock: &Lock) -> Result<(), Failure> {
    let wait = node_server::deadline::DEADLINE_MAX;
    match wait_for_jobs(&lock.client, &lock.account, "package", wait).await {
        Err(Failure::Call(error)) if error.is(&wire::error::reasons::NO_SUCH_SERVICE) => Ok(()),
        waited => waited,
    }
}

/// Prints what was exported or imported, without the keys.
fn show(account: &str, manifest: &Manifest, undone: &[Undone], format: Format) -> Result<(), Failure> {
    let line = |of: &folder::Exported| {
        let service = installations::qualified(&manifest.installations, &of.installation, &of.service);
        json!({ "service": service, "rows": of.rows, "consistent": of.consistent })
    };
    let services: Vec<_> = manifest.services.iter().filter(|of| of.rows > 0).map(line).collect();
    let told = json!({ "account": account, "services": services });
    let mut whole = told.clone();
    if !undone.is_empty() {
        whole["undone_erasures"] = json!(undone);
    }
    output::show(format, &whole, |_| table::show(&told))
}
