//! Takes the records of a table through a migration's function. The database stores the progress with the records.

use super::Migration;
use super::converter::{Converter, take_list};
use crate::failure::Failure;
use crate::output;
use crate::project::Result;
use crate::project::api::{Api, items};
use serde_json::{Value, json};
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
struct Meter {
    shown: Instant,
    /// How many records the database has taken.
    taken: usize,
}

impl Conversion {
    /// Takes a step other than `store`, and returns the status.
    pub fn step(&self, api: &Api, step: &str) -> Result<Value> {
        let mut request = self.migration.progress.address();
        (request["step"], request["fills"]) = (step.into(), json!(self.converter.fills));
        Ok(api.call("db.Convert", request)?["status"].take())
    }

    /// Converts every record that was written before this call.
    pub fn catch_up(&self, api: &Api) -> Result<()> {
        let (mut meter, mut stalls) = (Meter { shown: Instant::now(), taken: 0 }, 0);
        while stalls < STALLS_MAX {
            let (page, taken) = (self.read(api, &json!(0))?, meter.taken);
            match page["status"]["state"].as_str() {
                Some("running") => {}
                Some("finished") => return Ok(()),
                _ => return Err(Failure::Run("it was cancelled, or its table was replaced".into())),
            }
            let is_scanned = page["status"]["scanned"] == true;
            if self.sweep(api, page, &mut meter)? && is_scanned {
                return Ok(());
            }
            stalls = if meter.taken > taken { 0 } else { stalls + 1 };
            if stalls > 1 {
                // tidy: sleep because no endpoint waits for the end of all deletions.
                std::thread::sleep(STALL_PAUSE);
            }
        }
        Err(Failure::Run("it waits for a deletion or for another migration of its table to end".into()))
    }

    fn read(&self, api: &Api, after: &Value) -> Result<Value> {
        let mut request = self.migration.progress.address();
        request["after"] = after.clone();
        api.call("db.ReadConversion", request)
    }

    /// Converts `first` and the pages after it, and returns whether the database took them all. The function works on
    /// one page while the previous one is stored and the next one is read.
    fn sweep(&self, api: &Api, first: Value, meter: &mut Meter) -> Result<bool> {
        let (converter, mut next, mut results) = (&self.converter, Some(first), vec![]);
        while let Some(page) = next.take() {
            let last = items(&page["positions"]).last().filter(|_| page["more"] == true).cloned();
            let (is_stored, converted) = std::thread::scope(|scope| -> Result<_> {
                let converting = scope.spawn(move || results_of(converter, page));
                let is_stored = results.is_empty() || self.store(api, &results, meter)?;
                next = last.map(|last| self.read(api, &last)).transpose()?;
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
    fn store(&self, api: &Api, mut results: &[(Value, usize)], meter: &mut Meter) -> Result<bool> {
        let mut limit = results.len();
        loop {
            let (mut request, mut bytes) = (self.migration.progress.address(), 0);
            let fitting = results.iter().take(limit).take_while(|(_, size)| {
                bytes += size;
                bytes - size < REQUEST_BYTES
            });
            request["records"] = fitting.map(|(result, _)| result.clone()).collect();
            let reply = api.call("db.Convert", request)?;
            let (taken, status) = (reply["taken"].as_u64().unwrap_or(0) as usize, &reply["status"]);
            meter.taken += taken;
            if meter.shown.elapsed() >= REPORT_EVERY && status["scanned"] == false && !api.is_simulation() {
                output::remark(&format!(
                    "{}: {} of {} records",
                    self.migration.path, status["passed"], status["total"]
                ));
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
fn earlier_results(converter: &Converter, records: &mut [Value]) -> BTreeMap<usize, Value> {
    let existing = records.iter_mut().map(Value::take).enumerate().filter(|(_, record)| record["id"].is_string());
    let (places, mut records): (Vec<_>, Vec<_>) = existing.unzip();
    if let Ok(results) = converter.convert(&mut records) {
        return places.into_iter().zip(results).collect();
    }
    places
        .into_iter()
        .zip(records)
        .filter_map(|(at, record)| Some((at, converter.convert(&mut [record]).ok()?.pop()?)))
        .collect()
}

fn results_of(converter: &Converter, mut page: Value) -> Result<Vec<(Value, usize)>> {
    let results = converter.convert(&mut take_list(&mut page["records"]))?;
    let earlier = earlier_results(converter, &mut take_list(&mut page["earlier"]));
    let complete = |(at, mut result): (usize, Value)| {
        (result["position"], result["version"]) = (page["positions"][at].take(), page["versions"][at].take());
        if let Some(earlier) = earlier.get(&at) {
            let is_same = |name: &&String| earlier["set"][*name] == result["set"][*name];
            result["keep"] = json!(Vec::from_iter(converter.fills.iter().filter(is_same)));
        }
        let size = result.to_string().len();
        (result, size)
    };
    Ok(results.into_iter().enumerate().map(complete).collect())
}
