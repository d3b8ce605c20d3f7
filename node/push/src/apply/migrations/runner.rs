//! Runs the migrations of one push. A conversion stays open until the code has been switched, because it must hold back
//! the writes of the old code. A fill follows them instead until the switch begins.

use super::conversion::Conversion;
use super::heartbeat::Heartbeat;
use super::{progress, script};
use crate::api::calls::Writer;
use crate::api::db::{self, ConvertStep};
use crate::api::endpoint::Both;
use crate::apply::store;
use crate::error::{Error, Result};
use crate::fetch::{self, conversions};
use crate::model::migration::{ConversionState, Migration, MigrationCode, WRITTEN_SINCE, cancel_command, database_of};
use crate::model::notes::AddedField;
use crate::report::Report;
use std::collections::BTreeSet;
use std::time::Duration;

/// How long tables stay held after the switch. Nodes let old invocations send writes for two seconds, and the third is
/// for those writes to arrive.
const GRACE: Duration = Duration::from_secs(3);

pub struct Runner<'a> {
    api: &'a Writer,
    report: &'a Report<'a>,
    open: Vec<Conversion>,
    heartbeats: Vec<Heartbeat>,
    /// Whether a script or a fill has begun while a table was held. It relies on the new form of that table's values.
    is_hold_relied_on: bool,
}

impl<'a> Runner<'a> {
    pub fn new(api: &'a Writer, report: &'a Report<'a>) -> Runner<'a> {
        Runner { api, report, open: vec![], heartbeats: vec![], is_hold_relied_on: false }
    }

    pub fn run(&mut self, mut migration: Migration) -> Result<()> {
        let api = self.api;
        self.is_hold_relied_on |=
            !migration.progress.is_in_place && self.open.iter().any(|open| open.converter.holds());
        let converter = match migration.code.clone() {
            MigrationCode::Conversion(converter) => converter,
            MigrationCode::Script(code) => {
                self.catch_up()?;
                let databases = self.open.iter().map(|open| database_of(&open.converter.table).into()).collect();
                let _activity = self.report.reporter.activity("migrating");
                return script::run(api, &mut migration, &code, &databases);
            }
        };
        let Some(status) = conversions::status(api, migration.progress.address())? else {
            // A new account lacks the tables that the project has given up since.
            let Both(database, _) = api.read(db::DESCRIBE_DATABASE, database_of(&converter.table).into())?;
            if database.has_records() {
                return Err(Error::Run(format!("there is no table {}", converter.table)));
            }
            return progress::mark_done(api, &mut migration);
        };
        if !migration.is_repeated {
            migration.progress.has_begun &= status.state != ConversionState::NotBegun;
            progress::save(api, &mut migration)?;
        }
        if converter.holds() {
            self.heartbeats.extend(Heartbeat::start(api, migration.progress.address()));
        }
        let needs_restored_table =
            migration.is_repeated && converter.holds() && status.state != ConversionState::Running;
        let table = converter.table.clone();
        let earlier = self.open.len();
        self.open.push(Conversion { migration, converter, is_new: status.state == ConversionState::NotBegun });
        self.open[earlier].step(api, ConvertStep::Begin)?;
        let migration = &mut self.open[earlier].migration;
        if migration.notes_beginning {
            migration.progress.has_begun = true;
            progress::save(api, migration)?;
        }
        // The live code may have written the new form between the plan and the hold.
        if needs_restored_table && fetch::tables::state(api, database_of(&table))?.unwritten_since(&table).is_none() {
            self.open.remove(earlier).step(api, ConvertStep::Cancel)?;
            return Err(Error::Run(format!("it does not run again, because {WRITTEN_SINCE}")));
        }
        // Every record that the new conversion scans must have been through the earlier ones.
        self.open[..earlier].iter().try_for_each(|open| named(open, open.catch_up(api, self.report)))?;
        self.open[earlier].catch_up(api, self.report)
    }

    /// Converts the records that have been written since the conversions ran.
    pub fn catch_up(&self) -> Result<()> {
        self.open.iter().try_for_each(|open| named(open, open.catch_up(self.api, self.report)))
    }

    /// Closes the filled tables to other writes, and converts the last of those. New code then never meets a record that
    /// lacks a filled field.
    pub fn hold(&mut self) -> Result<()> {
        self.catch_up()?;
        for open in self.open.iter().filter(|open| !open.converter.holds()) {
            open.step(self.api, ConvertStep::Hold)?;
            self.heartbeats.extend(Heartbeat::start(self.api, open.migration.progress.address()));
        }
        self.catch_up()
    }

    /// Waits until the old code can no longer write. The new code must be live.
    pub fn settle(&self) -> Result<()> {
        if !self.open.is_empty() && !self.api.is_simulation() {
            self.open.iter().try_for_each(|open| open.step(self.api, ConvertStep::Switch).map(drop))?;
            // tidy: sleep because the old code gets this long to end.
            std::thread::sleep(GRACE);
        }
        Ok(())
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
            converter.fills.iter().try_for_each(|field| store::note(self.api, &added(field)))?;
        }
        self.open.drain(..).try_for_each(|mut open| progress::mark_done(self.api, &mut open.migration))
    }

    fn end(&self, open: &Conversion) -> Result<()> {
        match open.step(self.api, ConvertStep::Finish)?.state {
            ConversionState::Finished => Ok(()),
            _ => named(open, Err(Error::Run("an earlier migration of its table has not finished".into()))),
        }
    }

    /// Opens the held tables after a failure, if the old release can go on. Otherwise it returns advice.
    pub fn abandon(&self, has_switched: bool) -> Option<String> {
        let read = |open: &Conversion| open.read(self.api, None);
        let is_untouched = |open: &Conversion| read(open).is_ok_and(|page| !page.status.changed);
        let mut holding: Vec<_> = self.open.iter().filter(|open| open.converter.holds()).collect();
        // An earlier push may have switched the code, whose writes a new scan would then convert.
        if !has_switched && !self.is_hold_relied_on && holding.iter().all(|open| open.is_new && is_untouched(open)) {
            holding.retain(|open| open.step(self.api, ConvertStep::Cancel).is_err());
        }
        let is_held = |open: &&Conversion| !read(open).is_ok_and(|page| page.held == Some(false));
        // The return to the old release opens the filled tables. Without one, they stay held too.
        if has_switched || holding.iter().any(is_held) {
            holding = self.open.iter().collect();
        }
        holding.retain(is_held);
        let tables: BTreeSet<_> = holding.iter().map(|open| &open.converter.table).collect();
        (!tables.is_empty()).then(|| Vec::from_iter(tables.into_iter().map(|table| advice(self.api, table))).join("\n"))
    }
}

fn named(open: &Conversion, result: Result<()>) -> Result<()> {
    result.map_err(|why| Error::Run(format!("{}: {}", open.migration.path, why.detail())))
}

/// Says how to go on with a table that is held.
fn advice(api: &Writer, table: &str) -> String {
    format!(
        "{table} takes no writes, because a migration has begun to change its values. To finish, correct the \
         cause and push again: no record is converted twice. To open the table as it is, run `{}`",
        cancel_command(&api.service("db"), table)
    )
}
