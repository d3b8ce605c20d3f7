//! Decides what the file holds. The time and the registry's answers are passed in.

use super::lines::{BYTES_MAX, Entry, LineFile};
use actors::requests::Clocks;
use actors::trace::Tracer;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The most that a rewritten file holds, so that there is room to append.
const REWRITTEN_BYTES_MAX: usize = BYTES_MAX / 2;
/// How many traces are copied at a time, while their account's calls cannot be recorded.
const BATCH: usize = 128;
/// The rate of appends that the busy accounts share. It limits the wear of the disk while very many requests fail.
const BYTES_PER_SECOND: f64 = 256.0 * 1024.0;
/// How long an expired trace may stay in the file, so that the file is not rewritten for each one.
const EXPIRED_FOR_MAX: Duration = Duration::from_secs(3600);
const RETRY_AFTER: Duration = Duration::from_secs(30);
/// How often the registry is asked about an account, unless there are so many that [`QUESTION_EVERY`] takes longer.
const ACCOUNT_EVERY: Duration = Duration::from_secs(5);
const QUESTION_EVERY: Duration = Duration::from_millis(50);
const QUESTIONS_MAX: usize = 64;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Pass {
    Regular,
    /// The node is stopping, so everything is saved at once.
    Last,
}

/// Asks whether an account or any of these installations of it has been erased.
pub(super) struct Question {
    pub account: Arc<str>,
    pub installations: BTreeSet<String>,
}

pub(super) struct Answer {
    pub account: Arc<str>,
    /// When the account was created or last erased, in the cluster's time, or `None` if it is deleted. A saved trace is
    /// restored only under the epoch that it was saved under, so no clock decides whose it is.
    pub epoch: Option<i64>,
    /// When it was last erased, on this node's clock.
    pub erased: Option<Instant>,
    pub erased_installations: BTreeSet<String>,
}

#[derive(Default)]
struct Account {
    asked: Option<Instant>,
    /// It is `None` until the registry has answered.
    epoch: Option<i64>,
    /// The entries from the last process that wait for that answer, by their trace ids.
    waiting: BTreeMap<u128, Entry>,
    is_in_file: bool,
    /// Until when its traces wait, because of what it has appended.
    paused_until: Option<Instant>,
}

pub(super) struct Saver {
    tracer: Arc<Tracer>,
    file: LineFile,
    accounts: BTreeMap<Arc<str>, Account>,
    /// Whether the file holds something that must go.
    must_purge: bool,
    /// Whether the file lacks traces that count as saved.
    is_incomplete: bool,
    /// When the first trace in the file expires.
    first_expiry: Option<Instant>,
    /// When the last write was tried, if it failed.
    failed: Option<Instant>,
}

impl Saver {
    pub fn load(tracer: Arc<Tracer>, mut file: LineFile, clocks: Clocks) -> Saver {
        let mut accounts = BTreeMap::<Arc<str>, Account>::new();
        let (mut expiries, mut has_expired) = (Vec::new(), false);
        let damaged = file.read(|entry| match entry.trace.expires(clocks) {
            Some(expiry) => {
                expiries.push(expiry);
                let account = accounts.entry(entry.account.as_str().into()).or_default();
                account.is_in_file = true;
                account.waiting.insert(entry.trace.id, entry);
            }
            None => has_expired = true,
        });
        let path = file.path();
        match &damaged {
            Ok(0) => {}
            Ok(lines) => tracing::warn!(path = %path.display(), lines, "skipped saved requests that are damaged"),
            Err(error) => tracing::warn!(path = %path.display(), %error, "cannot read the saved requests"),
        }
        Saver {
            tracer,
            file,
            accounts,
            must_purge: has_expired || !matches!(damaged, Ok(0)),
            is_incomplete: false,
            first_expiry: expiries.into_iter().min(),
            failed: None,
        }
    }

