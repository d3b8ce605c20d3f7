//! `commons logs` prints the recent log lines of all nodes as one list.

use super::{remark_unreachable, time};
use crate::args;
use crate::operate::ask;
use actors::system::{PAGE, PAGE_MAX};
use client::{Client, Error};
use node_command::failure::Failure;
use node_command::output;
use node_command::output::{Format, by_severity, one_line, show_item};
use node_server::telemetry::LEVELS;
use node_server::telemetry::api::{LogLine, LogsRequest};
use std::time::Duration;
use tokio::time::{MissedTickBehavior, interval};

const LOOK_EVERY: Duration = Duration::from_millis(500);

#[derive(clap::Args)]
pub struct Logs {
    /// Only lines of this node, such as n3 or 3
    #[arg(value_name = "NODE", value_parser = args::node)]
    of: Option<u64>,
    /// Keep printing new lines
    #[arg(short, long)]
    follow: bool,
    /// Only lines of this level or a more severe one
    #[arg(long, value_parser = LEVELS)]
    level: Option<String>,
    /// Only lines about calls of this account
    #[arg(long)]
    account: Option<String>,
    /// Only lines with this text, such as a request id
    #[arg(long, value_name = "TEXT")]
    contains: Option<String>,
    /// The number of recent lines to print
    #[arg(long, value_name = "N", default_value_t = PAGE.into())]
    limit: i64,
}

pub async fn run(client: &Client, logs: Logs, format: Format) -> Result<(), Failure> {
    let mut asked = LogsRequest {
        node: logs.of.unwrap_or(0),
        level: logs.level.unwrap_or_default(),
        account: logs.account.unwrap_or_default(),
        contains: logs.contains.unwrap_or_default(),
        limit: logs.limit,
        after: String::new(),
    };
    let (mut looks, mut unreachable) = (interval(LOOK_EVERY), vec![]);
    looks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        looks.tick().await;
        let told = match ask(client, &asked).await {
            // People often follow the logs during a restart, so a temporary error does not end the command.
            Err(Failure::Call(error)) if !asked.after.is_empty() && is_temporary(&error) => {
                output::remark(&format!("{error}; trying again"));
                continue;
            }
            told => told?,
        };
        told.lines.iter().try_for_each(|line| show_item(format, line, text))?;
        if told.unreachable != unreachable {
            remark_unreachable(&told.unreachable);
        }
        if !logs.follow {
            return Ok(());
        }
        (asked.after, asked.limit, unreachable) = (told.after, PAGE_MAX.into(), told.unreachable);
    }
}

pub fn is_temporary(error: &Error) -> bool {
    match error {
        Error::Answered(error) => error.code >= 500 || error.code == 429,
        other => matches!(other, Error::Unreachable { .. } | Error::Lost { .. } | Error::TimedOut { .. }),
    }
}

fn text(line: &LogLine) -> String {
    let field = |(name, value): (&String, &String)| match value.contains(' ') {
        true => format!(" {name}={value:?}"),
        false => format!(" {name}={value}"),
    };
    let said = one_line(&format!("{}{}", line.message, line.fields.iter().map(field).collect::<String>()));
    format!("{} n{} {} {said}", time(line.at), line.node, by_severity(&line.level, &format!("{:5}", line.level)))
}
