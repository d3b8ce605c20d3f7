//! Erases the records of deleted users from the [tables of users](crate::service::database::integrity::user_tables), and lists those that remain.
//!
//! `user` repeats its request until it gets an answer, so a database that has to wait stores nothing and stays silent.
//! A table that a migration has closed need not wait, because the deletion depends on no value that is being converted.

use super::cascade::{self, Eraser};
use super::erasure;
use crate::api::inner::*;
use crate::api::*;
use crate::service::database::integrity::history_rows::{DETACHED, ENTRIES};
use crate::service::database::integrity::{marks, user_tables};
use crate::service::database::schema::{Schema, catalog};
use crate::service::table::part;
use sdk::prelude::*;
use service_support_common::inner::call;
use service_support_common::user_tables::{
    EraseUserRequest, ErasedRequest, FindMissingRequest, FollowDeletionsRequest, Noted,
};

#[derive(PartialEq)]
enum Progress {
    Done,
    /// Another table has a record that can be deleted at once. One command has room for only one cascade.
    Ready,
    Waiting,
}

pub fn erase_user(tx: &mut Tx, EraseUserRequest { attempt, .. }: EraseUserRequest) -> Result<Noted> {
    let progress = erase(tx, &attempt.id)?;
    if progress != Progress::Waiting {
        tx.send(ErasedRequest::default().attempt(attempt).is_done(progress == Progress::Done))?.or_parked();
    }
    Ok(Noted::default())
}

fn erase(tx: &mut Tx, id: &str) -> Result<Progress> {
    if tx.get(&catalog::RESTORE)?.is_some() {
        return Ok(Progress::Waiting);
    }
    let Some(schema) = catalog::stored(tx)? else { return stop_following(tx) };
    let tables = user_tables::names(tx, &schema)?;
    if tables.is_empty() {
        return stop_following(tx);
    }
    // A step that could not be committed has lost its timer.
    marks::resume(tx)?;
    let (mut progress, mut has_begun) = (Progress::Done, false);
    for table in tables {
        if !part::has(&tx.read_section(table), id)? {
            list_if_deleted_earlier(tx, &schema, table, id)?;
            cascade::erase_remains(tx, &schema, (table, id), Eraser::DeletedUser)?;
            continue;
        }
        let is_running = marks::running(tx)?.iter().any(|cascade| cascade.table == table && cascade.root == id);
        // The references to a table that is left out are unknown until it returns.
        if is_running || !schema.tables.contains_key(table) {
            progress = Progress::Waiting;
            continue;
        }
        if has_begun {
            return Ok(Progress::Ready);
        }
        list_if_deleted_earlier(tx, &schema, table, id)?;
        has_begun = begin(tx, &schema, table, id)?;
        if !has_begun {
            return Ok(Progress::Waiting);
        }
        if part::has(&tx.read_section(table), id)? {
            progress = Progress::Waiting;
        }
    }
    Ok(progress)
}

/// Lists the erasure for restores, if a history has entries of a deleted record with the user's id or of its cascade.
fn list_if_deleted_earlier(tx: &mut Tx, schema: &Schema, table: &str, id: &str) -> Result<()> {
    if schema.source.with_history.is_empty() {
        return Ok(());
    }
    let stored_since = part::created(&tx.read_section(table), id)?.unwrap_or(i64::MAX);
    let [from, to] = [0, stored_since].map(|created| ((id.to_string(), created), 0));
    let mut is_found = tx.read_section(table).scan(&ENTRIES).from(&from).before(&to).first()?.is_some();
    let [from, to] = [from, to].map(|(incarnation, _)| ((table.to_string(), incarnation), (String::new(), 0)));
    for child in &schema.source.with_history {
        is_found |= tx.read_section(child).scan(&DETACHED).from(&from).before(&to).first()?.is_some();
    }
    if is_found { cascade::list_erasure(tx, table, id) } else { Ok(()) }
}

/// Begins a record's cascade and takes its first step, which completes a small one. Returns false if it must wait.
fn begin(tx: &mut Tx, schema: &Schema, table: &str, root: &str) -> Result<bool> {
    match erasure::begin_cascade(tx, schema, (table, root), "", Eraser::DeletedUser) {
        Err(error) if error.is(&FULL) => Ok(false),
        begun => Ok(begun?.1.is_none_or(|outcome| outcome.reason.is_empty())),
    }
}

fn stop_following(tx: &mut Tx) -> Result<Progress> {
    let request = FollowDeletionsRequest::default().database(tx.key().into()).follows(false);
    tx.send(request)?.or_parked();
    Ok(Progress::Done)
}

pub async fn list_orphans(cx: Cx, req: ListOrphansRequest) -> Result<Orphans> {
    let prefix = format!("{}/", req.table);
    let cursor = if req.cursor.is_empty() { format!("{prefix}0") } else { req.cursor };
    let page = call(&cx, ExportDatabaseRequest::default().database(req.database).cursor(cursor)).await?;
    if page.table != req.table {
        return Ok(Orphans::default());
    }
    let missing = call(&cx, FindMissingRequest::default().ids(page.ids).point(req.point)).await?;
    let cursor = if page.cursor.starts_with(&prefix) { page.cursor } else { String::new() };
    Ok(Orphans { ids: missing.ids, reused: missing.reused, cursor })
}
