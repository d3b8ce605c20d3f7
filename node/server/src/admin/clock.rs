//! The finding of `_.Doctor` for a cluster whose time differs from the system clock (P13).

use super::api::Finding;
use actors::call::Dispatch;
use actors::router::Router;
use std::time::Duration;

/// If the cluster's time is at least this far from the system clock, the finding is an error. A smaller difference
/// disappears within twenty minutes, and is only a warning.
const ERROR_FROM: Duration = Duration::from_secs(60);

pub fn finding(router: &Router) -> Option<Finding> {
    let lead = router.clock_lead().map(|lead| (lead.0, lead.problem(), lead.remedy()));
    let lag = router.clock().lag().map(|lag| (lag.behind, lag.problem(), lag.remedy().into()));
    let (difference, what, mend) = lead.or(lag)?;
    let severity = if difference >= ERROR_FROM { "error" } else { "warning" };
    Some(Finding { severity: severity.into(), what, mend })
}
