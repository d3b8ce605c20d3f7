//! The finding of `_.Doctor` for a cluster whose time is ahead of the system clock (P13).

use super::api::Finding;
use actors::clock::ClockLead;
use std::time::Duration;

/// If the cluster's time is at least this far ahead of the system clock, the finding is an error. A smaller difference
/// disappears within twenty minutes, and is only a warning.
const ERROR_FROM: Duration = Duration::from_secs(60);

pub fn finding(lead: ClockLead) -> Finding {
    let severity = if lead.0 >= ERROR_FROM { "error" } else { "warning" };
    Finding { severity: severity.into(), what: lead.problem(), mend: lead.remedy() }
}
