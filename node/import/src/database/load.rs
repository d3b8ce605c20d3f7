//! Writes what a [plan](super::plan) holds into the account. Every step can be repeated.

use super::plan::Plan;
use super::spool::fits;
use super::target::Target;
use crate::batches::{BATCH_ROWS_MAX, Tally, concerns_rows, is_zero};
use crate::record_files::upload::{RECORDS_AT_ONCE, Uploads};
use client::Client;
use futures::{StreamExt, TryStreamExt, stream};
use indicatif::ProgressBar;
use node_command::failure::Failure;
use node_command::output;
use node_command::output::text;
use serde::Serialize;
use serde_json::{Value, json};
use std::collections::BTreeMap;

#[derive(Default, Serialize)]
pub struct Outcome {
    /// The sum of the tables.
    #[serde(flatten)]
    pub records: Tally,
    pub tables: BTreeMap<String, Tally>,
    pub users: Tally,
    #[serde(skip_serializing_if = "is_zero")]
    pub missing_files: u64,
}

pub struct Loader<'a> {
    pub client: &'a Client,
    pub database: &'a str,
    pub plan: &'a Plan,
    pub op: &'static str,
    pub restores_deleted: bool,
    pub uploads: Uploads<'a>,
    pub bar: ProgressBar,
}

impl Loader<'_> {
    /// Fails if another user of the account has the id, the address or the username of one of the file's users.
    pub async fn check_users(&self) -> Result<(), Failure> {
        for user in &self.plan.users {
            for field in ["id", "email", "username"].into_iter().filter(|field| user[field] != "") {
                let found = match self.client.call_json("user", "Read", &json!({ field: user[field] })).await {
                    Err(client::Error::Answered(error)) if error.code == 404 => continue,
                    found => found?["account"].take(),
                };
                let address = |user: &Value| text(user, "email").to_lowercase();
                if found["id"] != user["id"] || address(&found) != address(user) {
                    return Err(Failure::Usage(format!(
                        "the account has another user with the {field} {}. Delete or change one of the two. Nothing \
                         was written",
                        user[field]
                    )));
                }
            }
        }
        Ok(())
    }

    pub async fn run(&self, outcome: &mut Outcome) -> Result<(), Failure> {
        self.create_tables().await?;
        self.create_users(&mut outcome.users).await?;
        let mut groups = &self.plan.order.groups[..];
        while !groups.is_empty() {
            let (mut rows, mut bytes) = (0, 0);
            let fitting = groups.iter().take_while(|group| {
                rows += group.len();
                bytes += self.plan.spool.bytes(group);
                fits(rows, bytes)
            });
            let (batch, rest) = groups.split_at(fitting.count());
            self.write(batch, outcome).await?;
            groups = rest;
        }
        self.declare_deferred().await
    }

    /// The database is read again, so that a push during the check of the file is not undone.
    async fn create_tables(&self) -> Result<(), Failure> {
        let target = Target::fetch(self.client, self.database).await?;
        let mut tables = target.tables();
        for table in &self.plan.catalog.tables {
            tables.entry(&table.name).or_insert_with(|| self.plan.definitions[&table.name].clone());
        }
        for (table, field) in self.plan.order.deferred.iter().filter(|(table, _)| !target.has_records(table)) {
            if let Some(Value::Object(references)) = tables[table].get_mut("references") {
                references.shift_remove(field);
            }
        }
        target.set_tables(self.client, &tables).await
    }

    async fn declare_deferred(&self) -> Result<(), Failure> {
        let target = Target::fetch(self.client, self.database).await?;
        let mut tables = target.tables();
        for (table, field) in &self.plan.order.deferred {
            if let Some(live) = tables.get_mut(table).filter(|live| live["references"][field].is_null()) {
                live["references"][field] = self.plan.definitions[table]["references"][field].clone();
            }
        }
        target.set_tables(self.client, &tables).await
    }

    async fn create_users(&self, tally: &mut Tally) -> Result<(), Failure> {
        for users in self.plan.users.chunks(BATCH_ROWS_MAX) {
            let request = json!({ "users": users, "skip_deleted": !self.restores_deleted });
            let reply = self.client.call_json("user", "Import", &request).await?;
            for result in reply["results"].as_array().into_iter().flatten() {
                tally.count(&text(result, "status"));
                if result["status"] == "failed" {
                    self.report("users", result, &text(result, "detail"));
                }
            }
        }
        match tally.failed {
            0 => Ok(()),
            _ => Err(Failure::Run("no record was written, because some of their users could not be imported".into())),
        }
    }

    /// A checked row can still conflict with a stored record. A refused batch is halved until that row's group is alone.
    async fn write(&self, groups: &[Vec<usize>], outcome: &mut Outcome) -> Result<(), Failure> {
        let prepared = stream::iter(groups).map(|group| self.prepare(group)).buffered(RECORDS_AT_ONCE);
        let mut ready = vec![];
        for (writes, problem) in prepared.try_collect::<Vec<_>>().await? {
            let Some(why) = problem else {
                ready.push(writes);
                continue;
            };
            writes.iter().for_each(|write| self.report(&text(write, "table"), write, &why));
            self.count(&Vec::from_iter(&writes), &Value::Null, outcome);
        }
        let mut parts = Vec::from_iter((!ready.is_empty()).then_some(&ready[..]));
        while let Some(groups) = parts.pop() {
            let writes = Vec::from_iter(groups.iter().flatten());
            let request =
                json!({ "database": self.database, "writes": writes, "restore_deleted": self.restores_deleted });
            let reply = match self.client.call_json("db", "Import", &request).await {
                Err(client::Error::Answered(error)) if concerns_rows(&error, writes.len()) => {
                    if groups.len() > 1 {
                        let (first, second) = groups.split_at(groups.len() / 2);
                        parts.extend([second, first]);
                        continue;
                    }
                    writes.iter().for_each(|write| self.report(&text(write, "table"), write, &error.detail));
                    Value::Null
                }
                reply => reply?,
            };
            self.count(&writes, &reply["statuses"], outcome);
        }
        Ok(())
    }

    /// Stores the files of a group of rows. Returns its writes, and why they cannot be made if a file was refused.
    async fn prepare(&self, group: &[usize]) -> Result<(Vec<Value>, Option<String>), Failure> {
        let (mut writes, mut problem) = (vec![], None);
        for row in group {
            let (table, mut record) = self.plan.spool.read(*row).map_err(Failure::Run)?;
            let (table, id) = (&self.plan.catalog.tables[table], text(&record, "id"));
            let fields = Vec::from_iter(table.columns.iter().filter(|it| it.files.is_some()).map(|it| it.name.clone()));
            if let Some(record) = record.as_object_mut().filter(|_| problem.is_none()) {
                let name = format!("{}/{}", self.database, table.name);
                problem = self.uploads.attach((&name, &id), record, &fields).await?.err();
            }
            writes.push(json!({ "op": self.op, "table": table.name, "id": id, "record": record }));
        }
        Ok((writes, problem))
    }

    /// A write without a status has failed.
    fn count(&self, writes: &[&Value], statuses: &Value, outcome: &mut Outcome) {
        for (at, write) in writes.iter().enumerate() {
            let status = statuses[at].as_str().unwrap_or("failed");
            outcome.records.count(status);
            outcome.tables.entry(text(write, "table")).or_default().count(status);
        }
        self.bar.inc(writes.len() as u64);
    }

    fn report(&self, table: &str, row: &Value, why: &str) {
        self.bar.suspend(|| output::remark(&output::one_line(&format!("{table}, id {}: {why}", text(row, "id")))));
    }
}
