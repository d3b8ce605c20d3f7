//! Repair of a damaged log in a single-node cluster. No other node has the lost data, so an operator decides to
//! continue without it (P17).

use super::batch::{HardState, LogBatch, ReplicaAppend, Start};
use super::cut;
use super::damage::Damage;
use super::error::OpenError;
use super::manifest::{CutReason, CutRecord};
use super::open::{read_manifest, replay_and_check, take_lock};
use super::options::Options;
use super::page::PagePosition;
use super::replay::ReplayError;
use super::scan::End;
use super::writer::Log;
use crate::disk::Disk;
use std::collections::BTreeMap;
use std::sync::Arc;
use wire::ids::{Index, ReplicaId};

/// What a repair did.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Repaired {
    /// The damage that was found and discarded, with the entries that may be lost. It is empty if there was nothing to
    /// repair.
    pub damages: Vec<Damage>,
    /// The truncations of the log, as they are permanently recorded in the manifest.
    pub marks: Vec<CutRecord>,
    /// The replicas that also lost their entries before the damage, each with the point at which its empty log
    /// restarts. The commit index is lowered to that point, because the consensus core rejects a log that ends before
    /// its commit index.
    pub emptied: BTreeMap<ReplicaId, Start>,
    /// The last index of each replica's log after the repair.
    pub kept: BTreeMap<ReplicaId, Index>,
}

/// The maximum number of cuts (truncations of the log) in one repair. It is one more than the number of cuts needed to
/// repair a log with an outdated manifest.
const CUTS_MAX: usize = 4;

impl Log {
    /// Truncates the log at the damaged position. Each truncation is durably recorded before it is made, and the record
    /// is kept: see [`super::Recovered::marks`].
    ///
    /// Acknowledged entries, votes and commit indexes after the damage are lost. Use this only for a single-node
    /// cluster. If other nodes are alive, this node's replicas are replaced instead, because the discarded part may
    /// hold their votes.
    pub fn repair(disk: Arc<dyn Disk>, options: &Options) -> Result<Repaired, OpenError> {
        let lock = take_lock(&*disk)?;
        let mut manifest = read_manifest(&*disk, options)?;
        cut::finish(&*disk, &mut manifest)?;
        let mut repaired = Repaired::default();
        let mut replayed = loop {
            match replay_and_check(&*disk, &manifest) {
                Ok(replayed) => break replayed,
                Err(ReplayError::Damage { damage, write_group }) if repaired.damages.len() < CUTS_MAX => {
                    let mark = CutRecord { why: CutReason::Repaired, place: damage.place, write_group };
                    cut::cut(&*disk, &mut manifest, mark)?;
                    repaired.damages.push(*damage);
                    repaired.marks.push(mark);
                }
                Err(error) => return Err(error.into()),
            }
        };
        let incomplete = replayed.with_holes();
        if repaired.damages.is_empty() && incomplete.is_empty() {
            repaired.kept = replayed.ends();
            return Ok(repaired);
        }
        if let Some(End::Torn { page }) = replayed.end {
            let place = PagePosition { segment: manifest.current.last, page };
            cut::cut(
                &*disk,
                &mut manifest,
                CutRecord { why: CutReason::Torn, place, write_group: replayed.next_write_group },
            )?;
            replayed.end = Some(End::Open { page });
        }
        let mut log = Log::start(disk, lock, options, manifest, replayed)?;
        // The truncation discarded the record that purged these replicas' older entries, so their remaining entries
        // have a gap before them.
        let mut batch = LogBatch::default();
        for replica in incomplete {
            let Some(known) = log.ledger.replicas.get(&replica) else { continue };
            let (start, hard) = (known.start, known.hard);
            repaired.emptied.insert(replica, start);
            batch.appends.push(ReplicaAppend {
                replica,
                reset: Some(start),
                entries: Vec::new(),
                hard_state: Some(HardState { commit: hard.commit.min(start.index), ..hard }),
                purge: None,
                destroy: false,
            });
        }
        log.append(&batch)?;
        repaired.kept = log.ledger.replicas.iter().map(|(replica, log)| (*replica, log.last())).collect();
        Ok(repaired)
    }
}
