//! Migrates the imported rows of an export that has an earlier format.
//!
//! No step may run twice on a row. The cluster recognises a repeated call by the id of the run, and a repeated import
//! erases the account before it writes the export's rows again.

use super::folder::Manifest;
use super::{Lock, installations};
use crate::failure::Failure;
use crate::spinner::Spinner;
use actors::system::migration::{MigrateAccountRequest, UpgradeReportRequest};
use wire::Formats;

/// Returns whether the export's rows must be migrated.
pub fn is_needed(manifest: &Manifest) -> bool {
    manifest.format < Formats::KNOWN.newest
}

/// Migrates the suspended account and its installations, and returns the findings. The timers that this sets are paused.
pub async fn run(lock: &Lock, manifest: &Manifest) -> Result<Vec<String>, Failure> {
    let _spinner = Spinner::start("migrating the data");
    let run = format!("{:016x}", rand::random::<u64>());
    let mut findings = vec![];
    for id in installations::ids(&manifest.installations) {
        let account = installations::account(&lock.account, id);
        let mut request = MigrateAccountRequest::default().account(account).from(manifest.format.0).run(run.clone());
        loop {
            request.cursor = lock.call(request.clone()).await?.cursor;
            if request.cursor.is_empty() {
                break;
            }
        }
        findings.extend(read_findings(lock, request.account).await?);
    }
    Ok(findings)
}

async fn read_findings(lock: &Lock, account: String) -> Result<Vec<String>, Failure> {
    let (mut request, mut findings) = (UpgradeReportRequest::default().account(account), vec![]);
    loop {
        let page = lock.client.call(request.clone()).await?;
        findings.extend(page.findings.iter().map(ToString::to_string));
        if page.cursor.is_empty() {
            return Ok(findings);
        }
        request.cursor = page.cursor;
    }
}
