//! `expand`, which adds related records to those of a page, under each table's read rule.
//!
//! A parsed record can take 80 times the memory of its text. Records are therefore joined as text, and only their
//! references and the fields that a rule tests are parsed.

use super::linked::Linked;
use crate::api::inner::*;
use crate::api::*;
use crate::service::database::rules::permissions::Visibility;
use crate::service::database::schema::declared::Declared;
use crate::service::database::schema::resolver::{DEPTH_MAX, suggest_link};
use crate::service::query;
use crate::service::query::budget::Budget;
use crate::service::query::related::{Derived, Link};
use crate::service::query::relations::Relations;
use crate::service::query::{NEVER, merge, unparsed};
use crate::service::record::stored::{self, Record};
use crate::service::record::{field, outline};
use crate::service::table::part;
use sdk::prelude::*;
use serde_json::Value;
use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::Arc;

/// The most referring records that one name in `expand` adds to a record.
const CHILDREN_MAX: i32 = 100;
pub const BUDGET: Budget = Budget { rows: 10_000, bytes: 4 << 20 };
const EXPAND: &str = "_expand";
/// The entry of `_expand` that names the lists which lack records.
const TRUNCATED: &str = "_truncated";

/// One reference to follow, and what to follow from the records that it leads to.
pub struct Expansion {
    pub name: String,
    pub link: Link,
    pub is_backwards: bool,
    /// The declarations of the table that the link leads to.
    declared: Declared,
    pub linked: Linked,
    pub nested: Vec<Expansion>,
}

/// Resolves the paths of a request's `expand`. Paths with the same start share an expansion.
pub fn resolve(view: &View, table: &str, bindings: &Bindings, seen: &mut Visibility) -> Result<Vec<Expansion>> {
    let (schema, mut all) = (seen.schema, Vec::<Expansion>::new());
    for path in &bindings.expand {
        let names: Vec<&str> = path.split('.').collect();
        let (mut rest, mut from, mut level, mut depth) = (&names[..], table, &mut all, 0);
        while let Some(first) = rest.first() {
            let back = rest.get(1).and_then(|field| schema.referrer(from, first, field));
            let forward = schema.tables.get(from).and_then(|from| from.reference(first));
            let Some((to, reference)) = back.or(forward.map(|to| (&*to.table, to))) else {
                // Old code may still ask for a dropped reference, which leads to no record.
                if schema.declared(from).is_dropped(first)
                    || rest.get(1).is_some_and(|field| schema.declared(&normalized(first)).is_dropped(field))
                {
                    break;
                }
                let name = rest.join(".");
                let advice = if bindings.reader.is_some() { String::new() } else { suggest_link(schema, from, &name) };
                return Err(BAD_PATH.because(format!(
                    "expand: {name} is not a reference of {from}, or a table.field that refers to it{advice}"
                )));
            };
            if depth == DEPTH_MAX {
                return Err(BAD_PATH.because(format!("expand: a path follows at most {DEPTH_MAX} references")));
            }
            let (own, others) = rest.split_at(if back.is_some() { 2 } else { 1 });
            let name = own.join(".");
            let at = level.iter().position(|known| known.name == name).unwrap_or(level.len());
            if at == level.len() {
                let rule = seen.rule(view, to)?.unwrap_or_else(|| Arc::new(NEVER));
                let link = Link { table: to.into(), path: reference.path.clone(), rule };
                let declared = schema.declared(to).clone();
                let linked = Linked::none(to);
                level.push(Expansion { name, link, declared, linked, is_backwards: back.is_some(), nested: vec![] });
            }
            level = &mut level[at].nested;
            (rest, from, depth) = (others, to, depth + 1);
        }
    }
    Ok(all)
}

/// Adds `_expand` to the records of a page from the table in `section`.
pub fn apply(section: &View, expansions: &[Expansion], hits: &mut [Hit]) -> Result<()> {
    let relations = Relations::new(section, BUDGET);
    for hit in hits {
        // Read the whole record, because `hit` has only the requested fields, which may not include the references.
        let Some(record) = part::record(section, &hit.id)? else { continue };
        hit.json = added(&relations, expansions, &record, &hit.json)?;
    }
    Ok(())
}

/// Returns `json`, which shows some fields of `record`, with its `_expand`.
pub fn added(relations: &Relations, expansions: &[Expansion], record: &Record, json: &str) -> Result<String> {
    with_related(json, &related(relations, expansions, record).map_err(explained)?)
}

fn explained(error: Error) -> Error {
    if !error.is(&NEEDS_INDEX) {
        return error;
    }
    let Budget { rows, bytes } = BUDGET;
    EXPANSION_TOO_LARGE.because(format!("expand: the page needs over {rows} rows or {bytes} bytes: lower `limit`"))
}

