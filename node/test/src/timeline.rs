//! A human-readable log of what happened in one run.

use node_command::output::one_line;
use std::time::Duration;

/// The most lines that are kept. Beyond that, the older half is dropped.
const LINES_MAX: usize = 100_000;
/// How many of the last lines a shortened timeline shows.
const SHORT_LINES: usize = 40;
/// How much of a request or a reply a line quotes.
const QUOTED_CHARS_MAX: usize = 160;

#[derive(Default)]
pub struct Timeline {
    lines: Vec<Line>,
    added: usize,
}

struct Line {
    /// Its position among all lines, including those that were dropped.
    position: usize,
    text: String,
    is_fault: bool,
}

impl Timeline {
    /// `task` is the call or the job that the line belongs to.
    pub fn add(&mut self, elapsed: Duration, task: &str, text: &str, is_fault: bool) {
        if self.lines.len() >= LINES_MAX {
            self.lines.retain(|line| line.is_fault || self.added - line.position < LINES_MAX / 2);
        }
        let mark = if is_fault { "FAULT: " } else { "" };
        let text = format!("{:>16}  {task:6}  {mark}{}", time(elapsed), one_line(text));
        self.lines.push(Line { position: self.added, text, is_fault });
        self.added += 1;
    }

    /// Returns all lines. With `is_short`, it returns only the last lines, and each fault with the line before it.
    pub fn lines(&self, is_short: bool) -> Vec<String> {
        let (mut shown, mut next) = (vec![], 0);
        for (at, line) in self.lines.iter().enumerate() {
            let is_near_fault = line.is_fault || self.lines.get(at + 1).is_some_and(|line| line.is_fault);
            if is_short && !is_near_fault && self.added - line.position > SHORT_LINES {
                continue;
            }
            if line.position > next {
                shown.push(format!("{:>16}  ({} more)", "…", line.position - next));
            }
            shown.push(line.text.clone());
            next = line.position + 1;
        }
        shown
    }
}

fn time(elapsed: Duration) -> String {
    let (secs, ms) = (elapsed.as_secs(), elapsed.subsec_millis());
    let (days, hours, minutes, secs) = (secs / 86_400, secs / 3600 % 24, secs / 60 % 60, secs % 60);
    match (days, hours, minutes) {
        (0, 0, 0) => format!("{secs}.{ms:03}s"),
        (0, 0, _) => format!("{minutes}m{secs:02}.{ms:03}s"),
        (0, ..) => format!("{hours}h{minutes:02}m{secs:02}.{ms:03}s"),
        _ => format!("{days}d{hours:02}h{minutes:02}m{secs:02}.{ms:03}s"),
    }
}

/// Returns the start of a long text.
pub fn quote(text: &str) -> String {
    text.char_indices().nth(QUOTED_CHARS_MAX).map_or_else(|| text.into(), |(at, _)| format!("{}…", &text[..at]))
}

/// Describes the result of a call.
pub fn result(result: &Result<String, wire::Error>) -> String {
    match result {
        Ok(reply) => quote(reply),
        Err(error) => {
            let error = error.clone().without_details();
            format!("error {} {}: {}", error.code, error.reason, quote(&error.detail))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shortened_timeline_keeps_the_faults_and_the_last_lines() {
        let mut timeline = Timeline::default();
        (0..100).for_each(|n| timeline.add(Duration::from_secs(n * 1000), "#1", &format!("line\n{n}"), n == 5));
        let short: Vec<_> = timeline.lines(true).iter().map(|line| line.trim().to_string()).collect();
        let start =
            ["…  (4 more)", "1h06m40.000s  #1      line 4", "1h23m20.000s  #1      FAULT: line 5", "…  (54 more)"];
        assert_eq!(short[..4], start);
        assert_eq!(short.last().unwrap(), "1d03h30m00.000s  #1      line 99");
        assert_eq!(timeline.lines(false).len(), 100);
    }
}
