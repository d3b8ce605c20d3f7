//! Checks a whole file, and then reads it into batches on another thread, so that reading and sending overlap.

use super::file::fields::Fields;
use super::file::{FileArgs, Record, Source, Warnings};
use super::ids::{self, given_id, key};
use super::repeats::{Filter, Repeats};
use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};
use node_command::failure::Failure;
use node_command::output;
use node_command::output::Format;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::fmt;
use tokio::sync::mpsc;

/// The most rows that `db.Batch` and `user.Import` take.
pub const BATCH_ROWS_MAX: usize = 100;
pub const BATCH_BYTES_MAX: usize = 512 << 10;

/// Returns whether `db` has refused a request because of some of its `writes`. Any other error concerns the table or the
/// cluster, and ends the import. `db` gives the position of a write only if there are several.
pub fn concerns_rows(error: &wire::Error, writes: usize) -> bool {
    let names_write = error.failed_at.as_ref().is_some_and(|failed_at| failed_at.write.is_some());
    matches!(error.code, 400 | 413) || (matches!(error.code, 404 | 409) && (names_write || writes == 1))
}

#[derive(Default, Serialize, Deserialize)]
pub struct Row {
    pub line: u64,
    pub id: String,
    /// Whether the id is from the file.
    pub has_own_id: bool,
    /// The [other ids](super::ids) under which an earlier run may have stored the row.
    pub aliases: Vec<String>,
    pub record: Record,
    /// The whole record, if `record` lacks references whose targets do not exist yet.
    pub whole: Option<Record>,
    /// The version of the stored record that the row completes, or null.
    pub version: Value,
}

/// The outcome of importing a number of rows.
#[derive(Default, Serialize)]
pub struct Tally {
    pub imported: u64,
    pub existing: u64,
    pub failed: u64,
    /// The rows that are skipped because they have been deleted since an earlier import.
    #[serde(skip_serializing_if = "is_zero")]
    pub deleted: u64,
    /// The lines and reasons of the failures that have not been printed yet.
    #[serde(skip)]
    problems: Vec<(u64, String)>,
    /// The line, the field and the message of each warning.
    #[serde(skip)]
    pub warnings: Vec<(u64, String, &'static str)>,
}

pub fn is_zero(count: &u64) -> bool {
    *count == 0
}

impl fmt::Display for Tally {
    fn fmt(&self, out: &mut fmt::Formatter) -> fmt::Result {
        write!(out, "imported: {}, already there: {}, failed: {}", self.imported, self.existing, self.failed)?;
        if self.deleted > 0 { write!(out, ", deleted since: {}", self.deleted) } else { Ok(()) }
    }
}

impl Tally {
    /// Counts a row by the status that `db.Import` or `user.Import` has given it.
    pub fn count(&mut self, status: &str) {
        match status {
            "written" | "created" => self.imported += 1,
            "exists" | "changed" => self.existing += 1,
            "deleted" => self.deleted += 1,
            _ => self.failed += 1,
        }
    }

    pub fn fail(&mut self, line: u64, why: String) {
        self.failed += 1;
        self.problems.push((line, why));
    }
}

/// A batch of consecutive rows. Rows that could not be read are recorded in `tally`.
#[derive(Default)]
pub struct Batch {
    pub rows: Vec<Row>,
    pub tally: Tally,
}

/// Prints the failures of an import as they happen, and its result.
pub struct Progress {
    bar: ProgressBar,
    total: Tally,
    warnings: Warnings,
}

impl Progress {
    pub fn add(&mut self, mut tally: Tally) {
        self.total.imported += tally.imported;
        self.total.existing += tally.existing;
        self.total.failed += tally.failed;
        self.total.deleted += tally.deleted;
        tally.warnings.iter().for_each(|(line, field, message)| self.warnings.add(*line, field, message));
        tally.problems.sort();
        for (line, why) in tally.problems {
            self.bar.suspend(|| output::remark(&output::one_line(&format!("line {line}: {why}"))));
        }
    }

