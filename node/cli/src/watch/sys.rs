//! `commons jobs`, `commons timers` and `commons outbox` each print one page of a system table.

use super::time;
use crate::operate::ask;
use actors::system::PAGE;
use actors::system::tables::{ChannelInfo, JOB_STATES, JobInfo, JobsRequest, OutboxRequest, TimerInfo, TimersRequest};
use clap::Args;
use client::Client;
use node_command::failure::Failure;
use node_command::output;
use node_command::output::{Format, show};
use node_command::table::table;

#[derive(Args)]
pub struct Page {
    /// Only entries of this service
    #[arg(long, default_value = "", hide_default_value = true)]
    service: String,
    /// The maximum number of entries to list
    #[arg(long, value_name = "N", default_value_t = PAGE.into())]
    limit: i64,
    /// Continue from this cursor, which the previous page printed
    #[arg(long, default_value = "", hide_default_value = true)]
    cursor: String,
}

#[derive(Args)]
pub struct Timers {
    /// Only entries of this account
    #[arg(long)]
    account: Option<String>,
    #[command(flatten)]
    page: Page,
}

#[derive(Args)]
pub struct Jobs {
    /// Only jobs in this state
    #[arg(long, value_parser = JOB_STATES)]
    state: Option<String>,
    /// Only entries of this account
    #[arg(long)]
    account: Option<String>,
    #[command(flatten)]
    page: Page,
}

pub async fn jobs(client: &Client, Jobs { state, account, page }: Jobs, format: Format) -> Result<(), Failure> {
    let Page { service, limit, cursor } = page;
    let asked =
        JobsRequest { service, account: account.unwrap_or_default(), state: state.unwrap_or_default(), limit, cursor };
    let mut told = ask(client, &asked).await?;
    while told.jobs.is_empty() && !told.cursor.is_empty() {
        told = ask(client, &JobsRequest { cursor: told.cursor, ..asked.clone() }).await?;
    }
    let head = ["account", "endpoint", "entity", "name", "state", "attempts", "error"];
    let row = |JobInfo { service, account, entity, name, endpoint, state, attempts, error, .. }| {
        vec![account, format!("{service}.{endpoint}"), entity, name, state, attempts.to_string(), error]
    };
    show(format, &told, |told| text("no jobs", &head, told.jobs.iter().cloned().map(row).collect()))?;
    remark_more(&told.cursor, format);
    Ok(())
}

pub async fn timers(client: &Client, Timers { account, page }: Timers, format: Format) -> Result<(), Failure> {
    let Page { service, limit, cursor } = page;
    let asked = TimersRequest { service, account: account.unwrap_or_default(), limit, cursor };
    let mut told = ask(client, &asked).await?;
    while told.timers.is_empty() && !told.cursor.is_empty() {
        told = ask(client, &TimersRequest { cursor: told.cursor, ..asked.clone() }).await?;
    }
    let head = ["due", "account", "endpoint", "entity", "name"];
    let row = |TimerInfo { service, account, entity, name, endpoint, due, .. }| {
        vec![time(due), account, format!("{service}.{endpoint}"), entity, name]
    };
    show(format, &told, |told| text("no timers", &head, told.timers.iter().cloned().map(row).collect()))?;
    remark_more(&told.cursor, format);
    Ok(())
}

pub async fn outbox(client: &Client, Page { service, limit, cursor }: Page, format: Format) -> Result<(), Failure> {
    let told = ask(client, &OutboxRequest { service, limit, cursor }).await?;
    let head = ["from", "group", "to", "group", "waiting", "oldest"];
    let row = |ChannelInfo { group, from, to, to_group, waiting, oldest }| {
        vec![from, group.to_string(), to, to_group.to_string(), waiting.to_string(), time(oldest)]
    };
    show(format, &told, |told| text("no messages are waiting", &head, told.lanes.iter().cloned().map(row).collect()))?;
    remark_more(&told.cursor, format);
    Ok(())
}

fn text(nothing: &str, head: &[&str], rows: Vec<Vec<String>>) -> String {
    if rows.is_empty() { nothing.into() } else { table(head, rows.into_iter()) }
}

fn remark_more(cursor: &str, format: Format) {
    if format == Format::Table && !cursor.is_empty() {
        output::remark(&format!("there may be more; for the next page, add --cursor {cursor}"));
    }
}
