//! Lets the declared type of a field decide what a comparison means.
//!
//! Times become `instant()`, ranges of integer ids `integer()`, and ranges of numbered fields `natural()`, so the
//! planner and watchers need no types.

use super::{Schema, shape, typed_values};
use crate::api::inner::normalized;
use crate::service::query::terms::Term;
use crate::service::query::{Comparison, NOBODY, Query, Test};
use crate::service::record::field::{self, Function};
use serde_json::Value;
use service_support_query::field_types::{FieldType, Kind};
use service_support_query::sort_key::SortKey;
use service_support_query::syntax::{Expr, Operator, spelled};
use std::collections::BTreeSet;

/// The field types of the record, or of the list's item, that a condition tests.
#[derive(Clone, Copy)]
pub struct Typed<'a> {
    pub schema: &'a Schema,
    pub table: &'a str,
    /// Within `any(…)` over an array, the array's path and a dot.
    pub array: &'a str,
}

impl<'a> Typed<'a> {
    pub fn of(schema: &'a Schema, table: &'a str) -> Typed<'a> {
        Typed { schema, table, array: "" }
    }

    /// Returns the type at the path of a canonical field, which may lead through references.
    pub fn declared(self, field: &str) -> Option<&'a FieldType> {
        let mut table = self.schema.tables.get(self.table)?;
        let mut path = field::path_of(field);
        if !self.array.is_empty() {
            return table.type_at(&format!("{}{path}", self.array));
        }
        while let (name, Some(rest)) = field::split_first(path)
            && let Some(reference) = table.reference(&name)
        {
            table = self.schema.tables.get(&reference.table)?;
            path = rest;
        }
        table.type_at(path)
    }

    /// Returns the kind that decides how a canonical field is compared. A function overrides the declared one.
    pub fn kind(self, field: &str) -> Kind {
        if field::function(field).is_some() {
            return Kind::Any;
        }
        self.declared(field).map_or(Kind::Any, FieldType::kind)
    }

    /// Whether a canonical field is one of a table's `numbers`, without a function.
    pub fn is_numbered(self, field: &str) -> bool {
        field::function(field).is_none() && self.declared(field).is_some_and(|it| it.is_numbered)
    }

    /// Returns the field whose values are equal exactly if those of `field` mean the same.
    pub fn equated(self, field: &str) -> String {
        if is_instant(self.kind(field)) { Function::Instant.of(field) } else { field.into() }
    }

    /// Converts a comparison with constants to the type of its field, or says why that is not possible.
    pub fn convert(self, comparison: &mut Comparison) -> Result<(), String> {
        let Comparison { field, test, is_strict } = comparison;
        let kind = self.kind(field);
        let item_kind = || self.declared(field).and_then(|list| list.items.as_deref()).map(FieldType::kind);
        match (kind, &mut *test) {
            (Kind::Any | Kind::Id | Kind::Object, _) | (_, Test::Exists | Test::Lookup(_, Some(_))) => return Ok(()),
            (Kind::Time, Test::Contains(_) | Test::StartsWith(_)) => {
                return Err(format!("{field} is a time, which has many spellings. Test a range with >= and <"));
            }
            (Kind::List, Test::Contains(value)) => {
                return match item_kind() {
                    Some(Kind::Time) => {
                        Err(format!("contains cannot compare the times in {field}. Use any() on objects"))
                    }
                    Some(Kind::Date) if !typed_values::is_date(value) => Err(mismatch(field, Kind::Date, value)),
                    Some(kind @ (Kind::Integer | Kind::Number | Kind::Boolean)) => convert_value(field, kind, value),
                    _ => Ok(()),
                };
            }
            (_, Test::Contains(_) | Test::StartsWith(_)) => return Ok(()),
            (Kind::IntegerId, Test::Beside(_, value)) => {
                convert_value(field, Kind::Integer, value)?;
                *field = Function::Integer.of(field);
            }
            (_, Test::Beside(_, value)) if *value != NOBODY && self.is_numbered(field) => {
                *value = Function::Natural.apply(value).unwrap_or_default();
                *field = Function::Natural.of(field);
            }
            (Kind::Boolean, Test::Beside(..)) => return Ok(()),
            (_, Test::Beside(_, value)) => convert_value(field, kind, value)?,
            (_, Test::In(values)) => {
                values.iter_mut().try_for_each(|value| convert_value(field, kind, value))?;
                // Strictness would also keep a nested path from passing through a list.
                *is_strict |= !field::is_nested(field);
            }
            _ => {}
        }
        if is_instant(kind) {
            *field = Function::Instant.of(field);
        }
        Ok(())
    }

    /// Negates a resolved condition. The absence of a time is also tested on `instant()`, which its index has. That test
    /// alone would match a stored value that is no time.
    pub fn negate(self, query: Query) -> Query {
        let indexed = match &query {
            Expr::Is(is) if is.test == Test::Exists && is_instant(self.kind(&is.field)) => {
                Expr::Is(Comparison { field: Function::Instant.of(&is.field), ..is.clone() })
            }
            _ => return Expr::Not(Box::new(query)),
        };
        Expr::All(vec![Expr::Not(Box::new(indexed)), Expr::Not(Box::new(query))])
    }

    /// Gives the fields in a comparison of two terms the function that their types call for.
    pub fn terms(self, terms: [Term; 2], operator: Operator) -> [Term; 2] {
        let kinds = terms.each_ref().map(|term| match term {
            Term::Field(field) if field::function(field) == Some(Function::Length) => Kind::Integer,
            Term::Field(field) => self.kind(field),
            Term::Count(..) => Kind::Integer,
            Term::Distance(..) => Kind::Number,
            Term::Now(_) | Term::Value(_) => Kind::Any,
        });
        let is_numeric = matches!(operator, Operator::Beside(_)) || kinds.iter().any(|kind| is_number(*kind));
        terms.map(|term| match term {
            Term::Field(field) if is_numeric && self.kind(&field) == Kind::IntegerId => {
                Term::Field(Function::Integer.of(&field))
            }
            Term::Field(field) => Term::Field(self.equated(&field)),
            other => other,
        })
    }

    /// Says why a field can never be among the values of a lookup, if that is so.
    pub fn lookup_mismatch(self, field: &str, name: &str) -> Option<String> {
        let lookup = self.schema.lookups.get(name)?;
        let own = self.describe(field);
        let theirs = Typed::of(self.schema, &normalized(&lookup.table)).describe(&lookup.field);
        // An undeclared field can equal any stored value, but no instant.
        let is_mismatch = own != theirs && (own.and(theirs).is_some() || own.or(theirs) == Some(A_TIME));
        let [own, theirs] = [own, theirs].map(|text| text.unwrap_or("of no declared type"));
        is_mismatch.then(|| format!("{} is {own}, but each value of ${name} is {theirs}", field::path_of(field)))
    }

    fn describe(self, field: &str) -> Option<&'static str> {
        match self.kind(field) {
            kind if is_instant(kind) || field::instant_path(field).is_some() => Some(A_TIME),
            Kind::Text | Kind::Id | Kind::IntegerId => Some("text or an id"),
            Kind::Integer | Kind::Number => Some("a number"),
            Kind::Boolean => Some("a boolean"),
            _ => None,
        }
    }

    /// Reports a constant that the field's `enum` lacks, with advice that reveals a listed value.
    pub fn unlisted(self, Comparison { field, test, .. }: &Comparison) -> Option<(String, String)> {
        let declared = self.declared(field).filter(|declared| declared.kind() != Kind::IntegerId)?;
        let (listed, given) = match test {
            Test::In(values) => (declared.values.as_ref()?, &values[..]),
            Test::Contains(value) => (declared.items.as_ref()?.values.as_ref()?, std::slice::from_ref(value)),
            _ => return None,
        };
        let keys: BTreeSet<_> = listed.iter().map(|it| SortKey::of(field::convert(field, it).as_deref())).collect();
        let has = |value: &Value| keys.contains(&SortKey::of(Some(value)));
        let is_listed = |value: &Value| has(value) || value.as_str().and_then(spelled).is_some_and(|it| has(&it));
        let value = given.iter().find(|value| **value != NOBODY && !is_listed(value))?;
        let meant = value.as_str().and_then(|text| shape::nearest(text, listed.iter().filter_map(Value::as_str), 2));
        let problem = format!("{} is never {}, which its enum lacks", field::path_of(field), quoted(value));
        Some((problem, meant.map(|meant| format!(". Did you mean {meant:?}?")).unwrap_or_default()))
    }
}

