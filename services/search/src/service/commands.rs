//! The commands that write records together with their postings.

use super::analyzer::{Analyzer, language_name};
use super::postings::{add_terms, remove_terms};
use super::rows::{HEAD, Head, RECEIPTS, RECORDS, Receipt, head, type_test};
use super::terms::{Terms, flatten};
use super::{counts, reindex};
use crate::api::*;
use sdk::prelude::*;
use std::collections::BTreeSet;

const TERMS_MAX: usize = 20_000;

pub fn check_name(name: &str) -> Result<()> {
    if name.trim_matches('-') == name && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-') {
        return Ok(());
    }
    Err(BAD_NAME.because("index: alphanumerics and hyphens only, and no hyphen at either end"))
}

pub fn create_index(tx: &mut Tx, req: CreateIndexRequest) -> Result<CreateIndexResponse> {
    let language = language_name(&req.language)?;
    check_name(&req.index)?;
    req.fields.iter().try_for_each(|field| type_test(&field.r#type).map(drop))?;
    if tx.get(&HEAD)?.is_some() {
        return Err(ALREADY_EXISTS.because("Index already exists"));
    }
    let declared = req.fields.into_iter().map(|field| (field.name, field.r#type)).collect();
    reindex::set_language(tx, language)?;
    tx.put(&HEAD, &Head { declared, ..Default::default() }).map(|()| CreateIndexResponse {})
}

/// Writes only a few range deletions to the log, however large the index is.
pub fn delete_index(tx: &mut Tx, _: DeleteIndexRequest) -> Result<DeleteIndexResponse> {
    head(tx)?;
    tx.delete_all().map(|()| DeleteIndexResponse {})
}

pub fn index(tx: &mut Tx, IndexRequest { index, data, id, replace }: IndexRequest) -> Result<IndexResponse> {
    let mut done =
        index_many(tx, IndexManyRequest { index, records: vec![Record { id, data: data.clone() }], replace })?;
    Ok(IndexResponse { record: Record { id: done.ids.remove(0), data } })
}

pub fn index_many(tx: &mut Tx, req: IndexManyRequest) -> Result<IndexManyResponse> {
    check_name(&req.index)?;
    let analyzer = reindex::prepare(tx)?;
    let mut analyzed = analyze(&req.records, analyzer);
    // The standard analyzer can produce more terms than the legacy analyzer. If a call stays within the limit only with
    // the legacy analyzer, its records are indexed with that analyzer and re-indexed in the background.
    if matches!(analyzer, Analyzer::Standard(None)) && count_terms(&analyzed) > TERMS_MAX {
        analyzed = analyze(&req.records, Analyzer::Legacy);
        reindex::note_legacy_terms(tx)?;
    }
    store(tx, req, analyzed)
}

/// Stores records with their terms, which `analyzed` has in the same order.
pub fn store(tx: &mut Tx, req: IndexManyRequest, analyzed: Vec<Terms>) -> Result<IndexManyResponse> {
    let (mut head, mut ids, mut term_count) = (tx.get_or_default(&HEAD)?, vec![], 0);
    let mut sampled = BTreeSet::new();
    for (Record { id, data }, terms) in req.records.into_iter().zip(analyzed) {
        if data.0.is_empty() {
            return Err(MISSING.because("Missing data"));
        }
        let values = flatten(&data)?;
        head.check_types(&values)?;
        term_count += terms.all.len();
        if term_count > TERMS_MAX {
            return Err(
                TOO_MANY_TERMS.because(format!("data: more than {TERMS_MAX} different words and values in one call"))
            );
        }
        let id = if id.is_empty() { tx.new_id() } else { id };
        match tx.get_at(&RECEIPTS, &id)? {
            Some(receipt) if req.replace => remove(tx, &mut head, &id, receipt)?,
            Some(_) => return Err(ALREADY_EXISTS.because(format!("Record {id} already exists"))),
            None => {}
        }
        sampled.extend(counts::sample(tx, &head, &terms));
        insert(tx, &mut head, &id, &data, terms)?;
        ids.push(id);
    }
    counts::start(tx, sampled)?;
    tx.put(&HEAD, &head).map(|()| IndexManyResponse { ids })
}

/// Returns the terms of each record, and stops after the record that takes the total over [`TERMS_MAX`]. A record with
/// invalid data has no terms.
pub fn analyze(records: &[Record], analyzer: Analyzer) -> Vec<Terms> {
    let (mut all, mut count) = (vec![], 0);
    for record in records {
        let terms = flatten(&record.data).map(|values| Terms::of(&values, analyzer)).unwrap_or_default();
        count += terms.all.len();
        all.push(terms);
        if count > TERMS_MAX {
            break;
        }
    }
    all
}

fn count_terms(analyzed: &[Terms]) -> usize {
    analyzed.iter().map(|terms| terms.all.len()).sum()
}

pub fn delete(tx: &mut Tx, req: DeleteRequest) -> Result<DeleteResponse> {
    let mut head = head(tx)?;
    let receipt = tx.get_at(&RECEIPTS, &req.id)?.ok_or_else(|| NOT_FOUND.because("Record not found"))?;
    remove(tx, &mut head, &req.id, receipt)?;
    tx.put(&HEAD, &head).map(|()| DeleteResponse {})
}

/// The size of a record as JSON.
pub fn size_bytes(data: &JsonObject) -> usize {
    serde_json::to_vec(data).expect("a JSON object always serializes").len()
}

fn insert(tx: &mut Tx, head: &mut Head, id: &String, data: &JsonObject, terms: Terms) -> Result<()> {
    let bytes = size_bytes(data) as i64;
    head.admit(bytes)?;
    add_terms(tx, id, bytes, terms)?;
    tx.put_at(&RECORDS, id, data)
}

fn remove(tx: &mut Tx, head: &mut Head, id: &String, receipt: Receipt) -> Result<()> {
    head.count -= 1;
    head.bytes -= receipt.bytes;
    remove_terms(tx, id, &receipt)?;
    tx.delete_at(&RECEIPTS, id)?;
    tx.delete_at(&RECORDS, id)
}

pub fn listing() -> Listing<ListIndexesRequest, Head> {
    Listing::of(&HEAD, |name, head, _| Some(IndexSize { name: name.into(), count: head.count, bytes: head.bytes }))
}
