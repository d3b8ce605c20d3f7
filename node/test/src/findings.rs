//! What goes wrong without a caller to tell: failed runs, dead letters, and values that storing changes.

use guest::http::HttpRequest;
use guest::logs::Notices;
use sdk::Result;
use serde::Deserialize;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// A test that runs out of time after this many events from one source may have a loop.
const LOOP_EVENTS: usize = 33;

#[derive(Clone)]
pub struct Finding {
    pub text: String,
    /// What is the same for all findings that have one cause, whatever their ids and seeds.
    pub cause: String,
    /// Whether it fails a strict test.
    pub is_failure: bool,
}

/// A part of the text of the failures that a test expects.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Expected {
    text: String,
    #[serde(default)]
    optional: bool,
}

/// Why the findings fail a test.
pub enum Violation {
    /// No failure has the text that the test expects.
    Missing(String),
    Unexpected(Finding),
}

impl std::fmt::Display for Violation {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Violation::Missing(text) => {
                write!(f, "expected a failed run or a dead letter with {text:?}, but there was none")
            }
            Violation::Unexpected(found) => {
                write!(f, "{}\nIf that is intended, declare it with t.expectFailure.", found.text)
            }
        }
    }
}

/// The findings of one run of a test.
#[derive(Default)]
pub struct Findings {
    pub(super) all: Vec<Finding>,
    pub expected: Vec<Expected>,
    /// The items of listings that have been looked at.
    pub(super) seen: BTreeSet<String>,
    notices: Notices,
    /// How often functions have been triggered, by a description of the source.
    triggered: BTreeMap<String, usize>,
}

impl Findings {
    pub fn unexpected(&self) -> Vec<Finding> {
        let is_expected = |found: &Finding| self.expected.iter().any(|expected| expected.matches(found));
        self.all.iter().filter(|found| !is_expected(found)).cloned().collect()
    }

    /// Returns an error if an expected failure has not happened or, with `is_strict`, if another one has.
    pub fn check(&self, is_strict: bool) -> Result<(), Violation> {
        let is_missing = |one: &&Expected| !one.optional && !self.all.iter().any(|found| one.matches(found));
        if let Some(Expected { text, .. }) = self.expected.iter().find(is_missing) {
            return Err(Violation::Missing(text.clone()));
        }
        match self.unexpected().iter().find(|found| is_strict && found.is_failure) {
            Some(found) => Err(Violation::Unexpected(found.clone())),
            None => Ok(()),
        }
    }

    /// Counts a function's request if it carries an event.
    pub fn add_request(&mut self, request: &HttpRequest) {
        if !request.headers.iter().any(|header| header.name == "commons-event-id") {
            return;
        }
        let event: Value = serde_json::from_slice(&request.body.0).unwrap_or_default();
        let source = match event["database"].as_str().zip(event["table"].as_str()) {
            Some((database, table)) => format!("Changes of {database}/{table}"),
            None => "Events".to_string(),
        };
        *self.triggered.entry(source).or_default() += 1;
    }

    /// Returns a further line for a test that has run out of time, if its triggers were busy.
    pub fn suspected_loop(&self) -> Option<String> {
        let (source, count) = self.triggered.iter().max_by_key(|(_, count)| **count)?;
        (*count >= LOOP_EVENTS).then(|| {
            format!(
                "\n{source} have run triggers {count} times. If a trigger keeps waking itself, make it ignore its own \
                 writes and events; for a table, use `on` with `changed`."
            )
        })
    }

    /// Keeps a log line of the class or workflow `name` if it is a notice about a stored value.
    pub fn add_log(&mut self, name: &str, line: &str) {
        let text = format!("{name}: {line}");
        if Notices::is_notice(line) && self.notices.admit(&format!("{line} {name}")) {
            self.all.push(Finding { cause: without_numbers(&text), text, is_failure: false });
        }
    }
}

impl Expected {
    fn matches(&self, found: &Finding) -> bool {
        found.is_failure && found.text.contains(&self.text)
    }
}

pub(super) fn without_numbers(text: &str) -> String {
    text.split_whitespace().filter(|word| !word.contains(|c: char| c.is_ascii_digit())).collect()
}
