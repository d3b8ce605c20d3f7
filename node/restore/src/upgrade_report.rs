//! Reads and prints what a migration has closed, stopped or changed.

use actors::system::migration::{UpgradeFinding, UpgradeReportRequest, UpgradeReportResponse};
use client::Client;
use node_command::failure::Failure;
use node_command::output;
use wire::Request;

pub async fn read(client: &Client) -> Result<Vec<UpgradeFinding>, Failure> {
    read_pages(client, |cursor| UpgradeReportRequest { cursor, ..Default::default() }).await
}

pub async fn read_pages<R: Request<Response = UpgradeReportResponse, Kind = wire::endpoint::kind::Handler>>(
    client: &Client,
    request: impl Fn(String) -> R,
) -> Result<Vec<UpgradeFinding>, Failure> {
    let (mut findings, mut cursor) = (vec![], String::new());
    loop {
        let page = client.call(request(cursor)).await?;
        findings.extend(page.findings);
        if page.cursor.is_empty() {
            return Ok(findings);
        }
        cursor = page.cursor;
    }
}

/// Lists the findings by account, with those first that need an action.
pub fn describe(findings: &[UpgradeFinding]) -> String {
    let mut sorted: Vec<_> = findings.iter().collect();
    sorted.sort_by_key(|finding| (&finding.account, !finding.needs_action(), &finding.text));
    let lines: Vec<String> = sorted.iter().map(|finding| output::one_line(&finding.to_string())).collect();
    if lines.is_empty() { "nothing is closed, stopped or changed".into() } else { lines.join("\n") }
}
