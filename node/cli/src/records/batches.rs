//! Checks a whole file, and then reads it into batches on another thread, so that reading and sending overlap.

use super::file::fields::Fields;
use super::file::{FileArgs, Record, Source};
use super::repeats::Repeats;
use crate::failure::Failure;
use crate::output::{self, Format};
use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};
use serde::Serialize;
use serde_json::Value;
use sha2::{Digest, Sha256};
use tokio::sync::mpsc;

/// The most rows that `db.Batch` and `user.Import` take.
const BATCH_ROWS_MAX: usize = 100;
const BATCH_BYTES_MAX: usize = 512 << 10;

pub struct Row {
    pub line: u64,
    pub id: String,
    /// Whether the id is from the file.
    pub has_own_id: bool,
    pub record: Record,
}

/// The outcome of importing a number of rows.
#[derive(Default, Serialize)]
pub struct Tally {
    pub imported: u64,
    pub existing: u64,
    pub failed: u64,
    /// The lines and reasons of the failures that have not been printed yet.
    #[serde(skip)]
    problems: Vec<(u64, String)>,
}

impl Tally {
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
}

impl Progress {
    pub fn add(&mut self, mut tally: Tally) {
        self.total.imported += tally.imported;
        self.total.existing += tally.existing;
        self.total.failed += tally.failed;
        tally.problems.sort();
        for (line, why) in tally.problems {
            self.bar.suspend(|| output::remark(&output::one_line(&format!("line {line}: {why}"))));
        }
    }

    /// Prints the result. `ended` has the error that stopped the import, if one did.
    pub fn finish(self, format: Format, ended: Result<(), Failure>) -> Result<(), Failure> {
        self.bar.finish_and_clear();
        output::show(format, &self.total, |Tally { imported, existing, failed, .. }| {
            format!("imported: {imported}, already there: {existing}, failed: {failed}")
        })?;
        let again = "run the same command again, which imports no row twice";
        if ended.is_err() && self.total.imported + self.total.existing > 0 {
            output::remark(&format!("the import has stopped: to continue, {again}"));
        }
        ended?;
        match self.total.failed {
            0 => Ok(()),
            _ => Err(Failure::Run(format!("some rows were not imported: correct them and {again}"))),
        }
    }
}

pub struct Batches {
    pub rows: u64,
    pub receiver: mpsc::Receiver<Result<Batch, Failure>>,
}

/// Reads the file once to check it, so that a broken file imports nothing, and then starts to read its batches.
pub fn read(args: FileArgs, fields: Fields) -> Result<(Batches, Progress), Failure> {
    let path = args.file.clone();
    let name = path.file_stem().unwrap_or_default().to_string_lossy().to_lowercase();
    let refuse = move |why: String| Failure::Usage(format!("{}: {why}", path.display()));
    let style = ProgressStyle::with_template("{msg:9} {bar:30} {bytes} of {total_bytes}");
    let bar =
        ProgressBar::new(0).with_style(style.expect("the template is valid")).with_finish(ProgressFinish::AndClear);
    bar.set_message("checking");
    let source = Source::open(args, fields, bar.clone()).map_err(&refuse)?;
    let (mut repeats, mut rows) = (Repeats::new(), 0);
    let checked = source.each(|_, item| {
        rows += 1;
        item.iter().for_each(|record| repeats.add(key(&name, record)));
        Ok(())
    });
    checked.and_then(|()| source.check_map()).map_err(&refuse)?;
    bar.suspend(|| source.remarks().iter().for_each(|remark| output::remark(&output::one_line(remark))));
    bar.set_message("importing");

    let (sender, receiver) = mpsc::channel(4);
    std::thread::spawn(move || {
        let (mut batch, mut bytes) = (Batch::default(), 0);
        let ended = source.each(|line, item| {
            match item.and_then(|record| identify(&name, &mut repeats, line, record)) {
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
    Ok((Batches { rows, receiver }, Progress { bar, total: Tally::default() }))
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
            let mut bytes = (key ^ u128::from(earlier)).to_be_bytes();
            // Mark the UUID as version 8, which RFC 9562 reserves for custom formats.
            (bytes[6], bytes[8]) = (bytes[6] & 0x0f | 0x80, bytes[8] & 0x3f | 0x80);
            let id = [0..4, 4..6, 6..8, 8..10, 10..16].map(|part| sdk::hex(&bytes[part])).join("-");
            record.insert("id".into(), id.as_str().into());
            id
        }
    };
    record.shift_remove("_id");
    Ok(Row { line, id, has_own_id, record })
}

/// Returns the id that the file gives a record. `_id` comes first, because `db` shows the id under that name if a
/// record has an `id` field with another value.
fn given_id(record: &Record) -> Option<&Value> {
    record.get("_id").or(record.get("id"))
}

/// Hashes a row's id, or else the file's name and the row's content. The order of the columns does not matter, nor
/// whether a number in its shortest form is read as a number or as text.
fn key(file: &str, record: &Record) -> u128 {
    let mut hash = Sha256::new();
    let mut add = |text: &str| {
        hash.update((text.len() as u64).to_be_bytes());
        hash.update(text);
    };
    let mut fields: Vec<(&str, &Value)> = match given_id(record) {
        Some(id) => vec![("", id)],
        None => {
            add(file);
            record.iter().map(|(name, value)| (name.as_str(), value)).collect()
        }
    };
    fields.sort_unstable_by_key(|(name, _)| *name);
    for (name, value) in fields {
        add(name);
        match value {
            Value::String(text) => add(text),
            other => add(&other.to_string()),
        }
    }
    u128::from_be_bytes(*hash.finalize().first_chunk().expect("the hash has 32 bytes"))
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
