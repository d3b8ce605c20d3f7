//! Restores one table of `db`. Its stored rows are copied unchanged, so indexes, rules and limits come with them.
//!
//! The copy is a new table with a temporary name. One commit then gives it its name and drops the table that it
//! replaces, so callers see either the old table or the whole new one.

use super::super::scratch::{DELIVERY_WITHIN, poll};
use super::{Backup, Report, Restorer, found, replies, step, text};
use crate::account_data::calls::items;
use crate::account_data::{self, sha256};
use actors::system::account_data::{ExportRequest, ExportResponse, ImportRequest, Portable};
use node_command::failure::Failure;
use node_command::spinner::Spinner;
use sdk::runtime::TIMERS;
use serde_json::json;
use std::time::Instant;

const SERVICE: &str = "db";
/// The entity that maps the names of tables to their ids.
const DIRECTORY: &str = "tables";

/// Checks the names, and returns the part of the account that restoring the table `source` as `name` writes.
pub fn part(source: &str, name: &str) -> Result<String, Failure> {
    if let Some((database, _)) = source.split_once('/') {
        let advice = format!("restore it with --database {database} --as NAME, and copy the records that you need");
        return Err(Failure::Usage(format!("table {source} is part of a database: {advice}")));
    }
    Ok(format!("table {}", normalized(name)?))
}

pub async fn restore(restorer: &Restorer<'_>, source: &str) -> Result<Report, Failure> {
    let (account, name) = (restorer.account, restorer.name(source));
    let (original, normal) = (normalized(source)?, normalized(name)?);
    let live = async |endpoint, request| restorer.lock.step(endpoint, request).await;
    let owner = restorer.owner();
    restorer.need_account().await?;
    let prefix = format!("restoring_{}_", &sha256(normal.as_bytes())[..16]);
    let tables = live("db.ListTables", json!({})).await?;
    let partial: Vec<_> = items(&tables["tables"]).iter().filter(|table| text(table).starts_with(&prefix)).collect();
    let replaced = found(live("db.Find", json!({ "table": name })).await)?;
    if let (Some(earlier), Some(present)) = (restorer.repeated(), &replaced)
        && earlier.command.split_once('#').is_some_and(|(_, copy)| copy == text(&present["table"]))
    {
        let mut report = restorer.finish_earlier(earlier, name).await?;
        let warning = "Calls from just before the interruption may keep their replies, although their writes are gone.";
        report.lines.extend(restorer.asked.replace.then(|| warning.to_string()));
        return Ok(report);
    }
    if replaced.is_some() && !restorer.asked.replace {
        let advice = "choose another name with --as, or add --replace to drop it";
        return Err(Failure::Run(format!("{owner} has a table {name}: {advice}")));
    }
    let backup = restorer.open(None, None).await?;
    let located = found(step(&backup.client, &backup.source, "db.Find", json!({ "table": source })).await)?;
    let located = located.ok_or_else(|| missing(restorer, &backup, &format!("table {source}")))?;
    check_copy(restorer, &backup).await?;

    let temporary = format!("{prefix}{:016x}", rand::random::<u64>());
    let warning = format!("the restore has not finished, and repeating it drops the partial copy {temporary}");
    let mut writing = restorer.begin(backup.record(account, format!("table {normal}")), warning).await?;
    for left in partial {
        found(live("db.DropTable", json!({ "table": left })).await)?;
    }
    let opened = live("db.Open", json!({ "table": temporary })).await?;
    let (from, to) = (text(&located["table"]), text(&opened["table"]));
    // A table may be split over several entities, called parts. Copy its main entity (the head) first, because dropping
    // an incomplete copy finds the other parts through the head.
    let is_part = |entity: &str| entity.strip_prefix(from).is_some_and(|rest| rest.starts_with('#'));
    let mut has_parts = false;
    let head = |entity: &str| {
        has_parts |= is_part(entity);
        (entity == from).then(|| to.to_string())
    };
    let mut copied = copy_rows(restorer, &backup, head).await?;
    if has_parts {
        let part = |entity: &str| is_part(entity).then(|| entity.replacen(from, to, 1));
        copied += copy_rows(restorer, &backup, part).await?;
    }
    let command = format!("{}#{to}", restorer.command);
    live("db.Advance", opened).await?;
    // A write first stores the id of its table as a reply, and a retry goes to that id. Until the tables are swapped,
    // a retry that has lost this reply finds the same id again.
    let ids: Vec<&str> =
        replaced.iter().map(|old| text(&old["table"])).chain((original == normal).then_some(from)).collect();
    let is_pinned =
        |reply: &Portable| reply.entity == DIRECTORY && ids.iter().any(|id| reply.content.0.ends_with(id.as_bytes()));
    let restored = |reply: Portable| {
        (original == normal && (is_pinned(&reply) || reply.entity.starts_with(from))).then_some(reply)
    };
    let journals = replies::undo_invocations(restorer, &backup, &normal).await?;
    replies::replace(restorer, &backup, is_pinned, restored).await?;
    writing.advance(|record| record.copied(true).command(command)).await?;
    let rename = if restorer.asked.replace { "db.Swap" } else { "db.RenameTable" };
    live(rename, json!({ "from": temporary, "to": name })).await?;
    // The old table has accepted writes until now.
    if restorer.asked.replace {
        replies::refuse_invocations(restorer, journals, &normal).await?;
    }
    replies::replace(restorer, &backup, is_pinned, restored).await?;
    writing.finish(false).await?;
    Ok(Report { copied, ..backup.report(account, name, &described("table", source, name, &owner)) })
}

