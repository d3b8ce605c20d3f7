//! Evaluates the rules of a database for one end user, against the rows that the current command or query sees.

use crate::api::inner::*;
use crate::api::*;
use crate::service::access::not_allowed;
use crate::service::database::conversion::guard;
use crate::service::database::integrity::{marks, tombstones};
use crate::service::database::schema::resolver::{Author, Findings, Resolver};
use crate::service::database::schema::{Schema, TableSchema, catalog, shape};
use crate::service::query::budget::Budget;
use crate::service::query::relations::Relations;
use crate::service::query::rule::{self, Keys, User};
use crate::service::query::{ALWAYS, NEVER, Query};
use crate::service::record::document::Object;
use crate::service::record::stored::Record;
use sdk::prelude::*;
use serde_json::Value;
use service_support_query::syntax::Expr;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The read budget for testing whether a lookup contains one value. It matters while the lookup's index is still being
/// built.
const PROBE_BUDGET: Budget = Budget { rows: 2000, bytes: 4 << 20 };

pub fn user_of(reader: &Reader) -> User {
    User { id: reader.user.clone(), email: reader.email.clone() }
}

pub fn parse(schema: &Schema, text: &str, user: &User) -> Result<Query> {
    rule::parse(text, user, &schema.lookups.keys().map(String::as_str).collect::<Vec<_>>())
}

/// Returns whether the rule `text` of `table` admits `record`. Each value is tested with one probe of its lookup's
/// index. The rule sees all related records, whatever their own rules say.
pub fn allows(
    rows: &impl Read,
    schema: &Schema,
    user: &User,
    (table, text): (&str, &str),
    record: Object,
    budget: &mut Budget,
) -> Result<bool> {
    let rule = resolved(rows, schema, user, (table, text), budget)?;
    Relations::within(rows, budget, |relations| relations.matches_object(&rule, record))
}

/// Returns the rule `text` of `table` as a condition for single records.
pub fn resolved(
    rows: &impl Read,
    schema: &Schema,
    user: &User,
    (table, text): (&str, &str),
    budget: &mut Budget,
) -> Result<Query> {
    guard::check_rule(rows, schema, table, text)?;
    let mut resolver = Resolver::new(schema, rows.now(), Author::Rule(user));
    let rule = rule::bind_user(parse(schema, text, user)?, &mut |name, value| {
        let lookup = resolver.lookup(name, user)?;
        Ok(lookup.answer(value, Relations::within(rows, budget, |relations| lookup.has(relations, value))?))
    })?;
    resolver.query(table, rule)
}

/// Returns whether an end user may read a stored record.
pub fn may_read(
    rows: &impl Read,
    schema: &Schema,
    user: &User,
    (table, record): (&TableSchema, &Record),
    budget: &mut Budget,
) -> Result<bool> {
    let document = record.document()?;
    // A large cascade may have deleted the ban that guarded one of its records.
    for cascade in marks::removing(rows, schema, &table.name)? {
        if cascade.includes(rows, table, &record.id, &document.data)? {
            return Ok(false);
        }
    }
    allows(rows, schema, user, (&table.name, &table.rules.read), document.object(), budget)
}

/// The read rules as they apply to one caller. This type caches the values of lookups, so it must not be used across
/// writes.
pub struct Visibility<'a> {
    pub schema: &'a Schema,
    /// The end user, or `None` for an ordinary token.
    user: Option<User>,
    rules: BTreeMap<&'a str, Arc<Query>>,
    /// The values of the lookups that the rules have needed so far.
    pub values: BTreeMap<String, Keys>,
    /// The tables to which the rules and the caller's queries have followed references so far.
    pub related: BTreeSet<String>,
    pub uses_time: bool,
    /// The cascades whose records are hidden from a watcher that follows the change log.
    pub cascades: BTreeSet<String>,
}

