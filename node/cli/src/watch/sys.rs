//! `commons jobs`, `timers` and `outbox`: pages of the system tables.

use super::time;
use crate::failure::Failure;
use crate::operate::ask;
use crate::output::{self, Format, show};
use crate::table::table;
use actors::parked::PAGE;
use actors::sys::{JOB_STATES, JobShown, JobsRequest, LaneShown, OutboxRequest, TimerShown, TimersRequest};
use clap::Args;
use client::Client;

#[derive(Args)]
pub struct Page {
    /// Only those of this service
    #[arg(long, default_value = "", hide_default_value = true)]
    service: String,
    /// How many at most
    #[arg(long, value_name = "N", default_value_t = PAGE.into())]
    limit: i64,
    /// Where the page before ended
    #[arg(long, default_value = "", hide_default_value = true)]
    cursor: String,
}

#[derive(Args)]
pub struct Timers {
    /// Only those of this account
    #[arg(long)]
    account: Option<String>,
    #[command(flatten)]
    page: Page,
}

#[derive(Args)]
pub struct Jobs {
    /// Only those in this state
    #[arg(long, value_parser = JOB_STATES)]
    state: Option<String>,
    /// Only those of this account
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
    let head = ["account", "runs", "entity", "name", "state", "attempts", "error"];
    let row = |JobShown { service, account, entity, name, endpoint, state, attempts, error, .. }| {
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
    let head = ["due", "account", "runs", "entity", "name"];
    let row = |TimerShown { service, account, entity, name, endpoint, due, .. }| {
        vec![time(due), account, format!("{service}.{endpoint}"), entity, name]
    };
    show(format, &told, |told| text("no timers", &head, told.timers.iter().cloned().map(row).collect()))?;
    remark_more(&told.cursor, format);
    Ok(())
}

pub async fn outbox(client: &Client, Page { service, limit, cursor }: Page, format: Format) -> Result<(), Failure> {
    let told = ask(client, &OutboxRequest { service, limit, cursor }).await?;
    let head = ["from", "group", "to", "group", "waiting", "oldest"];
    let row = |LaneShown { group, from, to, to_group, waiting, oldest }| {
        vec![from, group.to_string(), to, to_group.to_string(), waiting.to_string(), time(oldest)]
    };
    show(format, &told, |told| text("no messages wait", &head, told.lanes.iter().cloned().map(row).collect()))?;
    remark_more(&told.cursor, format);
    Ok(())
}

fn text(nothing: &str, head: &[&str], rows: Vec<Vec<String>>) -> String {
    if rows.is_empty() { nothing.into() } else { table(head, rows.into_iter()) }
}

fn remark_more(cursor: &str, format: Format) {
    if format == Format::Table && !cursor.is_empty() {
        output::remark(&format!("there may be more: --cursor {cursor}"));
    }
}
