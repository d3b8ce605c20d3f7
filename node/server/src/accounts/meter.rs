//! Counts calls in memory and reports them to the registry in batches. No batch is counted twice, and a node that is
//! killed loses its last batch.

use super::private::{Count, ReportRequest};
use super::{Caller, SERVICE, ask, lock};
use crate::shutdown::Stop;
use actors::call::Dispatch;
use futures::StreamExt;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use wire::Endpoint;

/// The default interval between reports, which `COMMONS_USAGE_SECS` overrides.
const REPORT_EVERY_SECS: u64 = 10;
const REPORT_WITHIN: Duration = Duration::from_secs(1);
const AT_ONCE: usize = 64;

/// The usage counts of one node.
pub struct Meter {
    reporter: u64,
    counted: Mutex<BTreeMap<Arc<str>, Tally>>,
    outbox: tokio::sync::Mutex<Outbox>,
}

#[derive(Default)]
struct Tally {
    /// Calls and errors, by service and endpoint.
    calls: BTreeMap<(&'static str, &'static str), (i64, i64)>,
    tokens: BTreeSet<String>,
}

#[derive(Default)]
struct Outbox {
    number: u64,
    /// The pending report of each account. It is resent unchanged until it is answered.
    unanswered: BTreeMap<Arc<str>, ReportRequest>,
}

impl Default for Meter {
    fn default() -> Meter {
        Meter { reporter: rand::random(), counted: Mutex::default(), outbox: Default::default() }
    }
}

impl Meter {
    /// Counts a call that was answered. Calls of `_` and `account` do not count as usage, but still mark the token as
    /// used.
    pub fn count(&self, caller: &Caller, endpoint: &Endpoint, failed: bool) {
        let is_usage = ![SERVICE, actors::system::SERVICE].contains(&endpoint.service);
        if !is_usage && caller.token_id().is_none() {
            return;
        }
        let mut counted = lock(&self.counted);
        let tally = counted.entry(caller.host().clone()).or_default();
        if is_usage {
            let (calls, errors) = tally.calls.entry((endpoint.service, endpoint.name)).or_default();
            *calls += 1;
            *errors += i64::from(failed);
        }
        if let Some(id) = caller.token_id().filter(|id| !tally.tokens.contains(*id)) {
            tally.tokens.insert(id.into());
        }
    }

    /// Reports the counts periodically until `stop`.
    pub async fn run(&self, inside: &dyn Dispatch, mut stop: Stop) {
        let said = std::env::var("COMMONS_USAGE_SECS").ok().and_then(|said| said.parse().ok());
        let every = Duration::from_secs(said.unwrap_or(REPORT_EVERY_SECS).max(1));
        while tokio::time::timeout(every, stop.wait()).await.is_err() {
            self.report(inside, None).await;
        }
    }

    /// Reports the counts of one account, or of all, now. A report that is not delivered within a second is resent next
    /// time.
    pub async fn report(&self, inside: &dyn Dispatch, only: Option<&str>) {
        let deadline = Instant::now() + REPORT_WITHIN;
        let is_meant = |account: &str| only.is_none_or(|only| only == account);
        let mut outbox = self.outbox.lock().await;
        outbox.number += 1;
        let is_due = |account: &Arc<str>, _: &mut Tally| is_meant(account) && !outbox.unanswered.contains_key(account);
        let due: Vec<_> = lock(&self.counted).extract_if(.., is_due).collect();
        for (account, Tally { calls, tokens }) in due {
            let count =
                |((service, name), (calls, errors))| Count { endpoint: format!("{service}.{name}"), calls, errors };
            let report = ReportRequest {
                account: account.to_string(),
                reporter: self.reporter,
                number: outbox.number,
                calls: calls.into_iter().map(count).collect(),
                tokens: tokens.into_iter().collect(),
            };
            outbox.unanswered.insert(account, report);
        }
        let reports: Vec<_> = outbox.unanswered.values().filter(|report| is_meant(&report.account)).cloned().collect();
        let send = |report: ReportRequest| async move { (ask(inside, &report, deadline).await, report.account) };
        let mut answers = futures::stream::iter(reports).map(send).buffer_unordered(AT_ONCE);
        while let Some((answer, account)) = answers.next().await {
            if answer.err().is_none_or(|error| error.is_refusal()) {
                outbox.unanswered.remove(account.as_str());
            }
        }
    }
}
