//! Orders spans as a tree, and draws their bars.

use std::collections::{BTreeMap, BTreeSet};
use wire::Rfc3339;

const BAR_CELLS: u64 = 24;

/// The time that some spans cover.
pub struct Timeline {
    start: Rfc3339,
    total_us: u64,
}

impl Timeline {
    /// Takes the start of each span, and its duration in microseconds.
    pub fn of(spans: impl Iterator<Item = (Rfc3339, u64)> + Clone) -> Timeline {
        let start = spans.clone().map(|(at, _)| at).min().unwrap_or_default();
        let ends_us = spans.map(|(at, duration_us)| start.until(at).as_micros() as u64 + duration_us);
        Timeline { start, total_us: ends_us.max().unwrap_or(0) + 1 }
    }

    pub fn bar(&self, at: Rfc3339, duration_us: u64) -> String {
        let offset_us = self.start.until(at).as_micros() as u64;
        let cells = offset_us * BAR_CELLS / self.total_us..=(offset_us + duration_us) * BAR_CELLS / self.total_us;
        (0..BAR_CELLS).map(|cell| if cells.contains(&cell) { '█' } else { '·' }).collect()
    }
}

/// Orders each span below its parent and adds its depth. `ids` returns a span's id and its parent's. A span whose
/// parent is not in `spans` is a root.
pub fn nested<T>(spans: &[T], ids: fn(&T) -> (&String, &String)) -> Vec<(usize, &T)> {
    let known: BTreeSet<&String> = spans.iter().map(|span| ids(span).0).collect();
    let (mut children, mut open) = (BTreeMap::<&String, Vec<_>>::new(), vec![]);
    for span in spans.iter().rev() {
        let (_, parent) = ids(span);
        match known.contains(parent) {
            true => children.entry(parent).or_default().push(span),
            false => open.push((0, span)),
        }
    }
    let mut nested = vec![];
    while let Some((depth, span)) = open.pop() {
        nested.push((depth, span));
        open.extend(children.remove(ids(span).0).into_iter().flatten().map(|child| (depth + 1, child)));
    }
    nested
}
