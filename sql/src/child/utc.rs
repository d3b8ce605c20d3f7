//! Gives all declared times one spelling in the copy: UTC, with the same number of digits. SQLite's functions can then
//! read them, and they sort correctly where no collation applies, as in `ORDER BY coalesce(sent, made)`.

use super::columns::{Layout, quoted};
use super::failure::Result;
use super::times;
use rusqlite::Connection;
use rusqlite::functions::FunctionFlags;
use service_support_sql::ColumnKind;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

const FUNCTION: &str = "in_utc";
const MILLISECOND_DIGITS: usize = 3;

/// Provides the function that [`expression`] calls, while the tables are loaded.
pub struct Spelling {
    /// The digits after the seconds that the most precise time so far needs.
    digits: Arc<AtomicUsize>,
}

/// Returns an expression that spells `value` in UTC if it is a time.
pub fn expression(value: &str) -> String {
    format!("coalesce({FUNCTION}({value}), {value})")
}

impl Spelling {
    pub fn start(db: &Connection) -> Result<Spelling> {
        let digits = Arc::new(AtomicUsize::new(MILLISECOND_DIGITS));
        let spelling = Spelling { digits: digits.clone() };
        db.create_scalar_function(FUNCTION, 1, FunctionFlags::SQLITE_UTF8, move |call| {
            let Some(time) = call.get_raw(0).as_str().ok().and_then(times::parse) else { return Ok(None) };
            let needed = match (time.microsecond(), time.nanosecond()) {
                (0, 0) => MILLISECOND_DIGITS,
                (_, 0) => 6,
                _ => 9,
            };
            digits.fetch_max(needed, Relaxed);
            Ok(Some(times::print(time, digits.load(Relaxed))))
        })?;
        Ok(spelling)
    }

    /// Lengthens the times that were loaded before the most precise one.
    pub fn finish(self, db: &Connection, layouts: &[Layout]) -> Result<()> {
        if self.digits.load(Relaxed) > MILLISECOND_DIGITS {
            for layout in layouts {
                for column in layout.used().filter(|column| column.kind == Some(ColumnKind::Time)) {
                    let (table, name) = (quoted(&layout.name), quoted(&column.name));
                    db.execute_batch(&format!("UPDATE {table} SET {name} = {}", expression(&name)))?;
                }
            }
        }
        Ok(db.remove_function(FUNCTION, 1)?)
    }
}
