//! `commons db …` and `commons user …` move records and users between files and an account.

mod batches;
mod cycles;
mod database;
mod export;
mod file;
mod ids;
mod import;
mod repeats;
mod sql;
mod stored;
mod user_export;
mod users;
mod vectors;

use crate::connect::ConnectArgs;
use crate::failure::Failure;
use crate::output::Format;
use clap::Subcommand;
use client::Client;
use node_server::deadline::DEADLINE_MAX;
use serde_json::{Value, json};

#[derive(Subcommand)]
pub enum DbVerb {
    /// Import a file of rows, or a whole SQLite file; run it again to resume
    Import(Box<import::Import>),
    /// Write a table's records as CSV, JSON or JSON lines
    Export(export::Export),
    /// Answer a read-only SQL query as a table, CSV or JSON
    Sql(sql::Sql),
}

#[derive(Subcommand)]
pub enum UserVerb {
    /// Create users with their ids and password hashes; run it again to resume
    Import(Box<users::Import>),
    /// Write all users with their password hashes, in a form that `user import` reads
    Export(export::Destination),
}

pub async fn db(target: &ConnectArgs, verb: DbVerb, format: Format) -> Result<(), Failure> {
    let client = target.connect().await?.with_deadline(DEADLINE_MAX);
    match verb {
        DbVerb::Import(asked) if !asked.table.contains('/') && file::dumps::is_sqlite(&asked.source.file) => {
            if target.installation.is_some() {
                return Err(Failure::Usage("a package defines its own tables: import each from JSON or CSV".into()));
            }
            database::run(&client, *asked, format).await
        }
        DbVerb::Import(asked) => import::run(&client, *asked, format).await,
        DbVerb::Export(asked) => export::run(&client, asked, format).await,
        DbVerb::Sql(asked) => sql::run(&client, asked, format).await,
    }
}

pub async fn user(target: &ConnectArgs, verb: UserVerb, format: Format) -> Result<(), Failure> {
    let client = target.connect().await?.with_deadline(DEADLINE_MAX);
    match verb {
        UserVerb::Import(asked) => users::import(&client, *asked, format).await,
        UserVerb::Export(to) => user_export::run(&client, &to, format).await,
    }
}

/// What a table's database says about it. A standalone table has the default.
#[derive(Default)]
struct Definitions {
    /// The definitions of all tables, by their normalised names.
    tables: Value,
    /// The table's own definition. Its `renamed` also has the names that are no longer declared.
    own: Value,
}

async fn definitions(client: &Client, table: &str) -> Result<Definitions, Failure> {
    let Some((database, name)) = table.split_once('/') else { return Ok(Definitions::default()) };
    let described = client.call_json("db", "DescribeDatabase", &json!({ "database": database })).await?;
    let tables = described["tables"].as_object().cloned().unwrap_or_default();
    let names = tables.keys().cloned().collect::<Vec<_>>().join(", ");
    let tables: Value = tables.into_iter().map(|(name, definition)| (normalized(&name), definition)).collect();
    match tables.get(normalized(name)).cloned() {
        Some(mut own) => {
            for (old, current) in described["retired"][normalized(name)].as_object().into_iter().flatten() {
                own["renamed"][old] = current.clone();
            }
            Ok(Definitions { tables, own })
        }
        None => Err(Failure::Usage(format!("database {database} has no table {name}; its tables are: {names}"))),
    }
}

/// Returns a name in the form in which `db` compares names.
fn normalized(name: &str) -> String {
    name.to_ascii_lowercase().replace('-', "_")
}
