//! `commons db export TABLE [FILE]` writes a table's records, in the order of their creation.

use super::file::{FileFormat, Record};
use super::record_files::download::Downloads;
use super::{definitions, record_files, vectors};
use clap::Args;
use client::Client;
use indicatif::{ProgressBar, ProgressFinish};
use node_command::failure::Failure;
use node_command::output;
use node_command::output::Format;
use node_push::document::Document;
use node_push::model::database::Table;
use serde_json::{Value, json};
use service_support_common::csv::{COLUMNS_MAX, needs_guard};
use std::fs::File;
use std::io::{self, BufRead, BufReader, BufWriter, Seek, Write};
use std::path::{Path, PathBuf};
use wire::exact;

#[derive(Args)]
pub struct Export {
    /// The table, such as shop/orders
    table: String,
    #[command(flatten)]
    to: Destination,
    /// Export only the records that match this query
    #[arg(long, default_value = "", hide_default_value = true)]
    query: String,
    /// Do not download the content of file fields into the folder FILE.files
    #[arg(long)]
    without_files: bool,
}

#[derive(Args)]
pub struct Destination {
    /// The file to write [default: standard output]
    file: Option<PathBuf>,
    /// The file's format [default: by its extension, or jsonl]
    #[arg(long)]
    format: Option<FileFormat>,
}

impl Destination {
    /// Returns `None` for standard output.
    fn path(&self) -> Option<&Path> {
        self.file.as_deref().filter(|path| *path != "-")
    }

    /// Prints the number of records, unless the records themselves went to standard output.
    pub fn report(&self, exported: u64, format: Format) -> Result<(), Failure> {
        let show = |_| output::show(format, &json!({ "exported": exported }), |_| format!("exported: {exported}"));
        self.path().map_or(Ok(()), show)
    }
}

pub async fn run(client: &Client, asked: Export, format: Format) -> Result<(), Failure> {
    // `Read` takes a table that does not exist as an empty one.
    let described = client.call_json("db", "DescribeTable", &json!({ "table": asked.table })).await?;
    let table = definition(client, &asked.table).await?;
    let (vector_field, file_fields) = (table.vector_field(), record_files::fields(&table));
    // A device has no folder beside it.
    let path = asked.to.path().filter(|path| !path.starts_with("/dev") && (path.is_file() || !path.exists()));
    let has_folder = !file_fields.is_empty() && !asked.without_files;
    let mut downloads = path.filter(|_| has_folder).map(|it| Downloads::begin(client, &asked.table, it)).transpose()?;
    let mut left_out = 0;
    let read = async |cursor: String| {
        let request = json!({ "table": asked.table, "query": asked.query, "limit": 1000, "cursor": cursor });
        let mut page = client.call_json("db", "Read", &request).await?;
        // A renamed field is exported only under its current name.
        if asked.table.contains('/')
            && page["records"].as_array().into_iter().flatten().any(|it| it["_renamed"].is_object())
        {
            let definition = definitions::definitions(client, &asked.table).await?.own;
            remove_old_names(&mut page["records"], &definition);
        }
        if let Some(field) = vector_field
            && let Some(records) = page["records"].as_array_mut()
        {
            vectors::add(client, &asked.table, field, records).await?;
        }
        for record in page["records"].as_array().into_iter().flatten() {
            let files = file_fields.iter().flat_map(|field| record_files::items(&record[field]));
            match &mut downloads {
                Some(downloads) => downloads.add(record, &file_fields).await?,
                None => left_out += files.filter(|file| file.is_object()).count(),
            }
        }
        if cursor.is_empty() {
            output::warnings(&page);
        }
        Ok(page)
    };
    let exported = write(&asked.to, described["count"].as_u64(), read).await?;
    if left_out > 0 && !asked.without_files {
        output::remark(&format!(
            "warning: the records have only the names of their files, and the content is left out ({left_out} in all). \
             To get it in a folder beside them, name a file to export to"
        ));
    }
    let Some((downloads, path)) = downloads.zip(path) else { return asked.to.report(exported, format) };
    let (files, folder) = (downloads.count, record_files::folder_of(path));
    downloads.finish()?;
    let result = json!({ "exported": exported, "files": files });
    output::show(format, &result, |_| format!("exported: {exported}, files in {}: {files}", folder.display()))
}

/// Returns an empty definition for a table that has none, or whose definition the token may not read.
async fn definition(client: &Client, table: &str) -> Result<Table, Failure> {
    let Some((database, name)) = table.split_once('/') else { return Ok(Table::default()) };
    match client.call_json("db", "DescribeDatabase", &json!({ "database": database })).await {
        Err(error) if error.answer().is_some_and(|answer| answer.code == 403) => {
            output::remark(
                "warning: if the table has vectors or files, exporting them needs the scope db:DescribeDatabase",
            );
            Ok(Table::default())
        }
        described => Ok(Table::parse(described?["tables"][definitions::normalized(name)].clone())),
    }
}

fn remove_old_names(records: &mut Value, definition: &Value) {
    let records = records.as_array_mut().into_iter().flatten().filter_map(Value::as_object_mut);
    let table = Table::parse(definition.clone());
    for record in records.filter(|_| table.renamed.is_given()) {
        // The digests name the fields that were current when the page was read.
        let Some(digests) = record.shift_remove("_renamed") else { continue };
        let is_old =
            |name: &str| digests.get(name).is_none() && table.names(name).iter().any(|it| digests.get(it).is_some());
        record.retain(|name, _| !is_old(name));
    }
}

