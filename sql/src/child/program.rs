//! Examines the program that SQLite compiles from a statement.
//!
//! The output of `EXPLAIN` can change between versions of SQLite. The version is bundled, and tests cover each use.

use super::failure::Result;
use rusqlite::Connection;
use std::collections::BTreeSet;

/// The instructions that begin or continue a loop over the rows of their cursor, or count them.
const LOOPS: [&str; 5] = ["Rewind", "Last", "Next", "Prev", "Count"];

/// How a statement reads its tables and indexes.
#[derive(Default)]
pub struct Program {
    /// Each cursor, with the name of the table or index on which it is opened.
    cursors: Vec<(i64, String)>,
    looping: BTreeSet<i64>,
    /// Each cursor, with the number of a column that is read from it.
    columns: BTreeSet<(i64, i64)>,
}

impl Program {
    pub fn of(db: &Connection, sql: &str) -> Result<Program> {
        let mut name_at = db.prepare("SELECT max(name) FROM sqlite_schema WHERE rootpage = ?1")?;
        let mut explained = db.prepare(&format!("EXPLAIN {sql}"))?;
        let (mut instructions, mut program) = (explained.raw_query(), Program::default());
        while let Some(instruction) = instructions.next()? {
            let (opcode, cursor, operand): (String, i64, i64) =
                (instruction.get("opcode")?, instruction.get("p1")?, instruction.get("p2")?);
            if opcode == "OpenRead" || opcode == "ReopenIdx" {
                let name: Option<String> = name_at.query_row([operand], |row| row.get(0))?;
                program.cursors.extend(name.map(|name| (cursor, name)));
            } else if opcode == "Column" {
                program.columns.insert((cursor, operand));
            } else if LOOPS.contains(&opcode.as_str()) {
                program.looping.insert(cursor);
            }
        }
        Ok(program)
    }

    pub fn opens(&self, name: &str) -> bool {
        self.cursors_on(name).next().is_some()
    }

    pub fn loops_over(&self, name: &str) -> bool {
        self.cursors_on(name).any(|cursor| self.looping.contains(&cursor))
    }

    pub fn reads_column(&self, table: &str, number: i64) -> bool {
        self.cursors_on(table).any(|cursor| self.columns.contains(&(cursor, number)))
    }

    fn cursors_on(&self, name: &str) -> impl Iterator<Item = i64> {
        self.cursors.iter().filter(move |(_, opened)| opened == name).map(|(cursor, _)| *cursor)
    }
}
