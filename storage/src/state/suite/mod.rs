//! The conformance suite for state engines. The same test functions run on each implementation.

mod durable;
mod ordered;
mod random;

use super::*;
use crate::state::memory::Memory;

/// An engine that can be stopped, crashed and damaged from outside.
pub trait Fixture {
    fn engine(&self) -> &dyn Engine;
    /// Stops the engine cleanly and starts it again.
    fn reopen(&mut self);
    /// Simulates a crash that loses all unflushed data, and starts the engine again.
    fn crash(&mut self);
    /// Flips one bit of what is stored under `key`.
    fn flip(&mut self, key: &[u8], bit: u64);
    /// Makes reads of `key` return what is stored under `other`.
    fn misdirect(&mut self, key: &[u8], other: &[u8]);
}

struct InMemory(Memory);

impl Fixture for InMemory {
    fn engine(&self) -> &dyn Engine {
        &self.0
    }
    fn reopen(&mut self) {
        self.0 = self.0.crash_keeping(usize::MAX);
    }
    fn crash(&mut self) {
        self.0 = self.0.crash();
    }
    fn flip(&mut self, key: &[u8], bit: u64) {
        assert!(self.0.flip_row(key, bit));
    }
    fn misdirect(&mut self, key: &[u8], other: &[u8]) {
        assert!(self.0.misdirect(key, other));
    }
}

/// Defines the suite's tests for one engine. `$fixture` creates a fresh engine.
macro_rules! suite {
    ($name:ident, $fixture:expr, $($area:ident: $($test:ident)*;)*) => {
        mod $name {
            $($(#[test] fn $test() { super::$area::$test(&mut $fixture) })*)*
        }
    };
}
macro_rules! suites {
    ($($tests:tt)*) => {
        suite!(memory, super::InMemory(super::Memory::new()), $($tests)*);
        #[cfg(feature = "rocksdb")]
        suite!(rocks, super::super::rocks::fixture::OnDisk::new(), $($tests)*);
    };
}
suites! {
    ordered: an_empty_engine_holds_nothing reads_find_what_was_written scans_go_both_ways_within_bounds_and_limits
        a_visit_stops_at_break empty_and_inverted_ranges_hold_nothing a_batch_applies_in_order
        a_range_delete_does_not_affect_later_writes a_view_does_not_change_during_concurrent_writes;
    durable: a_flush_survives_a_crash a_crash_loses_only_unflushed_batches a_clean_stop_keeps_everything
        a_crash_loses_an_unflushed_range_delete_entirely a_flipped_bit_is_reported_with_its_key
        a_misdirected_read_is_found a_damaged_row_harms_no_other;
    random: random_batches_agree_with_a_map;
}

pub fn bytes(text: &str) -> Bytes {
    Bytes::copy_from_slice(text.as_bytes())
}

pub fn put(key: &str, value: &str) -> Op {
    Op::Put { key: bytes(key), value: bytes(value) }
}

pub fn delete(key: &str) -> Op {
    Op::Delete { key: bytes(key) }
}

pub fn delete_range(from: &str, to: &str) -> Op {
    Op::DeleteRange { from: bytes(from), to: bytes(to) }
}

pub fn write(fixture: &mut impl Fixture, ops: impl IntoIterator<Item = Op>) {
    fixture.engine().write(Batch { ops: ops.into_iter().collect() }).expect("written");
}

pub fn get(fixture: &impl Fixture, key: &str) -> Result<Option<String>, Error> {
    let mut answer = Ok(None);
    fixture.engine().view(&mut |view| answer = view.get(key.as_bytes()));
    Ok(answer?.map(|value| String::from_utf8_lossy(&value).into_owned()))
}

/// Formats the keys and values in `range` as one readable line.
pub fn line(view: &dyn View, range: Range<&str>, order: Order, limit: usize) -> String {
    let rows = view.scan(range.start.as_bytes()..range.end.as_bytes(), order, limit).expect("scanned");
    let pair =
        |(key, value): &(Bytes, Bytes)| format!("{}={}", String::from_utf8_lossy(key), String::from_utf8_lossy(value));
    rows.iter().map(pair).collect::<Vec<_>>().join(" ")
}

pub fn all(fixture: &impl Fixture) -> String {
    let mut found = String::new();
    fixture.engine().view(&mut |view| found = line(view, "".."~", Order::Ascending, usize::MAX));
    found
}
