//! Asks SQLite, while the tables are still empty, which columns a statement reads and which indexes it needs.
//!
//! The output of `EXPLAIN QUERY PLAN` can change between versions of SQLite. The version is bundled, and tests cover it.

use super::columns::{Layout, quoted};
use super::failure::Result;
use super::program::Program;
use rusqlite::Connection;
use std::collections::BTreeSet;

/// Removes the tables that the statement does not read, and marks the columns that it does. It examines the compiled
/// program, because SQLite does not tell an authorizer about the columns of `USING` and `NATURAL` joins.
pub fn keep_used(db: &Connection, sql: &str, layouts: &mut Vec<Layout>) -> Result<()> {
    let program = Program::of(db, sql)?;
    layouts.retain(|layout| program.opens(&layout.name));
    for layout in layouts {
        for (column, number) in layout.columns.iter_mut().zip(0..) {
            column.is_used = program.reads_column(&layout.name, number);
        }
    }
    Ok(())
}

/// Returns the statements that create the indexes for a query. SQLite makes its own for ordinary joins, but scans a
/// table again and again for correlated subqueries, right joins and ranges. Such a query gets each index that it could
/// search.
pub fn indexes(db: &Connection, sql: &str, layouts: &[Layout]) -> Result<String> {
    let mut useful = String::new();
    if !repeats_a_scan(&steps(db, sql)?) {
        return Ok(useful);
    }
    for layout in layouts {
        for (number, column) in layout.used().enumerate() {
            let name = format!("{}:{number}:", layout.name);
            let create = format!("CREATE INDEX \"{name}\" ON {} ({});", quoted(&layout.name), quoted(&column.name));
            db.execute_batch(&create)?;
            if steps(db, sql)?.iter().any(|step| step.text.starts_with("SEARCH") && step.text.contains(&name)) {
                useful += &create;
            }
            db.execute_batch(&format!("DROP INDEX \"{name}\""))?;
        }
    }
    Ok(useful)
}

/// A line of a query plan. The loops under one parent are nested in their order.
struct Step {
    parent: i64,
    text: String,
}

fn steps(db: &Connection, sql: &str) -> Result<Vec<Step>> {
    let mut plan = db.prepare(&format!("EXPLAIN QUERY PLAN {sql}"))?;
    let steps = plan.raw_query().mapped(|row| Ok(Step { parent: row.get("parent")?, text: row.get("detail")? }));
    Ok(steps.collect::<rusqlite::Result<_>>()?)
}

fn repeats_a_scan(steps: &[Step]) -> bool {
    let mut with_loop = BTreeSet::new();
    steps.iter().any(|step| match step.text.split(' ').next() {
        Some("CORRELATED" | "RECURSIVE") => true,
        Some(word @ ("SCAN" | "SEARCH")) => !with_loop.insert(step.parent) && word == "SCAN",
        _ => false,
    })
}
