//! Queries and watches of a database's table. Each step evaluates the read rule and its lookups in its own snapshot, so
//! nothing is returned from a state in which the reader had no access.

pub mod by_id;
pub mod cursors;
pub mod expand;
pub mod expanded;
pub mod history;
pub mod linked;
pub mod near;
pub mod shortcut;
pub mod watchers;

use super::alteration;
use super::rules::conditions;
use super::rules::conditions::Asked;
use super::rules::permissions::Visibility;
use super::schema::catalog::DATABASE;
use super::schema::declared::mentions;
use super::schema::typed_query::Typed;
use super::schema::{Schema, catalog, typed_request};
use super::vectors::vector_records;
use crate::api::inner::*;
use crate::api::*;
use crate::service::access::hide_table;
use crate::service::live::feed;
use crate::service::query::{NEVER, order, step};
use crate::service::record::stored::INCARNATION;
use crate::service::record::upgrades;
use crate::service::table::head::TableState;
use cursors::Mark;
use sdk::prelude::*;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use std::rc::Rc;

/// Returns the schema and the name of a table. An end user cannot tell a missing table from one without a read rule.
pub fn open(view: &View, id: &str, reader: Option<&Reader>) -> Result<(Rc<Schema>, String)> {
    let found = catalog::load(view).and_then(|schema| Ok((schema.clone(), catalog::existing(view, &schema, id)?)));
    if reader.is_some() { found.map_err(hide_table) } else { found }
}

/// Returns a digest of `parts`, and of the cascades and the values of the lookups in `seen`.
fn digest(parts: &[Vec<u8>], seen: &Visibility) -> String {
    let mut hash = Sha256::new();
    let mut add = |bytes: &[u8]| {
        hash.update((bytes.len() as u64).to_be_bytes());
        hash.update(bytes);
    };
    parts.iter().for_each(|part| add(part));
    seen.cascades.iter().for_each(|id| add(id.as_bytes()));
    for (name, keys) in &seen.values {
        add(name.as_bytes());
        add(&(keys.len() as u64).to_be_bytes());
        keys.iter().for_each(|key| add(&key.0));
    }
    sdk::hex(&hash.finalize()[..16])
}

/// Returns [`Access::digest`]. `seen` must not have been used yet.
fn access_digest(
    view: &View,
    table: &str,
    query: &str,
    reader: Option<&Reader>,
    seen: &mut Visibility,
) -> Result<String> {
    seen.need_rule(view, table)?;
    let mut rule = "";
    let mut parts = vec![view.read_section(table).get_or_default(&INCARNATION)?.to_be_bytes().to_vec()];
    if let (Some(reader), Some(table)) = (reader, seen.schema.tables.get(table)) {
        rule = &table.rules.read;
        parts.extend([&table.rules.read, &reader.user, &reader.email].map(|text| text.as_bytes().to_vec()));
    }
    // A backfill or a drop changes which records match, and leaves nothing in the change log.
    let (declared, access) = (seen.schema.declared(table), digest(&parts, seen));
    let is_tested = |name: &&String| declared.names(name).any(|name| mentions(query, name) || mentions(rule, name));
    let filled: Vec<_> = declared.backfill.keys().filter(is_tested).collect();
    let dropped: Vec<_> = declared.dropped.iter().filter(is_tested).collect();
    let types = typed_request::meaning(seen.schema, table, [query, rule]);
    if filled.is_empty() && dropped.is_empty() && types.is_empty() {
        return Ok(access);
    }
    let tested = Value::from_iter([json!(filled), json!(dropped)].into_iter().chain(types));
    Ok(format!("{access}.{}", sdk::hex(&Sha256::digest(tested.to_string())[..8])))
}

/// Returns the end of [`Access::digest`] for a watcher whose client keeps the records.
fn form_digest(view: &View, schema: &Schema, table: &str) -> Result<String> {
    let upgrades = upgrades::of(&view.read_section(table))?;
    let form = json!([upgrades.len(), upgrades.last().map(|last| last.at), schema.declared(table).renamed]);
    Ok(format!("{FORM_MARK}{}", sdk::hex(&Sha256::digest(form.to_string())[..6])))
}

/// Returns [`Access::related`].
fn related_digest(view: &View, seen: &Visibility) -> Result<String> {
    let second = if seen.uses_time { view.now().0 / 1_000_000_000 } else { 0 };
    let mut parts = vec![view.get_or_default(&DATABASE)?.to_vec(), second.to_be_bytes().to_vec()];
    for table in &seen.related {
        parts.push(TableState::load(&view.read_section(table))?.head.version.to_be_bytes().to_vec());
    }
    Ok(digest(&parts, seen))
}

fn access_changed() -> Error {
    RULES_CHANGED.because("the records that the caller may read have changed: start again")
}

