//! `commons upgrade`, which shows what the migration of a cluster's data will change, or has changed.

use actors::system::migration::{DismissUpgradeReportRequest, ReviewUpgradeRequest};
use node_command::connect::ConnectArgs;
use node_command::failure::Failure;
use node_command::output;
use node_command::output::Format;
use node_command::spinner::Spinner;
use node_restore::origin::Origin;
use node_restore::scratch::{Scratch, until_signal};
use node_restore::upgrade_report::{self, describe, read_pages};
use serde_json::json;
use std::path::PathBuf;
use std::time::Instant;

#[derive(clap::Args)]
pub struct Upgrade {
    #[command(subcommand)]
    action: Action,
}

#[derive(clap::Subcommand)]
enum Action {
    /// Migrate a temporary copy of a backup, and show what would close or stop; exit with 1 if anything would
    #[command(long_flag = "check")]
    Check(Box<Check>),
    /// Show what the upgrade of the cluster has closed, stopped or changed
    #[command(long_flag = "report")]
    Report,
    /// Delete the report, with the text of the closed rules, so that `commons doctor` no longer shows it
    #[command(long_flag = "dismiss")]
    Dismiss,
}

#[derive(clap::Args)]
struct Check {
    #[command(flatten)]
    origin: Origin,
    /// Where to put the temporary copy; it needs room for the whole cluster [default: $TMPDIR or /tmp]
    #[arg(long, value_name = "DIR")]
    scratch: Option<PathBuf>,
}

pub async fn run(target: &ConnectArgs, asked: &Upgrade, format: Format) -> Result<(), Failure> {
    match &asked.action {
        Action::Check(asked) => until_signal(check(target, asked, format)).await,
        Action::Report => {
            let findings = upgrade_report::read(&target.connect().await?).await?;
            output::show(format, &json!({ "findings": findings }), |_| describe(&findings))
        }
        Action::Dismiss => {
            let reply = target.connect().await?.call(DismissUpgradeReportRequest::default()).await?;
            output::show(format, &reply, |_| "the report of the upgrade is deleted".into())
        }
    }
}

async fn check(target: &ConnectArgs, asked: &Check, format: Format) -> Result<(), Failure> {
    let origin = asked.origin.relative_to_cluster(target).await?;
    let mut scratch = Scratch::create(asked.scratch.as_deref())?;
    origin.restore_into(&scratch.data()).await?;
    let began = Instant::now();
    let client = scratch.start().await?;
    let seconds = began.elapsed().as_secs_f64();
    let spinner = Spinner::start("checking the waiting work");
    let mut findings = upgrade_report::read(&client).await?;
    findings.extend(read_pages(&client, |cursor| ReviewUpgradeRequest { cursor }).await?);
    drop(spinner);
    output::show(format, &json!({ "findings": findings, "seconds": seconds }), |_| {
        format!("{}\nstarting a node and migrating its data took {seconds:.1} s", describe(&findings))
    })?;
    match findings.iter().filter(|finding| finding.needs_action()).count() {
        0 => Ok(()),
        count => {
            Err(Failure::Run(format!("the upgrade would close or stop something: {count} of these lines say what")))
        }
    }
}
