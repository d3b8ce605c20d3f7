//! `commons db …` and `commons user …` move records and users between files and an account.

mod sql;

use clap::Subcommand;
use node_command::connect::ConnectArgs;
use node_command::failure::Failure;
use node_command::output::Format;
use node_import::{database, export, file, import, user_export, users};
use node_server::deadline::DEADLINE_MAX;

#[derive(Subcommand)]
pub enum DbVerb {
    /// Import a file of rows, a workbook or a whole SQLite file; run it again to resume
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
            database::run(&client, target, *asked, format).await
        }
        DbVerb::Import(asked) => import::run(&client, target, *asked, format).await,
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
