//! Migrates the imported rows of an export that has an earlier format.
//!
//! No step may run twice on a row. The cluster recognises a repeated call by the id of the run, and a repeated import
//! erases the account before it writes the export's rows again.

use super::folder::Manifest;
use super::{Lock, installations};
use actors::system::migration::{MigrateAccountRequest, UpgradeReportRequest};
use node_command::failure::Failure;
use node_command::output;
use node_command::spinner::Spinner;
use wire::Formats;

/// The result of migrating an account and its installations.
#[derive(Default)]
pub struct Migrated {
    /// The lines that say what has been closed, stopped or changed.
    pub findings: Vec<String>,
    /// The number of timers that the steps have set. They are paused, like the imported ones.
    pub timers: u64,
}

/// Returns whether the export's rows must be migrated.
pub fn is_needed(manifest: &Manifest) -> bool {
    manifest.format < Formats::KNOWN.newest
}

/// Migrates the suspended account and its installations, if that is needed.
pub async fn run(lock: &Lock, manifest: &Manifest) -> Result<Migrated, Failure> {
    let mut migrated = Migrated::default();
    if !is_needed(manifest) {
        return Ok(migrated);
    }
    let _spinner = Spinner::start("migrating the data");
    let run = format!("{:016x}", rand::random::<u64>());
    for id in installations::ids(&manifest.installations) {
        let account = installations::account(&lock.account, id);
        let mut request = MigrateAccountRequest::default().account(account).from(manifest.format.0).run(run.clone());
        loop {
            let reply = lock.call(request.clone()).await?;
            migrated.timers += reply.timers;
            if reply.cursor.is_empty() {
                break;
            }
            request.cursor = reply.cursor;
        }
        migrated.findings.extend(read_findings(lock, request.account).await?);
    }
    Ok(migrated)
}

async fn read_findings(lock: &Lock, account: String) -> Result<Vec<String>, Failure> {
    let (mut request, mut findings) = (UpgradeReportRequest::default().account(account), vec![]);
    loop {
        let page = lock.client.call(request.clone()).await?;
        findings.extend(page.findings.iter().map(|finding| output::one_line(&finding.to_string())));
        if page.cursor.is_empty() {
            return Ok(findings);
        }
        request.cursor = page.cursor;
    }
}