/// Resolves a read. Fails if the caller is a watcher whose access has changed.
pub fn resolve(
    view: &View,
    table: &str,
    req: &StepRequest,
    bindings: &Bindings,
    seen: &mut Visibility,
) -> Result<Asked> {
    let Bindings { access, reader, .. } = bindings;
    if !access.is_empty() {
        let mut current = access_digest(view, table, &req.query, reader.as_ref(), seen)?;
        if access.contains(FORM_MARK) {
            current += &form_digest(view, seen.schema, table)?;
        }
        if *access != current {
            return Err(access_changed());
        }
    }
    conditions::of_read(view, table, req, bindings, seen)
}

pub fn access(view: &View, AccessRequest { table, reader, query, params, with_form }: AccessRequest) -> Result<Access> {
    let (schema, table) = open(view, &table, reader.as_ref())?;
    let mut seen = Visibility::new(&schema, reader.as_ref());
    let mut digest = access_digest(view, &table, &query, reader.as_ref(), &mut seen)?;
    if with_form {
        digest += &form_digest(view, &schema, &table)?;
    }
    let (req, bindings) = (StepRequest { query, ..Default::default() }, Bindings::default().params(params));
    let warnings = resolve(view, &table, &req, &bindings.reader(reader), &mut seen)?.warnings;
    let related = if seen.is_indirect() { related_digest(view, &seen)? } else { String::new() };
    let version = TableState::load(&view.read_section(&table))?.head.version;
    Ok(Access { version, digest, related, warnings })
}

pub fn feed(view: &View, req: FeedRequest) -> Result<Feed> {
    let (Filter { query, bindings, .. }, reader) = (&req.filter, req.filter.bindings.reader.as_ref());
    let (schema, table) = open(view, &req.table, reader)?;
    let (mut seen, step) =
        (Visibility::new(&schema, reader), StepRequest { query: query.clone(), ..Default::default() });
    let query = resolve(view, &table, &step, bindings, &mut seen)?.query;
    // The change log cannot serve such a watch, so the schema must have changed under it.
    if seen.is_indirect() {
        return Err(access_changed());
    }
    let rule = (*seen.need_rule(view, &table)?).clone();
    let mut feed = feed::feed_of(&view.read_section(&table), &req, query, rule)?;
    for (change, effect) in feed.changes.iter().zip(&mut feed.effects) {
        schema.declared(&table).show(&change.id, &mut effect.json, &[])?;
    }
    Ok(feed)
}

pub fn step(view: &View, BoundStepRequest { step: req, bindings }: BoundStepRequest) -> Result<Stepped> {
    let reader = bindings.reader.as_ref();
    let (schema, table) = open(view, &req.part, reader)?;
    let (declared, mut fields) = (schema.declared(&table), req.fields.clone());
    let mut req = schema.request(&table, req);
    let mut seen = Visibility::new(&schema, reader);
    let Asked { query, derived, warnings } = resolve(view, &table, &req, &bindings, &mut seen)?;
    let mut expansions = expand::resolve(view, &table, &bindings, &mut seen)?;
    let linked = linked::resolve(&schema, &table, &bindings.links, &mut expansions)?;
    linked.widen(declared, &mut req.fields);
    linked.widen(declared, &mut fields);
    if query == NEVER {
        return Ok(Stepped { warnings, ..Default::default() });
    }
    // In a search, `order_by` names the search index.
    let mut req = if bindings.text.is_empty() { order::with_nulls_last(req)? } else { req };
    let mark = Mark::of(&req);
    mark.remove(&mut req)?;
    let section = view.read_section(&table);
    let state = TableState::load(&section)?;
    if !expansions.is_empty() && req.id.is_empty() {
        // A record takes five rows, and each reference that is followed from it at least three.
        section.expect_rows(state.own.count.min(req.want.into()) as usize * (5 + 3 * expansions.len()))?;
    }
    let mut stepped = step::execute(&section, &state.own, &req, (&query, &derived), &bindings.text)?;
    stepped.scan_rows = alteration::scan_rows(&state);
    if req.want == 0 {
        typed_request::show_groups(Typed::of(&schema, &table), &fields, &req.total_of, &mut stepped.hits)?;
    }
    if req.want > 0
        && !req.keys_only
        && let Some(field) = schema.tables.get(&table).and_then(|table| vector_records::asked(table, &req.fields))
    {
        vector_records::add_to_hits(&section, field, &mut stepped.hits)?;
    }
    if !linked.is_empty() && !req.keys_only {
        linked.add_to_hits(view, &mut stepped.hits)?;
    }
    if req.want > 0 && !declared.renamed.is_empty() {
        declared.show_hits(&mut stepped.hits, &fields)?;
    }
    if !bindings.expand.is_empty() && !req.keys_only {
        expand::apply(&section, &expansions, &mut stepped.hits)?;
    }
    mark.add(&mut stepped.hits);
    Ok(Stepped { warnings, ..stepped })
}
