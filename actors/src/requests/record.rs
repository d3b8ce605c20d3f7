//! One span of the request log. A usual record needs no allocation.

use sdk::trace::{Ended, Kind, Trace, is_on};
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::time::{Duration, Instant};

const INLINE_BYTES: usize = 111;
const TEXT_BYTES_MAX: usize = u8::MAX as usize;
const LINE_BYTES_MAX: usize = 4 << 10;
/// A span keeps its last log lines up to this size.
const LOGS_BYTES_MAX: usize = 16 << 10;
/// What a log line takes in addition to its text.
const LINE_OVERHEAD: usize = 80;

/// A text of a record. The names of the variants are stored in saved traces.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Field {
    Reason,
    Token,
    User,
    /// The function, app, class or workflow, without its service.
    Target,
    Name,
    Key,
    Method,
    Path,
    Table,
    Rule,
    /// The installation in which the work was done: its name, or its id where the name is not known.
    Installation,
    /// The id of that installation, by which the record is erased with it.
    InstallationId,
    /// `cli` or `console`, if that tool has made the call for its own work.
    Tool,
}

impl Field {
    pub(super) const ALL: [Field; 13] = [
        Field::Reason,
        Field::Token,
        Field::User,
        Field::Target,
        Field::Name,
        Field::Key,
        Field::Method,
        Field::Path,
        Field::Table,
        Field::Rule,
        Field::Installation,
        Field::InstallationId,
        Field::Tool,
    ];
}

/// A finished request, or a part of the work that it caused.
#[derive(Clone)]
pub struct Record {
    pub context: Trace,
    pub parent: [u8; 8],
    pub kind: Kind,
    /// Whether nothing in the cluster has caused this span.
    pub is_root: bool,
    /// Whether the call addresses an endpoint that its installation declares, and not one of its services.
    pub runs_package: bool,
    pub service: &'static str,
    /// The endpoint of a request or a call.
    pub endpoint: &'static str,
    pub began: Instant,
    pub took: Duration,
    pub code: u16,
    pub rows: u32,
    /// The level and the text of each log line.
    pub logs: Box<[(String, String)]>,
    /// Each text is its field, its length and its bytes. Those that do not fit here are in `spilled`.
    inline: [u8; INLINE_BYTES],
    inline_bytes: u8,
    spilled: Vec<u8>,
}

impl Record {
    #[inline]
    pub fn new(kind: Kind, service: &'static str, context: Trace, parent: Trace, began: Instant) -> Record {
        Record {
            context,
            parent: parent.span,
            kind,
            is_root: kind == Kind::Request || !matches!(kind, Kind::Call | Kind::Fetch) && !is_on(&parent),
            runs_package: false,
            service,
            endpoint: "",
            began,
            took: Duration::ZERO,
            code: 200,
            rows: 0,
            logs: Box::default(),
            inline: [0; INLINE_BYTES],
            inline_bytes: 0,
            spilled: Vec::new(),
        }
    }

    /// Converts a span that a service has ended at `now`.
    pub(crate) fn of(span: &Ended<'_>, now: Instant) -> Record {
        let subject = span.subject;
        let mut record = Record::new(subject.kind, subject.service, span.context, span.parent, span.began);
        (record.code, record.took) = (span.code, now.saturating_duration_since(span.began));
        record.set(Field::Target, subject.target);
        match subject.kind {
            // Code builds these names from its data.
            Kind::Step | Kind::Event => record.set(Field::Name, &super::redact(subject.name)),
            // A fetch is named like `GET example.com`.
            Kind::Fetch => {
                let (method, host) = subject.name.split_once(' ').unwrap_or(("", subject.name));
                record.set(Field::Method, method);
                record.set(Field::Name, host);
            }
            _ => record.set(Field::Name, subject.name),
        }
        record.set(Field::Key, subject.key);
        record.set_reason(span.reason);
        if !span.logs.is_empty() {
            record.logs = last_lines(span.logs);
        }
        record
    }

    /// Moves the record out of a value that is being dropped.
    #[inline]
    pub fn take(&mut self) -> Record {
        Record { logs: std::mem::take(&mut self.logs), spilled: std::mem::take(&mut self.spilled), ..*self }
    }

