//! Makes comparisons of computed times correct, as in `HAVING max(made) < datetime('now')`.
//!
//! A column's collation does not pass through a function or a scalar subquery, so SQLite would compare such values by
//! their bytes. This module adds a `COLLATE` clause to each comparison that has no collation from a column or from the
//! caller. SQLite itself identifies those: in an empty database in which every column has a collation, it compiles the
//! statement with `COLLATE BINARY` before one operator, and the program shows whether that has displaced another.

use super::columns::Layout;
use super::failure::Result;
use super::times::{INSTANT, STRICT};
use super::tokens::{self, Token};
use rusqlite::Connection;

/// In the empty database, this built-in collation stands for a comparison by bytes that must be kept.
const KEPT: &str = "RTRIM";

/// Returns a valid statement with [`INSTANT`] added to its comparisons of computed values.
pub fn collate(empty: &Connection, sql: &str, layouts: &[Layout]) -> Result<String> {
    for layout in layouts {
        empty.execute_batch(&layout.definition(Some(KEPT)))?;
    }
    let tokens = tokens::of(sql);
    let probe = with_kept_for_binary(sql, &tokens);
    let before = Uses::of(empty, &probe)?;
    let mut collated = sql.to_string();
    for (at, token) in tokens.iter().enumerate().rev() {
        let Some(comparisons) = comparisons_of(&tokens[at..]) else { continue };
        let (left, right) = probe.split_at(token.start);
        // The clause is a syntax error where the token is no operator, as in `->>` and `ROWS BETWEEN`.
        let Ok(after) = Uses::of(empty, &format!("{left} COLLATE BINARY {right}")) else { continue };
        if after.kept >= before.kept && before.of_times.saturating_sub(after.of_times) < comparisons {
            collated.insert_str(token.start, &format!(" COLLATE {INSTANT} "));
        }
    }
    Ok(collated)
}

/// Replaces the caller's own `COLLATE BINARY`, without moving any token.
fn with_kept_for_binary(sql: &str, tokens: &[Token]) -> String {
    let mut probe = sql.to_string();
    for pair in tokens.windows(2).filter(|pair| pair[0].is("collate") && pair[1].name().eq_ignore_ascii_case("binary"))
    {
        let (start, width) = (pair[1].start, pair[1].text.len());
        probe.replace_range(start..start + width, &format!("{KEPT:^width$}"));
    }
    probe
}

/// If the tokens begin with an operator that may compare times, returns how many collations it chooses.
fn comparisons_of(tokens: &[Token]) -> Option<usize> {
    let words: Vec<_> = tokens.iter().take(4).map(|token| token.text.to_ascii_lowercase()).collect();
    match Vec::from_iter(words.iter().map(String::as_str))[..] {
        ["is", "null", ..] | ["is", "not", "null", ..] => None,
        // Each operator costs a compilation, and a generated statement can have thousands of these.
        ["<" | ">" | "!" | "=", "=" | ">", operand, next] | ["<" | ">" | "=", operand, next, ..]
            if is_number_or_word(operand) && next != "|" =>
        {
            None
        }
        ["<" | ">" | "=" | "!" | "is" | "in", ..] | ["not", "in", ..] => Some(1),
        ["between", ..] | ["not", "between", ..] => Some(2),
        _ => None,
    }
}

/// Whether a token is a number, or a string that begins with a letter.
fn is_number_or_word(token: &str) -> bool {
    matches!(token.as_bytes(), [b'0'..=b'9', ..] | [b'\'', b'a'..=b'z' | b'A'..=b'Z', ..])
}

/// How often a compiled statement names the collations of times, and the others that must be kept.
#[derive(Default)]
struct Uses {
    of_times: usize,
    kept: usize,
}

impl Uses {
    fn of(db: &Connection, sql: &str) -> Result<Uses> {
        let mut program = db.prepare(&format!("EXPLAIN {sql}"))?;
        let column = program.column_index("p4")?;
        let (mut instructions, mut uses) = (program.raw_query(), Uses::default());
        while let Some(instruction) = instructions.next()? {
            let Ok(operand) = instruction.get_ref(column)?.as_str() else { continue };
            uses.of_times += operand.matches(STRICT).count();
            uses.kept += operand.matches(KEPT).count() + operand.matches("NOCASE").count();
        }
        Ok(uses)
    }
}
