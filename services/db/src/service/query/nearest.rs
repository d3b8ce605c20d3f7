//! Finds the records that match a query and whose vectors are nearest to a given one, in one snapshot.
//!
//! The candidates are taken in the order of their [bounds](crate::service::vector::candidates), and each is scored exactly.
//! The search ends when the page is full and the next bound lies below the page's worst score. A record that does not
//! match never takes a place, so the page is full under any filter. If an index narrows the query, only the records
//! that it lists are candidates.

use super::budget::Budget;
use super::relations::Relations;
use super::{ALWAYS, Query, find};
use crate::api::*;
use crate::service::query;
use crate::service::record::stored::{RECORDS, place};
use crate::service::record::upgrades::{self, Upgrade};
use crate::service::table::part::Part;
use crate::service::vector::candidates::{Candidate, Candidates};
use crate::service::vector::{State, VECTORS, blocks, values};
use sdk::prelude::*;
use service_support_common::test_limits::Limit;

/// The most vectors whose codes one search reads.
pub const VECTORS_MAX: Limit<usize> = Limit { normal: 2_000_000, in_tests: 400 };
/// The most records that an index may list for a search.
const LISTED_MAX: Limit<usize> = Limit { normal: 10_000, in_tests: 40 };
/// Reading one vector costs about as much as reading this many codes that are not cached.
const CODES_PER_VECTOR: usize = 256;
/// The vectors, records and related records that one search may read.
const BUDGET: Budget = Budget { rows: 200_000, bytes: 128 << 20 };

#[derive(Default)]
pub struct Nearest {
    /// The cosine and the position of each record, the best first.
    pub page: Vec<(f64, i64)>,
    pub examined: usize,
}

pub fn find(rows: &impl Read, state: &State, query: &Query, vector: &[f32], limit: usize) -> Result<Nearest> {
    rows.expect_rows(state.count as usize)?;
    let mut budget = BUDGET;
    let found = search(rows, state, query, vector, limit, &mut budget);
    let page = found.map_err(|error| match error.is(&NEEDS_INDEX) {
        true => TOO_MANY_VECTORS.because("the search would read too many records: give its conditions an index"),
        false => error,
    })?;
    Ok(Nearest { page, examined: BUDGET.rows - budget.rows })
}

fn search(
    rows: &impl Read,
    state: &State,
    query: &Query,
    vector: &[f32],
    limit: usize,
    budget: &mut Budget,
) -> Result<Vec<(f64, i64)>> {
    let part = Part::load(rows)?;
    let query = find::narrowed(rows, &part, query, budget)?;
    let listed = find::positions(rows, &part, &query, LISTED_MAX.get())?;
    let mut candidates = candidates(rows, state, listed, vector, limit)?;
    let unit = values::unit(vector);
    let upgrades = upgrades::of(rows)?;
    Relations::within(rows, budget, |relations| {
        let mut page: Vec<(f64, i64)> = vec![];
        while let Some(Candidate { bound, position }) = candidates.next(rows)? {
            let worst = page.get(limit - 1).map(|(score, _)| *score);
            if worst.is_some_and(|worst| f64::from(bound) < worst) {
                break;
            }
            // The test that rejects more candidates comes first: the query until the page is full, and then the score.
            if worst.is_none() && !matches(rows, relations, &query, &upgrades, position)? {
                continue;
            }
            let Some(stored) = rows.get_at(&VECTORS, &position)? else { continue };
            relations.spend(1, stored.values.0.len())?;
            let score = values::cosine(&unit, &stored.values);
            // Of two records with the same score, the older comes first.
            let place = page.partition_point(|other| other.0 > score || (other.0 == score && other.1 < position));
            if place < limit && (worst.is_none() || matches(rows, relations, &query, &upgrades, position)?) {
                page.insert(place, (score, position));
                page.truncate(limit);
            }
        }
        Ok(page)
    })
}

fn candidates(
    rows: &impl Read,
    state: &State,
    listed: Option<Vec<i64>>,
    vector: &[f32],
    limit: usize,
) -> Result<Candidates> {
    let count = state.count as usize;
    let is_large = count > VECTORS_MAX.get();
    match listed {
        Some(listed) if is_large || listed.len() <= blocks::EXACT_MAX.get().max(count / CODES_PER_VECTOR) => {
            Ok(Candidates::exact(listed))
        }
        None if is_large => Err(TOO_MANY_VECTORS.because(format!(
            "the table has more than {} vectors, so an index must narrow the search to {} records",
            VECTORS_MAX.get(),
            LISTED_MAX.get()
        ))),
        listed => Candidates::near(rows, state, vector, listed, limit),
    }
}

fn matches(
    rows: &impl Read,
    relations: &Relations,
    query: &Query,
    upgrades: &[Upgrade],
    position: i64,
) -> Result<bool> {
    if *query == ALWAYS {
        return Ok(true);
    }
    // A code stays for a moment after its record has been deleted.
    let Some(record) = rows.get_at(&RECORDS, &place(position))? else { return Ok(false) };
    let record = record.upgraded(upgrades)?;
    let document = record.document()?;
    relations.spend(1, query::cost(query, &document, record.json.len()))?;
    relations.matches(query, &document)
}
