//! Ranks records by their words and by their meaning at once.
//!
//! Cosines and the scores of words have no common scale, so only the ranks count. This is *reciprocal rank fusion*
//! (Cormack, Clarke and Büttcher, 2009): a record gets `1 / (60 + rank)` from each ranking that has it.

use super::budget::Budget;
use super::related::Derived;
use super::{Query, merge};
use crate::api::NEEDS_INDEX;
use crate::api::inner::StepRequest;
use crate::service::index::{self, ENTRIES};
use crate::service::record::text::Wanted;
use crate::service::table::part::Part;
use sdk::prelude::*;
use std::collections::BTreeMap;

/// Each ranking contributes at least this many records, so that a shorter page is the start of a longer one.
pub const DEPTH_MIN: usize = 100;
const RANK_OFFSET: f64 = 60.0;
/// The postings and records that the search for words may read.
const BUDGET: Budget = Budget { rows: 300_000, bytes: 128 << 20 };

/// Returns the positions of the best `limit` matches for `text` in the search index `index`, and the rows examined.
pub fn by_words(rows: &impl Read, index: &str, query: &Query, text: &str, limit: usize) -> Result<(Vec<i64>, usize)> {
    if Wanted::parse(text, None).terms().next().is_none() {
        return Ok((vec![], 0));
    }
    let step = StepRequest { order_by: index.into(), order: "desc".into(), keys_only: true, ..Default::default() };
    let mut budget = BUDGET;
    let part = Part::load(rows)?;
    let found = merge::here(rows, &part, step, (query, &Derived::new()), text, limit as i32, &mut budget);
    let found = found.map_err(|error| match part.search_index() {
        _ if !error.is(&NEEDS_INDEX) => error,
        Some(index) if index.is_usable() => NEEDS_INDEX.because("text: too many records have these words: add a word"),
        _ => NEEDS_INDEX.because("text: the search index is still being built: try again later, or leave `text` out"),
    })?;
    let mut positions = vec![];
    for hit in found.hits.values() {
        positions.extend(rows.get_at(&ENTRIES, &index::entry_of_id(&hit.id))?);
    }
    Ok((positions, BUDGET.rows - budget.rows))
}

/// Returns the score and the position of the best `limit` records. Of two with the same score, the older comes first.
pub fn fuse(rankings: [Vec<i64>; 2], limit: usize) -> Vec<(f64, i64)> {
    let mut scores: BTreeMap<i64, f64> = BTreeMap::new();
    for (position, rank) in rankings.into_iter().flat_map(|ranking| ranking.into_iter().zip(1_u32..)) {
        *scores.entry(position).or_default() += 1.0 / (RANK_OFFSET + f64::from(rank));
    }
    let mut page = Vec::from_iter(scores.into_iter().map(|(position, score)| (score, position)));
    page.sort_by(|one, other| other.0.total_cmp(&one.0));
    page.truncate(limit);
    page
}