    /// Prints the result. `ended` has the error that stopped the import, if one did.
    pub fn finish(self, format: Format, ended: Result<(), Failure>) -> Result<(), Failure> {
        self.bar.finish_and_clear();
        self.warnings.lines().for_each(|line| output::remark(&output::one_line(&line)));
        output::show(format, &self.total, Tally::to_string)?;
        conclude(&self.total, ended)
    }
}

/// Says how to go on after an import, and returns its result.
pub fn conclude(total: &Tally, ended: Result<(), Failure>) -> Result<(), Failure> {
    if total.deleted > 0 {
        output::remark("records that have been deleted since an earlier import are skipped without --restore-deleted");
    }
    let again = "run the same command again, which imports no row twice";
    if ended.is_err() && total.imported + total.existing > 0 {
        output::remark(&format!("the import has stopped: to continue, {again}"));
    }
    ended?;
    match total.failed {
        0 => Ok(()),
        _ => Err(Failure::Run(format!("some rows were not imported: correct them and {again}"))),
    }
}

pub struct Batches {
    pub rows: u64,
    /// The keys of all rows.
    pub keys: Filter,
    pub receiver: mpsc::Receiver<Result<Batch, Failure>>,
}

/// Reads the file once to check it, so that a broken file imports nothing, and then starts to read its batches.
/// Rows get their aliases only if the table `has_records`.
pub fn read(args: FileArgs, fields: Fields, has_records: bool) -> Result<(Batches, Progress), Failure> {
    let path = args.file.clone();
    let sheet = args.sheet.as_ref().map(|sheet| format!("/{sheet}")).unwrap_or_default();
    let name = format!("{}{sheet}", path.file_stem().unwrap_or_default().display()).to_lowercase();
    let refuse = move |why: String| Failure::Usage(format!("{}: {why}", path.display()));
    let style = ProgressStyle::with_template("{msg:9} {bar:30} {bytes} of {total_bytes}");
    let bar =
        ProgressBar::new(0).with_style(style.expect("the template is valid")).with_finish(ProgressFinish::AndClear);
    bar.set_message("checking");
    let names = fields.names.clone();
    let compares_ids_as_text = !fields.are_users && !fields.compares_ids_as_numbers();
    let mut are_ids_integers = None;
    let source = Source::open(args, fields, bar.clone()).map_err(&refuse)?;
    let (mut repeats, mut warnings, mut rows, mut has_aliases) = (Repeats::new(), Warnings::default(), 0, false);
    let checked = source.each(|line, item| {
        rows += 1;
        let Ok(row) = item else { return Ok(()) };
        row.warnings.iter().for_each(|(field, message)| warnings.add(line, field, message));
        *are_ids_integers.get_or_insert(true) &= ids::is_integer(&row.record);
        repeats.add(key(&name, &row.record));
        for alias in has_records.then(|| ids::alias_keys(&name, &row, &names)).into_iter().flatten() {
            has_aliases = true;
            repeats.add(alias);
        }
        Ok(())
    });
    checked.and_then(|()| source.check_map()).map_err(&refuse)?;
    // An alias must not be the id of another row, so all rows reserve their own ids first.
    if has_aliases && repeats.has_suspects() {
        let reserved = source.each(|_, item| {
            if let Ok(row) = item {
                repeats.reserve(key(&name, &row.record));
            }
            Ok(())
        });
        reserved.map_err(&refuse)?;
    }
    let (remarks, keys) = (source.remarks().into_iter().chain(warnings.lines()), repeats.filter.clone());
    bar.suspend(|| remarks.for_each(|remark| output::remark(&output::one_line(&remark))));
    if compares_ids_as_text && are_ids_integers == Some(true) {
        bar.suspend(|| output::remark(ids::COMPARED_AS_TEXT));
    }
    bar.set_message("importing");

    let (sender, receiver) = mpsc::channel(4);
    std::thread::spawn(move || {
        let (mut batch, mut bytes) = (Batch::default(), 0);
        let ended = source.each(|line, item| {
            let row = item.and_then(|row| {
                let aliases = has_aliases.then(|| ids::alias_keys(&name, &row, &names)).into_iter().flatten();
                let aliases = aliases.map(|alias| ids::uuid(alias, repeats.reserve(alias))).collect();
                Ok(Row { aliases, ..identify(&name, &mut repeats, line, row.record)? })
            });
            match row {
                Ok(row) => {
                    bytes += row.record.iter().map(|(name, value)| name.len() + size(value)).sum::<usize>();
                    batch.rows.push(row);
                }
                Err(why) => batch.tally.fail(line, why),
            }
            if batch.rows.len() + batch.tally.problems.len() < BATCH_ROWS_MAX && bytes < BATCH_BYTES_MAX {
                return Ok(());
            }
            bytes = 0;
            sender.blocking_send(Ok(std::mem::take(&mut batch))).map_err(|_| "the import has stopped".to_string())
        });
        let _ = sender.blocking_send(ended.map(|()| batch).map_err(refuse));
    });
    Ok((Batches { rows, keys, receiver }, Progress { bar, total: Tally::default(), warnings: Warnings::default() }))
}

/// Gives a row its id. A row without one gets a UUID that is the same in every run, so that a second run skips it.
fn identify(file: &str, repeats: &mut Repeats, line: u64, mut record: Record) -> Result<Row, String> {
    if record.is_empty() {
        return Err("the row has no values".into());
    }
    let key = key(file, &record);
    let (earlier, first) = repeats.count(key, line);
    let has_own_id = given_id(&record).is_some();
    let id = match given_id(&record) {
        Some(id) if earlier > 0 => return Err(format!("line {first} has the id {id} too")),
        Some(id) => id.as_str().ok_or("id: must be text or a number")?.to_string(),
        None => {
            let id = ids::uuid(key, earlier);
            record.insert("id".into(), id.as_str().into());
            id
        }
    };
    record.shift_remove("_id");
    Ok(Row { line, id, has_own_id, record, ..Row::default() })
}

/// Returns about how many bytes a value has as JSON.
fn size(value: &Value) -> usize {
    8 + match value {
        Value::String(text) => text.len(),
        Value::Array(items) => items.iter().map(size).sum(),
        Value::Object(fields) => fields.iter().map(|(name, value)| name.len() + size(value)).sum(),
        _ => 0,
    }
}
