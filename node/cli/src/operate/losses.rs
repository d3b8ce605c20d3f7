//! `commons losses`, which lists and acknowledges what a forced removal or a recovery has damaged.

use super::ask;
use actors::system::PAGE_MAX;
use actors::system::losses::{AcknowledgeLossesRequest, Loss, LossesRequest, LossesResponse};
use client::{Client, Error};
use node_command::connect::ConnectArgs;
use node_command::failure::Failure;
use node_command::output;
use node_command::output::{Format, show};
use node_command::spinner::Spinner;
use std::time::Duration;
use tokio::time::MissedTickBehavior;

const POLL_EVERY: Duration = Duration::from_millis(500);
/// How many polls in a row may fail while the cluster is unavailable.
const FAILURES_MAX: u32 = 5;

#[derive(clap::Args)]
pub struct LossesArgs {
    /// Permanently remove the listed losses from the list; first correct those that were not repaired
    #[arg(long)]
    pub acknowledge: bool,
    /// Repeat the audit first
    #[arg(long)]
    pub again: bool,
}

/// `commons losses`.
pub async fn losses(target: &ConnectArgs, asked: &LossesArgs, format: Format) -> Result<(), Failure> {
    let client = target.connect().await?;
    if asked.again {
        ask(&client, &LossesRequest::default().again(true)).await?;
    }
    let list = after_audit(&client, LossesRequest::default().start(true)).await?;
    show(format, &list, describe)?;
    if asked.acknowledge && !list.losses.is_empty() {
        for some in list.losses.chunks(PAGE_MAX as usize) {
            let ids = some.iter().map(|loss| loss.id.clone()).collect();
            ask(&client, &AcknowledgeLossesRequest::default().ids(ids)).await?;
        }
        output::remark("these losses are acknowledged, and will not be listed again");
    } else {
        advise(&list);
    }
    Ok(())
}

/// Prints the losses at the end of `commons remove --force`. Structured output stays the list of removed nodes.
pub(super) async fn after_removal(client: &Client, format: Format) -> Result<(), Failure> {
    let list = after_audit(client, LossesRequest::default()).await?;
    if list.pending || !list.losses.is_empty() {
        let print = if format == Format::Table { output::line } else { output::remark };
        print(&describe(&list));
        advise(&list);
    }
    Ok(())
}

/// Waits until no audit is running, and returns all losses.
async fn after_audit(client: &Client, request: LossesRequest) -> Result<LossesResponse, Failure> {
    let _spinner = Spinner::start("auditing transfers and messages; the audit goes on if you interrupt this command");
    let (mut ticker, mut failures) = (tokio::time::interval(POLL_EVERY), 0);
    ticker.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut list = loop {
        ticker.tick().await;
        match client.call(request.clone()).await {
            Ok(page) if page.pending => failures = 0,
            Err(Error::Answered(error)) if matches!(error.code, 503 | 504) && failures < FAILURES_MAX => failures += 1,
            page => break page?,
        }
    };
    while !list.cursor.is_empty() {
        let page = client.call(LossesRequest::default().cursor(list.cursor)).await?;
        list.losses.extend(page.losses);
        list.cursor = page.cursor;
    }
    Ok(list)
}

fn describe(list: &LossesResponse) -> String {
    if list.losses.is_empty() {
        return "no losses found".into();
    }
    let line = |loss: &Loss| {
        let severity = if loss.kind == Loss::UNREPAIRED { "error" } else { "warning" };
        format!("{}: {}", output::by_severity(severity, &loss.kind), output::one_line(&loss.to_string()))
    };
    list.losses.iter().map(line).collect::<Vec<_>>().join("\n")
}

fn advise(list: &LossesResponse) {
    match list.losses.first() {
        Some(first) if first.kind == Loss::UNREPAIRED => output::remark(
            "correct what is unrepaired (balances with wallet.Credit or Debit), then run `commons losses --acknowledge`",
        ),
        Some(_) => output::remark("`commons doctor` mentions these until you run `commons losses --acknowledge`"),
        None => {}
    }
}
