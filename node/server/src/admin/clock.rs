//! The finding of `_.Doctor` for a cluster whose time is ahead of the system clock (P13).

use super::api::{DoctorResponse, Finding};
use actors::clock::ClockLead;
use std::time::Duration;

/// A smaller lead ends within twenty minutes, and is only a warning.
const ERROR_FROM: Duration = Duration::from_secs(60);

/// Adds the finding for this node's `lead`, and keeps errors before warnings.
pub fn add_finding(mut response: DoctorResponse, lead: Option<ClockLead>) -> DoctorResponse {
    let Some(lead) = lead else { return response };
    let (severity, at) = if lead.0 >= ERROR_FROM { ("error", 0) } else { ("warning", response.findings.len()) };
    response.findings.insert(at, Finding { severity: severity.into(), what: lead.problem(), mend: lead.remedy() });
    response
}
