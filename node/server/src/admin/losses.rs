//! The findings of `commons doctor` about data that was lost in a forced removal or a recovery.

use super::api::Finding;
use actors::call::{Call, Dispatch};
use actors::system::losses::{Loss, LossesRequest, LossesResponse};
use std::time::Duration;
use wire::error::reasons;

/// How long `commons doctor` waits for the list of losses.
const TIMEOUT: Duration = Duration::from_secs(3);
/// The most unrepaired losses that get a finding of their own.
const SHOWN_MAX: usize = 20;

/// Returns the findings for the doctor's `call`, errors first.
pub(super) async fn findings(router: &dyn Dispatch, call: &Call) -> Vec<Finding> {
    match super::ask(router, call, &LossesRequest::default(), TIMEOUT).await {
        Ok(page) => describe(&page),
        // The upgrade has a finding of its own, and the audit starts after it.
        Err(error) if error.is(&reasons::UPGRADE_PENDING) => vec![],
        Err(error) => {
            let what = format!("the list of lost transfers and messages cannot be read: {}", error.detail);
            vec![finding("warning", what, "run commons losses once every group has a leader")]
        }
    }
}

fn describe(page: &LossesResponse) -> Vec<Finding> {
    let unrepaired = page.losses.iter().filter(|loss| loss.kind == Loss::UNREPAIRED).take(SHOWN_MAX);
    let remedy = "correct it (a balance with wallet.Credit or wallet.Debit), then run commons losses --acknowledge";
    let mut findings: Vec<Finding> = unrepaired.map(|loss| finding("error", loss.to_string(), remedy)).collect();
    if let Some(next) = page.losses.get(findings.len()) {
        let (count, more) =
            (page.losses.len() - findings.len(), if page.cursor.is_empty() { "" } else { "more than " });
        let what = format!("findings of an audit after lost writes: {more}{count}, the first: {next}");
        findings.push(finding("warning", what, "commons losses lists them, and --acknowledge clears the list"));
    }
    if page.pending {
        let remedy = "commons losses waits for the audit; if it does not end, see commons logs and commons outbox";
        findings.push(finding("warning", "groups may have lost writes, and their audit is pending".into(), remedy));
    }
    findings
}

fn finding(severity: &str, what: String, mend: &str) -> Finding {
    Finding { severity: severity.into(), what, mend: mend.into() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_unrepaired_loss_is_an_error_and_the_rest_is_one_warning() {
        let loss = |kind: &str| Loss::default().kind(kind.into()).account("acme".into()).what(format!("it is {kind}"));
        let losses = [Loss::UNREPAIRED, Loss::UNREPAIRED, Loss::REPAIRED, Loss::MESSAGES].map(loss).into();
        let findings = describe(&LossesResponse::default().losses(losses).pending(true));
        let severities: Vec<&str> = findings.iter().map(|finding| finding.severity.as_str()).collect();
        assert_eq!(severities, ["error", "error", "warning", "warning"]);
        assert_eq!(findings[0].what, r#"in account "acme", it is unrepaired"#);
        assert!(findings[2].what.ends_with(r#"2, the first: in account "acme", it is repaired"#));
        assert!(describe(&LossesResponse::default()).is_empty());
    }
}
