//! Reads one group's part of a system table. These are pure functions of the group's rows.

use super::{ChannelInfo, JobInfo, TimerInfo};
use crate::rows::of_installations;
use crate::shard::pending_channels;
use sdk::runtime::keys::{self, RowKey};
use sdk::runtime::{Gathered, JOBS, JobSummary, Order, PageRequest, Part, Rows, TIMERS, Timer};
use sdk::{Error, JobState};
use serde::{Deserialize, Serialize};
use wire::error::reasons;
use wire::ids::GroupId;

/// The most keys that one scan examines before it returns a cursor. The limit keeps a scan from delaying other calls
/// that need its thread.
const KEYS_MAX: usize = if cfg!(test) { 4 } else { 1024 };
const ERROR_CHARS_MAX: usize = 300;

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) enum Table {
    Jobs,
    Timers,
    Outbox,
}

/// The query that each group receives. An empty filter matches everything.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Select {
    pub table: Table,
    pub service: String,
    pub account: String,
    pub state: String,
    pub limit: usize,
    pub cursor: String,
}

impl Select {
    pub(super) fn wanted(&self) -> PageRequest {
        PageRequest { limit: self.limit, skip: 0, cursor: self.cursor.clone() }
    }

    /// Returns the first items of the table after the cursor. `services` are the services that the filter selects.
    pub(super) fn scan(&self, rows: &dyn Rows, group: GroupId, services: &[&str]) -> Result<Part, Error> {
        let from = self.wanted().after()?.map(|place| key_after(&place)).unwrap_or_default();
        let mut scan = Scan { select: self, rows, group, from, limit: self.wanted().of_each(), part: Part::default() };
        match self.table {
            Table::Jobs => scan.jobs()?,
            Table::Timers => services.iter().try_for_each(|service| scan.timers(service))?,
            Table::Outbox => services.iter().try_for_each(|service| scan.channels(service))?,
        }
        scan.part.lines.sort_by(|a, b| a.place.cmp(&b.place));
        scan.part.lines.truncate(scan.limit);
        Ok(scan.part)
    }
}

struct Scan<'a> {
    select: &'a Select,
    rows: &'a dyn Rows,
    group: GroupId,
    /// The first position that may be on the page.
    from: Vec<u8>,
    limit: usize,
    part: Part,
}

impl Scan<'_> {
    /// Jobs are stored among the other rows of their account and service, so this skips from one range of jobs to the
    /// next.
    fn jobs(&mut self) -> Result<(), Error> {
        let all = keys::rows_within(Some(self.select.account.as_str()).filter(|account| !account.is_empty()));
        let mut at = self.from.clone().max(all.clone());
        let end = keys::successor(&if self.select.account.is_empty() { all } else { of_installations(all) });
        let mut last = vec![];
        for _ in 0..KEYS_MAX {
            if at >= end || self.part.lines.len() >= self.limit {
                return Ok(());
            }
            let Some((key, value)) = self.rows.scan(&at, &end, Order::Ascending, 1)?.pop() else { return Ok(()) };
            let (account, service, prefix) = keys::parse_service(&key).ok_or_else(corrupt_key)?;
            let jobs = RowKey::table(&account, &service, JOBS);
            let is_selected = includes(&self.select.account, &account) && matches(&self.select.service, &service);
            at = if !is_selected || key[..] >= jobs.end()[..] {
                keys::successor(prefix)
            } else if key.starts_with(jobs.as_bytes()) {
                self.job(service, &key, JobSummary::decode(value)?)?;
                key_after(&key)
            } else {
                jobs.as_bytes().to_vec()
            };
            last = key.to_vec();
        }
        self.stop_at(last);
        Ok(())
    }

    fn job(&mut self, service: String, key: &[u8], job: JobSummary) -> Result<(), Error> {
        let (account, entity, name) = keys::parse_row(&service, JOBS, key).ok_or_else(corrupt_key)?;
        let (state, error) = match job.state {
            JobState::Waiting => ("waiting", job.last_error),
            JobState::Running => ("running", job.last_error),
            JobState::Failed(why) => ("failed", why),
            JobState::Unknown(why) => ("unknown", why),
        };
        if !matches(&self.select.state, state) {
            return Ok(());
        }
        let info = JobInfo {
            group: self.group.0,
            service,
            account,
            entity,
            name: String::from_utf8_lossy(&name).into(),
            endpoint: job.endpoint,
            state: state.into(),
            attempts: job.attempts,
            error: error.chars().take(ERROR_CHARS_MAX).collect(),
        };
        self.push(key.to_vec(), &info)
    }

    /// A timer's position is its index key without the service prefix: its due time, and then its row's key.
    fn timers(&mut self, service: &str) -> Result<(), Error> {
        let (prefix, end) = keys::timers_until(service, i64::MAX);
        let start = [&prefix[..], &self.from].concat();
        if start >= end {
            return Ok(());
        }
        let keys_max = if self.select.account.is_empty() { self.limit.min(KEYS_MAX) } else { KEYS_MAX };
        let found = self.rows.scan(&start, &end, Order::Ascending, keys_max)?;
        for (index, _) in &found {
            let (due_ns, row) = keys::parse_timer(service, index).ok_or_else(corrupt_key)?;
            let (account, entity, name) = keys::parse_row(service, TIMERS, row).ok_or_else(corrupt_key)?;
            if !includes(&self.select.account, &account) {
                continue;
            }
            // An index row may outlive its timer, or belong to a timer that has since been replaced.
            let timer = Timer::find(service, index, self.rows.get(row)?, due_ns)?;
            let Some(timer) = timer.filter(|timer| timer.due.0 == due_ns) else { continue };
            let info = TimerInfo {
                group: self.group.0,
                service: service.into(),
                account,
                entity,
                name: String::from_utf8_lossy(&name).into(),
                endpoint: timer.timer.endpoint,
                due: timer.due,
            };
            self.push(index[prefix.len()..].to_vec(), &info)?;
        }
        if let Some((last, _)) = found.last().filter(|_| found.len() == keys_max) {
            self.stop_at(last[prefix.len()..].to_vec());
        }
        Ok(())
    }

    fn channels(&mut self, service: &str) -> Result<(), Error> {
        for (to, waiting, oldest) in pending_channels(self.rows, service)? {
            let (group, to_group) = (self.group.0, to.group.0);
            let place = format!("{service} {group:05} {} {to_group:05}", to.service).into_bytes();
            if place >= self.from {
                self.push(
                    place,
                    &ChannelInfo { group, from: service.into(), to: to.service, to_group, waiting, oldest },
                )?;
            }
        }
        Ok(())
    }

    fn push(&mut self, place: Vec<u8>, item: &impl Serialize) -> Result<(), Error> {
        self.part.lines.push(Gathered { place, item: wire::Bytes(wire::endpoint::encode(item)?) });
        Ok(())
    }

    /// Records that there may be items after `place` which this scan has not seen.
    fn stop_at(&mut self, place: Vec<u8>) {
        self.part.looked_to = self.part.looked_to.take().into_iter().chain([place]).min();
    }
}

fn key_after(place: &[u8]) -> Vec<u8> {
    [place, &[0]].concat()
}

/// Like `matches`, but an account includes its installations.
fn includes(filter: &str, account: &str) -> bool {
    matches(filter, account) || filter == wire::installation::host(account)
}

fn matches(filter: &str, value: &str) -> bool {
    filter.is_empty() || filter == value
}

fn corrupt_key() -> Error {
    reasons::STORAGE.refuse("a row has a malformed key")
}
