//! Restores one database of `db`. A database is a single entity, whose stored rows are copied unchanged. The
//! [files of its records](record_files) get a new folder.
//!
//! `db` refuses all calls to the database from the moment at which it is emptied until the last file has arrived.

use super::table::{check_copy, copy_rows, described, missing, normalized};
use super::{Backup, Report, Restorer, found, orphans, record_files, replies, step, text};
use crate::account_data::calls::{items, read_rows, value_of};
use crate::account_data::carry_over::{Database, LOST_STATE};
use actors::system::account_data::Portable;
use node_command::failure::Failure;
use node_command::output;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// The start of the keys of the notes in which `commons push` records the migrations that have run.
const MIGRATIONS: &str = "commons-project/migrations/";

pub async fn restore(restorer: &Restorer<'_>, source: &str) -> Result<Report, Failure> {
    let (account, name, replace) = (restorer.account, restorer.name(source), restorer.asked.replace);
    let (original, normal) = (normalized(source)?, normalized(name)?);
    let target = Database { client: &restorer.live, account: &restorer.lock.account, name: &normal };
    let installation = restorer.asked.installation.as_ref();
    let live = async |endpoint, request| restorer.lock.step(endpoint, request).await;
    let owner = restorer.owner();
    restorer.need_account().await?;
    let (exists, is_incomplete) = match live("db.LocateDatabase", json!({ "database": name })).await {
        Err(client::Error::Answered(error)) if error.reason == "restoring" => (false, true),
        located => (found(located)?.is_some(), false),
    };
    if let Some(earlier) = restorer.repeated().filter(|earlier| earlier.copied && exists) {
        let orphans = orphans::find(restorer, name, earlier.point).await?;
        let undone = target.undone(installation, earlier.point, &BTreeSet::new()).await?;
        return Ok(orphans.add_to(restorer.finish_earlier(earlier, name).await?).with_undone(undone));
    }
    if exists && !replace {
        let advice = "choose another name with --as, or add --replace to drop it";
        return Err(Failure::Run(format!("{owner} has a database {name}: {advice}")));
    }
    let backup = restorer.open(restorer.repeated().filter(|_| is_incomplete), None).await?;
    let located = match step(&backup.client, &backup.source, "db.LocateDatabase", json!({ "database": source })).await {
        Err(client::Error::Answered(error)) if error.reason == "restoring" => {
            let advice = "choose an earlier time with --at; `commons doctor` shows the time of an unfinished restore";
            return Err(Failure::Run(format!("database {source} was being restored at {}: {advice}", backup.point)));
        }
        located => found(located)?,
    };
    let located = located.ok_or_else(|| missing(restorer, &backup, &format!("database {source}")))?;
    check_copy(restorer, &backup).await?;
    let migrations = later_migrations(restorer, &backup).await?;
    let schema = step(&backup.client, &backup.source, "db.DescribeDatabase", json!({ "database": source })).await?;
    let replaced = live("db.DescribeDatabase", json!({ "database": name })).await;
    let is_same = replaced.is_ok_and(|replaced| ["tables", "lookups"].iter().all(|key| replaced[key] == schema[key]));
    let in_backup = Database { client: &backup.client, account: &backup.source, name: source };
    let included = in_backup.erasures(backup.point).await?;
    // An installation that was erased and installed again has another database of that name.
    let is_same_owner = backup.source == restorer.lock.account;
    let later = if is_same_owner { Database { name: source, ..target }.later().await? } else { None };

    let warning = format!("database {name} may refuse all calls");
    let mut writing = restorer.begin(backup.record(account, format!("database {normal}")), warning).await?;
    let mut begin = json!({ "database": name, "replace": replace });
    // Only the database's own past tells a push which migrations the restore has undone.
    if original == normal && is_same_owner {
        begin["point"] = json!(backup.point);
    }
    let begun = match live("db.BeginDatabaseRestore", begin).await {
        // Someone has created the database since the check above.
        Err(client::Error::Answered(error)) if error.reason == "already_exists" => {
            writing.finish(false).await?;
            return Err(Failure::Run(error.detail));
        }
        begun => begun?,
    };
    items(&begun["warnings"]).iter().for_each(|warning| output::remark(&format!("warning: {}", text(warning))));
    let (from, to) = (text(&located["entity"]), text(&begun["entity"]));
    let copied = copy_rows(restorer, &backup, |entity| (entity == from).then(|| to.to_string())).await?;
    if let Some(later) = &later {
        later.write(restorer.lock, name, backup.point).await?;
    }
    let files = record_files::copy(restorer, &backup, text(&located["files"]), text(&begun["files"])).await?;
    let restored = |reply: Portable| (reply.entity == from).then(|| Portable { entity: to.into(), ..reply });
    replies::replace(restorer, &backup, |reply| reply.entity == to, restored).await?;
    replies::undo_invocations(restorer, &backup, to).await?;
    writing.advance(|record| record.copied(true)).await?;
    live("db.FinishDatabaseRestore", json!({ "database": name })).await?;
    writing.set_state(&format!(
        "database {name} is restored, but the records that you may have to erase are not listed yet"
    ));
    let orphans = orphans::find(restorer, name, backup.point).await?;
    let undone = target.undone(installation, backup.point, &included).await?;
    writing.finish(false).await?;
    let mut report = backup.report(account, name, &described("database", source, name, &owner));
    (report.copied, report.record_files) = (copied, Some(files));
    if files > 0 {
        report.lines.push(format!("files of records copied: {files}"));
    }
    let mut report = orphans.add_to(report).with_undone(undone);
    if later.is_none() {
        report.lines.push(format!("Database {source} has been dropped since, so {LOST_STATE}"));
    }
    if (exists || is_incomplete) && !is_same {
        let effect = "The schema and its rules are those of that point, so newer code may misread the records";
        report.lines.push(format!("{effect}. Push the project, or set the current schema again."));
    }
    let topics = topics(&schema);
    if !topics.is_empty() {
        report.lines.push(format!(
            "Events that were published since then are not withdrawn. If you send those writes again, the consumers \
             of these topics get a second event for each: {}",
            Vec::from_iter(topics).join(", ")
        ));
    }
    if !migrations.is_empty() {
        let advice = "Migrations have run since then. `commons push --rerun --dry-run` shows those that --rerun repeats. \
             A push drops fields even if a script has yet to copy their values again. \
             To repeat another migration, remove the note that names it with secret.DeleteNote, and push with --rerun:";
        report.lines.extend([advice.to_string()].into_iter().chain(migrations));
    }
    Ok(report)
}

