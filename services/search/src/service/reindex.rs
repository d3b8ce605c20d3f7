//! The analyzer settings of an index, and the background re-indexing that applies them to existing records.
//!
//! An index that was stored in format 3 has no [`Analysis`] row. The migration calls [`prepare`], which creates the row
//! and starts a timer that re-indexes the records in the order of their ids, a bounded batch per command. Each record
//! swaps its old terms for new ones in one commit, and queries look for both kinds until no old ones are left, so a
//! record can be found at every moment. A change of language runs the same pass again.

use super::analyzer::{Analyzer, language_name};
use super::postings;
use super::rows::{self, HEAD, RECEIPTS, RECORDS, Receipt};
use super::terms::{Terms, flatten};
use crate::api::{inner::*, *};
use sdk::prelude::*;
use service_support_common::test_limits::Limit;
use std::time::Duration;

pub static ANALYSIS: Row<Analysis> = Row::new("analysis");

const TIMER: &str = "reindex";
pub const PAUSE: Duration = Duration::from_millis(5);
/// Tests use small batches, so that they can search in the middle of a pass.
const BATCH_RECORDS: Limit<usize> = Limit { normal: 100, in_tests: 2 };
/// A batch ends when it has read or changed about this many bytes.
const BATCH_BYTES: usize = 512 << 10;
/// The most bytes that re-indexing one record may change, which is below a command's limit of 4 MiB. A record that
/// needs more keeps its old terms until it is replaced.
const RECORD_CHANGE_BYTES_MAX: usize = 7 << 19;
/// The largest [`Receipt`], which is a record's stored list of terms. It must fit in a row of 1 MiB.
const RECEIPT_BYTES_MAX: usize = 1_000_000;
/// An upper estimate of a posting's size, excluding its term, its positions, the record's id and the index's name.
const POSTING_OVERHEAD_BYTES: usize = 112;

#[derive(Default, Serialize, Deserialize)]
pub struct Analysis {
    /// The language to stem by. It is empty if words are not stemmed.
    language: String,
    /// Whether some records may still have the terms of the legacy analyzer.
    has_legacy_terms: bool,
    pass: Option<Pass>,
}

/// A re-indexing pass that is in progress.
#[derive(Default, Serialize, Deserialize)]
struct Pass {
    /// The id of the last record that the pass has handled.
    last: String,
    /// Whether a record was too large to re-index.
    has_skipped: bool,
}

/// The analyzers whose terms the index holds.
pub fn analyzers(view: &View) -> Result<Vec<Analyzer>> {
    let Some(analysis) = view.get(&ANALYSIS)? else { return Ok(vec![Analyzer::Legacy]) };
    let legacy = analysis.has_legacy_terms.then_some(Analyzer::Legacy);
    Ok([Analyzer::standard(&analysis.language)].into_iter().chain(legacy).collect())
}

/// Returns the analyzer for new records. It first gives an index its settings if it has none, and resumes a pass that
/// has lost its timer.
pub fn prepare(tx: &mut Tx) -> Result<Analyzer> {
    let Some(analysis) = tx.get(&ANALYSIS)? else {
        set_language(tx, "")?;
        return Ok(Analyzer::standard(""));
    };
    if analysis.pass.is_some() && tx.timer(TIMER)?.is_none() {
        save(tx, &analysis)?;
    }
    Ok(Analyzer::standard(&analysis.language))
}

/// Stores the language, and starts a re-indexing pass if the records need one. Returns whether a pass is in progress.
pub fn set_language(tx: &mut Tx, language: &str) -> Result<bool> {
    let old = tx.get(&ANALYSIS)?;
    if let Some(old) = old.as_ref().filter(|old| old.language == language) {
        return Ok(old.pass.is_some());
    }
    let has_records = tx.get(&HEAD)?.is_some_and(|head| head.count > 0);
    let has_legacy_terms = has_records && old.is_none_or(|old| old.has_legacy_terms);
    save(tx, &Analysis { language: language.into(), has_legacy_terms, pass: has_records.then(Pass::default) })?;
    Ok(has_records)
}

