//! Lists the records of a search in the order of their [bounds](Estimator::bounds), the greatest first.
//!
//! A search usually needs few of them. A pass over the codes therefore keeps only the best, and a search that uses
//! those up gets another pass that keeps more.

use super::blocks::EXACT_MAX;
use super::cached::Blocks;
use super::estimates::{Block, Estimator, LANES};
use super::{CENTRE, State, UNPACKED, VECTORS, values};
use sdk::prelude::*;
use service_support_common::test_limits::Limit;
use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::sync::Arc;

/// The first pass keeps this many codes for each record of the page.
const KEPT_PER_RECORD: Limit<usize> = Limit { normal: 32, in_tests: 1 };
/// Each further pass keeps this many times as many.
const GROWTH: usize = 16;

#[derive(Clone, Copy)]
pub struct Candidate {
    /// It is infinite for a vector that has no current code.
    pub bound: f32,
    /// The record may have lost its vector.
    pub position: i64,
}

pub struct Candidates {
    /// The next ones, the best last.
    ready: Vec<Candidate>,
    /// A record has a code for each part of its text, and maybe an outdated one, but is returned once.
    returned: BTreeSet<i64>,
    next_pass: Option<Pass>,
}

struct Pass {
    centre: Vec<f32>,
    estimator: Estimator,
    blocks: Arc<Blocks>,
    listed: Option<Vec<i64>>,
    kept_max: usize,
}

impl Candidates {
    /// Returns candidates that are all compared exactly.
    pub fn exact(positions: impl IntoIterator<Item = i64>) -> Candidates {
        let ready = positions.into_iter().map(|position| Candidate { bound: f32::INFINITY, position }).collect();
        Candidates { ready, returned: BTreeSet::new(), next_pass: None }
    }

    /// Returns the candidates for a page of `limit` records. They are all records with a vector, or only the `listed`
    /// positions, which must ascend.
    pub fn near(
        rows: &impl Read,
        state: &State,
        vector: &[f32],
        listed: Option<Vec<i64>>,
        limit: usize,
    ) -> Result<Candidates> {
        let is_listed = |position: &i64| listed.as_ref().is_none_or(|listed| listed.binary_search(position).is_ok());
        if state.count as usize <= EXACT_MAX.get() {
            let all = rows.scan(&VECTORS).take(EXACT_MAX.get())?.into_iter().map(|(position, _)| position);
            return Ok(Candidates::exact(all.filter(is_listed)));
        }
        let unpacked = rows.scan(&UNPACKED).take(usize::MAX)?.into_iter().map(|(position, ())| position);
        let mut candidates = Candidates::exact(unpacked.filter(is_listed));
        if let Some(centre) = rows.get(&CENTRE)? {
            let centre = values::from_bytes(&centre);
            let (estimator, blocks) = (Estimator::new(vector, &centre), Blocks::of(rows, &centre)?);
            let kept_max = limit * KEPT_PER_RECORD.get();
            candidates.next_pass = Some(Pass { centre, estimator, blocks, listed, kept_max });
        }
        Ok(candidates)
    }

    pub fn next(&mut self, rows: &impl Read) -> Result<Option<Candidate>> {
        loop {
            while let Some(candidate) = self.ready.pop() {
                if self.returned.insert(candidate.position) {
                    return Ok(Some(candidate));
                }
            }
            let Some(pass) = self.next_pass.take() else { return Ok(None) };
            self.ready = pass.run(rows)?;
            if self.ready.len() == pass.kept_max {
                self.next_pass = Some(Pass { kept_max: pass.kept_max * GROWTH, ..pass });
            }
        }
    }
}

impl Pass {
    /// Returns the best `kept_max` codes, the best last.
    fn run(&self, rows: &impl Read) -> Result<Vec<Candidate>> {
        let mut best = Best { kept: vec![], kept_max: self.kept_max, threshold: f32::NEG_INFINITY };
        let mut listed = self.listed.as_deref();
        self.blocks.each(rows, &self.centre, |block| self.add(block, &mut listed, &mut best))?;
        best.kept.sort_unstable_by(best_first);
        best.kept.truncate(self.kept_max);
        best.kept.reverse();
        Ok(best.kept)
    }

    /// Offers the listed codes of a block, and drops the listed positions that lie before its last group.
    fn add(&self, block: &Block, listed: &mut Option<&[i64]>, best: &mut Best) {
        for (group, positions) in block.positions.chunks(LANES).enumerate() {
            if let Some(rest) = listed {
                *rest = &rest[rest.iter().take_while(|position| **position < positions[0]).count()..];
                if rest.first().is_none_or(|next| Some(next) > positions.last()) {
                    continue;
                }
            }
            let is_listed = |position: &i64| {
                listed.is_none_or(|rest| rest.iter().find(|listed| *listed >= position) == Some(position))
            };
            for (bound, position) in self.estimator.bounds(block, group).into_iter().zip(positions) {
                if bound > best.threshold && is_listed(position) {
                    best.push(Candidate { bound, position: *position });
                }
            }
        }
    }
}

/// Collects the best `kept_max` of the candidates that arrive in the order of their positions, and some others.
struct Best {
    kept: Vec<Candidate>,
    kept_max: usize,
    /// No later candidate with this bound or a lower one can be among the best.
    threshold: f32,
}

impl Best {
    fn push(&mut self, candidate: Candidate) {
        self.kept.push(candidate);
        if self.kept.len() == 2 * self.kept_max {
            self.threshold = self.kept.select_nth_unstable_by(self.kept_max - 1, best_first).1.bound;
            self.kept.truncate(self.kept_max);
        }
    }
}

fn best_first(one: &Candidate, other: &Candidate) -> Ordering {
    other.bound.total_cmp(&one.bound).then(one.position.cmp(&other.position))
}
