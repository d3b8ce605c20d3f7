//! The reconciliation of standalone tables after a loss of writes. A database is one entity, so its tables agree.
//!
//! The directory, a table's head and its other parts are in different groups. Each tells the others again what it knows,
//! so that every surviving record can be read. Nothing here deletes a record.

use super::directory::{self, NAMES};
use super::head::{DAMAGED, HEAD, TableState};
use super::part::{DROPPED, PART};
use crate::api::inner::*;
use sdk::prelude::*;

/// The head's copy of the table's name.
pub static NAME: Row<String> = Row::new("name");

const NAME_BYTES_MAX: usize = 64;

pub fn reconcile(service: Service) -> Service {
    service
        // Names come first, because a write to a name that is missing creates another table.
        .reconcile(NAME.name(), announce_table)
        .reconcile(NAMES.name(), |tx| directory::label_all(tx).map(|()| vec![]))
        .reconcile(PART.name(), announce_part)
        .reconcile(HEAD.name(), |tx| update_parts(tx).and_then(|()| announce_table(tx)))
        .reconcile(NAMES.name(), report_renamed)
        .reconcile(DAMAGED.name(), report_damaged)
}

fn announce_table(tx: &mut Tx) -> Result<Vec<String>> {
    let name = tx.get(&NAME)?;
    if name.is_some() || tx.get(&HEAD)?.is_some() {
        let table = tx.key().to_string();
        tx.send(RelistRequest { table, name: name.unwrap_or_default(), is_dropped: false })?.or_parked();
    }
    Ok(vec![])
}

fn announce_part(tx: &mut Tx) -> Result<Vec<String>> {
    if let Some(announcement) = tx.get(&PART)?.and_then(|part| part.announcement(tx.key())) {
        tx.send(announcement)?.or_parked();
    }
    Ok(vec![])
}

/// Sends each part a message, because reads wait until a part has received the head's last one.
fn update_parts(tx: &mut Tx) -> Result<()> {
    if tx.get(&HEAD)?.is_none() {
        return Ok(());
    }
    let mut state = TableState::load(tx)?;
    for part in state.parts() {
        state.send_store(tx, part, vec![])?;
    }
    state.save(tx).map(drop)
}

pub fn label(tx: &mut Tx, LabelRequest { table, name }: LabelRequest) -> Result<Done> {
    match tx.get(&DROPPED)? {
        Some(()) => tx.send(RelistRequest { table, name, is_dropped: true })?.or_parked(),
        None => tx.put(&NAME, &name)?,
    }
    Ok(Done {})
}

/// If a table is dropped while its announcement is on the way, it is listed again until its head has answered `Label`.
pub fn relist(tx: &mut Tx, RelistRequest { table, mut name, is_dropped }: RelistRequest) -> Result<Done> {
    let listed = directory::entries(tx)?.into_iter().find(|(_, id)| *id == table);
    match (listed, is_dropped) {
        (Some((listed, _)), true) => directory::remove(tx, &listed)?,
        (None, false) => {
            if name.is_empty() || tx.get_at(&NAMES, &name)?.is_some() {
                name = format!("{}_{name}", recovered(&table)).trim_end_matches('_').into();
                name.truncate(NAME_BYTES_MAX);
            }
            directory::insert(tx, name, table)?;
        }
        _ => {}
    }
    Ok(Done {})
}

/// Returns the beginning of the name that a table gets if its own is unknown or taken.
fn recovered(table: &str) -> String {
    format!("recovered_{table}")
}

pub fn rejoin(tx: &mut Tx, req: RejoinRequest) -> Result<Done> {
    if tx.get(&DROPPED)?.is_some() {
        return Ok(Done {});
    }
    let mut state = TableState::load(tx)?;
    if state.adopt(req.part as u8, req.count) || req.has_gap {
        tx.put(&DAMAGED, &())?;
    }
    state.save(tx)
}

fn report_renamed(tx: &mut Tx) -> Result<Vec<String>> {
    let renamed = directory::entries(tx)?.into_iter().filter(|(name, table)| name.starts_with(&recovered(table)));
    let advice = "rename it with db.RenameTable, or drop it";
    Ok(renamed.map(|(name, _)| format!("a table whose name was lost or reused is now {name}: {advice}")).collect())
}

fn report_damaged(tx: &mut Tx) -> Result<Vec<String>> {
    let problem = format!(
        "the parts of table {} (id {}) disagree, so its count and calls by id can be wrong: copy its records to a new \
         table with `commons db export` and `commons db import`",
        tx.get_or_default(&NAME)?,
        tx.key()
    );
    Ok(Vec::from_iter(tx.get(&DAMAGED)?.map(|()| problem)))
}
