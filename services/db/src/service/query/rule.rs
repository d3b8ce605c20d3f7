//! The rules of a database's tables. They are queries that can also use `$user.email` and `field in $lookup`.
//!
//! Their comparisons are *strict*: a string never equals a number, `contains` takes only lists, and a path through an
//! array is unknown outside `any(…)`.
//!
//! A parsed rule only names its lookups. A read [binds](bind) their values, and a write probes them. A lookup
//! that depends on something unknown about the caller has null among its values. As in SQL, a value that is not found
//! is then unknown, so `not team in $banned` does not admit that caller.

use super::terms::{self, Term};
use super::{ALWAYS, Comparison, NEVER, NOBODY, Query, Test};
use crate::service::query;
use crate::service::record::field;
use sdk::Result;
use serde_json::Value;
use service_support_query::sort_key::SortKey;
use service_support_query::syntax::{self, Expr, Mixing, Params, Parsed, stop, word};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The placeholder for `$user.email` while a rule is parsed. It marks the comparisons that must ignore case.
const ADDRESS: &str = "\0address";
/// The parser's parameters hold the user's email address and the names of the lookups under these keys. The leading
/// space keeps a rule from referring to them.
const OWN_ADDRESS: &str = " address";
const LOOKUPS: &str = " lookups";

/// The caller to whom a rule applies.
#[derive(Clone, Default)]
pub struct User {
    /// The id is empty if the caller is not signed in.
    pub id: String,
    /// The email address. It is empty unless the user has proved that they own it.
    pub email: String,
}

/// The sort keys of a lookup's values.
pub type Keys = Arc<BTreeSet<SortKey>>;

/// Parses a rule that may use these lookups. An empty rule matches nothing. The result is not simplified.
pub fn parse(text: &str, user: &User, lookups: &[&str]) -> Result<Query> {
    if text.trim().is_empty() {
        return Ok(NEVER);
    }
    let inputs = ["rule", &user.id, &user.email, text].into_iter().chain(lookups.iter().copied());
    query::cache::parsed(inputs, || parse_anew(text, user, lookups))
}

fn parse_anew(text: &str, user: &User, lookups: &[&str]) -> Result<Query> {
    let known = |text: String| Value::from(if text.is_empty() { NOBODY.into() } else { text });
    let params = Params::from_iter([
        ("user".into(), known(user.id.clone())),
        (syntax::USER_EMAIL.into(), ADDRESS.into()),
        (OWN_ADDRESS.into(), known(user.email.to_lowercase())),
        (LOOKUPS.into(), lookups.into()),
    ]);
    syntax::parse_with_any(text, &params, Mixing::AndFirst, comparison, Some(field::parse_path))
}

fn comparison(input: &mut &str, params: &Params) -> Parsed<Query> {
    if let Some(compared) = terms::parse(input, params, comparison)? {
        return Ok(compared);
    }
    let start = *input;
    let subject = if word(input, "$user.email")? {
        Some(&params[OWN_ADDRESS])
    } else {
        word(input, "$user")?.then(|| &params["user"])
    };
    let Some(subject) = subject else {
        if let Ok(field) = field::parse(input)
            && let Some(tested) = lookup(input, params, |name| {
                Expr::Is(Comparison { field, test: Test::Lookup(name, None), is_strict: true })
            })?
        {
            return Ok(tested);
        }
        *input = start;
        return query::user_comparison(input, params).map(|parsed| strict(parsed, &params[OWN_ADDRESS]));
    };
    if let Some(tested) = lookup(input, params, |name| query::is("id", Test::Lookup(name, Some(subject.clone()))))? {
        return Ok(tested);
    }
    let is_address = std::ptr::eq(subject, &params[OWN_ADDRESS]);
    let test = query::tested(if is_address { "lower(id)" } else { "id" }, input, params)?;
    Ok(query::about_user(&strict(test, &params[OWN_ADDRESS]), subject))
}

/// Whether a parsed value stands for an id or an email address that the caller does not have.
pub(super) fn is_unknown(value: &Value, params: &Params) -> bool {
    value == NOBODY || (value == ADDRESS && params.get(OWN_ADDRESS).is_some_and(|own| own == NOBODY))
}

/// Parses `in $name` or `not in $name` if it comes next. `among` makes the former's condition from the name.
fn lookup(input: &mut &str, params: &Params, among: impl FnOnce(String) -> Query) -> Parsed<Option<Query>> {
    let start = *input;
    let is_negated = query::not_in(input)?;
    if (is_negated || word(input, "in")?)
        && let Some(rest) = input.trim_start().strip_prefix('$')
    {
        let (name, after) = rest.split_at(rest.find(|c: char| !c.is_alphanumeric() && c != '_').unwrap_or(rest.len()));
        if !params[LOOKUPS].as_array().is_some_and(|known| known.iter().any(|known| known == name)) {
            *input = input.trim_start();
            return stop(format!("expected a lookup that can be used here, but ${name} is not one"));
        }
        *input = after;
        let among = among(name.into());
        return Ok(Some(if is_negated { Expr::Not(Box::new(among)) } else { among }));
    }
    *input = start;
    Ok(None)
}

