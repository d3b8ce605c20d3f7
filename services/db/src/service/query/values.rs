//! Works out which values a field can have in a record that matches a query. The planner turns them into ranges of an
//! index.

use super::{Comparison, Query, Test};
use crate::service::index::definition::any_string;
use crate::service::record::field::{self, Function};
use serde_json::Value;
use service_support_query::sort_key::{SortKey, Span};
use service_support_query::syntax::{Expr, Side, spelled};
use std::collections::BTreeSet;

/// A sort key holds the whole of a string that is shorter than this.
const SHORT_BYTES: usize = 500;

/// The values that a field can have in a matching record.
pub enum Values {
    Points(BTreeSet<SortKey>),
    Ranges(Vec<Span>),
}

/// The values that `field` can have in a match, unless its path passes through an array. `None` means any value.
pub fn of_field(query: &Query, field: &str) -> Option<Values> {
    match query {
        Expr::All(parts) => parts.iter().filter_map(|part| of_field(part, field)).reduce(Values::both),
        Expr::Any(parts) => parts.iter().map(|part| of_field(part, field)).reduce(|a, b| Some(a?.either(b?)))?,
        Expr::Is(comparison) if comparison.field == field => match &comparison.test {
            Test::In(values) => Some(equal_to(values, comparison.is_strict)),
            Test::Among(keys) => Some(Values::Points(keys.iter().filter(|key| !key.is_nothing()).cloned().collect())),
            Test::Beside(side, value) => {
                let range = Values::Ranges(vec![Span::beside(SortKey::of(Some(value)), *side)]);
                let includes_equal = matches!(side, Side::AtMost | Side::AtLeast);
                Some(if includes_equal { range.with(Span::also_equal_to(value)) } else { range })
            }
            Test::StartsWith(start) => Some(Values::Ranges(vec![Span::beginning(start)])),
            Test::Exists => {
                Some(Values::Ranges(vec![Span { from: SortKey::of(Some(&Value::Null)).end(), to: SortKey::of(None) }]))
            }
            Test::Contains(_) | Test::Lookup(..) | Test::Terms(..) | Test::Related(_) => None,
        },
        Expr::Is(comparison) if field::natural_path(field) == Some(&*comparison.field) => of_natural(comparison),
        Expr::Not(_)
            if tested_for_null(query).is_some_and(|it| it == field || field::natural_path(field) == Some(it)) =>
        {
            Some(Values::Points([Some(&Value::Null), None].map(SortKey::of).into()))
        }
        Expr::Is(_) | Expr::Not(_) | Expr::AnyItem(..) => None,
    }
}

/// The values that `natural(path)` can have, if the comparison tests the path itself. One index thus serves both the
/// order of a numbered field and its exact value.
fn of_natural(Comparison { test, is_strict, .. }: &Comparison) -> Option<Values> {
    match test {
        Test::In(values) => {
            let spelled = values.iter().filter(|_| !is_strict).filter_map(|value| spelled(value.as_str()?));
            let converted = values.iter().filter_map(|value| Function::Natural.apply(value));
            Some(equal_to(&Vec::from_iter(converted.chain(spelled)), true))
        }
        Test::StartsWith(start) => Some(Values::Ranges(vec![Span::beginning(&field::natural_start(start))])),
        _ => None,
    }
}

fn equal_to(values: &[Value], is_strict: bool) -> Values {
    let spelled: Vec<Value> =
        values.iter().filter(|_| !is_strict).filter_map(|value| spelled(value.as_str()?)).collect();
    let mut points = BTreeSet::new();
    points.extend(values.iter().chain(&spelled).map(Some).map(SortKey::of));
    Values::Points(points).with(values.iter().flat_map(Span::also_equal_to).collect())
}

/// Returns a set of values such that every matching record has at least one of them in `items(field)`, or `None` if the
/// query implies no such set.
pub fn of_items(query: &Query, field: &str) -> Option<BTreeSet<SortKey>> {
    match query {
        // Each condition may be satisfied by a different array item, so the conditions' values must not be intersected.
        Expr::All(parts) => parts.iter().filter_map(|part| of_items(part, field)).min_by_key(BTreeSet::len),
        Expr::Any(parts) => parts.iter().map(|part| of_items(part, field)).reduce(|a, b| Some(&a? | &b?))?,
        Expr::AnyItem(path, inner) => of_items(inner, field.strip_prefix(path.as_str())?.strip_prefix('.')?),
        Expr::Is(Comparison { field: tested, test: Test::Contains(value), is_strict }) if tested == field => {
            let mut points = equal_to(std::slice::from_ref(value), *is_strict).points()?;
            points.extend((value.is_string() && !is_strict).then(any_string));
            Some(points)
        }
        Expr::Is(_) => of_field(query, field)?.points(),
        Expr::Not(_) => None,
    }
}

