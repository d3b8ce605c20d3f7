//! Lookups: the values that a field has in the records of another table that concern the caller, as in
//! `members.team where user == $user`. [Rules](super::rule) test whether a value is among them.

use super::budget::Budget;
use super::find;
use super::related::Resolved;
use super::relations::Relations;
use super::rule::{self, User};
use super::{Comparison, NOBODY, Query, Test, plan};
use crate::api::{BAD_QUERY, LOOKUP_TOO_LARGE, LOOKUP_VALUES_MAX, NEEDS_INDEX};
use crate::service::index::definition;
use crate::service::query;
use crate::service::record::field;
use crate::service::record::keys::KEYS_MAX;
use sdk::{Read, Result};
use serde_json::Value;
use service_support_query::sort_key::SortKey;
use service_support_query::syntax::{Expr, is_scalar, word};
use std::collections::BTreeMap;
use std::ops::ControlFlow;

/// The read budget for listing a lookup's values. It allows more rows than values, because several records can have the
/// same value.
const LISTING: Budget = Budget { rows: 10_000, bytes: 16 << 20 };
/// The likely number of matches when a lookup's values are listed. Most users have few values.
const EXPECTED_VALUES: usize = 16;

#[derive(Clone)]
pub struct Lookup {
    /// The table, as it was written.
    pub table: String,
    /// The field in canonical form.
    pub field: String,
    /// The text of the condition.
    pub(super) condition: String,
    /// The references of the table, and each `table.field` that refers to it.
    pub links: Vec<String>,
}

impl Lookup {
    pub fn parse(text: &str) -> Result<Lookup> {
        let malformed = || BAD_QUERY.because("query: expected a lookup such as members.team where user == $user");
        let (table, mut rest) = text.trim().split_once('.').ok_or_else(malformed)?;
        let field = field::parse(&mut rest).map_err(|_| malformed())?;
        let has_condition = word(&mut rest, "where").map_err(|_| malformed())?;
        let is_name = !table.is_empty() && table.chars().all(|c| c.is_ascii_alphanumeric() || "_-/".contains(c));
        if !is_name || has_condition == rest.is_empty() {
            return Err(malformed());
        }
        // Pad the condition with spaces, so that positions in parse errors refer to the whole text of the lookup.
        let indent = " ".repeat(text.trim_end().chars().count() - rest.chars().count());
        let condition = if has_condition { indent + rest } else { "true".into() };
        rule::parse(&condition, &User::default(), &[])?;
        Ok(Lookup { table: table.into(), field, condition, links: vec![] })
    }

    /// Returns the name of the index that the lookup needs. The index has the fields that the condition restricts to
    /// one value, followed by the lookup's own field.
    pub fn index(&self) -> Option<String> {
        let condition = rule::parse(&self.condition, &User::default(), &[]).ok()?;
        let mut keys: Vec<_> = plan::flattened(&condition, true).into_iter().filter_map(fixed_key).collect();
        // The keys that depend on the caller come first, because they are the most selective.
        keys.sort_by_key(|(is_of_user, _)| !is_of_user);
        let mut fields: Vec<String> = vec![];
        for (_, key) in keys {
            if key == "id" {
                return None;
            }
            let has_items = |key: &String| key.starts_with("items(");
            let fits = fields.len() < KEYS_MAX - 1 && !(has_items(&key) && fields.iter().any(has_items));
            if fits && !fields.contains(&key) && !self.follows_link(&key) {
                fields.push(key);
            }
        }
        if self.field != "id" && !fields.contains(&self.field) && !self.follows_link(&self.field) {
            fields.push(self.field.clone());
        }
        // If the whole name would be too long, the leading fields still help.
        (1..=fields.len()).rev().find_map(|count| definition::name(&fields[..count], false).ok())
    }

    /// Whether an index key has a path that leads to other records, which no index of this table can serve.
    fn follows_link(&self, key: &str) -> bool {
        let path = field::path_of(key.strip_prefix("items(").and_then(|rest| rest.strip_suffix(')')).unwrap_or(key));
        self.links.iter().any(|link| path.strip_prefix(link.as_str()).is_some_and(|rest| rest.starts_with('.')))
    }

    /// Returns the condition, which is not simplified, and whether the user has every attribute (id or email address)
    /// that it uses.
    pub fn condition_for(&self, user: &User) -> Result<(Query, bool)> {
        let condition = rule::parse(&self.condition, user, &[])?;
        let is_known = !query::depends_on_nobody(&condition);
        Ok((condition, is_known))
    }
}

impl Resolved {
    /// Returns the distinct values, sorted. They include null if the condition uses a user id or email address that the
    /// caller does not have.
    pub fn values(&self, rows: &impl Read) -> Result<Vec<Value>> {
        let (relations, mut values, mut read) = (Relations::new(rows, LISTING), BTreeMap::new(), Ok(()));
        let (rows, part) = relations.table(&self.table)?;
        let listed = find::each(&rows, &part, &self.condition, EXPECTED_VALUES, &mut { LISTING }, &mut |_, record| {
            read = relations.value(&self.field, record.object()).map(|value| {
                let value = value.filter(|value| is_scalar(value) && !value.is_null());
                values.extend(value.map(|value| (SortKey::of(Some(&value)), value)));
            });
            let is_done = read.is_err() || values.len() > LOOKUP_VALUES_MAX;
            if is_done { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        });
        let too_large = |why: String| LOOKUP_TOO_LARGE.because(format!("the lookup of {} {why}", self.name));
        match listed.and(read) {
            Err(error) if error.is(&NEEDS_INDEX) => {
                Err(too_large(format!("reads more than {} records or {} MiB", LISTING.rows, LISTING.bytes >> 20)))
            }
            Err(error) => Err(error),
            Ok(()) if values.len() > LOOKUP_VALUES_MAX => {
                Err(too_large(format!("has more than {LOOKUP_VALUES_MAX} values")))
            }
            Ok(()) => Ok((!self.is_known).then_some(Value::Null).into_iter().chain(values.into_values()).collect()),
        }
    }
}

/// If `condition` restricts a field to one value, returns whether that value depends on the caller, and the index key
/// for the field.
fn fixed_key(condition: &Query) -> Option<(bool, String)> {
    match condition {
        // A condition that tests only `$user` restricts no field.
        _ if *condition == query::unknown() => None,
        Expr::Is(Comparison { field, test: Test::In(values), .. }) if values.len() == 1 => {
            Some((values[0] == NOBODY, field.clone()))
        }
        Expr::Is(Comparison { field, test: Test::Contains(value), .. }) => {
            Some((value == NOBODY, format!("items({field})")))
        }
        Expr::AnyItem(path, inner) => plan::flattened(inner, true).into_iter().find_map(|part| {
            let (_, key) = fixed_key(part).filter(|(is_of_user, key)| *is_of_user && !key.contains('('))?;
            Some((true, format!("items({path}.{key})")))
        }),
        _ => None,
    }
}
