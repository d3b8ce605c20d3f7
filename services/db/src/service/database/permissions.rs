//! Evaluates the rules of a database for one end user, against the rows that the current command or query sees.

use super::schema::Schema;
use super::{catalog, tombstones};
use crate::api::{inner::*, *};
use crate::service::access::rules::not_allowed;
use crate::service::query::find::Budget;
use crate::service::query::lookup::{self as lookups, Lookup};
use crate::service::query::rule::{self, Keys, User};
use crate::service::query::{ALWAYS, Query};
use crate::service::record::document::Document;
use crate::service::table::part::Part;
use sdk::prelude::*;
use serde_json::Value;
use std::collections::BTreeMap;

/// The read budget for testing whether a lookup contains one value. It matters while the lookup's index is still being
/// built.
const PROBE_BUDGET: Budget = Budget { rows: 2000, bytes: 4 << 20 };

pub fn user_of(reader: &Reader) -> User {
    User { id: reader.user.clone(), email: reader.email.clone() }
}

fn parse(schema: &Schema, text: &str, user: &User) -> Result<Query> {
    rule::parse(text, user, &schema.lookups.keys().map(String::as_str).collect::<Vec<_>>())
}

/// Calls `read` with a lookup, and the rows and state of its table.
fn with_lookup<T>(
    rows: &impl Read,
    schema: &Schema,
    name: &str,
    read: impl FnOnce(&Lookup, &View, &Part) -> Result<T>,
) -> Result<T> {
    let lookup = schema.lookups.get(name).ok_or_else(|| NOT_FOUND.because(format!("there is no lookup {name}")))?;
    let section = rows.read_section(&normalized(&lookup.table));
    read(lookup, &section, &Part::load(&section)?)
}

/// Returns whether the rule `text` admits `document`. Each value is tested with one probe of its lookup's index.
pub fn allows(
    rows: &impl Read,
    schema: &Schema,
    user: &User,
    text: &str,
    document: &Document,
    budget: &mut Budget,
) -> Result<bool> {
    rule::allows(&parse(schema, text, user)?, document, &mut |name, value| {
        with_lookup(rows, schema, name, |lookup, section, part| lookup.has(section, part, user, value, budget))
    })
}

/// The read rules as they apply to one caller. This type caches the values of lookups, so it must not be used across
/// writes.
pub struct Visibility<'a> {
    schema: &'a Schema,
    /// The end user, or `None` for an ordinary token.
    user: Option<User>,
    /// The values of the lookups that the rules have needed so far.
    pub values: BTreeMap<String, Keys>,
}

impl<'a> Visibility<'a> {
    pub fn new(schema: &'a Schema, reader: Option<&Reader>) -> Visibility<'a> {
        Visibility { schema, user: reader.map(user_of), values: BTreeMap::new() }
    }

    /// Returns the condition for the records of `table` that the caller may read, or `None` if it has no read rule.
    pub fn rule(&mut self, rows: &impl Read, table: &str) -> Result<Option<Query>> {
        let (Some(user), schema) = (&self.user, self.schema) else { return Ok(Some(ALWAYS)) };
        let Some(table) = schema.tables.get(table).filter(|table| !table.rules.read.is_empty()) else {
            return Ok(None);
        };
        let bound = rule::bind(parse(schema, &table.rules.read, user)?, &mut |name| {
            if !self.values.contains_key(name) {
                let values = with_lookup(rows, schema, name, |lookup, rows, part| lookup.values(rows, part, user))?;
                self.values.insert(name.into(), lookups::keys(&values));
            }
            Ok(self.values[name].clone())
        });
        bound.map(Some)
    }

    /// Like [`Visibility::rule`], but refuses a table that has no read rule.
    pub fn need_rule(&mut self, rows: &impl Read, table: &str) -> Result<Query> {
        self.rule(rows, table)?.ok_or_else(not_allowed)
    }
}

pub fn lookup(view: &View, req: LookupRequest) -> Result<LookupResponse> {
    let (schema, user) = (catalog::load(view)?, User { id: req.user, email: req.email });
    let values = with_lookup(view, &schema, &req.lookup, |lookup, section, part| {
        if req.value.is_empty() {
            return lookup.values(section, part, &user);
        }
        let value = Value::from(req.value);
        Ok(Vec::from_iter(lookup.has(section, part, &user, &value, &mut { PROBE_BUDGET })?.then_some(value)))
    })?;
    let values = values.iter().filter_map(Value::as_str).map(String::from).collect();
    tombstones::for_files(view, &schema, &req.lookup, values)
}