/// Whether a record is certain to match the query if each of `fields` has one of the values that [`of_field`] returns.
pub fn are_decided_by(query: &Query, fields: &BTreeSet<String>) -> bool {
    let is_exact = |value: &Value| match value {
        Value::String(text) => text.len() < SHORT_BYTES,
        _ => Span::also_equal_to(value).is_empty(),
    };
    match query {
        Expr::All(parts) => parts.iter().all(|part| are_decided_by(part, fields)),
        Expr::Is(Comparison { field, test, is_strict }) if fields.contains(field) => match test {
            Test::In(values) => {
                values.iter().all(|value| is_exact(value) && (*is_strict || value.as_str().and_then(spelled).is_none()))
            }
            Test::Beside(_, value) => is_exact(value),
            Test::StartsWith(start) => start.len() < SHORT_BYTES,
            Test::Among(_) | Test::Exists => true,
            Test::Contains(_) | Test::Lookup(..) | Test::Terms(..) | Test::Related(_) => false,
        },
        _ => false,
    }
}

/// Sorts spans and joins those that touch.
pub fn joined(mut spans: Vec<Span>) -> Vec<Span> {
    spans.sort();
    spans.dedup_by(|next, kept| {
        let touches = next.from <= kept.to;
        if touches && next.to > kept.to {
            kept.to = next.to.clone();
        }
        touches
    });
    spans
}

/// Whether a key lies in one of some spans, which are sorted and do not overlap.
pub fn covers(spans: &[Span], key: &SortKey) -> bool {
    spans.get(spans.partition_point(|span| span.to <= *key)).is_some_and(|span| span.from <= *key)
}

impl Values {
    pub fn points(self) -> Option<BTreeSet<SortKey>> {
        match self {
            Values::Points(points) => Some(points),
            Values::Ranges(_) => None,
        }
    }

    /// The spans are sorted and do not overlap.
    pub fn spans(self) -> Vec<Span> {
        match self {
            Values::Points(points) => points.into_iter().map(Span::under).collect(),
            Values::Ranges(spans) => spans,
        }
    }

    /// Adds "missing" if these values include one of `backfilled`, which an outdated index may have filed there.
    pub fn or_missing(self, backfilled: &[SortKey]) -> Values {
        let is_included = backfilled.iter().any(|value| match &self {
            Values::Points(points) => points.contains(value),
            Values::Ranges(spans) => covers(spans, value),
        });
        if is_included { self.either(Values::Points(BTreeSet::from([SortKey::of(None)]))) } else { self }
    }

    fn with(self, spans: Vec<Span>) -> Values {
        if spans.is_empty() { self } else { self.either(Values::Ranges(spans)) }
    }

    fn both(self, other: Values) -> Values {
        match (self, other) {
            (Values::Points(mut points), other) | (other, Values::Points(mut points)) => {
                let spans = other.spans();
                points.retain(|point| covers(&spans, point));
                Values::Points(points)
            }
            (Values::Ranges(these), Values::Ranges(those)) => {
                let pairs =
                    these.iter().flat_map(|a| those.iter().map(move |b| ((&a.from).max(&b.from), (&a.to).min(&b.to))));
                let shared = pairs.filter(|(from, to)| from < to);
                Values::Ranges(shared.map(|(from, to)| Span { from: from.clone(), to: to.clone() }).collect())
            }
        }
    }

    fn either(self, other: Values) -> Values {
        match (self, other) {
            (Values::Points(these), Values::Points(those)) => Values::Points(&these | &those),
            (these, those) => Values::Ranges(joined([these.spans(), those.spans()].concat())),
        }
    }
}

/// If a condition is `field == null`, returns the field.
fn tested_for_null(condition: &Query) -> Option<&str> {
    let Expr::Not(inner) = condition else { return None };
    match &**inner {
        Expr::Is(Comparison { field, test: Test::Exists, .. }) => Some(field),
        _ => None,
    }
}
