//! Finds out which records a statement needs, while the tables are still empty.
//!
//! SQLite uses a partial index only where it has proved that no row outside the index can matter. Each of the
//! statement's [equalities] therefore becomes the condition of such an index. If the compiled program then never loops
//! over a table itself, its result depends only on the rows of the indexes that it opens.

use super::columns::{Column, Content, Layout, quoted};
use super::equalities::{self, Candidate, Constant};
use super::failure::Result;
use super::program::Program;
use rusqlite::Connection;
use serde_json::Value;
use service_support_sql::{ColumnKind, Condition, Converted, Equality, FieldType, Needed};
use wire::{Json, JsonObject};

/// A double holds every integer up to this one.
const EXACT_INTEGER_MAX: u64 = 1 << 53;

/// A partial index that can be tried.
struct Trial {
    /// The position of its table among the layouts.
    table: usize,
    name: String,
    definition: String,
    equality: Equality,
}

pub fn of(db: &Connection, sql: &str, params: &JsonObject, layouts: &[Layout]) -> Result<Vec<Needed>> {
    let (candidates, sql) = equalities::find(sql, params);
    let by_candidate = candidates.iter().enumerate().map(|(number, candidate)| trials(candidate, number, layouts));
    let by_candidate: Vec<Vec<Trial>> = by_candidate.filter(|it| !it.is_empty()).collect();
    let mut rounds: Vec<Vec<&Trial>> = by_candidate.iter().map(|trials| trials.iter().collect()).collect();
    if rounds.len() > 1 {
        // A table that is read twice, or with `OR`, needs several indexes at once.
        rounds.push(rounds.concat());
    }
    let mut needed: Vec<_> = layouts.iter().map(|it| Needed { table: it.name.clone(), conditions: vec![] }).collect();
    // An automatic index would be filled by a loop over its table.
    db.execute_batch("PRAGMA automatic_index = OFF")?;
    for round in rounds {
        for (table, condition) in conditions(db, &sql, layouts, &round)? {
            if !needed[table].conditions.contains(&condition) {
                needed[table].conditions.push(condition);
            }
        }
    }
    db.execute_batch("PRAGMA automatic_index = ON")?;
    Ok(needed)
}

/// Returns an index for each table that has the candidate's column.
fn trials(candidate: &Candidate, number: usize, layouts: &[Layout]) -> Vec<Trial> {
    let trial = |(table, layout): (usize, &Layout)| {
        let column = layout.used().find(|column| column.name.eq_ignore_ascii_case(&candidate.name))?;
        let field = match &column.content {
            Content::Id => "id",
            Content::Field(name, _) => name,
            Content::Record => return None,
        };
        let values: Vec<_> = candidate.constants.iter().map(|it| equal_values(column, it)).collect::<Option<_>>()?;
        let values = values.into_iter().flatten().map(Json).collect();
        let equality = Equality { field: field.into(), values, converted: converted(column) };
        let (name, on, key) = (format!("{}:needs:{number}", layout.name), quoted(&layout.name), quoted(&column.name));
        let definition = format!("CREATE INDEX {} ON {on} ({key}) WHERE {key} {}", quoted(&name), candidate.test());
        Some(Trial { table, name, definition, equality })
    };
    layouts.iter().enumerate().filter_map(trial).collect()
}

/// Returns the JSON values that equal a constant once they are in the column, or `None` if they cannot be listed. A
/// field can have a value of any type, because a schema may declare its type only for some records.
fn equal_values(column: &Column, constant: &Constant) -> Option<Vec<Value>> {
    let (text, integer) = match constant {
        Constant::Integer(integer) => (integer.to_string(), Some(*integer)),
        Constant::Text(text) => (text.clone(), text.parse().ok()),
    };
    let field_type = match (column.kind, &column.content) {
        (Some(ColumnKind::IntegerId), _) => return Some(vec![integer?.to_string().into()]),
        (None, Content::Id) => return Some(vec![text.into()]),
        (None, Content::Field(_, field_type)) => *field_type,
        _ => return None,
    };
    let mut values: Vec<Value> = vec![];
    if matches!(field_type, FieldType::Text | FieldType::Any) {
        // Lists and objects become JSON text. In a column of text, fractions become texts too, which SQLite rounds.
        let is_fraction = integer.is_none() && text.parse::<f64>().is_ok();
        if text.starts_with(['[', '{']) || (is_fraction && field_type == FieldType::Text) {
            return None;
        }
        values.push(text.into());
    } else if integer?.unsigned_abs() >= EXACT_INTEGER_MAX {
        return None;
    }
    values.extend(integer.map(Value::from));
    values.extend(integer.filter(|integer| matches!(integer, 0 | 1)).map(|truth| Value::from(truth == 1)));
    Some(values)
}

fn converted(column: &Column) -> Converted {
    match column.content {
        _ if column.kind == Some(ColumnKind::IntegerId) => Converted::Misfits,
        // Many texts spell the same number, such as `7`, `07` and `7.0`.
        Content::Field(_, FieldType::Integer | FieldType::Number | FieldType::Boolean) => Converted::AnyText,
        _ => Converted::Nothing,
    }
}

/// Compiles the statement with these indexes. Returns each table that it reads only through them, with their conditions.
fn conditions(db: &Connection, sql: &str, layouts: &[Layout], trials: &[&Trial]) -> Result<Vec<(usize, Condition)>> {
    trials.iter().try_for_each(|trial| db.execute_batch(&trial.definition))?;
    // The literals can take the statement beyond a limit of SQLite. Its tables are then copied whole.
    let program = Program::of(db, sql).unwrap_or_default();
    trials.iter().try_for_each(|trial| db.execute_batch(&format!("DROP INDEX {}", quoted(&trial.name))))?;
    let condition = |(table, layout): (usize, &Layout)| {
        let opened = trials.iter().filter(|trial| trial.table == table && program.opens(&trial.name));
        let condition: Condition = opened.map(|trial| trial.equality.clone()).collect();
        (!condition.is_empty() && !program.loops_over(&layout.name)).then_some((table, condition))
    };
    Ok(layouts.iter().enumerate().filter_map(condition).collect())
}