    /// Sets or replaces a text, unless the new one is empty. A long one is cut.
    #[inline]
    pub fn set(&mut self, field: Field, text: &str) {
        if text.is_empty() {
            return;
        }
        let (text, at) = (&text.as_bytes()[..text.floor_char_boundary(TEXT_BYTES_MAX)], usize::from(self.inline_bytes));
        let head = [field as u8, text.len() as u8];
        match self.inline.get_mut(at..at + head.len() + text.len()) {
            Some(room) if self.spilled.is_empty() => {
                room[..head.len()].copy_from_slice(&head);
                room[head.len()..].copy_from_slice(text);
                self.inline_bytes += room.len() as u8;
            }
            _ => self.spilled.extend(head.iter().chain(text)),
        }
    }

    /// Sets the reason of an error. Users' code can choose any text, and only a plain word is kept.
    pub fn set_reason(&mut self, reason: &str) {
        let is_word = reason.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_-.".contains(&byte));
        self.set(Field::Reason, if is_word && !super::redaction::may_be_secret(reason) { reason } else { "*" });
    }

    pub fn get(&self, field: Field) -> &str {
        let mut found: &[u8] = &[];
        for mut rest in [&self.inline[..usize::from(self.inline_bytes)], &self.spilled[..]] {
            while let [tag, bytes, tail @ ..] = rest {
                let (text, after) = tail.split_at(usize::from(*bytes));
                if *tag == field as u8 {
                    found = text;
                }
                rest = after;
            }
        }
        std::str::from_utf8(found).unwrap_or_default()
    }

    /// Returns the service as its account addresses it, such as `db`, `meeting-rooms` or `meeting-rooms.db`.
    pub fn service_name(&self) -> Cow<'_, str> {
        match (self.get(Field::Installation), self.service) {
            ("", service) => service.into(),
            (installation, _) if self.runs_package => installation.into(),
            (installation, service) => format!("{installation}.{service}").into(),
        }
    }

    /// Returns the target with its service, such as `app:shop`, or nothing.
    pub fn target(&self) -> String {
        match self.get(Field::Target) {
            "" => String::new(),
            name => format!("{}:{name}", self.service_name()),
        }
    }

    pub fn kind_name(&self) -> &'static str {
        kind_name(self.kind)
    }

    /// Returns the details that operators and collectors see. They include no user, key or log line.
    pub fn attributes(&self) -> Vec<(&'static str, String)> {
        let texts = [("name", Field::Name), ("method", Field::Method), ("path", Field::Path), ("table", Field::Table)];
        let mut all = vec![("code", self.code.to_string()), ("target", self.target())];
        all.extend(texts.map(|(name, field)| (name, self.get(field).to_string())));
        all.extend((self.rows > 0).then(|| ("rows", self.rows.to_string())));
        all.retain(|(_, value)| !value.is_empty());
        all
    }

    pub(super) fn id(&self) -> u128 {
        u128::from_be_bytes(self.context.trace)
    }

    /// Returns whether the span is kept when its trace has too many.
    pub(super) fn is_essential(&self) -> bool {
        self.is_root || self.code >= 500 || self.kind == Kind::Code
    }

    pub(super) fn bytes(&self) -> usize {
        let logs: usize = self.logs.iter().map(|(_, text)| LINE_OVERHEAD + text.len()).sum();
        size_of::<Record>() + self.spilled.len() + logs
    }
}

pub(super) fn kind_name(kind: Kind) -> &'static str {
    match kind {
        Kind::Request => "request",
        Kind::Call => "call",
        Kind::Fetch => "fetch",
        Kind::Message => "message",
        Kind::Event => "event",
        Kind::Workflow => "workflow", // tidy: service because this names a kind of span
        Kind::Step => "step",
        _ => "code",
    }
}

fn last_lines(lines: &[(String, String)]) -> Box<[(String, String)]> {
    let (mut kept, mut bytes) = (Vec::new(), 0);
    for (level, text) in lines.iter().rev() {
        let text = &text[..text.floor_char_boundary(LINE_BYTES_MAX)];
        bytes += LINE_OVERHEAD + text.len();
        if bytes > LOGS_BYTES_MAX {
            kept.push(("warn".into(), format!("{} earlier lines were left out", lines.len() - kept.len())));
            break;
        }
        let level = if ["debug", "warn", "error"].contains(&level.as_str()) { level.as_str() } else { "info" };
        kept.push((level.to_string(), text.to_string()));
    }
    kept.reverse();
    kept.into()
}
