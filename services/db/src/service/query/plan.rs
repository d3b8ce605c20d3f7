//! The query planner: it chooses the rows of a part that a query reads.
//!
//! A plan may include rows that do not match, because every row is tested, but it must never leave out a match.

use super::{Query, Test};
use crate::api::INDEX_DROPPED;
use crate::service::index::arrays::{self, Extra};
use crate::service::index::{ENTRIES, FieldIndex, State, postings};
use crate::service::record::text::{Term, Wanted};
use crate::service::table::part::{Part, place};
use sdk::{Read, Result, View};
use serde_json::Value;
use service_support_query::sort_key::{SortKey, Span};
use service_support_query::syntax::{Expr, Side, spelled};
use std::collections::BTreeSet;

/// If several indexes could serve a query, the planner counts up to this many entries of each to choose one. This
/// avoids maintaining statistics.
const PROBE_ROWS: usize = 256;

/// The id of a plan that reads an index's extra records is the id of the index's own plan, combined with the [`Extra`]
/// shifted left by this many bits.
const EXTRA_SHIFT: u32 = 48;

/// The id of a plan for a search word is the id of its index's plan, combined with the word's rank shifted left by this
/// many bits.
const TERM_SHIFT: u32 = 40;
/// The planner compares the postings of this many of a search's words.
const TERMS_MAX: usize = 8;

/// The rows to read in order to find all matches.
pub struct Plan {
    /// Identifies the plan among those of its query. It is never 0.
    pub id: i64,
    /// The field of the index that the plan reads, or `None` if the spans cover the records themselves.
    pub index: Option<String>,
    /// The spans are sorted and do not overlap.
    pub spans: Vec<Span>,
    /// Set if the rows are read in the requested order. Each row's key is then this prefix followed by its sort key in
    /// that order.
    pub ordered: Option<SortKey>,
    /// The records that a second plan must read. It is set only in the first step of a query.
    pub extra: Extra,
    /// The search index and the word, if the spans are of a word's postings.
    pub term: Option<(FieldIndex, Term)>,
    reach: Reach,
}

/// A rough measure of how much a plan reads: single values, ranges or all rows.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Reach {
    Points,
    Ranges,
    All,
}

/// The values that a field can have in a matching record.
pub enum Values {
    Points(BTreeSet<SortKey>),
    Ranges(Vec<Span>),
}

/// Returns the cheapest plan or, if the query has already started with a plan, the plan with the id `resumed`.
pub fn choose(
    view: &View,
    part: &Part,
    query: &Query,
    wanted: Option<&Wanted>,
    order_by: &str,
    resumed: i64,
) -> Result<Plan> {
    let ids = FieldIndex::of_ids();
    let ready = [&ids].into_iter().chain(&part.indexes).filter(|index| index.state == State::Ready);
    let mut plans = vec![];
    for index in ready {
        if postings::is_search(&index.field) {
            // In a search, `order_by` holds the name of the search index whose fields are scored.
            plans.extend(
                wanted.filter(|_| index.field == order_by).into_iter().flat_map(|wanted| by_words(index, wanted)),
            );
            continue;
        }
        let values = values(query, &index.field);
        let extra = if values.is_some() && resumed == 0 { arrays::extra(view, index)? } else { Extra::Nothing };
        plans.extend(by_index(index, values, extra, order_by));
        plans.extend(for_extra(index, split_id(resumed).1, order_by));
    }
    let (all, ordered) = (Span { from: place(0), to: place(i64::MAX) }, order_by.is_empty().then(SortKey::default));
    plans.push(Plan {
        id: 1,
        index: None,
        spans: vec![all],
        ordered,
        extra: Extra::Nothing,
        term: None,
        reach: Reach::All,
    });
    if resumed != 0 {
        let begun = plans.into_iter().find(|plan| plan.id == resumed);
        return begun.ok_or_else(|| INDEX_DROPPED.because("the query's index was dropped while it ran: try again"));
    }
    plans.sort_by_key(|plan| (plan.reach, plan.ordered.is_none()));
    let narrow = plans.partition_point(|plan| plan.reach < Reach::All);
    let mut best = (PROBE_ROWS, 0);
    if narrow > 1 {
        for (at, plan) in plans[..narrow].iter().enumerate() {
            best = best.min((probe(view, plan, best.0)?, at));
        }
    }
    Ok(plans.swap_remove(best.1))
}

/// Combines the id of an index's plan with the extra records to read.
pub fn join_id(id: i64, extra: Extra) -> i64 {
    id + ((extra as i64) << EXTRA_SHIFT)
}

/// Reverses [`join_id`].
pub fn split_id(id: i64) -> (i64, Extra) {
    let extra = [Extra::Listed, Extra::Missing].into_iter().find(|extra| id >> EXTRA_SHIFT == *extra as i64);
    (id % (1 << EXTRA_SHIFT), extra.unwrap_or(Extra::Nothing))
}

