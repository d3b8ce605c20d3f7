//! `commons db import TABLE FILE` creates a record for each row of a file.

use super::batches::{self, Batch, Batches, Row, Tally, concerns_rows};
use super::cycles::{CHANGED, Cycles};
use super::definitions::Definitions;
use super::file::FileArgs;
use super::file::epochs;
use super::file::fields::Fields;
use super::record_files::upload::{RECORDS_AT_ONCE, Uploads};
use super::{record_files, stored};
use clap::Args;
use client::Client;
use futures::{StreamExt, TryStreamExt, stream};
use node_command::connect::ConnectArgs;
use node_command::failure::Failure;
use node_command::output::Format;
use node_push::document::Document;
use node_push::model::database::Table;
use serde_json::{Value, json};
use std::fs::File;
use std::io::{self, BufRead, BufReader, Seek, Write};
use std::path::PathBuf;

/// Up to this many rows are created in the order of the file. A longer file has several batches in flight.
const ORDERED_ROWS_MAX: u64 = 10_000;
const IN_FLIGHT_MAX: usize = 8;
/// The limits of `unset` in a write.
const UNSET_NAMES_MAX: usize = 100;
const NAME_BYTES_MAX: usize = 256;

#[derive(Args)]
pub struct Import {
    /// The table, such as shop/orders; for a SQLite file, the database, such as shop
    pub table: String,
    #[command(flatten)]
    pub source: FileArgs,
    /// For a SQLite file, how numbers count time: seconds, milliseconds, microseconds, julian-days, core-data or digits;
    /// may be repeated
    #[arg(long, value_name = "[TABLE.COLUMN=]UNIT")]
    pub times: Vec<epochs::Stated>,
    /// Set the file's fields in records that are already there, instead of skipping them
    #[arg(long)]
    update: bool,
    /// Also create what has been deleted since an earlier import
    #[arg(long)]
    pub restore_deleted: bool,
}

impl Import {
    pub fn op(&self) -> &'static str {
        if self.update { "upsert" } else { "create" }
    }

    pub(crate) fn uploads<'a>(&self, client: &'a Client, target: &'a ConnectArgs, folder: PathBuf) -> Uploads<'a> {
        Uploads { client, target, folder, updates: self.update, restores_deleted: self.restore_deleted }
    }
}

pub async fn run(client: &Client, node: &ConnectArgs, asked: Import, format: Format) -> Result<(), Failure> {
    if !asked.times.is_empty() {
        return Err(Failure::Usage("--times applies only to the import of a whole SQLite file".into()));
    }
    let Definitions { tables, own } = super::definitions::definitions(client, &asked.table).await?;
    let (op, restores_deleted) = (asked.op(), asked.restore_deleted);
    let uploads = asked.uploads(client, node, record_files::folder_of(&asked.source.file));
    let file_fields = record_files::fields(&Table::parse(own.clone()));
    let Import { table, source, update, .. } = asked;
    let database = table.split_once('/').map(|(database, _)| database);
    let fields = Fields::of(&own, source.map.clone());
    let (Batches { rows, keys, mut receiver }, mut progress) =
        batches::read(source, fields.clone(), has_records(client, &table).await?)?;
    let cycles = Cycles::new(client, &table, &tables, &fields, keys);
    // A row may refer to an earlier one, which must be stored first.
    let in_flight = if rows <= ORDERED_ROWS_MAX || cycles.refers_to_own_table() { 1 } else { IN_FLIGHT_MAX };

    let writer =
        Writer { client, table: &table, op, database, restores_deleted, skips_changed: !update, uploads, file_fields };
    let write = async |batch: Result<Batch, Failure>| {
        let mut batch = batch?;
        writer.adopt_aliases(&mut batch.rows).await?;
        writer.attach_files(&mut batch).await?;
        let mut waiting = cycles.prepare(&mut batch, update).await?;
        writer.write(batch, &mut waiting).await.map(|tally| (tally, waiting))
    };
    let mut written = stream::poll_fn(|context| receiver.poll_recv(context)).map(write).buffered(in_flight);
    let ended = async {
        let failed = |why: io::Error| Failure::Run(format!("cannot use a temporary file: {why}"));
        let mut spool = None;
        while let Some(result) = written.next().await {
            let (tally, waiting) = result?;
            progress.add(tally);
            append(&mut spool, &waiting).map_err(failed)?;
        }
        let Some(mut spool) = spool else { return Ok(()) };
        spool.rewind().map_err(failed)?;
        for line in BufReader::new(spool).lines() {
            let rows = line.and_then(|line| Ok(serde_json::from_str(&line)?)).map_err(failed)?;
            progress.add(writer.write(cycles.resolved(rows).await?, &mut vec![]).await?);
        }
        Ok(())
    };
    let ended = ended.await;
    progress.finish(format, ended)
}

/// Returns whether an earlier run may have stored records. A token that can only write cannot find out.
async fn has_records(client: &Client, table: &str) -> Result<bool, Failure> {
    match client.call_json("db", "Read", &json!({ "table": table, "fields": ["id"], "limit": 1 })).await {
        Err(client::Error::Answered(error)) if error.code == 403 => Ok(false),
        page => Ok(page?["records"][0].is_object()),
    }
}

/// Adds the rows that wait for the targets of their references to a temporary file, as one line.
fn append(spool: &mut Option<File>, rows: &[Row]) -> io::Result<()> {
    let file = match spool {
        _ if rows.is_empty() => return Ok(()),
        Some(file) => file,
        None => spool.insert(tempfile::tempfile()?),
    };
    writeln!(file, "{}", serde_json::to_string(rows)?)
}

