//! Fills a table. The columns that the statement does not read stay null, except `id`.

use super::columns::{Content, Layout, quoted};
use super::failure::{Failure, Result, bad};
use super::utc;
use rusqlite::{Connection, Statement};
use serde_json::Value;
use service_support_sql::{Batch, ColumnKind, FieldType, unpack};
use wire::exact;

/// Every column holds an integer with fewer digits exactly.
const INEXACT_DIGITS_MIN: usize = 16;

pub struct Loader<'a> {
    db: &'a Connection,
    layout: &'a Layout,
    insert: Statement<'a>,
    /// The quoted name of the table in which changes wait until the scan has ended.
    changes: String,
}

impl<'a> Loader<'a> {
    pub fn new(db: &'a Connection, layout: &'a Layout) -> Result<Loader<'a>> {
        let values = layout.columns.iter().map(|column| match &column.content {
            Content::Id => "?2".to_string(),
            _ if !column.is_used => "NULL".into(),
            Content::Field(name, _) => {
                let value = format!("?1 ->> '$.{}'", Value::from(name.as_str()).to_string().replace('\'', "''"));
                if column.kind == Some(ColumnKind::Time) { utc::expression(&value) } else { value }
            }
            Content::Record => "json_insert(?1, '$.id', ?2)".into(),
        });
        let values = values.collect::<Vec<_>>().join(", ");
        let changes = quoted(&format!("{}:changes", layout.name));
        db.execute_batch(&format!("CREATE TABLE {changes} (id TEXT PRIMARY KEY, json TEXT)"))?;
        let insert = db.prepare(&format!("INSERT INTO {} VALUES ({values})", quoted(&layout.name)))?;
        Ok(Loader { db, layout, insert, changes })
    }

    pub fn add(&mut self, batch: &Batch) -> Result<()> {
        if batch.starts_over {
            self.db.execute_batch(&format!("DELETE FROM {}; DELETE FROM {}", quoted(&batch.table), self.changes))?;
        }
        for (id, json) in unpack(&batch.records).map_err(Failure)? {
            self.store(id, json)?;
        }
        let mut replace = self.db.prepare(&format!("REPLACE INTO {} VALUES (?1, ?2)", self.changes))?;
        for change in unpack(&batch.changes).map_err(Failure)? {
            replace.execute(change)?;
        }
        Ok(())
    }

    /// Applies the changes.
    pub fn finish(mut self) -> Result<()> {
        let (db, table, changes) = (self.db, quoted(&self.layout.name), self.changes.clone());
        if db.prepare(&format!("SELECT 1 FROM {changes}"))?.exists([])? {
            db.execute_batch(&format!("DELETE FROM {table} WHERE id IN (SELECT id FROM {changes})"))?;
            let mut changed = db.prepare(&format!("SELECT id, json FROM {changes} WHERE json != ''"))?;
            let mut rows = changed.raw_query();
            while let Some(row) = rows.next()? {
                self.store(&row.get::<_, String>("id")?, &row.get::<_, String>("json")?)?;
            }
        }
        Ok(db.execute_batch(&format!("DROP TABLE {changes}"))?)
    }

    fn store(&mut self, id: &str, json: &str) -> Result<()> {
        if may_have_long_integer(json.as_bytes()) {
            self.check_exact(id, json)?;
        }
        self.insert.execute((json, id))?;
        Ok(())
    }

    /// Refuses a record with an integer that its column would round.
    fn check_exact(&self, id: &str, json: &str) -> Result<()> {
        let record = exact::parse_object(json).map_err(std::io::Error::other)?;
        for column in self.layout.used() {
            let Content::Field(name, field_type) = &column.content else { continue };
            let Some(value) = record.get(name) else { continue };
            let is_rounded = match value.as_i64() {
                Some(integer) => *field_type == FieldType::Number && integer as f64 as i128 != i128::from(integer),
                None => value.is_u64() || exact::digits(value).is_some(),
            };
            if is_rounded {
                return Err(bad(format!(
                    "sql: {}.{name} of record {id} is an integer that its column would round. Read its digits as text \
                     with _record -> '{name}'",
                    self.layout.name
                )));
            }
        }
        Ok(())
    }
}

/// A long run of digits fills a chunk of half its length, so most records need neither a search nor parsing.
fn may_have_long_integer(json: &[u8]) -> bool {
    let is_number = |text: &[u8]| text.iter().all(|byte| matches!(byte, b'0'..=b'9' | b'-'));
    json.chunks(INEXACT_DIGITS_MIN / 2).any(is_number)
        && json.split(|byte| *byte == b':').any(|value| value.get(..INEXACT_DIGITS_MIN).is_some_and(is_number))
}
