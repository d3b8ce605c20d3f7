//! `commons logs`: the lines of all nodes in one list.

use super::{remark_unreachable, time};
use crate::args;
use crate::failure::Failure;
use crate::operate::ask;
use crate::output::{self, Format, by_severity, one_line, show_item};
use actors::parked::{PAGE, PAGE_MAX};
use client::{Client, Error};
use node_server::telemetry::LEVELS;
use node_server::telemetry::api::{LogLine, LogsRequest};
use std::time::Duration;
use tokio::time::{MissedTickBehavior, interval};

const LOOK_EVERY: Duration = Duration::from_millis(500);

#[derive(clap::Args)]
pub struct Logs {
    /// Only this node's: n3, or 3
    #[arg(value_name = "NODE", value_parser = args::node)]
    of: Option<u64>,
    /// Go on printing new lines
    #[arg(short, long)]
    follow: bool,
    /// Only this level and worse
    #[arg(long, value_parser = LEVELS)]
    level: Option<String>,
    /// Only lines about calls of this account
    #[arg(long)]
    account: Option<String>,
    /// Only lines with this text, such as a request id
    #[arg(long, value_name = "TEXT")]
    contains: Option<String>,
    /// How many of the last lines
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
            // A restart is what people follow logs for.
            Err(Failure::Call(error)) if !asked.after.is_empty() && passes(&error) => {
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

fn passes(error: &Error) -> bool {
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