    /// Returns the questions that are due, beginning with the accounts that have waited longest.
    pub fn questions(&mut self, pass: Pass, now: Instant) -> Vec<Question> {
        self.follow_log();
        let log = &self.tracer.requests;
        let every = ACCOUNT_EVERY.max(QUESTION_EVERY * self.accounts.len() as u32);
        let is_due = |name: &str, account: &Account| match pass {
            Pass::Regular => account.epoch.is_none() || account.asked.is_none_or(|asked| asked + every <= now),
            Pass::Last => account.epoch.is_none() && log.has_unsaved(name),
        };
        let mut due: Vec<_> = self.accounts.iter_mut().filter(|(name, account)| is_due(name, account)).collect();
        due.sort_by_key(|(_, account)| account.asked);
        let mut questions = Vec::new();
        for (name, account) in due.into_iter().take(QUESTIONS_MAX) {
            account.asked = Some(now);
            let mut installations = log.installations(name);
            installations.extend(account.waiting.values().flat_map(|entry| entry.trace.installations()).cloned());
            questions.push(Question { account: name.clone(), installations });
        }
        questions
    }

    /// Adds the accounts that have entered the log, and removes those that have left it.
    fn follow_log(&mut self) {
        let in_log = BTreeSet::from_iter(self.tracer.requests.account_names());
        self.accounts.retain(|name, account| {
            let stays = in_log.contains(name) || !account.waiting.is_empty();
            // Nobody would notice the erasure of an account that is only in the file.
            self.must_purge |= account.is_in_file && !stays;
            stays
        });
        for name in in_log {
            self.accounts.entry(name).or_default();
        }
    }

    /// Drops what has been erased, and restores the rest of the account's waiting entries.
    pub fn learn(&mut self, answer: Answer, clocks: Clocks) {
        let (log, name) = (&self.tracer.requests, &*answer.account);
        let Some(account) = self.accounts.get_mut(name) else { return };
        let earlier = std::mem::replace(&mut account.epoch, answer.epoch);
        let mut has_erased = answer.epoch.is_none() || earlier.is_some() && earlier != answer.epoch;
        if answer.epoch.is_none() {
            log.forget_account(name);
        } else if let Some(erased) = answer.erased.filter(|_| earlier != answer.epoch) {
            log.forget_before(name, erased);
        }
        if answer.epoch.is_some() && !answer.erased_installations.is_empty() {
            log.forget_installations(name, &answer.erased_installations);
            has_erased = true;
        }
        for Entry { epoch, mut trace, .. } in std::mem::take(&mut account.waiting).into_values() {
            if Some(epoch) == answer.epoch {
                trace.forget_installations(&answer.erased_installations);
                log.restore(name, trace, clocks);
            } else {
                has_erased = true;
            }
        }
        self.must_purge |= has_erased && account.is_in_file;
    }

    /// Brings the file up to date. Without `has_room` it writes nothing, and purges the file by deleting it.
    pub fn save(&mut self, pass: Pass, has_room: bool, clocks: Clocks) {
        self.must_purge |= self.first_expiry.is_some_and(|expiry| expiry + EXPIRED_FOR_MAX <= clocks.now);
        if has_room && (pass == Pass::Last || self.failed.is_none_or(|failed| failed + RETRY_AFTER <= clocks.now)) {
            let written = self.write(pass, clocks);
            if let (Err(error), None) = (&written, self.failed) {
                tracing::warn!(path = %self.file.path().display(), %error, "cannot save failed and slow requests");
            }
            self.is_incomplete = written.is_err();
            self.failed = written.is_err().then_some(clocks.now);
        }
        if self.must_purge && self.file.remove().is_ok() {
            (self.must_purge, self.is_incomplete, self.first_expiry) = (false, true, None);
        }
    }

    fn write(&mut self, pass: Pass, clocks: Clocks) -> io::Result<()> {
        let is_appended = !self.must_purge && !self.is_incomplete && self.append(pass, clocks)?;
        if is_appended { Ok(()) } else { self.rewrite(clocks) }
    }

