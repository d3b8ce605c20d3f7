//! Reads the tables that a SQLite file declares.

use super::model::{Catalog, Column, ForeignKey, Index, IndexKey, OnDelete, Reading, Table};
use super::reader::{Reader, quoted, text};
use super::syntax;
use crate::file::epochs::Count;
use serde_json::Value;

pub fn read(reader: &Reader) -> Result<Catalog, String> {
    let mut catalog = Catalog::default();
    let kinds = reader.select("name type", "pragma_table_list", &[])?;
    for entry in reader.select("type name sql", "sqlite_schema WHERE type != 'index' ORDER BY type, name", &[])? {
        let (name, sql) = (text(&entry, "name"), text(&entry, "sql"));
        let listed = kinds.iter().find(|kind| entry["type"] == "table" && kind["name"] == name);
        match text(listed.unwrap_or(&entry), "type").as_str() {
            _ if name.starts_with("sqlite_") => {}
            // A shadow table is the storage of a virtual one.
            "shadow" => {}
            "table" => catalog.tables.push(table(reader, &name, &sql).map_err(|why| format!("table {name}: {why}"))?),
            "virtual" => match virtual_table(reader, &name) {
                Ok(table) => catalog.tables.push(table),
                Err(why) => catalog.omissions.push(format!("the virtual table {name}, which cannot be read: {why}")),
            },
            kind => catalog.omissions.push(format!("the {kind} {name}")),
        }
    }
    Ok(catalog)
}

fn virtual_table(reader: &Reader, name: &str) -> Result<Table, String> {
    let mut table = table(reader, name, "")?;
    table.columns.iter_mut().for_each(|column| column.is_untyped = false);
    // Other tables can refer to the rows of a full-text index only by their rowid.
    if table.key.is_empty() && reader.select("rowid", &format!("{} LIMIT 1", quoted(name)), &[]).is_ok() {
        table.columns.insert(0, Column { source: "rowid".into(), ..Column::default() });
        table.key.push("rowid".into());
    }
    reader.rows(&table, |_| Ok(()))?;
    table.omissions.push("the behaviour of this virtual table, whose rows become ordinary records".into());
    Ok(table)
}

fn table(reader: &Reader, name: &str, sql: &str) -> Result<Table, String> {
    let mut table = Table { source: name.into(), key: primary_key(reader, name)?, ..Table::default() };
    let visible = "pragma_table_xinfo(?) WHERE hidden != 1";
    for described in reader.select("name type notnull dflt_value hidden", visible, &[name])? {
        table.columns.push(column(&described, &mut table.omissions));
    }
    if table.key.is_empty() && table.column("id").is_some() {
        table.key.push("id".into());
    }
    add_foreign_keys(reader, &mut table)?;
    add_indexes(reader, &mut table)?;
    table.omissions.extend(syntax::has_keyword(sql, "check").then(|| "its CHECK constraints".into()));
    if syntax::has_keyword(sql, "collate") {
        table.omissions.push("its collations, except that SQL queries apply NOCASE and RTRIM".into());
        for column in &mut table.columns {
            column.collation = collation(reader, name, &column.source)?;
        }
    }
    Ok(table)
}

/// No pragma lists the collation of a column, but a union of it with two texts shows whether they count as equal.
fn collation(reader: &Reader, table: &str, column: &str) -> Result<Option<&'static str>, String> {
    let empty = format!("SELECT {} AS text FROM {} WHERE 0", quoted(column), quoted(table));
    for (name, alike) in [("nocase", "A"), ("rtrim", "a ")] {
        if reader.select("text", &format!("({empty} UNION SELECT 'a' UNION SELECT ?)"), &[alike])?.len() == 1 {
            return Ok(Some(name));
        }
    }
    Ok(None)
}

fn primary_key(reader: &Reader, table: &str) -> Result<Vec<String>, String> {
    Ok(texts(&reader.select("name", "pragma_table_info(?) WHERE pk > 0 ORDER BY pk", &[table])?, "name"))
}

fn texts(rows: &[Value], name: &str) -> Vec<String> {
    rows.iter().map(|row| text(row, name)).collect()
}