impl<'a> Visibility<'a> {
    pub fn new(schema: &'a Schema, reader: Option<&Reader>) -> Visibility<'a> {
        let (rules, values, related, cascades) = Default::default();
        Visibility { schema, user: reader.map(user_of), rules, values, related, uses_time: false, cascades }
    }

    pub fn depend_on(&mut self, findings: &Findings) {
        self.related.extend(findings.followed.iter().map(|followed| followed.table.clone()));
        self.uses_time |= findings.uses_time;
    }

    /// Whether a record can start or stop matching although neither it nor a lookup's table is written.
    pub fn is_indirect(&self) -> bool {
        self.uses_time || !self.related.is_empty()
    }

    /// Returns the condition for the records of `table` that the caller may read, or `None` if it has no read rule.
    pub fn rule(&mut self, rows: &impl Read, table: &str) -> Result<Option<Arc<Query>>> {
        let (Some(user), schema) = (&self.user, self.schema) else { return Ok(Some(Arc::new(ALWAYS))) };
        let Some(table) = schema.tables.get(table).filter(|table| !table.rules.read.is_empty()) else {
            return Ok(None);
        };
        if let Some(known) = self.rules.get(&*table.name) {
            return Ok(Some(known.clone()));
        }
        guard::check_rule(rows, schema, &table.name, &table.rules.read)?;
        let mut resolver = Resolver::new(schema, rows.now(), Author::Rule(user));
        let bound = rule::bind(parse(schema, &table.rules.read, user)?, &mut |name| {
            if !self.values.contains_key(name) {
                self.values.insert(name.into(), rule::keys(&resolver.lookup(name, user)?.values(rows)?));
            }
            Ok(self.values[name].clone())
        })?;
        // The records behind a lookup matter only through its values.
        resolver.findings.followed.clear();
        let (mut rule, findings) = (resolver.query(&table.name, bound)?, resolver.findings);
        // A large cascade may delete a ban before the records that it guards, so those are hidden from its start.
        let (cascades, follows) = (marks::removing(rows, schema, &table.name)?, !findings.followed.is_empty());
        if !cascades.is_empty() && rule != NEVER && (follows || has_denying_lookup(schema, table, user)?) {
            rule = Expr::All(cascades.iter().map(|cascade| cascade.spared(table)).chain([rule]).collect());
            if !follows {
                self.cascades.extend(cascades.into_iter().map(|cascade| cascade.id));
            }
        }
        let rule = Arc::new(rule);
        self.depend_on(&findings);
        self.rules.insert(&table.name, rule.clone());
        Ok(Some(rule))
    }

    /// Like [`Visibility::rule`], but refuses a table that has no read rule.
    pub fn need_rule(&mut self, rows: &impl Read, table: &str) -> Result<Arc<Query>> {
        self.rule(rows, table)?.ok_or_else(not_allowed)
    }
}

/// Whether deleting a record behind a lookup could make the table's read rule admit more records.
fn has_denying_lookup(schema: &Schema, table: &TableSchema, user: &User) -> Result<bool> {
    let parsed = parse(schema, &table.rules.read, user)?;
    let mut resolver = Resolver::new(schema, Time::default(), Author::Rule(user));
    for name in rule::lookups(&parsed) {
        resolver.lookup(&name, user)?;
    }
    let is_negated = |part: &Query| matches!(part, Expr::Not(inner) if !rule::lookups(inner).is_empty());
    Ok(!resolver.findings.followed.is_empty() || parsed.contains(&is_negated))
}

pub fn lookup(view: &View, req: LookupRequest) -> Result<LookupResponse> {
    let (schema, user) = (catalog::load(view)?, User { id: req.user, email: req.email });
    guard::check_rule(view, &schema, "", &format!("${}", req.lookup))?;
    let mut resolver = Resolver::new(&schema, view.now(), Author::Rule(&user));
    let mut lookup = resolver.lookup(&req.lookup, &user)?;
    // The path of a file has a date as it is written, and not as an instant.
    lookup.field = resolver.value(&lookup.table, &schema.lookups[&req.lookup].field, shape::ANY)?;
    let values = if req.value.is_empty() {
        lookup.values(view)?
    } else {
        let value = Value::from(req.value);
        Vec::from_iter(lookup.has(&Relations::new(view, PROBE_BUDGET), &value)?.then_some(value))
    };
    let values = values.iter().filter_map(Value::as_str).map(String::from).collect();
    tombstones::for_files(view, &schema, &req.lookup, values)
}
