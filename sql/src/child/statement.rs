//! Checks and runs the caller's statement, and converts its parameters and its result.

use super::failure::{Failure, Result, bad, not_a_query};
use super::tokens;
use rusqlite::hooks::{AuthAction, AuthContext, Authorization};
use rusqlite::types::{Value as SqlValue, ValueRef};
use rusqlite::{Connection, Statement};
use serde_json::Value;
use service_support_sql::{Answer, RESULT_TOO_LARGE};
use wire::{Json, JsonObject, exact};

/// The most bytes of a result, as JSON.
const RESULT_BYTES_MAX: usize = 4 << 20;
/// The most values of a result. A short value takes far more of the node's memory than its text does.
const RESULT_VALUES_MAX: usize = 500_000;
/// A double holds every integer below this one.
const EXACT_DOUBLE_MAX: f64 = (1u64 << 53) as f64;

/// Fails unless `sql` is one valid query that has exactly these parameters. Returns the names of its columns.
pub fn check(db: &mut Connection, sql: &str, params: &JsonObject) -> Result<Vec<String>> {
    let columns = prepare(db, sql, params)?.column_names().map(String::from).collect();
    db.authorizer(None::<fn(AuthContext<'_>) -> Authorization>)?;
    Ok(columns)
}

pub fn run(db: &mut Connection, sql: &str, params: &JsonObject, columns: Vec<String>) -> Result<Answer> {
    let mut statement = prepare(db, sql, params)?;
    let (mut found, mut rows) = (statement.raw_query(), vec![]);
    let mut bytes: usize = columns.iter().map(String::len).sum();
    while let Some(row) = found.next()? {
        let mut values = vec![];
        for (number, column) in columns.iter().enumerate() {
            let value = to_json(column, row.get_ref(number)?)?;
            bytes += value.to_string().len() + 1;
            if bytes > RESULT_BYTES_MAX || rows.len() * columns.len() + number >= RESULT_VALUES_MAX {
                return Err(too_large());
            }
            values.push(Json(value));
        }
        rows.push(values);
    }
    Ok(Answer { columns, rows })
}

fn prepare<'a>(db: &'a mut Connection, sql: &str, params: &JsonObject) -> Result<Statement<'a>> {
    // SQLite would ignore the rest of the text.
    if sql.contains('\0') {
        return Err(bad("sql: must not contain a zero byte"));
    }
    // SQLite also reads the rowids of a join in parentheses, for its own purposes.
    let is_rowid = |name: &str| ["rowid", "_rowid_", "oid"].iter().any(|rowid| name.eq_ignore_ascii_case(rowid));
    let names_rowid = tokens::of(sql).iter().any(|token| is_rowid(token.name()));
    db.authorizer(Some(move |context: AuthContext<'_>| authorize(context, names_rowid)))?;
    let mut statement = db.prepare(sql)?;
    if !statement.readonly() || statement.column_count() == 0 || statement.is_explain() != 0 {
        return Err(not_a_query());
    }
    let mut unused = params.0.clone();
    for number in 1..=statement.parameter_count() {
        let name = statement.parameter_name(number).and_then(|name| name.strip_prefix('$'));
        let name = name.ok_or_else(|| bad("sql: write each parameter as $name"))?;
        let missing = || bad(format!("params: the statement uses ${name}, but {name} is missing"));
        let value = from_json(name, unused.swap_remove(name).ok_or_else(missing)?)?;
        statement.raw_bind_parameter(number, value)?;
    }
    match unused.keys().next() {
        Some(name) => Err(bad(format!("params: the statement does not use ${name}"))),
        None => Ok(statement),
    }
}

fn authorize(context: AuthContext<'_>, names_rowid: bool) -> Authorization {
    match context.action {
        AuthAction::Function { function_name: "load_extension" | "fts3_tokenizer" } => Authorization::Deny,
        // The position of a row in the copy means nothing, but a query from SQLite would take it for the key.
        AuthAction::Read { column_name: "ROWID", .. } if names_rowid => Authorization::Deny,
        AuthAction::Select
        | AuthAction::Recursive
        | AuthAction::Read { .. }
        | AuthAction::Function { .. }
        | AuthAction::Pragma { pragma_name: "table_info", .. } => Authorization::Allow,
        _ => Authorization::Deny,
    }
}

fn from_json(name: &str, value: Value) -> Result<SqlValue> {
    if let Some(integer) = value.as_i64().or(value.as_bool().map(i64::from)) {
        return Ok(SqlValue::Integer(integer));
    }
    if value.is_u64() || exact::digits(&value).is_some() {
        return Err(bad(format!("params: {name} does not fit a signed 64-bit integer. Pass its digits as text")));
    }
    Ok(match value {
        Value::String(text) => SqlValue::Text(text),
        Value::Array(_) | Value::Object(_) => SqlValue::Text(exact::print(value.to_string())),
        _ => value.as_f64().map_or(SqlValue::Null, SqlValue::Real),
    })
}

fn to_json(column: &str, value: ValueRef<'_>) -> Result<Value> {
    let binary = || bad(format!("sql: the column {column} has a blob, which JSON cannot hold. Convert it with hex()"));
    match value {
        ValueRef::Null => Ok(Value::Null),
        ValueRef::Integer(integer) => Ok(integer.into()),
        // A field of the type `number` that was stored as 5 must not come back as 5.0.
        ValueRef::Real(real) if real.fract() == 0.0 && real.abs() <= EXACT_DOUBLE_MAX => Ok((real as i64).into()),
        ValueRef::Real(real) if real.is_finite() => Ok(real.into()),
        ValueRef::Real(_) => Err(bad(format!("sql: the column {column} has an infinite number"))),
        ValueRef::Text(text) if text.len() > RESULT_BYTES_MAX => Err(too_large()),
        ValueRef::Text(text) => std::str::from_utf8(text).map(Value::from).map_err(|_| binary()),
        ValueRef::Blob(_) => Err(binary()),
    }
}

fn too_large() -> Failure {
    Failure(RESULT_TOO_LARGE.because(format!(
        "the result is over its limit of {} MiB or {RESULT_VALUES_MAX} values. Add a LIMIT, or select fewer columns",
        RESULT_BYTES_MAX >> 20
    )))
}
