//! The rows of an index, and the commands that write records together with their postings.

use super::analyzer::{Analyzer, language_name};
use super::terms::{FieldId, Terms, flatten};
use super::{counts, reindex};
use crate::api::*;
use sdk::prelude::*;
use serde_json::Value;
use service_support_query::sort_key::SortKey;
use std::collections::{BTreeMap, BTreeSet};

pub static HEAD: Row<Head> = Row::new("head");
pub static RECORDS: Table<String, JsonObject> = Table::new("records").large();
pub static RECEIPTS: Table<String, Receipt> = Table::new("receipts").large();
/// The postings, keyed by term and then by record id.
pub static POSTINGS: Table<SortKey, Posting> = Table::new("postings").large();
/// For each field, the number of records that have words in it, and the total number of words.
pub static LENGTHS: Table<u64, (i64, i64)> = Table::new("lengths");

const RECORDS_MAX: i32 = 100_000;
const BYTES_MAX: i64 = 256 << 20;
const TERMS_MAX: usize = 20_000;

#[derive(Default, Serialize, Deserialize)]
pub struct Head {
    pub count: i32,
    pub bytes: i64,
    /// The declared fields, each with its type.
    pub declared: Vec<(String, String)>,
}

/// The terms that a record has added to its index. They are stored, because a different analyzer or Unicode version
/// would produce different terms.
#[derive(Default, Serialize, Deserialize)]
pub struct Receipt {
    pub bytes: i64,
    pub terms: Vec<SortKey>,
    pub lengths: BTreeMap<u64, u32>,
}

/// The occurrence of a term in a record.
#[derive(Serialize, Deserialize)]
pub struct Posting {
    /// The length of the term in the row's key. The record id follows the term.
    pub term_bytes: usize,
    /// The number of words that the record has in this field.
    pub length: u32,
    pub positions: Vec<u32>,
}

impl Head {
    pub fn admit(&mut self, bytes: i64) -> Result<()> {
        if self.count == RECORDS_MAX || self.bytes + bytes > BYTES_MAX {
            return Err(
                FULL.because(format!("an index holds at most {RECORDS_MAX} records and {} MiB", BYTES_MAX >> 20))
            );
        }
        self.count += 1;
        self.bytes += bytes;
        Ok(())
    }

    fn check_types(&self, values: &[(FieldId, &Value)]) -> Result<()> {
        for (name, kind) in &self.declared {
            let (declared, fits) = (FieldId::of(name), type_test(kind)?);
            if values.iter().any(|(field, value)| *field == declared && !fits(value)) {
                return Err(BAD_TYPE.because(format!("data: field {name} is declared as {kind}")));
            }
        }
        Ok(())
    }
}

fn type_test(kind: &str) -> Result<fn(&Value) -> bool> {
    match kind {
        "string" => Ok(Value::is_string),
        "number" => Ok(|value| wire::exact::as_f64(value).is_some()),
        "boolean" => Ok(Value::is_boolean),
        _ => Err(BAD_TYPE.because(format!("fields: type {kind:?} is not string, number or boolean"))),
    }
}

pub fn head(rows: &impl Read) -> Result<Head> {
    rows.need(&HEAD, NOT_FOUND, "Index not found")
}

pub fn check_name(name: &str) -> Result<()> {
    if name.trim_matches('-') == name && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-') {
        return Ok(());
    }
    Err(BAD_NAME.because("index: alphanumerics and hyphens only, and no hyphen at either end"))
}

pub fn create_index(tx: &mut Tx, req: CreateIndexRequest) -> Result<CreateIndexResponse> {
    check_name(&req.index)?;
    req.fields.iter().try_for_each(|field| type_test(&field.r#type).map(drop))?;
    if tx.get(&HEAD)?.is_some() {
        return Err(ALREADY_EXISTS.because("Index already exists"));
    }
    let declared = req.fields.into_iter().map(|field| (field.name, field.r#type)).collect();
    reindex::prepare(tx)?;
    tx.put(&HEAD, &Head { declared, ..Default::default() }).map(|()| CreateIndexResponse {})
}

pub fn create_index_v2(tx: &mut Tx, req: CreateIndexV2Request) -> Result<CreateIndexResponse> {
    let language = language_name(&req.language)?;
    let created = create_index(tx, CreateIndexRequest { index: req.index, fields: req.fields })?;
    reindex::set_language(tx, language).map(|_| created)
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
fn analyze(records: &[Record], analyzer: Analyzer) -> Vec<Terms> {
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

/// Writes the postings of a record whose size is `bytes`, and the [`Receipt`] that lists its terms.
pub fn add_terms(tx: &mut Tx, id: &String, bytes: i64, terms: Terms) -> Result<()> {
    let mut receipt = Receipt { bytes, terms: vec![], lengths: terms.lengths };
    for (term, (field, positions)) in terms.all {
        let length = receipt.lengths.get(&field.0).copied().unwrap_or(0);
        tx.put_at(&POSTINGS, &posting_key(&term, id), &Posting { term_bytes: term.0.len(), length, positions })?;
        receipt.terms.push(term);
    }
    count_words(tx, &receipt, 1)?;
    tx.put_at(&RECEIPTS, id, &receipt)
}

fn remove(tx: &mut Tx, head: &mut Head, id: &String, receipt: Receipt) -> Result<()> {
    head.count -= 1;
    head.bytes -= receipt.bytes;
    remove_terms(tx, id, &receipt)?;
    tx.delete_at(&RECEIPTS, id)?;
    tx.delete_at(&RECORDS, id)
}

pub fn remove_terms(tx: &mut Tx, id: &str, receipt: &Receipt) -> Result<()> {
    receipt.terms.iter().try_for_each(|term| tx.delete_at(&POSTINGS, &posting_key(term, id)))?;
    count_words(tx, receipt, -1)
}

pub fn posting_key(term: &SortKey, id: &str) -> SortKey {
    SortKey([&term.0, id.as_bytes()].concat())
}

fn count_words(tx: &mut Tx, receipt: &Receipt, sign: i32) -> Result<()> {
    counts::adjust(tx, &receipt.terms, sign)?;
    let sign = i64::from(sign);
    for (field, length) in &receipt.lengths {
        let (records, words) = tx.get_at(&LENGTHS, field)?.unwrap_or_default();
        match records + sign {
            0 => tx.delete_at(&LENGTHS, field)?,
            records => tx.put_at(&LENGTHS, field, &(records, words + sign * i64::from(*length)))?,
        }
    }
    Ok(())
}

pub fn listing() -> Listing<ListIndexesRequest, Head> {
    Listing::of(&HEAD, |name, head, _| Some(IndexSize { name: name.into(), count: head.count, bytes: head.bytes }))
}
