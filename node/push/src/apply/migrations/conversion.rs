//! Takes the records of a table through a migration's function. The database stores the progress with the records.

use crate::api::calls::{Reader, Writer};
use crate::api::db::{self, ConversionPage, Convert, ConvertStep, ReadConversion, Taken};
use crate::document::to_json;
use crate::engine::LocalEngine;
use crate::error::{Error, Result};
use crate::model::migration::{ConversionState, ConversionStatus, Converted, Converter, Migration};
use crate::report::Report;
use serde_json::Value;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

/// A request takes results until they have this size. One result has at most 1 MiB, and a request 2 MiB.
const REQUEST_BYTES: usize = 512 << 10;
const REPORT_EVERY: Duration = Duration::from_secs(3);
/// The pause before records that the database did not take are read again, and how often that may happen in a row.
const STALL_PAUSE: Duration = Duration::from_millis(100);
const STALLS_MAX: u32 = 600;

pub struct Conversion {
    pub migration: Migration,
    pub converter: Converter,
    /// Whether no earlier push had begun it.
    pub is_new: bool,
}

/// Prints how far the scan of a table has come.
struct Meter<'a> {
    report: &'a Report<'a>,
    shown: Instant,
    /// How many records the database has taken.
    taken: usize,
}

impl Conversion {
    /// Takes a step other than `store`, and returns the status.
    pub fn step(&self, api: &Writer, step: ConvertStep) -> Result<ConversionStatus> {
        let request =
            Convert { fills: self.converter.fills.clone(), ..Convert::step(self.migration.progress.address(), step) };
        Ok(api.write(db::CONVERT, request)?.status)
    }

    /// Converts every record that was written before this call.
    pub fn catch_up(&self, api: &Writer, report: &Report) -> Result<()> {
        let (mut meter, mut stalls) = (Meter { report, shown: Instant::now(), taken: 0 }, 0);
        while stalls < STALLS_MAX {
            let (page, taken) = (self.read(api, None)?, meter.taken);
            match page.status.state {
                ConversionState::Running => {}
                ConversionState::Finished => return Ok(()),
                _ => return Err(Error::Run("it was cancelled, or its table was replaced".into())),
            }
            let is_scanned = page.status.scanned;
            if self.sweep(api, page, &mut meter)? && is_scanned {
                return Ok(());
            }
            stalls = if meter.taken > taken { 0 } else { stalls + 1 };
            if stalls > 1 {
                // tidy: sleep because no endpoint waits for the end of all deletions.
                std::thread::sleep(STALL_PAUSE);
            }
        }
        Err(Error::Run("it waits for a deletion or for another migration of its table to end".into()))
    }

    pub fn read(&self, api: &Reader, after: Option<String>) -> Result<ConversionPage> {
        api.read(db::READ_CONVERSION, ReadConversion { address: self.migration.progress.address(), after })
    }

    /// Converts `first` and the pages after it, and returns whether the database took them all. The function works on
    /// one page while the previous one is stored and the next one is read.
    fn sweep(&self, api: &Writer, first: ConversionPage, meter: &mut Meter) -> Result<bool> {
        let (converter, mut next, mut results) = (&self.converter, Some(first), vec![]);
        while let Some(page) = next.take() {
            let last = page.positions.last().filter(|_| page.more).cloned();
            let (is_stored, converted) = std::thread::scope(|scope| -> Result<_> {
                let converting = scope.spawn(move || results_of(&api.engine, converter, page));
                let is_stored = results.is_empty() || self.store(api, &results, meter)?;
                next = last.map(|last| self.read(api, Some(last))).transpose()?;
                Ok((is_stored, converting.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))))
            })?;
            if !is_stored {
                return Ok(false);
            }
            results = converted?;
        }
        self.store(api, &results, meter)
    }

    /// Returns whether the database took all results. Each comes with its size.
    fn store(&self, api: &Writer, mut results: &[(Converted, usize)], meter: &mut Meter) -> Result<bool> {
        let mut limit = results.len();
        loop {
            let mut bytes = 0;
            let fitting = results.iter().take(limit).take_while(|(_, size)| {
                bytes += size;
                bytes - size < REQUEST_BYTES
            });
            let records = fitting.map(|(result, _)| result.clone()).collect();
            let Taken { taken, status } =
                api.write(db::CONVERT, Convert::store(self.migration.progress.address(), records))?;
            meter.taken += taken;
            if meter.shown.elapsed() >= REPORT_EVERY && !status.scanned && !api.is_simulation() {
                meter.report.remark(&format!("{}: {} of {} records", self.migration.path, status.passed, status.total));
                meter.shown = Instant::now();
            }
            (results, limit) = (&results[taken..], taken + 1);
            if results.is_empty() || taken == 0 {
                return Ok(results.is_empty());
            }
        }
    }
}

/// Returns the results for the earlier forms of records, by their place in the page. The function may fail on a record
/// that the new code had written, which then has no result.
fn earlier_results(engine: &LocalEngine, converter: &Converter, records: &mut [Value]) -> BTreeMap<usize, Converted> {
    let existing = records.iter_mut().map(Value::take).enumerate().filter(|(_, record)| record["id"].is_string());
    let (places, mut records): (Vec<_>, Vec<_>) = existing.unzip();
    if let Ok(results) = engine.convert(converter, &mut records) {
        return places.into_iter().zip(results).collect();
    }
    places
        .into_iter()
        .zip(records)
        .filter_map(|(at, record)| Some((at, engine.convert(converter, &mut [record]).ok()?.pop()?)))
        .collect()
}

fn results_of(
    engine: &LocalEngine,
    converter: &Converter,
    mut page: ConversionPage,
) -> Result<Vec<(Converted, usize)>> {
    let results = engine.convert(converter, &mut page.records)?;
    let earlier = earlier_results(engine, converter, &mut page.earlier);
    let complete = |(at, mut result): (usize, Converted)| {
        result.position = page.positions.get(at).cloned();
        result.version = page.versions.get(at).cloned();
        if let Some(earlier) = earlier.get(&at) {
            let value = |of: &Converted, name: &str| of.set.get(name).cloned().unwrap_or_default();
            let is_same = |name: &&String| value(earlier, name) == value(&result, name);
            result.keep = Some(converter.fills.iter().filter(is_same).cloned().collect());
        }
        let size = to_json(&result).len();
        (result, size)
    };
    Ok(results.into_iter().enumerate().map(complete).collect())
}
