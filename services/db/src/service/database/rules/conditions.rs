//! Turns the query, order and fields of a request into what a step evaluates, and its mistakes into a refusal.

use super::permissions::Visibility;
use crate::api::inner::*;
use crate::api::*;
use crate::service::database::schema::resolver::{Author, Findings, Followed, Resolver};
use crate::service::database::schema::shape::{ANY, NUMBER, TEXT};
use crate::service::database::schema::{OnDelete, Reference, Schema};
use crate::service::database::vectors::vector_records;
use crate::service::query::budget::Budget;
use crate::service::query::related::{Derived, Operand};
use crate::service::query::{self, Query, asked, find, order, parameters, terms};
use crate::service::record::keys;
use crate::service::table::kind::Kind;
use crate::service::table::part::Part;
use sdk::prelude::*;
use serde_json::Map;
use service_support_query::syntax::Expr;
use std::collections::BTreeSet;
use std::ops::ControlFlow;
use std::slice::from_ref;

/// What `DeleteWhere` may read to list its records in advance.
const LISTING: Budget = Budget { rows: 20_000, bytes: 16 << 20 };

/// A request, resolved.
pub struct Asked {
    /// The condition for the records that the request asks for and that its caller may read.
    pub query: Query,
    pub derived: Derived,
    pub warnings: Vec<String>,
}

/// Resolves a read of `table`, and adds what it depends on to `seen`.
pub fn of_read(
    rows: &impl Read,
    table: &str,
    req: &StepRequest,
    bindings: &Bindings,
    seen: &mut Visibility,
) -> Result<Asked> {
    let (schema, rule) = (seen.schema, seen.need_rule(rows, table)?);
    let mut rules = |table: &str| seen.rule(rows, table);
    let author = if bindings.reader.is_some() { Author::EndUser(&mut rules) } else { Author::Token };
    let mut resolver = Resolver::new(schema, rows.now(), author);
    let (mut query, derived) = resolve(&mut resolver, schema, table, req, bindings)?;
    let findings = resolver.findings;
    seen.depend_on(&findings);
    if bindings.reader.is_some() {
        query = query::simplify(Expr::All(vec![(*rule).clone(), query]));
    }
    let warnings = warnings(&findings)?;
    parameters::check(&req.query, &bindings.params.0)?;
    Ok(Asked { query, derived, warnings })
}

fn resolve(
    resolver: &mut Resolver,
    schema: &Schema,
    table: &str,
    req: &StepRequest,
    bindings: &Bindings,
) -> Result<(Query, Derived)> {
    let user = bindings.reader.as_ref().map(|reader| &*reader.user);
    let asked = asked::of_read(Kind::Database, &req.id, &req.query, &bindings.params.0, user)?;
    let query = resolver.query(table, if user.is_some() { query::simplify(asked) } else { asked })?;
    let mut derived = Derived::new();
    let mut add = |field: &str, operand: Operand| {
        if !matches!(operand, Operand::Field(_)) {
            derived.insert(field.into(), operand);
        }
    };
    // In a search, `order_by` names the search index.
    for key in keys::of(if bindings.text.is_empty() { &req.order_by } else { "" }) {
        let field = order::source(&key);
        add(field, resolver.at("orderBy", BAD_ORDER).value(table, field, ANY)?);
    }
    if !req.total_of.is_empty() {
        let operand = resolver.at("field", BAD_PATH).value(table, &req.total_of, NUMBER | TEXT)?;
        add(&req.total_of, operand);
    }
    for field in &req.fields {
        if req.want == 0 {
            add(field, resolver.at("group_by", BAD_PATH).value(table, field, ANY)?);
        } else if schema.tables.get(table).and_then(|it| vector_records::asked(it, from_ref(field))).is_none() {
            resolver.at("fields", BAD_PATH).own_field(table, field, "Use expand to get it");
        }
    }
    Ok((query, derived))
}

/// Returns the warnings for a request, or the error with which it is refused.
pub fn warnings(findings: &Findings) -> Result<Vec<String>> {
    match findings.problems.first() {
        Some(problem) => Err(problem.clone()),
        None => Ok(findings.remarks.clone()),
    }
}

/// Returns the condition of a `DeleteWhere` that began at `began`.
pub fn of_deletion(schema: &Schema, table: &str, query: &str, params: &JsonObject, began: Time) -> Result<Query> {
    resolve_deletion(schema, table, query, params, began).map(|(query, _)| query)
}

fn resolve_deletion(
    schema: &Schema,
    table: &str,
    query: &str,
    params: &JsonObject,
    began: Time,
) -> Result<(Query, Findings)> {
    let mut resolver = Resolver::new(schema, began, Author::Token);
    let query = resolver.query(table, terms::parse_query(query, &params.0, None)?)?;
    match resolver.findings.matches_by_absence.take() {
        Some(error) => Err(error),
        None => Ok((query, resolver.findings)),
    }
}

/// Checks the query of a `DeleteWhere`, and returns its warnings.
///
/// Deleting the folders without children leaves more folders without children. If a deletion can change the related
/// records that its query tests, the query is therefore replaced by the ids of the records that match now.
pub fn check_deletion(tx: &Tx, schema: &Schema, table: &str, req: &mut DeleteWhereRequest) -> Result<Vec<String>> {
    let (query, findings) = resolve_deletion(schema, table, &req.query, &req.params, tx.now())?;
    let warnings = warnings(&findings)?;
    findings.likely_typo.clone().map_or(Ok(()), Err)?;
    parameters::check(&req.query, &req.params.0)?;
    if !findings.followed.iter().any(|followed| is_changed_by_deletion(schema, table, followed)) {
        return Ok(warnings);
    }
    let (section, mut ids) = (tx.read_section(table), vec![]);
    let listed =
        find::each(&section, &Part::load(&section)?, &query, usize::MAX, &mut { LISTING }, &mut |record, _| {
            ids.push(record.id);
            if ids.len() > query::LIST_MAX { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        });
    if ids.len() > query::LIST_MAX || listed.as_ref().is_err_and(|error| error.is(&NEEDS_INDEX)) {
        return Err(TRANSACTION_TOO_LARGE.because(format!(
            "query: the deletion can change the related records that it tests, so it may match at most {} records \
             and read {} rows: narrow it",
            query::LIST_MAX,
            LISTING.rows
        )));
    }
    (req.query, req.params) = ("id in $ids".into(), JsonObject(Map::from_iter([("ids".into(), ids.into())])));
    listed.map(|()| warnings)
}

/// Whether deleting one record of `table` can change what a path from another of its records leads to.
fn is_changed_by_deletion(schema: &Schema, table: &str, followed: &Followed) -> bool {
    let (mut deleted, mut waiting) = (BTreeSet::from([table]), vec![table]);
    while let Some(parent) = waiting.pop() {
        for (child, _, to) in schema.referrers(parent) {
            if to.on_delete == OnDelete::Cascade && deleted.insert(&child.name) {
                waiting.push(&child.name);
            }
        }
    }
    let changes = |to: &Reference| {
        to.on_delete != OnDelete::Restrict && deleted.contains(&*to.table) && followed.back.as_ref() != Some(&to.path)
    };
    followed.table == table || schema.tables[&followed.table].references.values().any(changes)
}
