//! Turns the errors of SQLite into errors for the caller.

use rusqlite::ErrorCode;
use service_support_sql::{BAD_SQL, SQL_FAILED, SQL_MEMORY_LIMIT};

/// A message of SQLite can quote a value of any length.
const DETAIL_CHARS_MAX: usize = 1000;

pub struct Failure(pub wire::Error);

pub type Result<T, E = Failure> = std::result::Result<T, E>;

pub fn bad(detail: impl AsRef<str>) -> Failure {
    Failure(BAD_SQL.because(detail.as_ref().chars().take(DETAIL_CHARS_MAX).collect::<String>()))
}

pub fn not_a_query() -> Failure {
    bad("sql: only one read-only SELECT statement is allowed")
}

impl From<std::io::Error> for Failure {
    fn from(error: std::io::Error) -> Failure {
        Failure(SQL_FAILED.because(format!("the process for SQL failed: {error}")))
    }
}

impl From<rusqlite::Error> for Failure {
    fn from(error: rusqlite::Error) -> Failure {
        let (code, message) = match error {
            rusqlite::Error::Empty | rusqlite::Error::MultipleStatement => return not_a_query(),
            rusqlite::Error::SqlInputError { error, msg, sql, offset } => {
                let before = usize::try_from(offset).ok().and_then(|offset| sql.get(..offset));
                (Some(error.code), msg + &before.map(position).unwrap_or_default())
            }
            error => (error.sqlite_error_code(), error.to_string()),
        };
        match code {
            // tidy: text because SQLite has one error code for all that an authorizer denies
            _ if message.contains(".ROWID is prohibited") => bad("sql: a table has no rowid: use id"),
            Some(ErrorCode::AuthorizationForStatementDenied) => not_a_query(),
            Some(ErrorCode::OutOfMemory | ErrorCode::TooBig) => Failure(SQL_MEMORY_LIMIT.because("out of memory")),
            // tidy: text because SQLite has no error code for this
            _ if message.starts_with("no such column") => {
                bad(format!("sql: {message}. Only declared fields are columns; read others with _record ->> 'name'"))
            }
            // tidy: text because SQLite has no error code for this
            _ if message.starts_with("no such table") => bad(format!(
                "sql: {message}. Use a table's short name, with _ for -, and give its database if it has one"
            )),
            _ => bad(format!("sql: {message}")),
        }
    }
}

/// Describes the position in a statement that follows the text `before`.
fn position(before: &str) -> String {
    let column = before.chars().rev().take_while(|letter| *letter != '\n').count() + 1;
    format!(" (line {}, column {column})", before.split('\n').count())
}