/// Checks a name, and returns it in the form in which `db` compares names.
pub(super) fn normalized(name: &str) -> Result<String, Failure> {
    match name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_-".contains(&byte)) {
        true => Ok(name.to_ascii_lowercase().replace('-', "_")),
        false => Err(Failure::Usage(format!("{name:?}: a name has only letters, digits, `_` and `-`"))),
    }
}

pub(super) fn missing(restorer: &Restorer<'_>, backup: &Backup, what: &str) -> Failure {
    let (owner, point) = (restorer.owner(), super::point(backup.point.0));
    Failure::Run(format!("{owner} had no {what} at {point}; choose another moment with --at"))
}

pub(super) fn described(kind: &str, source: &str, name: &str, owner: &str) -> String {
    let renamed = if name == source { String::new() } else { format!(" as {name}") };
    format!("{kind} {source} of {owner}{renamed}")
}

/// Fails unless the scratch node can export the rows, and the cluster accepts an import. It writes nothing.
pub(super) async fn check_copy(restorer: &Restorer<'_>, backup: &Backup) -> Result<(), Failure> {
    let (account, service) = (restorer.lock.account.clone(), SERVICE.to_string());
    let first = ExportRequest { account: backup.source.clone(), service: service.clone(), ..Default::default() };
    export_page(backup, &first).await?;
    restorer.live.call(ImportRequest { account, service, dry_run: true, ..Default::default() }).await?;
    Ok(())
}

/// Exports a page of rows once the account has no messages in flight. A table may be split over several entities, which
/// are consistent with each other only after those messages have arrived.
async fn export_page(backup: &Backup, request: &ExportRequest) -> Result<ExportResponse, Failure> {
    let began = Instant::now();
    loop {
        let page = backup.client.call(request.clone()).await?;
        if !page.under_way {
            return Ok(page);
        }
        if began.elapsed() > DELIVERY_WITHIN {
            return Err(Failure::Run("the backup holds writes to db that cannot be completed".into()));
        }
        poll().await;
    }
}

/// Copies the rows of the entities for which `target` returns a new key, and returns their number.
pub(super) async fn copy_rows(
    restorer: &Restorer<'_>,
    backup: &Backup,
    mut target: impl FnMut(&str) -> Option<String>,
) -> Result<u64, Failure> {
    let _spinner = Spinner::start("copying");
    let (account, service) = (restorer.lock.account.clone(), SERVICE.to_string());
    let mut request = ExportRequest { account: backup.source.clone(), service: service.clone(), ..Default::default() };
    let template = ImportRequest { account, service, ..Default::default() };
    let import = |rows: Vec<Portable>| account_data::send(restorer.lock, &template, rows.into_iter().map(Ok), false);
    let mut moved = |row: Portable| {
        Some(Portable { entity: target(&row.entity)?, key_json: String::new(), value_json: String::new(), ..row })
    };
    let (mut copied, mut timers) = (0, vec![]);
    loop {
        let page = export_page(backup, &request).await?;
        let mut rows: Vec<Portable> = page.rows.into_iter().filter_map(&mut moved).collect();
        copied += rows.len() as u64;
        timers.extend(rows.extract_if(.., |row| row.table == TIMERS));
        import(rows).await?;
        if page.cursor.is_empty() {
            // Import the timers last, because they resume index builds, which need all records.
            return import(timers).await.map(|_| copied);
        }
        request.cursor = page.cursor;
    }
}