fn column(described: &Value, omissions: &mut Vec<String>) -> Column {
    let source = text(described, "name");
    let declared = text(described, "type").to_ascii_uppercase();
    let has = |parts: &[&str]| parts.iter().any(|part| declared.contains(part));
    let (promised, readings) = match declared.as_str() {
        "BOOL" | "BOOLEAN" | "BIT" => (None, vec![Reading::Boolean]),
        "DATE" => (None, vec![Reading::Date, Reading::Time]),
        "JSON" | "JSONB" => (None, vec![Reading::Json]),
        _ if has(&["DATETIME", "TIMESTAMP"]) => (None, vec![Reading::Time]),
        _ if has(&["INT"]) => (Some("integer"), vec![]),
        _ if has(&["CHAR", "CLOB", "TEXT", "BLOB", "ENUM"]) => (Some("string"), vec![]),
        _ if has(&["REAL", "FLOA", "DOUB", "NUM", "DEC", "MONEY"]) => (Some("number"), vec![]),
        _ => (None, vec![]),
    };
    let is_generated = described["hidden"] != 0;
    if is_generated {
        omissions.push(format!("the formula of {source}, whose present values become an ordinary field"));
    }
    let written = described["dflt_value"].as_str();
    let default = written.and_then(syntax::default);
    if let (Some(written), None) = (written, &default) {
        omissions.push(format!("the default {written} of {source}"));
    }
    let allows_null = described["notnull"] == 0;
    let is_required = !allows_null && !is_generated;
    let count = written.and_then(Count::of_default);
    Column {
        source,
        promised,
        is_untyped: declared.is_empty(),
        readings,
        count,
        default,
        allows_null,
        is_required,
        ..Column::default()
    }
}

fn add_foreign_keys(reader: &Reader, table: &mut Table) -> Result<(), String> {
    let list = "pragma_foreign_key_list(?) ORDER BY id DESC, seq";
    let parts = reader.select("id table from to on_delete", list, &[&table.source])?;
    for parts in parts.chunk_by(|one, other| one["id"] == other["id"]) {
        let (columns, target) = (texts(parts, "from"), text(&parts[0], "table"));
        let target_columns = if parts[0]["to"].is_null() { primary_key(reader, &target)? } else { texts(parts, "to") };
        let on_delete = match parts[0]["on_delete"].as_str() {
            Some("CASCADE") => OnDelete::Cascade,
            Some("SET NULL") => OnDelete::Unset,
            Some("SET DEFAULT") => {
                table.omissions.push(format!("ON DELETE SET DEFAULT of {}", columns.join(", ")));
                OnDelete::Restrict
            }
            _ => OnDelete::Restrict,
        };
        table.foreign_keys.push(ForeignKey { columns, target, target_columns, on_delete });
    }
    Ok(())
}

fn add_indexes(reader: &Reader, table: &mut Table) -> Result<(), String> {
    let list = "pragma_index_list(?) LEFT JOIN (SELECT name, sql FROM sqlite_schema WHERE type = 'index') USING (name)";
    for listed in reader.select("name unique sql", &format!("{list} ORDER BY name"), &[&table.source])? {
        let (name, sql) = (text(&listed, "name"), text(&listed, "sql"));
        let parts = reader.select("name desc coll", "pragma_index_xinfo(?) WHERE key ORDER BY seqno", &[&name])?;
        let key = |(position, part): (usize, &Value)| {
            let plain = part["name"].as_str().map(String::from);
            let ignores_case = plain.is_none() || text(part, "coll").eq_ignore_ascii_case("nocase");
            let column = plain.or_else(|| syntax::lowered_column(&sql, position))?;
            Some(IndexKey { column, ignores_case, is_descending: part["desc"] == 1 })
        };
        let keys: Option<Vec<IndexKey>> = parts.iter().enumerate().map(key).collect();
        let is_unique = listed["unique"] == 1;
        // An index of all rows serves the same queries as a partial one.
        let tests = if is_unique { syntax::condition(&sql) } else { Some(vec![]) };
        match keys.zip(tests) {
            Some((keys, tests)) => table.indexes.push(Index { keys, is_unique, tests }),
            None => table.omissions.push(sql),
        }
    }
    Ok(())
}
