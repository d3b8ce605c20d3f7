//! Asks SQLite, while the tables are still empty, which columns a statement reads and which indexes it needs.
//!
//! The output of `EXPLAIN` can change between versions of SQLite. The version is bundled, and tests cover both uses.

use super::columns::{Layout, quoted};
use super::failure::Result;
use rusqlite::Connection;
use std::collections::BTreeSet;

/// Removes the tables that the statement does not read, and marks the columns that it does. It examines the compiled
/// program, because SQLite does not tell an authorizer about the columns of `USING` and `NATURAL` joins.
pub fn keep_used(db: &Connection, sql: &str, layouts: &mut Vec<Layout>) -> Result<()> {
    let mut table_at = db.prepare("SELECT max(name) FROM sqlite_schema WHERE rootpage = ?1")?;
    let mut program = db.prepare(&format!("EXPLAIN {sql}"))?;
    let (mut instructions, mut cursors, mut reads) = (program.raw_query(), vec![], BTreeSet::new());
    while let Some(instruction) = instructions.next()? {
        let (opcode, cursor, operand): (String, i64, i64) =
            (instruction.get("opcode")?, instruction.get("p1")?, instruction.get("p2")?);
        if opcode == "OpenRead" {
            let table: Option<String> = table_at.query_row([operand], |row| row.get(0))?;
            cursors.extend(table.map(|table| (table, cursor)));
        } else if opcode == "Column" {
            reads.insert((cursor, operand));
        }
    }
    layouts.retain_mut(|layout| {
        let own: Vec<i64> = cursors.iter().filter(|(table, _)| *table == layout.name).map(|open| open.1).collect();
        for (column, number) in layout.columns.iter_mut().zip(0..) {
            column.is_used = own.iter().any(|cursor| reads.contains(&(*cursor, number)));
        }
        !own.is_empty()
    });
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
