//! `commons db sql [DATABASE] SQL` prints the result of a read-only query.

use clap::{Args, ValueEnum};
use client::Client;
use node_command::failure::Failure;
use node_command::output::Format;
use node_command::{output, table};
use node_import::export::cell;
use serde_json::{Map, Value, json};
use wire::exact;

// With clap's `allow_missing_positional`, no option could stand between the database and the statement.
#[derive(Args)]
#[command(override_usage = "commons db sql [OPTIONS] [DATABASE] <SQL>")]
pub struct Sql {
    /// The database [default: the standalone tables]
    database: Option<String>,
    /// One SELECT statement, or - to read it from standard input
    sql: Option<String>,
    /// The values of the statement's $names, such as '{"year": 2026}'
    #[arg(long, value_name = "JSON", value_parser = exact::parse_object)]
    params: Option<Map<String, Value>>,
    /// The format of the result [default: that of --output]
    #[arg(long)]
    format: Option<ResultFormat>,
}

#[derive(Clone, Copy, ValueEnum)]
enum ResultFormat {
    Table,
    Csv,
    Json,
}

pub async fn run(client: &Client, asked: Sql, format: Format) -> Result<(), Failure> {
    let (database, sql) = match (asked.database, asked.sql) {
        (Some(database), Some(sql)) => (database, sql),
        (Some(sql), None) => (String::new(), sql),
        (None, _) => return Err(Failure::Usage("give a SELECT statement, or - to read it from standard input".into())),
    };
    let sql = if sql == "-" { charset::read_from(std::io::stdin()) } else { Ok(sql) };
    let sql = sql.map_err(|why| Failure::Usage(format!("cannot read the statement: {why}")))?;
    let params = asked.params.unwrap_or_default();
    let result = client.call_json("db", "Sql", &json!({ "database": database, "sql": sql, "params": params })).await?;
    match asked.format {
        None => output::show(format, &result, as_table),
        Some(ResultFormat::Table) => output::show(Format::Table, &result, as_table),
        Some(ResultFormat::Json) => output::show(Format::Json, &result, as_table),
        Some(ResultFormat::Csv) => output::show(Format::Table, &result, as_csv),
    }
}

/// Returns the cells of the header and of each row.
fn lines(result: &Value, cell: fn(&Value) -> String) -> Vec<Vec<String>> {
    let rows = std::iter::once(&result["columns"]).chain(result["rows"].as_array().into_iter().flatten());
    rows.map(|row| row.as_array().into_iter().flatten().map(cell).collect()).collect()
}

fn as_table(result: &Value) -> String {
    let mut lines = lines(result, table::plain).into_iter();
    let head = lines.next().unwrap_or_default();
    table::table(&head.iter().map(String::as_str).collect::<Vec<_>>(), lines)
}

fn as_csv(result: &Value) -> String {
    // Readers skip an empty line, which would lose a row whose only value is null.
    let line = |cells: Vec<String>| if cells == [""] { "\"\"".to_string() } else { cells.join(",") };
    lines(result, cell).into_iter().map(line).collect::<Vec<_>>().join("\n")
}