/// Returns the topics to which the tables of a database publish their changes.
fn topics(schema: &Value) -> BTreeSet<&str> {
    let tables = schema["tables"].as_object().into_iter().flatten();
    tables.map(|(_, table)| text(&table["topic"])).filter(|topic| !topic.is_empty()).collect()
}

/// Returns a line for each note that records a migration which has begun or gone on since the restore point. They are
/// not deleted, because a migration may also have changed data that is not restored.
async fn later_migrations(restorer: &Restorer<'_>, backup: &Backup) -> Result<Vec<String>, Failure> {
    let (mut now, mut then) = (BTreeMap::new(), BTreeMap::new());
    let note = |row: Portable| {
        let is_note = row.table == "note" && row.entity.starts_with(MIGRATIONS);
        is_note.then(|| (row.entity.clone(), value_of(&row)["version"].take()))
    };
    read_rows(&restorer.live, &restorer.lock.account, "secret", |row| now.extend(note(row))).await?;
    read_rows(&backup.client, &backup.source, "secret", |row| then.extend(note(row))).await?;
    let line = |(key, version)| match then.get(&key) {
        None => Some(key),
        Some(earlier) if *earlier == version => None,
        Some(_) => Some(format!(
            "{key} (it was unfinished at that point, so its table may be half converted and refuse writes until you \
             repeat it)"
        )),
    };
    Ok(now.into_iter().filter_map(line).collect())
}
