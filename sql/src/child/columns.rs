//! Names the columns of a table. SQL ignores the case of names and JSON does not, so two names can collide.

use super::failure::{Result, bad};
use super::{times, tokens};
use service_support_sql::{ColumnKind, Comparisons, FieldType, Table};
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
    pub kind: Option<ColumnKind>,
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
    pub fn of(Table { name: table, fields }: Table, comparisons: &Comparisons) -> Layout {
        let fields = fields.into_iter().filter(|(name, _)| !name.contains('\0')).take(FIELDS_MAX);
        let mut wanted = vec![("id".to_string(), Content::Id)];
        wanted.extend(fields.map(|(name, field_type)| (name.clone(), Content::Field(name, field_type))));
        wanted.push(("_record".into(), Content::Record));
        let mut reserved: BTreeSet<_> = wanted.iter().map(|(name, _)| name.to_ascii_lowercase()).collect();
        let (mut taken, mut columns) = (BTreeSet::new(), vec![]);
        for (mut name, content) in wanted {
            let kind = match content {
                Content::Record => None,
                _ => comparisons.columns.get(&(table.clone(), name.clone())).copied(),
            };
            if !taken.insert(name.to_ascii_lowercase()) {
                let free = (2..).map(|n| format!("{name}_{n}")).find(|name| reserved.insert(name.to_ascii_lowercase()));
                name = free.expect("the search is unbounded");
            }
            columns.push(Column { name, content, kind, is_used: false });
        }
        Layout { name: table, columns }
    }

    /// Returns the statement that creates the table. Columns without a collation of their own get `usual_collation`.
    pub fn definition(&self, usual_collation: Option<&str>) -> String {
        let define = |column: &Column| {
            let declared = match column.content {
                _ if column.kind == Some(ColumnKind::IntegerId) => "INTEGER",
                Content::Id | Content::Record | Content::Field(_, FieldType::Text) => "TEXT",
                Content::Field(_, FieldType::Integer) => "INTEGER",
                Content::Field(_, FieldType::Number) => "REAL",
                Content::Field(_, FieldType::Boolean) => "BOOLEAN",
                Content::Field(_, FieldType::Any) => "",
            };
            let collation = match column.kind {
                Some(ColumnKind::Time | ColumnKind::Date) => Some(times::STRICT),
                Some(ColumnKind::NoCase) => Some("NOCASE"),
                Some(ColumnKind::RightTrimmed) => Some("RTRIM"),
                _ => usual_collation,
            };
            let clause = collation.map(|name| format!(" COLLATE {name}")).unwrap_or_default();
            format!("{} {declared}{clause}", quoted(&column.name))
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
                && tokens::of(sql).iter().any(|token| token.name() == original)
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

/// Refuses a natural join of two tables. It would also compare their ids and their whole records, and so find nothing.
pub fn check_natural_join(sql: &str, layouts: &[Layout]) -> Result<()> {
    let reads_record = |layout: &&Layout| layout.used().any(|column| matches!(column.content, Content::Record));
    if layouts.iter().filter(reads_record).count() > 1 && tokens::of(sql).iter().any(|token| token.is("natural")) {
        return Err(bad("sql: NATURAL JOIN would also compare id and _record: name the columns with USING"));
    }
    Ok(())
}

pub fn quoted(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}