/// Returns the JSON of a record's `_expand`.
fn related(relations: &Relations, expansions: &[Expansion], record: &Record) -> Result<String> {
    let (mut entries, mut truncated) = (vec![], vec![]);
    for expansion @ Expansion { name, link, is_backwards, .. } in expansions {
        let key = Value::from(name.as_str());
        if *is_backwards {
            let found = children(relations, link, &record.id, StepRequest::default())?;
            truncated.extend(found.beyond.map(|_| name.as_str()));
            let child =
                |Hit { id, version, json, .. }| shown(relations, expansion, Record { id, created: 0, version, json });
            let children: Vec<_> = found.hits.into_values().map(child).collect::<Result<_>>()?;
            entries.push(format!("{key}:[{}]", children.join(",")));
        } else if let Some(parent) = visible_parent(relations, link, record)? {
            entries.push(format!("{key}:{}", shown(relations, expansion, parent)?));
        }
    }
    if !truncated.is_empty() {
        entries.push(format!(r#""{TRUNCATED}":{}"#, Value::from(truncated)));
    }
    Ok(format!("{{{}}}", entries.join(",")))
}

/// Finds the first visible records that refer to `id`.
pub fn children(relations: &Relations, link: &Link, id: &str, step: StepRequest) -> Result<merge::Merged> {
    let (section, part) = relations.table(&link.table)?;
    let query = link.visible(query::is_exactly(&link.path, Value::from(id)));
    let (before, mut left) = (relations.left(), relations.left());
    let found = merge::here(&section, &part, step, (&query, &Derived::new()), "", CHILDREN_MAX, &mut left)?;
    relations.spend(before.rows - left.rows, before.bytes - left.bytes)?;
    Ok(found)
}

/// Returns the id to which a record refers.
pub fn parent_id(link: &Link, record: &Record) -> Result<Option<String>> {
    let document = record.document_with(&[field::first_name(&link.path)].into())?;
    Ok(document.value(&link.path).as_deref().and_then(Value::as_str).map(String::from))
}

fn visible_parent(relations: &Relations, link: &Link, record: &Record) -> Result<Option<Record>> {
    let Some(id) = parent_id(link, record)? else { return Ok(None) };
    let (section, _) = relations.table(&link.table)?;
    let Some(parent) = part::record(&section, &id)? else { return Ok(None) };
    relations.spend(1, parent.json.len())?;
    let tested = unparsed::names(&link.rule).map_or_else(|| parent.document(), |names| parent.document_with(&names))?;
    Ok(relations.matches(&link.rule, &tested)?.then_some(parent))
}

fn shown(relations: &Relations, expansion: &Expansion, mut record: Record) -> Result<String> {
    let Expansion { declared, linked, nested, .. } = expansion;
    let related = (!nested.is_empty()).then(|| related(relations, nested, &record)).transpose()?;
    let json = if declared.renamed.is_empty() && linked.is_empty() {
        record.take_shown(&[])?
    } else {
        let mut document = record.document()?;
        linked.add(&relations.rows, &record.id, &mut document.data)?;
        let json = declared.shown(document, &[]).to_string();
        relations.spend(0, json.len().saturating_sub(record.json.len()))?;
        json
    };
    match related {
        Some(related) => with_related(&json, &related),
        None => Ok(json),
    }
}

/// Sets `_expand` in the JSON of a shown record, which has at least its id. It replaces a stored field of that name.
fn with_related(json: &str, related: &str) -> Result<String> {
    let mut json = Cow::Borrowed(json);
    if outline::fields(&json).is_none_or(|fields| outline::get(&fields, EXPAND).is_some()) {
        let mut data = stored::object(&json)?;
        data.shift_remove(EXPAND);
        json = stored::printed(&data).into();
    }
    let open = json.strip_suffix('}').expect("a record is an object");
    Ok(format!(r#"{open},"{EXPAND}":{related}}}"#))
}

/// Returns a warning for each expansion that lacks records somewhere on a page.
pub fn warnings(records: &[String]) -> Vec<String> {
    fn collect(record: &str, names: &mut BTreeSet<String>) {
        let expanded = outline::fields(record).and_then(|fields| outline::get(&fields, EXPAND));
        for (name, related) in expanded.and_then(outline::fields).unwrap_or_default() {
            for item in outline::items(related).unwrap_or_else(|| vec![related]) {
                match name {
                    TRUNCATED => names.extend(serde_json::from_str::<String>(item)),
                    _ => collect(item, names),
                }
            }
        }
    }
    let mut names = BTreeSet::new();
    records.iter().filter(|record| record.contains(TRUNCATED)).for_each(|record| collect(record, &mut names));
    let warning = |name| format!("expand: {name} has only its first {CHILDREN_MAX} records. Read its table for all");
    names.into_iter().map(warning).collect()
}