/// Turns off type conversion in every comparison. Comparisons with the user's email `address` are made in lower case.
fn strict(query: Query, address: &Value) -> Query {
    let mut convert = |Comparison { mut field, mut test, .. }: Comparison| {
        let values = match &mut test {
            Test::In(values) => &mut values[..],
            Test::Beside(_, value) | Test::Contains(value) => std::slice::from_mut(value),
            _ => &mut [],
        };
        let mut has_address = values.iter().any(|value| value == ADDRESS);
        for value in values.iter_mut().filter(|_| has_address) {
            *value = if value == ADDRESS { address.clone() } else { field::lower(value) };
        }
        if test == Test::StartsWith(ADDRESS.into()) {
            (test, has_address) = (Test::StartsWith(address.as_str().unwrap_or(NOBODY).into()), true);
        }
        if has_address {
            field = format!("lower({})", field::path_of(&field));
        }
        Expr::Is(Comparison { field, test, is_strict: true })
    };
    replaced(query, &mut convert)
}

fn replaced(query: Query, by: &mut dyn FnMut(Comparison) -> Query) -> Query {
    match query {
        Expr::All(parts) => Expr::All(parts.into_iter().map(|part| replaced(part, by)).collect()),
        Expr::Any(parts) => Expr::Any(parts.into_iter().map(|part| replaced(part, by)).collect()),
        Expr::Not(inner) => Expr::Not(Box::new(replaced(*inner, by))),
        Expr::AnyItem(path, inner) => Expr::AnyItem(path, Box::new(replaced(*inner, by))),
        Expr::Is(Comparison { field, test: Test::Terms(terms, operator), is_strict }) => {
            let terms = (*terms).map(|term| match term {
                Term::Count(path, inner) => Term::Count(path, replaced(inner, by)),
                other => other,
            });
            Expr::Is(Comparison { field, test: Test::Terms(Box::new(terms), operator), is_strict })
        }
        Expr::Is(comparison) => by(comparison),
    }
}

/// Returns the names of the lookups that a rule uses.
pub fn lookups(query: &Query) -> BTreeSet<String> {
    match query {
        Expr::All(parts) | Expr::Any(parts) => parts.iter().flat_map(lookups).collect(),
        Expr::Not(inner) | Expr::AnyItem(_, inner) => lookups(inner),
        Expr::Is(Comparison { test: Test::Lookup(name, _), .. }) => BTreeSet::from([name.clone()]),
        Expr::Is(Comparison { test: Test::Terms(terms, _), .. }) => {
            let of = |term: &Term| if let Term::Count(_, inner) = term { lookups(inner) } else { BTreeSet::new() };
            terms.iter().flat_map(of).collect()
        }
        Expr::Is(_) => BTreeSet::new(),
    }
}

/// Whether the rule `text`, which may use these `lookups`, has the comparison `$user.email in $name`.
pub fn looks_up_address(text: &str, lookups: &[&str], name: &str) -> bool {
    let user = User { id: String::new(), email: ADDRESS.into() };
    let wanted = query::is("id", Test::Lookup(name.into(), Some(ADDRESS.into())));
    parse(text, &user, lookups).is_ok_and(|rule| rule.contains(&|part| *part == wanted))
}

/// Replaces the lookups of a rule with their `values`, and simplifies it.
pub fn bind(query: Query, values: &mut dyn FnMut(&str) -> Result<Keys>) -> Result<Query> {
    let named = |name: String| values(&name).map(|keys| (name, keys));
    let bound = lookups(&query).into_iter().map(named).collect::<Result<BTreeMap<_, _>>>()?;
    let mut convert = |comparison: Comparison| match &comparison.test {
        Test::Lookup(name, None) => Expr::Is(Comparison { test: Test::Among(bound[name].clone()), ..comparison }),
        _ => Expr::Is(comparison),
    };
    bind_user(replaced(query, &mut convert), &mut |name, value| Ok(query::is_among(&bound[name], value)))
}

/// Decides the comparisons that look for the user's id or address in a lookup, and simplifies the rule. `probe` says
/// whether a lookup has a value.
pub fn bind_user(query: Query, probe: &mut dyn FnMut(&str, &Value) -> Result<Option<bool>>) -> Result<Query> {
    let mut failure = None;
    let bound = replaced(query, &mut |comparison| match &comparison.test {
        Test::Lookup(_, Some(value)) if value == NOBODY => query::unknown(),
        Test::Lookup(name, Some(value)) => match probe(name, value) {
            Ok(Some(true)) => ALWAYS,
            Ok(Some(false)) => NEVER,
            other => {
                failure = failure.take().or(other.err());
                query::unknown()
            }
        },
        _ => Expr::Is(comparison),
    });
    failure.map_or_else(|| Ok(query::simplify(bound)), Err)
}

/// Returns the keys of a lookup's values.
pub fn keys(values: &[Value]) -> Keys {
    Arc::new(values.iter().map(Some).map(SortKey::of).collect())
}
