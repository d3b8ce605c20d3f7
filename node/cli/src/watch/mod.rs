//! Watching a cluster at work: `commons top`, `logs`, `trace`, `jobs`, `timers` and `outbox`.

mod logs;
mod sys;
mod top;
mod trace;

use super::connect::ConnectArgs;
use super::failure::Failure;
use super::output::{self, Format};
use clap::Subcommand;
use wire::Rfc3339;

#[derive(Subcommand)]
pub enum Watch {
    /// Show the load of each node and the busiest endpoints, live on a terminal
    Top(top::Top),
    /// Print the recent log lines of all nodes; --follow goes on
    Logs(logs::Logs),
    /// Follow one call from door to disk; without an id, list recent calls
    Trace(trace::Trace),
    /// List durable jobs that wait, run or have failed
    Jobs(sys::Jobs),
    /// List timers, the soonest first
    Timers(sys::Timers),
    /// List messages between services that are still on their way
    Outbox(sys::Page),
}

pub async fn run(target: &ConnectArgs, command: Watch, format: Format) -> Result<(), Failure> {
    let client = &target.connect().await?;
    match command {
        Watch::Top(asked) => top::run(client, asked, format).await,
        Watch::Logs(asked) => logs::run(client, asked, format).await,
        Watch::Trace(asked) => trace::run(client, asked, format).await,
        Watch::Jobs(asked) => sys::jobs(client, asked, format).await,
        Watch::Timers(asked) => sys::timers(client, asked, format).await,
        Watch::Outbox(asked) => sys::outbox(client, asked, format).await,
    }
}

/// A part of the answer must not pass for all of it.
fn remark_unreachable(nodes: &[u64]) {
    nodes.iter().for_each(|node| output::remark(&format!("n{node} does not answer: its part is missing")));
}

/// Always to the millisecond, so that columns line up.
fn time(at: Rfc3339) -> String {
    let fraction_ns = at.0.rem_euclid(1_000_000_000);
    let seconds = Rfc3339(at.0.saturating_sub(fraction_ns)).to_string();
    format!("{}.{:03}Z", seconds.trim_end_matches('Z'), fraction_ns / 1_000_000)
}

/// Always in milliseconds, so that the eye can compare.
fn duration(us: u64) -> String {
    format!("{:.2} ms", us as f64 / 1000.0)
}
