//! Runs the migrations of one push. A conversion stays open until the code has been switched, because it must hold back
//! or follow the writes of the old code.

use super::Migration;
use super::conversion::Conversion;
use super::databases::{Database, database_of};
use super::heartbeat::Heartbeat;
use super::restored::WRITTEN_SINCE;
use crate::failure::Failure;
use crate::project::Result;
use crate::project::added_fields::AddedField;
use crate::project::api::{Api, detail, items};
use serde_json::json;
use std::collections::BTreeSet;
use std::time::Duration;

/// How long conversions stay open after the switch. Nodes let old invocations write for two seconds, and the third is
/// for those writes to arrive.
const GRACE: Duration = Duration::from_secs(3);

pub struct Runner<'a> {
    api: &'a Api,
    open: Vec<Conversion>,
    heartbeats: Vec<Heartbeat>,
    /// Whether a script or a fill has begun while a table was held. It relies on the new form of that table's values.
    is_hold_relied_on: bool,
}

impl<'a> Runner<'a> {
    pub fn new(api: &'a Api) -> Runner<'a> {
        Runner { api, open: vec![], heartbeats: vec![], is_hold_relied_on: false }
    }

    pub fn run(&mut self, mut migration: Migration) -> Result<()> {
        let api = self.api;
        self.is_hold_relied_on |=
            !migration.progress.is_in_place && self.open.iter().any(|open| open.converter.holds());
        let Some(converter) = migration.converter.take() else {
            self.catch_up()?;
            let databases = self.open.iter().map(|open| database_of(&open.converter.table)).collect();
            return migration.run_script(api, &databases);
        };
        let Some(page) = api.find("db.ReadConversion", migration.progress.address())? else {
            // A new account lacks the tables that the project has given up since.
            let database = api.call("db.DescribeDatabase", json!({ "database": database_of(&converter.table) }))?;
            if items(&database["states"]).any(|table| table["count"] != "0") {
                return Err(Failure::Run(format!("there is no table {}", converter.table)));
            }
            return migration.mark_done(api);
        };
        if !migration.is_repeated {
            migration.save(api)?;
        }
        if converter.holds() {
            self.heartbeats.extend(Heartbeat::start(api, migration.progress.address()));
        }
        let needs_restored_table = migration.is_repeated && converter.holds() && page["status"]["state"] != "running";
        let table = converter.table.clone();
        let earlier = self.open.len();
        self.open.push(Conversion { migration, converter, is_new: page["status"]["state"] == "" });
        self.open[earlier].step(api, "begin")?;
        // The live code may have written the new form between the plan and the hold.
        if needs_restored_table && Database::read(api, database_of(&table))?.unwritten_since(&table).is_none() {
            self.open.remove(earlier).step(api, "cancel")?;
            return Err(Failure::Run(format!("it does not run again, because {WRITTEN_SINCE}")));
        }
        // Every record that the new conversion scans must have been through the earlier ones.
        self.open[..earlier].iter().try_for_each(|open| named(open, open.catch_up(api)))?;
        self.open[earlier].catch_up(api)
    }

    /// Converts the records that have been written since the conversions ran.
    pub fn catch_up(&self) -> Result<()> {
        self.open.iter().try_for_each(|open| named(open, open.catch_up(self.api)))
    }

    /// Waits for the last writes of the old code, and converts them. The new code must be live.
    pub fn settle(&self) -> Result<()> {
        if !self.open.is_empty() && !self.api.is_simulation() {
            self.open.iter().try_for_each(|open| open.step(self.api, "switch").map(drop))?;
            self.catch_up()?;
            // tidy: sleep because the old code gets this long to end.
            std::thread::sleep(GRACE);
        }
        self.open.iter().filter(|open| !open.converter.holds()).try_for_each(|open| self.end(open))
    }

    /// Opens the held tables, and records that the conversions have run.
    pub fn finish(&mut self) -> Result<()> {
        self.open.iter().try_for_each(|open| self.end(open))?;
        self.heartbeats.clear();
        for Conversion { converter, .. } in &self.open {
            let added = |field: &String| AddedField {
                table: converter.table.clone(),
                field: field.clone(),
                aliases: vec![],
                is_in_events: false,
            };
            converter.fills.iter().try_for_each(|field| added(field).save(self.api))?;
        }
        self.open.drain(..).try_for_each(|mut open| open.migration.mark_done(self.api))
    }

    fn end(&self, open: &Conversion) -> Result<()> {
        // The first attempt stops the queue from growing.
        for _ in 0..2 {
            if open.step(self.api, "finish")?["state"] == "finished" {
                return Ok(());
            }
            named(open, open.catch_up(self.api))?;
        }
        named(open, Err(Failure::Run("an earlier migration of its table has not finished".into())))
    }

    /// Opens the held tables after a failure, if the old release can go on. Otherwise it returns advice.
    pub fn abandon(&self, has_switched: bool) -> Option<String> {
        let read = |open: &Conversion| self.api.call("db.ReadConversion", open.migration.progress.address());
        let is_untouched = |open: &Conversion| read(open).is_ok_and(|page| page["status"]["changed"] == false);
        let mut holding: Vec<_> = self.open.iter().filter(|open| open.converter.holds()).collect();
        // An earlier push may have switched the code, whose writes a new scan would then convert.
        if !has_switched && !self.is_hold_relied_on && holding.iter().all(|open| open.is_new && is_untouched(open)) {
            holding.retain(|open| open.step(self.api, "cancel").is_err());
        }
        holding.retain(|open| !read(open).is_ok_and(|page| page["held"] == false));
        let tables: BTreeSet<_> = holding.iter().map(|open| &open.converter.table).collect();
        (!tables.is_empty())
            .then(|| Vec::from_iter(tables.into_iter().map(|table| super::advice(self.api, table))).join("\n"))
    }
}

fn named(open: &Conversion, result: Result<()>) -> Result<()> {
    result.map_err(|why| Failure::Run(format!("{}: {}", open.migration.path, detail(&why))))
}
