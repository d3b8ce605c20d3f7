//! `commons db …` and `commons user …` move records and users between files and an account.

mod batches;
mod export;
mod file;
mod import;
mod repeats;
mod users;

use crate::connect::ConnectArgs;
use crate::failure::Failure;
use crate::output::Format;
use clap::Subcommand;
use client::Client;
use node_server::deadline::DEADLINE_MAX;
use serde_json::{Value, json};

#[derive(Subcommand)]
pub enum DbVerb {
    /// Create a record for each row of a file; run it again to resume
    Import(Box<import::Import>),
    /// Write a table's records as CSV, JSON or JSON lines
    Export(export::Export),
}

#[derive(Subcommand)]
pub enum UserVerb {
    /// Create users with their ids and password hashes; run it again to resume
    Import(Box<file::FileArgs>),
}

pub async fn db(target: &ConnectArgs, verb: DbVerb, format: Format) -> Result<(), Failure> {
    let client = target.connect().await?.with_deadline(DEADLINE_MAX);
    match verb {
        DbVerb::Import(asked) => import::run(&client, *asked, format).await,
        DbVerb::Export(asked) => export::run(&client, asked, format).await,
    }
}

pub async fn user(target: &ConnectArgs, UserVerb::Import(source): UserVerb, format: Format) -> Result<(), Failure> {
    users::import(&target.connect().await?.with_deadline(DEADLINE_MAX), *source, format).await
}

/// Returns a table's definition in its database's schema, or null for a standalone table.
async fn definition(client: &Client, table: &str) -> Result<Value, Failure> {
    let Some((database, name)) = table.split_once('/') else { return Ok(Value::Null) };
    let described = client.call_json("db", "DescribeDatabase", &json!({ "database": database })).await?;
    let tables = described["tables"].as_object().cloned().unwrap_or_default();
    let found = tables.iter().find(|(held, _)| normalized(held) == normalized(name));
    found.map(|(_, definition)| definition.clone()).ok_or_else(|| {
        let names = tables.keys().cloned().collect::<Vec<_>>().join(", ");
        Failure::Usage(format!("database {database} has no table {name}; its tables are: {names}"))
    })
}

/// Returns a name in the form in which `db` compares names.
fn normalized(name: &str) -> String {
    name.to_ascii_lowercase().replace('-', "_")
}