/// Writes all pages, and returns the number of records. `read` takes a cursor, and returns an object with `records` and
/// the next `cursor`.
pub async fn write(
    asked: &Destination,
    count: Option<u64>,
    mut read: impl AsyncFnMut(String) -> Result<Value, Failure>,
) -> Result<u64, Failure> {
    let path = asked.path();
    let kind = match asked.format.or(path.and_then(FileFormat::of)) {
        None if path.is_some() => return Err(Failure::Usage("end the file's name in .csv, .json or .jsonl".into())),
        kind => kind.unwrap_or(FileFormat::Jsonl),
    };
    let failed =
        |why: io::Error| Failure::Run(format!("cannot write {}: {why}", path.unwrap_or("-".as_ref()).display()));
    // An existing file is replaced only by a complete export. A device or a link is written to directly.
    let replaced = path.filter(|path| path.symlink_metadata().ok().is_none_or(|held| held.is_file()));
    let folder = replaced.map(|path| path.parent().filter(|folder| *folder != "").unwrap_or(Path::new(".")));
    let partial = folder.map(tempfile::NamedTempFile::new_in).transpose().map_err(failed)?;
    // A CSV header lists the fields of all records, so records are spooled to a temporary file until all have been
    // read.
    let spool = || folder.map_or_else(tempfile::tempfile, tempfile::tempfile_in).map(BufWriter::new);
    let mut spool = (kind == FileFormat::Csv).then(spool).transpose().map_err(failed)?;

    let mut out: BufWriter<Box<dyn Write>> = BufWriter::new(match (&partial, path) {
        (Some(partial), _) => Box::new(partial.reopen().map_err(failed)?),
        (None, Some(path)) => Box::new(File::create(path).map_err(failed)?),
        (None, None) => Box::new(io::stdout()),
    });
    let bar = path.and(count).map_or_else(ProgressBar::hidden, ProgressBar::new);
    let bar = bar.with_finish(ProgressFinish::AndClear);
    let (mut columns, mut exported) = (Record::from_iter([("id".into(), Value::Null)]), 0u64);
    let mut cursor = String::new();
    loop {
        let page = read(cursor).await?;
        for record in page["records"].as_array().into_iter().flatten() {
            let line = exact::print(record.to_string());
            let written = match &mut spool {
                Some(spool) => {
                    add_columns(&mut columns, record)?;
                    writeln!(spool, "{line}")
                }
                None if kind == FileFormat::Json => write!(out, "{}\n{line}", if exported == 0 { '[' } else { ',' }),
                None => writeln!(out, "{line}"),
            };
            written.map_err(failed)?;
            exported += 1;
        }
        bar.set_position(exported);
        cursor = page["cursor"].as_str().unwrap_or_default().into();
        if cursor.is_empty() {
            break;
        }
    }
    let finish = || {
        match spool {
            Some(spool) => write_csv(spool.into_inner()?, &columns, &mut out)?,
            None if kind == FileFormat::Json => writeln!(out, "{}", if exported == 0 { "[]" } else { "\n]" })?,
            None => {}
        }
        out.flush()?;
        let Some((partial, path)) = partial.zip(path) else { return Ok(()) };
        partial.as_file().sync_all()?;
        partial.persist(path).map(drop).map_err(|failed| failed.error)
    };
    finish().map(|()| exported).map_err(failed)
}

fn add_columns(columns: &mut Record, record: &Value) -> Result<(), Failure> {
    for name in record.as_object().into_iter().flat_map(Record::keys) {
        if !columns.contains_key(name) {
            columns.insert(name.clone(), Value::Null);
        }
    }
    match columns.len() {
        0..=COLUMNS_MAX => Ok(()),
        _ => Err(Failure::Run(format!("the records have over {COLUMNS_MAX} different fields: export them as JSON"))),
    }
}

fn write_csv(mut spool: File, columns: &Record, out: &mut impl Write) -> io::Result<()> {
    spool.rewind()?;
    // Excel reads a file as UTF-8 only if it starts with a byte order mark.
    write!(out, "\u{feff}{}\r\n", columns.keys().map(|name| text_cell(name)).collect::<Vec<_>>().join(","))?;
    for line in BufReader::new(spool).lines() {
        let record = exact::parse(&line?)?;
        write!(out, "{}\r\n", columns.keys().map(|name| cell(&record[name])).collect::<Vec<_>>().join(","))?;
    }
    Ok(())
}

pub fn cell(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text_cell(text),
        Value::Bool(_) | Value::Number(_) => value.to_string(),
        _ => exact::digits(value).map_or_else(|| text_cell(&exact::print(value.to_string())), String::from),
    }
}

/// Formats a text cell. It is always quoted, because spreadsheets split on different delimiters, and a split could
/// start a new cell without the apostrophe that guards against formulas.
fn text_cell(text: &str) -> String {
    format!("\"{}{}\"", if needs_guard(text) { "'" } else { "" }, text.replace('"', "\"\""))
}
