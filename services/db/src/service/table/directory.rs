//! The directory: it maps the names of an account's tables to their ids. A table keeps its id when it is renamed.

use crate::api::{inner::*, *};
use sdk::prelude::*;

const TABLES_MAX: usize = 1000;

/// The id of each table, by name.
pub static NAMES: Table<String, String> = Table::new("names");
/// Exists if every table's head has been sent its name, from which a lost directory is rebuilt.
pub static LABELLED: Row<()> = Row::new("labelled");

/// Validates and normalises a table name, so that `My-Table` and `my_table` name the same table.
fn name(given: &str) -> Result<String> {
    if !given.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_-".contains(&byte)) {
        return Err(BAD_TABLE.because(format!("table name {given} is invalid")));
    }
    Ok(if given.is_empty() { "default".into() } else { normalized(given) })
}

fn id(rows: &impl Read, name: &String) -> Result<String> {
    rows.get_at(&NAMES, name)?.ok_or_else(|| NO_TABLE.because(format!("table {name} not found")))
}

/// Returns the name and the id of every table. Those that were found again after a loss can exceed the limit.
pub fn entries(rows: &impl Read) -> Result<Vec<(String, String)>> {
    rows.scan(&NAMES).take(2 * TABLES_MAX)
}

pub fn insert(tx: &mut Tx, name: String, table: String) -> Result<()> {
    label_once(tx)?;
    tx.put_at(&NAMES, &name, &table)?;
    tx.send(LabelRequest { table, name })?.or_parked();
    Ok(())
}

pub fn remove(tx: &mut Tx, name: &String) -> Result<()> {
    tx.delete_at(&NAMES, name)?;
    if tx.get(&LABELLED)?.is_some() && tx.scan(&NAMES).first()?.is_none() {
        tx.delete(&LABELLED)?;
    }
    Ok(())
}

pub fn label_all(tx: &mut Tx) -> Result<()> {
    for (name, table) in entries(tx)? {
        tx.send(LabelRequest { table, name })?.or_parked();
    }
    Ok(())
}

/// Sends their names to the tables from before format 6.
fn label_once(tx: &mut Tx) -> Result<()> {
    if tx.get(&LABELLED)?.is_none() {
        tx.put(&LABELLED, &())?;
        label_all(tx)?;
    }
    Ok(())
}

pub fn open(tx: &mut Tx, req: OpenRequest) -> Result<Found> {
    let name = name(&req.table)?;
    if let Some(table) = tx.get_at(&NAMES, &name)? {
        return label_once(tx).map(|()| Found { table });
    }
    if tx.scan(&NAMES).take(TABLES_MAX)?.len() == TABLES_MAX {
        return Err(FULL.because(format!("an account has at most {TABLES_MAX} tables")));
    }
    // The id is shorter than a UUID, because it is part of the key of every row.
    let table = format!("{:016x}", tx.random());
    insert(tx, name, table.clone())?;
    Ok(Found { table })
}

pub fn pin(tx: &mut Tx, req: PinRequest) -> Result<Found> {
    Ok(Found { table: id(tx, &name(&req.table)?)? })
}

pub fn find(view: &View, req: FindRequest) -> Result<Found> {
    Ok(Found { table: id(view, &name(&req.table)?)? })
}

pub fn await_table(view: &View, req: AwaitRequest) -> Result<Found> {
    Ok(Found { table: view.get_at(&NAMES, &name(&req.table)?)?.unwrap_or_default() })
}

pub fn rename_table(tx: &mut Tx, req: RenameTableRequest) -> Result<RenameTableResponse> {
    let (from, to) = (name(&req.from)?, name(&req.to)?);
    let table = id(tx, &from)?;
    if from != to && tx.get_at(&NAMES, &to)?.is_some() {
        return Err(ALREADY_EXISTS.because(format!("table {to} already exists")));
    }
    tx.delete_at(&NAMES, &from)?;
    insert(tx, to, table)?;
    Ok(RenameTableResponse {})
}

pub fn list_tables(view: &View, _: ListTablesRequest) -> Result<ListTablesResponse> {
    Ok(ListTablesResponse { tables: entries(view)?.into_iter().map(|(name, _)| name).collect() })
}

pub fn drop_table(tx: &mut Tx, req: DropTableRequest) -> Result<DropTableResponse> {
    let name = name(&req.table)?;
    let part = id(tx, &name)?;
    remove(tx, &name)?;
    tx.send(EndRequest { part })?.or_parked();
    Ok(DropTableResponse {})
}