/// Restarts the re-indexing pass, because a write is adding records with the terms of the legacy analyzer.
pub fn note_legacy_terms(tx: &mut Tx) -> Result<()> {
    let language = tx.get_or_default(&ANALYSIS)?.language;
    save(tx, &Analysis { language, has_legacy_terms: true, pass: Some(Pass::default()) })
}

fn save(tx: &mut Tx, analysis: &Analysis) -> Result<()> {
    if analysis.pass.is_some() {
        tx.set_timer(TIMER, tx.now().plus(PAUSE), ReindexRequest { index: tx.key().into() })?;
    }
    tx.put(&ANALYSIS, analysis)
}

pub fn configure_index(tx: &mut Tx, req: ConfigureIndexRequest) -> Result<ConfigureIndexResponse> {
    let language = language_name(&req.language)?;
    rows::head(tx)?;
    Ok(ConfigureIndexResponse { ready: !set_language(tx, language)? })
}

pub fn describe_index(view: &View, _: DescribeIndexRequest) -> Result<DescribeIndexResponse> {
    let head = rows::head(view)?;
    let analysis = view.get(&ANALYSIS)?;
    let ready = analysis.as_ref().is_some_and(|analysis| analysis.pass.is_none());
    Ok(DescribeIndexResponse { count: head.count, language: analysis.unwrap_or_default().language, ready })
}

/// Re-indexes the next batch of records.
pub fn reindex(tx: &mut Tx, _: ReindexRequest) -> Result<ReindexResponse> {
    // The index may have been deleted since the call was made.
    if tx.get(&HEAD)?.is_none() {
        return Ok(ReindexResponse {});
    }
    let mut analysis = tx.get_or_default(&ANALYSIS)?;
    let analyzer = Analyzer::standard(&analysis.language);
    let Some(mut pass) = analysis.pass.take() else { return Ok(ReindexResponse {}) };
    let records = tx.scan(&RECORDS).after(&pass.last).within(BATCH_BYTES).take(BATCH_RECORDS.get())?;
    let (is_finished, mut spent) = (records.is_empty(), 0);
    for (id, data) in records {
        let terms = Terms::of(&flatten(&data)?, analyzer);
        let receipt = tx.get_at(&RECEIPTS, &id)?.unwrap_or_default();
        if receipt.terms.iter().eq(terms.all.keys()) {
            pass.last = id;
            continue;
        }
        let cost = change_bytes(&receipt, &terms, POSTING_OVERHEAD_BYTES + tx.key().len() + id.len());
        if spent > 0 && spent + cost.unwrap_or(BATCH_BYTES) > BATCH_BYTES {
            break;
        }
        spent += cost.unwrap_or(BATCH_BYTES);
        if cost.is_some() {
            postings::remove_terms(tx, &id, &receipt)?;
            postings::add_terms(tx, &id, receipt.bytes, terms)?;
        } else {
            pass.has_skipped = true;
        }
        pass.last = id;
    }
    if is_finished {
        analysis.has_legacy_terms &= pass.has_skipped;
    } else {
        analysis.pass = Some(pass);
    }
    save(tx, &analysis).map(|()| ReindexResponse {})
}

/// Estimates the bytes that re-indexing a record changes. Returns `None` if one command cannot do it.
fn change_bytes(old: &Receipt, new: &Terms, overhead: usize) -> Option<usize> {
    let removed: usize = old.terms.iter().map(|term| term.0.len() + overhead).sum();
    let added: usize = new.all.iter().map(|(term, (_, positions))| term.0.len() + 5 * positions.len() + overhead).sum();
    let receipt = new.all.keys().map(|term| term.0.len() + 3).sum::<usize>() + 16 * new.lengths.len();
    let statistics = (old.lengths.len() + new.lengths.len()) * overhead;
    let bytes = removed + added + receipt + statistics;
    (bytes <= RECORD_CHANGE_BYTES_MAX && receipt <= RECEIPT_BYTES_MAX).then_some(bytes)
}
