//! `expand`, which adds related records to those of a page, under each table's read rule.

use super::declared::Declared;
use super::permissions::Visibility;
use super::resolver::{DEPTH_MAX, suggest_link};
use crate::api::{inner::*, *};
use crate::service::query;
use crate::service::query::budget::Budget;
use crate::service::query::related::{Derived, Link};
use crate::service::query::relations::Relations;
use crate::service::query::{NEVER, merge};
use crate::service::record::document::Document;
use crate::service::record::stored;
use crate::service::table::part;
use sdk::prelude::*;
use serde_json::{Map, Value};
use std::collections::BTreeSet;
use std::sync::Arc;

/// The most referring records that one name in `expand` adds to a record.
pub const CHILDREN_MAX: i32 = 100;
pub const BUDGET: Budget = Budget { rows: 10_000, bytes: 4 << 20 };
/// The entry of `_expand` that names the lists which lack records.
const TRUNCATED: &str = "_truncated";

/// One reference to follow, and what to follow from the records that it leads to.
pub struct Expansion {
    name: String,
    pub link: Link,
    pub is_backwards: bool,
    /// The declarations of the table that the link leads to.
    declared: Declared,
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
                level.push(Expansion { name, link, declared, is_backwards: back.is_some(), nested: vec![] });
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
        let related = related(&relations, expansions, &record.document()?);
        let mut shown = stored::object(&hit.json)?;
        shown.insert("_expand".into(), related.map_err(explained)?);
        hit.json = Value::Object(shown).to_string();
    }
    Ok(())
}

fn explained(error: Error) -> Error {
    if !error.is(&NEEDS_INDEX) {
        return error;
    }
    let Budget { rows, bytes } = BUDGET;
    EXPANSION_TOO_LARGE.because(format!("expand: the page needs over {rows} rows or {bytes} bytes: lower `limit`"))
}

fn related(relations: &Relations, expansions: &[Expansion], document: &Document) -> Result<Value> {
    let (mut all, mut truncated) = (Map::new(), vec![]);
    for expansion @ Expansion { name, link, is_backwards, .. } in expansions {
        let (section, part) = relations.table(&link.table)?;
        if *is_backwards {
            let query = link.visible(query::is_exactly(&link.path, document.id.clone()));
            let (before, mut left) = (relations.left(), relations.left());
            let wanted = (&query, &Derived::new());
            let found = merge::here(&section, &part, StepRequest::default(), wanted, CHILDREN_MAX, &mut left)?;
            relations.spend(before.rows - left.rows, before.bytes - left.bytes)?;
            truncated.extend(found.beyond.map(|_| name.as_str()));
            let child = |hit: Hit| {
                shown(relations, expansion, Document { id: hit.id.into(), data: stored::object(&hit.json)? })
            };
            all.insert(name.clone(), found.hits.into_values().map(child).collect::<Result<Value>>()?);
        } else if let Some(Value::String(id)) = document.value(&link.path).as_deref()
            && let Some(record) = part::record(&section, id)?
        {
            relations.spend(1, record.json.len())?;
            let parent = record.document()?;
            if relations.matches(&link.rule, &parent)? {
                all.insert(name.clone(), shown(relations, expansion, parent)?);
            }
        }
    }
    if !truncated.is_empty() {
        all.insert(TRUNCATED.into(), truncated.into());
    }
    Ok(all.into())
}

fn shown(relations: &Relations, Expansion { declared, nested, .. }: &Expansion, document: Document) -> Result<Value> {
    let related = (!nested.is_empty()).then(|| related(relations, nested, &document)).transpose()?;
    let copies = declared.renamed.values().filter_map(|name| document.data.get(name));
    relations.spend(0, copies.map(|value| value.to_string().len()).sum())?;
    let mut shown = declared.shown(document, &[]);
    if let Some(related) = related {
        shown["_expand"] = related;
    }
    Ok(shown)
}

/// Returns a warning for each expansion that lacks records somewhere on a page.
pub fn warnings(records: &[String]) -> Result<Vec<String>> {
    fn collect(expanded: &Value, names: &mut BTreeSet<String>) {
        names.extend(expanded[TRUNCATED].as_array().into_iter().flatten().filter_map(Value::as_str).map(String::from));
        for related in expanded.as_object().into_iter().flat_map(Map::values) {
            for record in related.as_array().map_or(std::slice::from_ref(related), Vec::as_slice) {
                collect(&record["_expand"], names);
            }
        }
    }
    let mut names = BTreeSet::new();
    for record in records.iter().filter(|record| record.contains(TRUNCATED)) {
        collect(stored::object(record)?.get("_expand").unwrap_or(&Value::Null), &mut names);
    }
    let warning = |name| format!("expand: {name} has only its first {CHILDREN_MAX} records. Read its table for all");
    Ok(names.into_iter().map(warning).collect())
}
