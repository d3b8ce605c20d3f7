//! The *phase* of a data group says whether it serves its rows (P45). It changes only during a regrouping.
//!
//! A phase is stored in the form of a fencing mark, so it is rolled back, moved and copied with the rows. A group that
//! has never taken part in a regrouping has none.

use super::fence::{self, Mark, mark_in};
pub use crate::layout::Phase;
use storage::replica::{Error, Rows};
use storage::state::Op;

/// The mark's `n` is the kind of phase, and its epoch is the round.
pub const MARK: &str = "~phase";
/// The writer of all entries that copy rows or change the phase.
pub const WRITER: &str = "~regroup";

impl Phase {
    /// Returns the phase of a replica's rows.
    pub fn of(rows: &Rows<'_>) -> Result<Option<Phase>, Error> {
        mark_in(rows, MARK)?.map(Phase::decode).transpose()
    }

    /// Returns the phase that the last of these operations on it stores.
    pub fn set_by(ops: &[Op]) -> Result<Option<Phase>, Error> {
        let mark_key = fence::key(MARK);
        let stored = ops.iter().rev().find_map(|op| match op {
            Op::Put { key, value } if *key == mark_key => Some(value.clone()),
            _ => None,
        });
        stored.map(|value| Phase::decode(fence::decode(MARK, value)?)).transpose()
    }

    /// Returns the operation that stores the phase.
    pub fn put(self) -> Op {
        let n = match self {
            Phase::Serving => 0,
            Phase::Filling => 1,
            Phase::Filled(_) => 2,
            Phase::Frozen(_) => 3,
            Phase::Retired => 4,
        };
        fence::put(MARK, Mark { epoch: self.round().unwrap_or(0), n, now_ns: 0 })
    }

    fn decode(mark: Mark) -> Result<Phase, Error> {
        Ok(match mark.n {
            0 => Phase::Serving,
            1 => Phase::Filling,
            2 => Phase::Filled(mark.epoch),
            3 => Phase::Frozen(mark.epoch),
            4 => Phase::Retired,
            _ => return Err(Error::Malformed { what: "the phase of a group".into(), why: "its kind is unknown" }),
        })
    }

    /// Whether the entries of this writer take effect. The runtime's own writers begin with a tilde.
    pub fn admits(self, writer: &str) -> bool {
        self == Phase::Serving || writer.starts_with('~')
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_phase_is_read_back_and_only_a_serving_group_admits_a_service() {
        for phase in [Phase::Filling, Phase::Filled(7), Phase::Serving, Phase::Frozen(8), Phase::Retired] {
            assert_eq!(Phase::set_by(&[Phase::Filling.put(), phase.put()]).unwrap(), Some(phase));
            assert_eq!((phase.admits("wallet"), phase.admits(WRITER)), (phase == Phase::Serving, true));
        }
        assert_eq!(Phase::set_by(&[]).unwrap(), None);
    }
}
