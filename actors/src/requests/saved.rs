//! The form in which a kept trace outlives its process. It has exactly the texts of the records in memory, which are
//! already redacted, and times of the wall clock instead of instants.

use super::account::{Copied, KEPT_FOR, Rank};
use super::record::{Field, Record, kind_name};
use sdk::trace::{Kind, NONE, Trace};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

const KINDS: [Kind; 8] =
    [Kind::Request, Kind::Call, Kind::Code, Kind::Fetch, Kind::Message, Kind::Event, Kind::Workflow, Kind::Step];

/// One moment on both clocks, which converts between them.
#[derive(Clone, Copy)]
pub struct Clocks {
    pub now: Instant,
    /// The wall clock, in nanoseconds since 1970.
    pub wall_ns: i64,
}

impl Clocks {
    fn wall_ns_at(self, then: Instant) -> i64 {
        self.wall_ns - self.now.saturating_duration_since(then).as_nanos() as i64
    }

    /// Returns the instant of a past time. A time in the future counts as now.
    fn instant_at(self, wall_ns: i64) -> Option<Instant> {
        self.now.checked_sub(Duration::from_nanos(self.wall_ns.saturating_sub(wall_ns).max(0) as u64))
    }
}

/// One node's part of a kept trace.
#[derive(Serialize, Deserialize)]
pub struct SavedTrace {
    pub id: u128,
    rank: Rank,
    marked_ns: i64,
    #[serde(default, skip_serializing_if = "is_default")]
    is_truncated: bool,
    spans: Vec<SavedSpan>,
}

#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct SavedSpan {
    span: u64,
    #[serde(skip_serializing_if = "is_default")]
    parent: u64,
    kind: String,
    #[serde(skip_serializing_if = "is_default")]
    is_root: bool,
    #[serde(skip_serializing_if = "is_default")]
    runs_package: bool,
    service: String,
    endpoint: String,
    began_ns: i64,
    took_ns: u64,
    code: u16,
    #[serde(skip_serializing_if = "is_default")]
    rows: u32,
    texts: BTreeMap<Field, String>,
    #[serde(skip_serializing_if = "is_default")]
    logs: Box<[(String, String)]>,
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// The names of the services and endpoints of restored records. A record borrows these names for ever, so each distinct
/// one is leaked. Traces are restored only from the file of one start, which bounds their number.
#[derive(Default)]
pub(super) struct Names(BTreeSet<&'static str>);

impl Names {
    fn intern(&mut self, name: String) -> &'static str {
        if let Some(known) = self.0.get(name.as_str()) {
            return known;
        }
        let name: &'static str = name.leak();
        self.0.insert(name);
        name
    }
}

impl SavedTrace {
    pub(super) fn of(trace: Copied, clocks: Clocks) -> SavedTrace {
        let Copied { id, rank, marked, is_truncated, records } = trace;
        let spans = records.into_iter().map(|record| SavedSpan::of(record, clocks)).collect();
        SavedTrace { id, rank, marked_ns: clocks.wall_ns_at(marked), is_truncated, spans }
    }

    /// Returns when the trace expires, or `None` if it has.
    pub fn expires(&self, clocks: Clocks) -> Option<Instant> {
        clocks.instant_at(self.marked_ns).map(|marked| marked + KEPT_FOR).filter(|end| *end > clocks.now)
    }

    /// Returns the id of the installation of each span that has one.
    pub fn installations(&self) -> impl Iterator<Item = &String> {
        self.spans.iter().filter_map(|span| span.texts.get(&Field::InstallationId))
    }

    /// Drops the spans of the installations with these ids.
    pub fn forget_installations(&mut self, ids: &BTreeSet<String>) {
        self.spans.retain(|span| span.texts.get(&Field::InstallationId).is_none_or(|id| !ids.contains(id)));
    }

    /// Returns `None` if the trace has expired.
    pub(super) fn restored(self, clocks: Clocks, names: &mut Names) -> Option<Copied> {
        let marked = self.expires(clocks)? - KEPT_FOR;
        let SavedTrace { id, rank, is_truncated, spans, .. } = self;
        let records = spans.into_iter().filter_map(|span| span.restored(id, clocks, names)).collect();
        Some(Copied { id, rank, marked, is_truncated, records })
    }
}

impl SavedSpan {
    fn of(record: Record, clocks: Clocks) -> SavedSpan {
        let texts = Field::ALL.into_iter().map(|field| (field, record.get(field).to_string()));
        SavedSpan {
            span: u64::from_be_bytes(record.context.span),
            parent: u64::from_be_bytes(record.parent),
            kind: record.kind_name().into(),
            is_root: record.is_root,
            runs_package: record.runs_package,
            service: record.service.into(),
            endpoint: record.endpoint.into(),
            began_ns: clocks.wall_ns_at(record.began),
            took_ns: record.took.as_nanos() as u64,
            code: record.code,
            rows: record.rows,
            texts: texts.filter(|(_, text)| !text.is_empty()).collect(),
            logs: record.logs,
        }
    }

    fn restored(self, trace: u128, clocks: Clocks, names: &mut Names) -> Option<Record> {
        let kind = KINDS.into_iter().find(|kind| kind_name(*kind) == self.kind)?;
        let context = Trace { trace: trace.to_be_bytes(), span: self.span.to_be_bytes() };
        let mut record =
            Record::new(kind, names.intern(self.service), context, NONE, clocks.instant_at(self.began_ns)?);
        record.parent = self.parent.to_be_bytes();
        record.is_root = self.is_root;
        record.runs_package = self.runs_package;
        record.endpoint = names.intern(self.endpoint);
        record.took = Duration::from_nanos(self.took_ns);
        record.code = self.code;
        record.rows = self.rows;
        record.logs = self.logs;
        self.texts.iter().for_each(|(field, text)| record.set(*field, text));
        Some(record)
    }
}
