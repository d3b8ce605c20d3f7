//! `commons account` manages accounts and their quotas, and shows their usage and the audit log.

use super::{ask, show, table};
use client::Client;
use node_command::connect::ConnectArgs;
use node_command::failure::Failure;
use node_command::output;
use node_command::output::Format;
use node_server::accounts::api::*;
use node_server::deadline::DEADLINE_MAX;

#[derive(clap::Subcommand)]
pub enum AccountVerb {
    /// Create an account: commons account create acme
    Create {
        /// The account's name: up to 32 lowercase letters, digits and hyphens
        name: String,
        /// A description of the account
        #[arg(long, default_value = "", hide_default_value = true)]
        description: String,
    },
    /// List the accounts
    List,
    /// Show an account and its quotas
    Show {
        /// The account [default: the token's account]
        name: Option<String>,
    },
    /// Replace an account's limits; 0 means no limit
    Quota {
        /// The account
        name: String,
        /// Set the limits for this service, instead of for all services together
        #[arg(long)]
        service: Option<String>,
        /// The most calls per second, across the cluster
        #[arg(long, value_name = "N", default_value_t = 0)]
        calls_per_second: u32,
        /// The most concurrent calls and streams on each node
        #[arg(long, value_name = "N", default_value_t = 0)]
        in_flight: u32,
        /// The most stored data, in MiB
        #[arg(long, value_name = "N", default_value_t = 0)]
        stored_mib: u32,
    },
    /// Refuse an account's tokens and links, and pause its code, timers and jobs; its data stays
    Suspend {
        /// The account
        name: String,
    },
    /// Reactivate a suspended account
    Resume {
        /// The account
        name: String,
    },
    /// Permanently erase an account and all its data
    Delete {
        /// The account
        name: String,
        /// Confirm the deletion
        #[arg(long)]
        yes: bool,
    },
    /// Count an account's calls by day and endpoint
    Usage {
        /// The account [default: the token's account]
        name: Option<String>,
        /// The number of days to show, including today
        #[arg(long, default_value_t = 30)]
        days: i64,
    },
    /// Show who did what to accounts, tokens and nodes, newest first
    Audit {
        /// Continue from this cursor, which the previous page printed
        #[arg(long)]
        cursor: Option<String>,
    },
}

/// `commons account …`.
pub async fn account(target: &ConnectArgs, verb: AccountVerb, format: Format) -> Result<(), Failure> {
    let client = target.connect().await?;
    let update = |account, suspended, quotas| UpdateRequest { account, suspended, quotas, ..Default::default() };
    let account = match verb {
        AccountVerb::Create { name, description } => {
            ask(&client, &CreateRequest { account: name, description, ..Default::default() }).await?
        }
        AccountVerb::Show { name } => ask(&client, &ReadRequest { account: name.unwrap_or_default() }).await?,
        AccountVerb::Quota { name, service, calls_per_second, in_flight, stored_mib } => {
            let (service, bytes) = (service.unwrap_or_default(), i64::from(stored_mib) << 20);
            let quota =
                Quota { service, calls_per_second: calls_per_second.into(), in_flight: in_flight.into(), bytes };
            ask(&client, &update(name, None, vec![quota])).await?
        }
        AccountVerb::Suspend { name } => ask(&client, &update(name, Some(true), vec![])).await?,
        AccountVerb::Resume { name } => ask(&client, &update(name, Some(false), vec![])).await?,
        AccountVerb::Delete { name, yes: false } => {
            let copy = format!("commons export --account {name} DIR");
            return Err(Failure::Usage(format!(
                "this permanently erases all data of {name}; add --yes to confirm. To keep a copy, first run `{copy}`"
            )));
        }
        AccountVerb::Delete { name, yes: true } => {
            ask(&client.with_deadline(DEADLINE_MAX), &DeleteRequest { account: name, by: None }).await?
        }
        AccountVerb::List => return list(&client, format).await,
        AccountVerb::Usage { name, days } => return usage(&client, name.unwrap_or_default(), days, format).await,
        AccountVerb::Audit { cursor } => return audit(&client, cursor.unwrap_or_default(), format).await,
    };
    show(format, &account, |account| accounts(std::slice::from_ref(account)))
}

async fn list(client: &Client, format: Format) -> Result<(), Failure> {
    let mut all = ListResponse::default();
    loop {
        let page = ask(client, &ListRequest { limit: 1000, cursor: all.cursor }).await?;
        all.accounts.extend(page.accounts);
        all.cursor = page.cursor;
        if all.cursor.is_empty() {
            return show(format, &all, |all| accounts(&all.accounts));
        }
    }
}

fn accounts(accounts: &[Account]) -> String {
    let row = |account: &Account| {
        let state = match account {
            Account { erased: true, .. } => "erased",
            Account { deleted: true, .. } => "partly erased; delete it again",
            Account { suspended: true, .. } => "suspended",
            _ => "active",
        };
        let quotas = account.quotas.iter().map(quota).collect::<Vec<_>>().join("; ");
        vec![account.account.clone(), state.into(), super::or_dash(&quotas), output::one_line(&account.description)]
    };
    table(&["account", "state", "quotas", "description"], accounts.iter().map(row))
}

fn quota(quota: &Quota) -> String {
    let stored = if quota.bytes % (1 << 20) == 0 { (quota.bytes >> 20, "MiB") } else { (quota.bytes, "bytes") };
    let limits = [(quota.calls_per_second, "calls/s"), (quota.in_flight, "in flight"), stored];
    let limits: Vec<_> =
        limits.iter().filter(|(most, _)| *most > 0).map(|(most, unit)| format!("{most} {unit}")).collect();
    format!("{}: {}", if quota.service.is_empty() { "all" } else { &quota.service }, limits.join(", "))
}

async fn usage(client: &Client, account: String, days: i64, format: Format) -> Result<(), Failure> {
    let row = |of: &Usage| {
        vec![moment(of.day)[..10].into(), of.endpoint.clone(), of.calls.to_string(), of.errors.to_string()]
    };
    let mut all = UsageResponse::default();
    loop {
        let page = ask(client, &UsageRequest { account: account.clone(), days, limit: 0, cursor: all.cursor }).await?;
        all.usage.extend(page.usage);
        all.cursor = page.cursor;
        if all.cursor.is_empty() {
            return show(format, &all, |all| table(&["day", "endpoint", "calls", "errors"], all.usage.iter().map(row)));
        }
    }
}

async fn audit(client: &Client, cursor: String, format: Format) -> Result<(), Failure> {
    let told = ask(client, &AuditRequest { cursor, ..Default::default() }).await?;
    let row = |of: &AuditEntry| {
        vec![moment(of.at), of.by.clone(), super::or_dash(&of.address), of.action.clone(), output::one_line(&of.detail)]
    };
    show(format, &told, |told| table(&["at", "by", "address", "action", "detail"], told.entries.iter().map(row)))?;
    if format == Format::Table && !told.cursor.is_empty() {
        output::remark(&format!("for the next page, add --cursor {}", told.cursor));
    }
    Ok(())
}

/// Formats a time as RFC 3339, to the second.
pub(super) fn moment(time: wire::Rfc3339) -> String {
    wire::Rfc3339(time.0 - time.0 % 1_000_000_000).to_string()
}
