//! What a target keeps of its sources' *marks*, the rows that record each writer's last applied log entry.

use crate::clock::grace::STEP;
use cluster::runtime::{Mark, REBUILD_WRITER, mark_in, marks_in, phase, put_mark};
use serde::{Deserialize, Serialize};
use storage::replica::{Error, Rows};
use storage::state::Op;

/// A group stores its history number (see [`sdk::Read::history`]) as the epoch of a mark with this writer name.
const HISTORY: &str = "~history";

/// The part of a source's mark that its successors must not fall behind.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct InheritedMark {
    writer: String,
    /// The history number, or the step that a grace leaves out. The epochs of other writers end with their group.
    number: u64,
    /// No clock may go back (P13).
    now_ns: i64,
}

/// Returns what the successors of a source inherit.
pub(super) fn of_source(rows: &Rows<'_>) -> Result<Vec<InheritedMark>, Error> {
    let mut marks = marks_in(rows)?;
    marks.retain(|(writer, _)| ![phase::MARK, phase::WRITER, REBUILD_WRITER].contains(&writer.as_str()));
    let inherit = |(writer, mark): (String, Mark)| {
        let number = if writer == HISTORY || writer == STEP { mark.epoch } else { 0 };
        InheritedMark { writer, number, now_ns: mark.now_ns }
    };
    Ok(marks.into_iter().map(inherit).collect())
}

/// Returns the operations that raise the marks in a target's `rows` to the inherited ones.
pub(super) fn raise(rows: &Rows<'_>, inherited: &[InheritedMark]) -> Result<Vec<Op>, Error> {
    let mut ops = Vec::new();
    for InheritedMark { writer, number, now_ns } in inherited {
        let own = mark_in(rows, writer)?.unwrap_or(Mark { epoch: 0, n: 0, now_ns: 0 });
        ops.push(put_mark(writer, Mark { epoch: own.epoch.max(*number), n: 0, now_ns: own.now_ns.max(*now_ns) }));
    }
    Ok(ops)
}
