//! `commons clock`.

use super::ask;
use node_command::connect::ConnectArgs;
use node_command::failure::Failure;
use node_command::output::{Format, show};
use node_server::admin::api::{ConfirmClockRequest, ConfirmClockResponse};

/// The subcommands of `commons clock`.
#[derive(Debug, clap::Subcommand)]
pub enum ClockVerb {
    /// Move the cluster's time forward to the system clock
    ///
    /// Whatever is due by then expires, and this cannot be undone. Check the nodes' clocks first.
    Confirm,
}

pub async fn clock(target: &ConnectArgs, ClockVerb::Confirm: ClockVerb, format: Format) -> Result<(), Failure> {
    let reply = ask(&target.connect().await?, &ConfirmClockRequest::default()).await?;
    show(format, &reply, |reply: &ConfirmClockResponse| format!("the cluster's time is {}", reply.time))
}
