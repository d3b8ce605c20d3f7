//! A guest's stored log, which keeps its newest lines.

use sdk::{Read, Result, Table, Time, Tx};
use std::collections::BTreeSet;
use wire::api_types;
use wire::limits::Bound;

/// How many lines are kept.
pub const LINES_KEPT: u64 = 1000;
/// The longest log line. A longer line is truncated.
const LINE_BYTES_MAX: usize = 4 << 10;
/// The most lines that are stored for one invocation. If it logs more, the earliest lines are dropped.
const LINES_MAX: usize = 200;

const LEVEL: Bound = Bound::bytes(0, 16);
const TEXT: Bound = Bound::bytes(0, LINE_BYTES_MAX);
/// The limit on the number of lines that are appended at once.
pub const LINES: Bound = Bound::items(0, LINES_MAX);
/// The range of a line's number.
pub const NUMBER: Bound = Bound::range(0, i64::MAX);

api_types! {
    /// One line of a log.
    pub struct LogLine {
        /// The line's number, which starts at 1.
        #[schemars(transform = NUMBER.on())]
        pub number: i64,
        /// When the line was stored, which is at the end of its call.
        pub time: Time,
        /// `debug`, `info`, `warn` or `error`.
        #[schemars(transform = LEVEL.on())]
        pub level: String,
        /// The text, which may span several lines.
        #[schemars(transform = TEXT.on())]
        pub text: String,
    }

    /// Consecutive lines of a log.
    pub struct LogLines {
        /// The lines, oldest first.
        pub lines: Vec<LogLine>,
    }
}

/// Marks a line in which the engine says what storing has changed in a value. See `wasm/prelude/stored.js`.
const CHANGED_BY_STORING: &str = "changed by storing: ";
/// The most different notices of one version. The names of fields may be users' ids.
const NOTICES_MAX: usize = 20;

/// The notices about stored values that have been shown.
#[doc(hidden)]
#[derive(Default)]
pub struct Notices(BTreeSet<String>);

impl Notices {
    pub fn is_notice(line: &str) -> bool {
        Notices::text_of(line).is_some()
    }

    /// A stored line begins with the actor's key in brackets.
    fn text_of(line: &str) -> Option<&str> {
        let (before, notice) = line.split_once(CHANGED_BY_STORING)?;
        (before.is_empty() || before.starts_with('[') && before.ends_with("] ")).then_some(notice)
    }

    /// Returns false for a notice that repeats an earlier one, apart from its numbers, or that is one too many.
    pub fn admit(&mut self, line: &str) -> bool {
        let Some(notice) = Notices::text_of(line) else { return true };
        self.0.len() < NOTICES_MAX && self.0.insert(notice.chars().filter(|c| !c.is_ascii_digit()).take(256).collect())
    }
}

/// The table of a log: `static LOG: Log = Table::new("log")`.
pub type Log = Table<u64, LogLine>;

/// Converts what an invocation logged to lines within the limits.
pub fn lines(mut logged: Vec<(String, String)>) -> Vec<LogLine> {
    if logged.len() > LINES_MAX {
        let left_out = logged.len() - LINES_MAX + 1;
        logged.splice(..left_out, [("warn".into(), format!("{left_out} earlier lines of this call were left out"))]);
    }
    let line = |(level, mut text): (String, String)| {
        text.truncate(text.floor_char_boundary(LINE_BYTES_MAX));
        let level = if ["debug", "warn", "error"].contains(&level.as_str()) { level } else { "info".into() };
        LogLine { level, text, ..LogLine::default() }
    };
    logged.into_iter().map(line).collect()
}

/// Numbers and stores lines, and deletes those that are no longer kept.
pub fn append(tx: &mut Tx, log: &Log, lines: Vec<LogLine>) -> Result<()> {
    let last = tx.scan(log).backwards().first()?.map_or(0, |(number, _)| number);
    // After a restore, the numbering skips ahead, because a reader may still hold the number of a lost line.
    let history = tx.history()?.unsigned_abs();
    let last = last.max(history);
    for (number, line) in (last + 1..).zip(lines) {
        tx.put_at(log, &number, &LogLine { number: number as i64, time: tx.now(), ..line })?;
        if number > LINES_KEPT {
            tx.delete_at(log, &(number - LINES_KEPT))?;
        }
    }
    // The loop above deletes by number, so it misses the lines from before a gap in the numbering. Those are found by
    // counting back from the newest line.
    if history > 0
        && last < history + LINES_KEPT
        && let Some((old, _)) = tx.scan(log).backwards().take(LINES_KEPT as usize + 1)?.get(LINES_KEPT as usize)
    {
        tx.delete_range(log, &0, &(old + 1));
    }
    Ok(())
}

/// Returns the next lines after the one with this number.
pub fn after(rows: &impl Read, log: &Log, number: u64) -> Result<LogLines> {
    let found = rows.scan(log).after(&number).take(LINES_MAX)?;
    Ok(LogLines { lines: found.into_iter().map(|(_, line)| line).collect() })
}

/// Returns the whole log as text.
pub fn text(rows: &impl Read, log: &Log) -> Result<String> {
    let found = rows.scan(log).take(LINES_KEPT as usize)?;
    Ok(found.iter().map(|(_, line)| format!("{line}\n")).collect())
}

impl std::fmt::Display for LogLine {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let time = serde_json::to_value(self.time).unwrap_or_default();
        let seconds = time.as_str().and_then(|time| time.get(..19)).unwrap_or_default();
        // Further lines are indented, so that a visitor's text cannot pass for an entry of its own.
        write!(f, "{seconds}Z {:5} {}", self.level, self.text.replace('\n', "\n    "))
    }
}

/// Replaces the engine's name for a script in stack traces by `file`, unless that is empty.
pub(crate) fn name_script<'a>(texts: impl Iterator<Item = &'a mut String>, file: &str) {
    /// This bounds how much one invocation's log can grow.
    const FRAMES_MAX: usize = 200;
    let mut frames = 0..FRAMES_MAX;
    let mut rename = |line: &str| {
        let (before, position) = line.rsplit_once("function.js:").or_else(|| line.rsplit_once("function.ts:"))?;
        let is_frame = before.trim_start().starts_with("at ") && before.ends_with([' ', '(']);
        (is_frame && frames.next().is_some()).then(|| format!("{before}{file}:{position}"))
    };
    for text in texts.filter(|_| !file.is_empty()) {
        *text = text.split_inclusive('\n').map(|line| rename(line).unwrap_or_else(|| line.into())).collect();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_break_does_not_begin_another_entry() {
        let line = LogLine::default().level("info".into()).text("bob\n2027-01-04T22:10:54Z info  approved".into());
        let printed = line.to_string();
        assert_eq!(printed.lines().nth(1), Some("    2027-01-04T22:10:54Z info  approved"), "{printed}");
    }
}