struct Writer<'a> {
    client: &'a Client,
    table: &'a str,
    op: &'static str,
    /// The table's database, whose rows go to `db.Import`. Those of a standalone table go to `db.Batch`.
    database: Option<&'a str>,
    restores_deleted: bool,
    /// Whether a record that has been written since its creation keeps the references that it has.
    skips_changed: bool,
    uploads: Uploads<'a>,
    file_fields: Vec<String>,
}

impl Writer<'_> {
    /// Gives each row the alias, if any, under which the table has it.
    async fn adopt_aliases(&self, rows: &mut [Row]) -> Result<(), Failure> {
        let aliases = rows.iter().flat_map(|row| &row.aliases).map(String::as_str).collect();
        let found = stored::find(self.client, self.table, aliases, &["id"]).await?;
        for row in rows {
            if let Some(alias) = row.aliases.iter().find(|alias| found.contains_key(*alias)) {
                row.id.clone_from(alias);
                row.record.insert("id".into(), alias.as_str().into());
            }
        }
        Ok(())
    }

    /// Stores the rows' files, and takes out the rows that have one which cannot be stored.
    async fn attach_files(&self, batch: &mut Batch) -> Result<(), Failure> {
        if self.file_fields.is_empty() {
            return Ok(());
        }
        let attach = async |mut row: Row| {
            let attached = self.uploads.attach((self.table, &row.id), &mut row.record, &self.file_fields).await;
            attached.map(|attached| (row, attached))
        };
        let mut all = stream::iter(std::mem::take(&mut batch.rows)).map(attach).buffered(RECORDS_AT_ONCE);
        while let Some((row, attached)) = all.try_next().await? {
            match attached {
                Ok(()) => batch.rows.push(row),
                Err(why) => batch.tally.fail(row.line, why),
            }
        }
        Ok(())
    }

    fn request(&self, Row { id, record, version, .. }: &Row) -> Value {
        if version.is_null() {
            return json!({ "op": self.op, "id": id, "record": record });
        }
        // Removing the fields before they are set puts them in the order of the file.
        let names = record.keys().filter(|name| (1..=NAME_BYTES_MAX).contains(&name.len()));
        let unset: Vec<&String> = names.take(UNSET_NAMES_MAX).collect();
        json!({ "op": "update", "id": id, "record": record, "unset": unset, "if_version": version })
    }

    async fn send(&self, rows: &[Row]) -> Result<Value, client::Error> {
        let mut writes: Vec<Value> = rows.iter().map(|row| self.request(row)).collect();
        // The writes are moved into the request, because `json!` would copy every record.
        let Some(database) = self.database else {
            let mut request = json!({ "table": self.table });
            request["writes"] = writes.into();
            return self.client.call_json("db", "Batch", &request).await;
        };
        writes.iter_mut().for_each(|write| write["table"] = self.table.into());
        let mut request = json!({
            "database": database,
            "restore_deleted": self.restores_deleted,
            "skip_changed": self.skips_changed,
        });
        request["writes"] = writes.into();
        self.client.call_json("db", "Import", &request).await
    }

    /// Writes the rows that `db` accepts, and adds those that are still incomplete to `waiting`. A batch is atomic, so
    /// one that is refused is halved until the bad row is alone.
    async fn write(&self, Batch { rows, mut tally }: Batch, waiting: &mut Vec<Row>) -> Result<Tally, Failure> {
        let mut parts = vec![rows];
        while let Some(mut rows) = parts.pop() {
            if rows.is_empty() {
                continue;
            }
            let error = match self.send(&rows).await {
                Ok(reply) => {
                    for (at, mut row) in rows.into_iter().enumerate() {
                        let status = reply["statuses"][at].as_str().unwrap_or("written");
                        tally.warnings.extend((status == "changed").then(|| (row.line, "references".into(), CHANGED)));
                        match row.whole.take().filter(|_| status == "written") {
                            Some(record) => waiting.push(Row { record, version: reply["versions"][at].clone(), ..row }),
                            None => tally.count(status),
                        }
                    }
                    continue;
                }
                Err(client::Error::Answered(error)) if concerns_rows(&error, rows.len()) => error,
                Err(error) => return Err(error.into()),
            };
            let (sent, exists) = (rows.len(), &*error.reason == "already_exists");
            if let [row] = &rows[..] {
                // tidy: text because this only leaves out a position that the line number replaces
                let why = error.detail.trim_start_matches("writes[0].");
                match exists {
                    true => tally.existing += 1,
                    false if row.version.is_null() => tally.fail(row.line, self.uploads.explain(why, &row.record)),
                    false => tally.fail(row.line, format!("the record's references could not be set: {why}")),
                }
                continue;
            }
            if exists {
                self.drop_existing(&mut rows).await?;
                tally.existing += (sent - rows.len()) as u64;
            }
            if rows.len() == sent {
                parts.push(rows.split_off(sent / 2));
            }
            parts.push(rows);
        }
        Ok(tally)
    }

    /// Removes the rows whose ids already exist in the table. When an import is resumed, each such row would otherwise
    /// cause a refused batch.
    async fn drop_existing(&self, rows: &mut Vec<Row>) -> Result<(), Failure> {
        let ids = rows.iter().map(|row| row.id.as_str()).collect();
        let taken = stored::find(self.client, self.table, ids, &["id"]).await?;
        rows.retain(|row| !taken.contains_key(&row.id));
        Ok(())
    }
}
