//! `db.Import`: a transaction that skips what an earlier import has written, even if it has been deleted since.

use super::transact;
use crate::api::*;
use crate::service::database::integrity::fields;
use crate::service::database::schema::{Schema, catalog};
use crate::service::record::stored::{self, Record};
use crate::service::table::part;
use crate::service::unparsed::{self, bodies};
use crate::service::write::positions::Positions;
use sdk::prelude::*;
use sha2::{Digest, Sha256};

/// The digests of the ids that have been imported, in the table's section. They outlive their records, and an id can be
/// personal data.
pub static IMPORTED: Table<Bytes, ()> = Table::new("imported");
const DIGEST_BYTES: usize = 16;
const WRITTEN: &str = "written";

pub fn import(tx: &mut Tx, req: ImportRequest) -> Result<ImportResponse> {
    let schema = catalog::load(tx)?;
    let positions = Positions::among(req.writes.len());
    let mut statuses = vec![];
    for (at, write) in req.writes.iter().enumerate() {
        let status = status(tx, &schema, write, &req).map_err(|error| positions.write(error, at))?;
        statuses.push(status.to_string());
    }
    for write in &req.writes {
        let table = catalog::defined(tx, &schema, &write.table)?;
        let (mut section, digest) = (tx.section(&table.name), digest(&write.id));
        if section.get_at(&IMPORTED, &digest)?.is_none() {
            section.put_at(&IMPORTED, &digest, &())?;
        }
    }
    let transaction: bodies::Transact =
        unparsed::recode(&TransactRequest::default().database(req.database).writes(req.writes))?;
    let request = bodies::Apply::from(transaction).keep_stamps(true);
    let versions = transact::run_some(tx, request, false, &|at| statuses[at] == WRITTEN)?.versions;
    Ok(ImportResponse { statuses, versions })
}

fn status(tx: &Tx, schema: &Schema, write: &Write, req: &ImportRequest) -> Result<&'static str> {
    if write.id.is_empty() {
        return Err(BAD_ID.because("id: an import needs the id of each record"));
    }
    if write.op == Op::Delete {
        return Err(BAD_RECORD.because("op: an import cannot delete records"));
    }
    if !write.r#where.is_empty() || !write.on.is_empty() {
        return Err(BAD_RECORD.because("an import finds its records by their ids, and cannot have `where` or `on`"));
    }
    let section = tx.read_section(&catalog::defined(tx, schema, &write.table)?.name);
    Ok(match part::record(&section, &write.id)? {
        Some(held) if write.op == Op::Create || changes_nothing(write, &held)? => "exists",
        Some(held) if req.skip_changed && held.version != held.created => "changed",
        None if !req.restore_deleted && section.get_at(&IMPORTED, &digest(&write.id))?.is_some() => "deleted",
        _ => WRITTEN,
    })
}

/// Such a write would only give the record a new `updated_at`.
fn changes_nothing(write: &Write, held: &Record) -> Result<bool> {
    let held = stored::object(&held.json)?;
    let only_sets = write.unset.is_empty() && write.if_version == 0 && !fields::has_operators(write);
    Ok(only_sets && write.record.0.iter().all(|(name, value)| held.get(name) == Some(value)))
}

fn digest(id: &str) -> Bytes {
    Bytes(Sha256::digest(id)[..DIGEST_BYTES].into())
}

/// Lets a table that has been emptied be imported again.
pub fn forget(section: &mut Tx) -> Result<()> {
    if !section.scan(&IMPORTED).take(1)?.is_empty() {
        section.delete_table(&IMPORTED);
    }
    Ok(())
}
