//! `commons export` and `commons import`: an account's data to a folder, and from there into any cluster.

mod export;
mod folder;
mod import;

pub use export::{Export, export};
pub use import::{Import, import};

use super::connect::ConnectArgs;
use super::failure::Failure;
use super::output::{self, Format};
use super::table;
use client::Client;
use folder::Manifest;
use serde_json::json;

async fn connect(target: &ConnectArgs) -> Result<Client, Failure> {
    Ok(target.connect().await?.with_deadline(node_server::deadline::DEADLINE_MAX))
}

/// What was moved; never the keys.
fn show(account: &str, manifest: &Manifest, format: Format) -> Result<(), Failure> {
    let line = |of: &folder::Exported| json!({ "service": of.service, "rows": of.rows, "consistent": of.consistent });
    let told = json!({ "account": account, "services": manifest.services.iter().map(line).collect::<Vec<_>>() });
    output::show(format, &told, table::show)
}
