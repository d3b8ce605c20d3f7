//! Names the columns of a table. SQL ignores the case of names and JSON does not, so two names can collide.

use super::failure::{Result, bad};
use service_support_sql::{FieldType, Table};
use std::collections::BTreeSet;

/// SQLite allows 2,000 columns. Further fields can be read from the whole record.
const FIELDS_MAX: usize = 1998;

/// A table as SQLite has it.
pub struct Layout {
    pub name: String,
    pub columns: Vec<Column>,
}

pub struct Column {
    pub name: String,
    pub content: Content,
    /// Whether the statement reads the column.
    pub is_used: bool,
}

pub enum Content {
    Id,
    Field(String, FieldType),
    Record,
}

impl Layout {
    /// A column whose name an earlier one has taken gets a suffix such as `_2`.
    pub fn of(Table { name, fields }: Table) -> Layout {
        let fields = fields.into_iter().filter(|(name, _)| !name.contains('\0')).take(FIELDS_MAX);
        let mut wanted = vec![("id".to_string(), Content::Id)];
        wanted.extend(fields.map(|(name, field_type)| (name.clone(), Content::Field(name, field_type))));
        wanted.push(("_record".into(), Content::Record));
        let mut reserved: BTreeSet<_> = wanted.iter().map(|(name, _)| name.to_ascii_lowercase()).collect();
        let (mut taken, mut columns) = (BTreeSet::new(), vec![]);
        for (mut name, content) in wanted {
            if !taken.insert(name.to_ascii_lowercase()) {
                let free = (2..).map(|n| format!("{name}_{n}")).find(|name| reserved.insert(name.to_ascii_lowercase()));
                name = free.expect("the search is unbounded");
            }
            columns.push(Column { name, content, is_used: false });
        }
        Layout { name, columns }
    }

    pub fn definition(&self) -> String {
        let define = |column: &Column| {
            let declared = match column.content {
                Content::Id | Content::Record | Content::Field(_, FieldType::Text) => "TEXT",
                Content::Field(_, FieldType::Integer) => "INTEGER",
                Content::Field(_, FieldType::Number) => "REAL",
                Content::Field(_, FieldType::Boolean) => "BOOLEAN",
                Content::Field(_, FieldType::Any) => "",
            };
            format!("{} {declared}", quoted(&column.name))
        };
        let columns: Vec<_> = self.columns.iter().map(define).collect();
        format!("CREATE TABLE {} ({})", quoted(&self.name), columns.join(", "))
    }

    pub fn used(&self) -> impl Iterator<Item = &Column> {
        self.columns.iter().filter(|column| column.is_used)
    }

    /// Refuses a statement that spells the original name of a renamed column, for which SQLite would read another one.
    pub fn check_spelling(&self, sql: &str) -> Result<()> {
        for column in &self.columns {
            let original = match &column.content {
                Content::Id => continue,
                Content::Field(field, _) => field.as_str(),
                Content::Record => "_record",
            };
            let is_mistaken = |other: &Column| other.name != original && other.name.eq_ignore_ascii_case(original);
            if column.name != original
                && let Some(other) = self.used().find(|other| is_mistaken(other))
                && names(sql).contains(&original)
            {
                return Err(bad(format!(
                    "sql: {original} is ambiguous, because SQL ignores case and table {} also has {}. Its column is {}",
                    self.name, other.name, column.name
                )));
            }
        }
        Ok(())
    }
}

pub fn quoted(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

/// Returns the words and quoted names of a statement, outside its strings and comments.
fn names(mut sql: &str) -> Vec<&str> {
    const PAIRS: [(&str, &str); 6] = [("\"", "\""), ("`", "`"), ("[", "]"), ("'", "'"), ("--", "\n"), ("/*", "*/")];
    let ends_word = |letter: char| letter.is_ascii() && !letter.is_ascii_alphanumeric() && !"_$".contains(letter);
    let mut names = vec![];
    while !sql.is_empty() {
        if let Some((open, close)) = PAIRS.into_iter().find(|(open, _)| sql.starts_with(*open)) {
            let (inner, rest) = sql[open.len()..].split_once(close).unwrap_or_default();
            names.extend(matches!(open, "\"" | "`" | "[").then_some(inner));
            sql = rest;
        } else {
            let (word, rest) = sql.split_at(sql.find(ends_word).unwrap_or(sql.len()).max(1));
            names.push(word);
            sql = rest;
        }
    }
    names
}
