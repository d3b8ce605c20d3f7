//! This module implements the monitoring commands `requests`, `top`, `logs`, `trace`, `jobs`, `timers` and `outbox`.

mod logs;
mod requests;
mod sys;
mod top;
mod trace;
mod waterfall;

use clap::Subcommand;
use node_command::connect::ConnectArgs;
use node_command::failure::Failure;
use node_command::output;
use node_command::output::Format;
use wire::Rfc3339;

#[derive(Subcommand)]
pub enum Watch {
    /// List or follow your requests, or show all that one caused
    Requests(Box<requests::Requests>),
    /// Show the live load of each node and the busiest endpoints
    Top(top::Top),
    /// Print or follow the recent log lines of all nodes
    Logs(logs::Logs),
    /// Show where a call spent its time, or list recent traces
    Trace(trace::Trace),
    /// List the background jobs that are waiting, running or failed
    Jobs(sys::Jobs),
    /// List the timers, soonest first
    Timers(sys::Timers),
    /// List the undelivered messages between services
    Outbox(sys::Page),
}

pub async fn run(target: &ConnectArgs, command: Watch, format: Format) -> Result<(), Failure> {
    let client = &target.connect().await?;
    match command {
        Watch::Requests(asked) => requests::run(client, *asked, format).await,
        Watch::Top(asked) => top::run(client, asked, format).await,
        Watch::Logs(asked) => logs::run(client, asked, format).await,
        Watch::Trace(asked) => trace::run(client, asked, format).await,
        Watch::Jobs(asked) => sys::jobs(client, asked, format).await,
        Watch::Timers(asked) => sys::timers(client, asked, format).await,
        Watch::Outbox(asked) => sys::outbox(client, asked, format).await,
    }
}

/// Warns that the result is incomplete.
fn remark_unreachable(nodes: &[u64]) {
    nodes.iter().for_each(|node| output::remark(&format!("n{node} did not answer, so its results are missing")));
}

/// Formats a time with exactly three decimals, so that columns line up.
fn time(at: Rfc3339) -> String {
    let fraction_ns = at.0.rem_euclid(1_000_000_000);
    let seconds = Rfc3339(at.0.saturating_sub(fraction_ns)).to_string();
    format!("{}.{:03}Z", seconds.trim_end_matches('Z'), fraction_ns / 1_000_000)
}

/// Formats a duration in milliseconds, so that durations are easy to compare.
fn duration(us: u64) -> String {
    format!("{:.2} ms", us as f64 / 1000.0)
}