/// The plan that reads the `extra` records of an index. No comparison selects the missing value under which they are
/// filed, so the index's own plan reads none of them.
fn for_extra(index: &FieldIndex, extra: Extra, order_by: &str) -> Option<Plan> {
    let (prefix, ordered) = match extra {
        Extra::Nothing => return None,
        Extra::Listed => (index.through_arrays(), order_by.is_empty().then(|| index.through_arrays())),
        Extra::Missing => (index.by_value().then(&SortKey::of(None)), None),
    };
    let (id, spans) = (join_id(index.number + 2, extra), vec![Span::under(prefix)]);
    Some(Plan {
        id,
        index: Some(index.field.clone()),
        spans,
        ordered,
        extra: Extra::Nothing,
        term: None,
        reach: Reach::Ranges,
    })
}

/// One plan for each of the longest words of a search, which are likely to be its rarest.
fn by_words(index: &FieldIndex, wanted: &Wanted) -> Vec<Plan> {
    let mut terms: Vec<_> = wanted.terms().collect();
    terms.sort_by_key(|term| (term.is_prefix, std::cmp::Reverse(term.token.len())));
    let plan = |(term, rank): (&Term, i64)| Plan {
        id: index.number + 2 + (rank << TERM_SHIFT),
        index: Some(index.field.clone()),
        spans: postings::spans(index, term),
        ordered: None,
        extra: Extra::Nothing,
        term: Some((index.clone(), term.clone())),
        reach: Reach::Points,
    };
    terms.into_iter().take(TERMS_MAX).zip(0..).map(plan).collect()
}

fn probe(view: &View, plan: &Plan, most: usize) -> Result<usize> {
    let add = |rows: usize, span: &Span| {
        Ok(rows + view.scan(&ENTRIES).from(&span.from).before(&span.to).take(most - rows)?.len())
    };
    plan.spans.iter().try_fold(0, add)
}

/// Returns the plan that reads `index`, or `None` if the index helps with neither filtering nor sorting.
fn by_index(index: &FieldIndex, values: Option<Values>, extra: Extra, order_by: &str) -> Option<Plan> {
    let id = index.number + 2;
    let plan =
        |spans, ordered, reach| Plan { id, index: Some(index.field.clone()), spans, ordered, extra, term: None, reach };
    let ordered = (order_by == index.field).then(|| index.by_value());
    let keeps_creation_order = order_by.is_empty() && !index.unique;
    let (spans, reach) = match values {
        Some(Values::Points(points)) if points.len() == 1 && keeps_creation_order => {
            let prefix = index.by_creation().then(points.first()?);
            return Some(plan(vec![Span::under(prefix.clone())], Some(prefix), Reach::Points));
        }
        Some(points @ Values::Points(_)) => (points.spans(), Reach::Points),
        Some(Values::Ranges(spans)) => (spans, Reach::Ranges),
        None if ordered.is_some() => (vec![Span::values()], Reach::All),
        None => return None,
    };
    Some(plan(spans.iter().map(|span| span.within(&index.by_value())).collect(), ordered, reach))
}

/// The values that `field` can have in a match, unless its path passes through an array. `None` means any value.
pub fn values(query: &Query, field: &str) -> Option<Values> {
    match query {
        Expr::All(parts) => parts.iter().filter_map(|part| values(part, field)).reduce(Values::both),
        Expr::Any(parts) => parts.iter().map(|part| values(part, field)).reduce(|a, b| Some(a?.either(b?)))?,
        Expr::Is(comparison) if comparison.field == field => match &comparison.test {
            Test::In(values) => {
                let spelled: Vec<Value> = values.iter().filter_map(|value| spelled(value.as_str()?)).collect();
                let points = Values::Points(values.iter().chain(&spelled).map(Some).map(SortKey::of).collect());
                Some(points.with(values.iter().flat_map(Span::also_equal_to).collect()))
            }
            Test::Beside(side, value) => {
                let range = Values::Ranges(vec![Span::beside(SortKey::of(Some(value)), *side)]);
                let includes_equal = matches!(side, Side::AtMost | Side::AtLeast);
                Some(if includes_equal { range.with(Span::also_equal_to(value)) } else { range })
            }
            Test::StartsWith(start) => Some(Values::Ranges(vec![Span::beginning(start)])),
            Test::Exists => {
                Some(Values::Ranges(vec![Span { from: SortKey::of(Some(&Value::Null)).end(), to: SortKey::of(None) }]))
            }
            Test::Contains(_) => None,
        },
        Expr::Is(_) | Expr::Not(_) | Expr::AnyItem(..) => None,
    }
}

impl Values {
    fn spans(self) -> Vec<Span> {
        match self {
            Values::Points(points) => points.into_iter().map(Span::under).collect(),
            Values::Ranges(spans) => spans,
        }
    }

    fn with(self, spans: Vec<Span>) -> Values {
        if spans.is_empty() { self } else { self.either(Values::Ranges(spans)) }
    }

    fn both(self, other: Values) -> Values {
        match (self, other) {
            (Values::Points(mut points), other) | (other, Values::Points(mut points)) => {
                let spans = other.spans();
                points.retain(|point| spans.iter().any(|span| (&span.from..&span.to).contains(&point)));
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
        if let (Values::Points(these), Values::Points(those)) = (&self, &other) {
            return Values::Points(these | those);
        }
        let mut spans = [self.spans(), other.spans()].concat();
        spans.sort();
        spans.dedup_by(|next, kept| {
            let touches = next.from <= kept.to;
            if touches && next.to > kept.to {
                kept.to = next.to.clone();
            }
            touches
        });
        Values::Ranges(spans)
    }
}