    /// Appends the traces that have changed. Returns `false` if they do not fit.
    fn append(&mut self, pass: Pass, clocks: Clocks) -> io::Result<bool> {
        let (log, mut lines) = (&self.tracer.requests, Lines::within(BYTES_MAX.saturating_sub(self.file.bytes)));
        let is_paused = |account: &Account| account.paused_until.is_some_and(|end| clocks.now < end);
        let writers = 1 + self.accounts.values().filter(|account| is_paused(account)).count() as u32;
        let mut fits = true;
        for (name, account) in &mut self.accounts {
            let is_due = (pass == Pass::Last || !is_paused(account)) && log.has_unsaved(name);
            let Some(epoch) = account.epoch.filter(|_| is_due) else { continue };
            let ids = log.take_unsaved(name, if pass == Pass::Last { usize::MAX } else { BATCH });
            let before = lines.offered_bytes;
            for trace in ids.chunks(BATCH).flat_map(|ids| log.export(name, ids, clocks)) {
                fits &= lines.add(&self.file, &Entry { account: name.to_string(), epoch, trace }, clocks);
                account.is_in_file = true;
            }
            let seconds = (lines.offered_bytes - before) as f64 / BYTES_PER_SECOND;
            account.paused_until = Some(clocks.now + Duration::from_secs_f64(seconds) * writers);
        }
        if fits && !lines.content.is_empty() {
            self.first_expiry = self.first_expiry.into_iter().chain(lines.first_expiry).min();
            self.file.append(&lines.content)?;
        }
        Ok(fits)
    }

    /// Replaces the file with the most important traces of each account. The accounts get equal shares, and those with
    /// few traces come first, so that what they do not use goes to the others.
    fn rewrite(&mut self, clocks: Clocks) -> io::Result<()> {
        let (log, mut lines) = (&self.tracer.requests, Lines::within(0));
        let mut accounts = Vec::new();
        for (name, account) in &mut self.accounts {
            let ids = if account.epoch.is_some() { log.take_all(name) } else { Vec::new() };
            accounts.push((name, account, ids));
        }
        accounts.sort_by_key(|(_, account, ids)| account.waiting.len() + ids.len());
        let (count, mut left_out) = (accounts.len(), Vec::new());
        for (done, (name, account, ids)) in accounts.into_iter().enumerate() {
            let before = lines.content.len();
            lines.bytes_max = before + (REWRITTEN_BYTES_MAX - before) / (count - done);
            for entry in account.waiting.values() {
                lines.add(&self.file, entry, clocks);
            }
            for ids in ids.chunks(BATCH) {
                let (epoch, mut has_room) = (account.epoch.unwrap_or_default(), true);
                for trace in log.export(name, ids, clocks) {
                    has_room = lines.add(&self.file, &Entry { account: name.to_string(), epoch, trace }, clocks);
                }
                if !has_room {
                    break;
                }
            }
            match lines.content.len() > before {
                true => account.is_in_file = true,
                false => left_out.push(account),
            }
        }
        self.file.replace(&lines.content)?;
        left_out.into_iter().for_each(|account| account.is_in_file = false);
        (self.must_purge, self.is_incomplete, self.first_expiry) = (false, false, lines.first_expiry);
        Ok(())
    }
}

/// Lines that are about to be written.
struct Lines {
    content: Vec<u8>,
    bytes_max: usize,
    /// The size of all lines, including those that did not fit.
    offered_bytes: usize,
    first_expiry: Option<Instant>,
}

impl Lines {
    fn within(bytes_max: usize) -> Lines {
        Lines { content: Vec::new(), bytes_max, offered_bytes: 0, first_expiry: None }
    }

    /// Adds an entry unless it has expired. Returns `false` if it does not fit.
    fn add(&mut self, file: &LineFile, entry: &Entry, clocks: Clocks) -> bool {
        let Some(expiry) = entry.trace.expires(clocks) else { return true };
        let line = file.encode(entry);
        self.offered_bytes += line.len();
        let fits = self.content.len() + line.len() <= self.bytes_max;
        if fits {
            self.content.extend(line);
            self.first_expiry = Some(self.first_expiry.map_or(expiry, |first| first.min(expiry)));
        }
        fits
    }
}
