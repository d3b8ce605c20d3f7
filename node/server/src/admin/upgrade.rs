//! The report of a migration, as findings of `commons doctor`.

use super::api::Finding;
use actors::call::{Call, Dispatch};
use actors::system::migration::{UpgradeFinding, UpgradeReportRequest};
use std::time::Duration;
use wire::Error;

/// The most lines of the report that are shown one by one.
const SHOWN: usize = 10;
const PAGE_WITHIN: Duration = Duration::from_secs(3);
const REMEDY: &str = "`commons upgrade --report` shows the whole report, and `commons upgrade --dismiss` deletes it";

/// Returns the beginning of the report. A report that cannot be read is left out, because other findings say why.
pub async fn findings(router: &dyn Dispatch, call: &Call) -> Vec<Finding> {
    let mut report = beginning(router, call).await.unwrap_or_default();
    report.sort_by_key(|finding| !finding.needs_action());
    let shown = report.iter().take(SHOWN).map(|finding| format!("since the upgrade, {finding}"));
    let more = (report.len() > SHOWN).then(|| "the report of the upgrade has more lines".into());
    shown.chain(more).map(|what| Finding { severity: "warning".into(), what, mend: REMEDY.into() }).collect()
}

async fn beginning(router: &dyn Dispatch, call: &Call) -> Result<Vec<UpgradeFinding>, Error> {
    let (mut request, mut report) = (UpgradeReportRequest::default(), vec![]);
    loop {
        let page = super::ask(router, call, &request, PAGE_WITHIN).await?;
        report.extend(page.findings);
        if page.cursor.is_empty() || report.len() > SHOWN {
            return Ok(report);
        }
        request.cursor = page.cursor;
    }
}