const A_TIME: &str = "a time";

fn is_instant(kind: Kind) -> bool {
    matches!(kind, Kind::Time | Kind::Date)
}

fn is_number(kind: Kind) -> bool {
    matches!(kind, Kind::Integer | Kind::Number)
}

/// Converts a constant to the form in which a field of this kind is compared.
fn convert_value(field: &str, kind: Kind, value: &mut Value) -> Result<(), String> {
    let spelled = value.as_str().and_then(spelled);
    let converted = match kind {
        Kind::Time | Kind::Date => field::instant(value),
        Kind::Integer | Kind::Number if value.is_string() => spelled.filter(|it| !it.is_boolean()),
        Kind::Boolean if value.is_string() => spelled.filter(Value::is_boolean),
        Kind::IntegerId if !value.is_string() => {
            typed_values::id_as_text(value);
            value.is_string().then(|| value.clone())
        }
        // Text such as `007` names no record, although its number does.
        Kind::IntegerId if spelled.is_some() && value.as_str().and_then(typed_values::integer).is_none() => None,
        _ => return Ok(()),
    };
    *value = converted.ok_or_else(|| mismatch(field, kind, value))?;
    Ok(())
}

fn mismatch(field: &str, kind: Kind, value: &Value) -> String {
    let expected = match kind {
        Kind::Time => "a time such as '2027-01-31T12:00:00Z'",
        Kind::Date => "a date such as '2027-01-31'",
        Kind::Boolean => "a boolean",
        Kind::IntegerId => "an integer",
        _ => "a number",
    };
    format!("{field} is compared with {}, which is not {expected}", quoted(value))
}

fn quoted(value: &Value) -> String {
    if *value == NOBODY { "$user".into() } else { wire::exact::print(value.to_string()).chars().take(80).collect() }
}
