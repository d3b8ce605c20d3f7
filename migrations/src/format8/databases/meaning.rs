//! Decides whether a condition means the same with the types of its fields as without them.
//!
//! Edition 2026 resolved a condition as `db` does for tables that declare no types. So a condition is resolved once
//! against such tables and once against the real ones, and it keeps its meaning if both results are equal.

use sdk::{Result, Time};
use serde_json::{Map, Value};
use service_db::internals::database::rules::permissions;
use service_db::internals::database::schema::resolver::{Author, Resolver};
use service_db::internals::database::schema::{Schema, Source};
use service_db::internals::inner::normalized;
use service_db::internals::query::rule::{self, User};
use service_db::internals::query::{Comparison, Query, terms};
use service_support_query::syntax::Expr;
use std::collections::BTreeSet;

/// The keys of a table's definition that decide where a path leads.
const KEYS_OF_PATHS: [&str; 3] = ["references", "renamed", "dropped"];
/// `$user` is a constant too, so there is one id for each type to which text can be converted.
const USER_IDS: [&str; 3] = ["1", "true", "2027-01-01"];

pub(super) struct Meanings {
    untyped: Schema,
    typed: Schema,
}

impl Meanings {
    /// Returns `None` if the schema is invalid.
    pub(super) fn of(lookups: &Map<String, Value>, tables: &Map<String, Value>) -> Option<Meanings> {
        let parse = |definition_of: fn(&Value) -> Value| {
            let tables = tables.iter().map(|(name, table)| (normalized(name), definition_of(table))).collect();
            Schema::parse(Source { lookups: lookups.clone(), tables, ..Source::default() }).ok()
        };
        Some(Meanings { untyped: parse(without_types)?, typed: parse(Value::clone)? })
    }

    pub(super) fn keeps_lookup(&self, name: &str) -> bool {
        self.is_equal(|schema, user, resolver| {
            // A resolved lookup lacks the parts of its condition that cannot matter for this user.
            let resolved = resolver.lookup(name, user)?;
            let (whole, _) = schema.lookups[name].condition_for(user)?;
            Ok((resolver.query(&resolved.table, whole)?, resolved))
        })
    }

    /// Whether a rule keeps its meaning, provided that its lookups do.
    pub(super) fn keeps_rule(&self, table: &str, text: &str) -> bool {
        self.is_equal(|schema, user, resolver| {
            resolver.query(&normalized(table), permissions::parse(schema, text, user)?)
        })
    }

    /// Returns the names of the lookups that a rule uses.
    pub(super) fn lookups_of(&self, text: &str) -> BTreeSet<String> {
        permissions::parse(&self.typed, text, &User::default()).map(|rule| rule::lookups(&rule)).unwrap_or_default()
    }

    /// Whether the query of a server matches no record that it did not match before.
    pub(super) fn keeps_query(&self, table: &str, text: &str, params: &Map<String, Value>) -> bool {
        self.is_equal(|_, _, resolver| resolver.query(table, strict(terms::parse_query(text, params, None)?)))
    }

    fn is_equal<T: PartialEq>(&self, resolve: impl Fn(&Schema, &User, &mut Resolver) -> Result<T>) -> bool {
        USER_IDS.into_iter().all(|id| {
            let user = User { id: id.into(), email: "user@example.com".into() };
            let under = |schema: &Schema| {
                resolve(schema, &user, &mut Resolver::new(schema, Time::default(), Author::Rule(&user))).ok()
            };
            under(&self.untyped).is_some_and(|before| Some(before) == under(&self.typed))
        })
    }
}

fn without_types(definition: &Value) -> Value {
    let kept = KEYS_OF_PATHS.into_iter().filter_map(|key| Some((key.to_string(), definition.get(key)?.clone())));
    Value::Object(kept.collect())
}

/// Makes comparisons strict, as a type does. That only turns some of their results into "unknown".
fn strict(query: Query) -> Query {
    match query {
        Expr::All(parts) => Expr::All(parts.into_iter().map(strict).collect()),
        Expr::Any(parts) => Expr::Any(parts.into_iter().map(strict).collect()),
        Expr::Not(inner) => Expr::Not(Box::new(strict(*inner))),
        Expr::AnyItem(path, inner) => Expr::AnyItem(path, Box::new(strict(*inner))),
        Expr::Is(comparison) => Expr::Is(Comparison { is_strict: true, ..comparison }),
    }
}
