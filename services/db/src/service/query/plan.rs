//! The query planner: it lists the ways in which one part of a table can find the matches of a query.
//!
//! A plan may include rows that do not match, because every row is tested, but it must never leave out a match. There
//! are no statistics. To choose among several plans, the planner counts each plan's index entries up to a limit.
//!
//! A query runs in steps, and passes the id of its plan from each step to the next, which may run on another node.

use super::ranges::{Ranges, Reach, Run};
use super::related::Related;
use super::{Comparison, Query, Test, values};
use crate::api::INDEX_DROPPED;
use crate::service::index::arrays::{self, Extra};
use crate::service::index::{ENTRIES, FieldIndex, State, entry_of_id_key, portion, postings};
use crate::service::record::field;
use crate::service::record::keys::{self, Key};
use crate::service::record::stored::place;
use crate::service::record::text::{Term, Wanted};
use crate::service::record::upgrades::{self, Upgrade};
use crate::service::table::part::Part;
use sdk::{Read, Result};
use service_support_query::sort_key::{Direction, SortKey, Span};
use service_support_query::syntax::Expr;
use std::cell::OnceCell;
use std::collections::BTreeSet;
use std::ops::ControlFlow;

/// To choose among several indexes, the planner counts at least this many entries of each.
pub const PROBE_ROWS: usize = 256;
/// The limits of the counts for a search. Each is tried only if all plans have reached the one before.
const SEARCH_PROBE_ROWS: [usize; 3] = [PROBE_ROWS, 2048, 16_384];
/// A posting leads to a record, which must be read to test the query. An entry of the query's index leads only to a
/// posting, so it costs this many times less.
const POSTING_COST: usize = 3;

/// The bit position of the [`Extra`] in a plan's id. It is set in the plan for the records that cannot be found by
/// their value in an index. The lower bits hold the id of the index's main plan.
const EXTRA_SHIFT: u32 = 48;
const EXTRA_BITS: i64 = 3 << EXTRA_SHIFT;

/// The bit position of the number that distinguishes the ids of one index's plans. That number is the rank of a search
/// word, or one of the kinds below.
const KIND_SHIFT: u32 = 40;
const MERGE: i64 = 1 << KIND_SHIFT;
const UNION: i64 = 2 << KIND_SHIFT;
const MERGED_UNION: i64 = 3 << KIND_SHIFT;
/// An index that becomes outdated is read in other ranges, so a query that has begun must not continue with it.
const OUTDATED: i64 = 4 << KIND_SHIFT;

/// The planner compares the postings of this many of a search's words.
const TERMS_MAX: usize = 8;
/// The most key ranges that a plan may read when it combines the alternatives of an `or`.
const UNION_SPANS_MAX: usize = 8192;

/// The query, sort order and search that a plan must serve.
pub struct Goal<'a> {
    pub query: &'a Query,
    /// The requested order, if any. An empty list is the order of creation.
    pub order: Option<&'a [Key]>,
    /// The name of the search index and the words of a search.
    pub search: Option<(&'a str, &'a Wanted)>,
}

/// The rows to read in order to find all matches.
pub struct Plan {
    /// Identifies the plan among those of its query. It is never 0.
    pub id: i64,
    /// The names of the indexes that the plan reads, or `None` if the spans cover the records themselves.
    pub index: Option<String>,
    pub spans: Vec<Span>,
    pub sequence: Sequence,
    /// The key of the only entry that the spans can hold, if it is known. Reading it costs much less than a scan.
    pub only_entry: Option<SortKey>,
    /// The records that the index cannot find by value, and that a second plan must therefore read. It is set only in
    /// the first step of a query.
    pub extra: Extra,
    /// The word of a search, if the plan reads its postings.
    pub term: Option<Term>,
    /// The indexes that the plan reads, if it can find several entries for one record. They are used to skip
    /// duplicates.
    pub repeats: Vec<FieldIndex>,
    /// Whether every index entry in the spans is a match, so that a count does not have to read the records. It is
    /// false if an order is requested.
    pub is_exact: bool,
    /// The table's upgrades, which are loaded with the first record.
    upgrades: OnceCell<Result<Vec<Upgrade>>>,
    /// The conditions that narrow the spans. The planner can drop this plan if another plan uses all of these
    /// conditions too.
    limited: BTreeSet<String>,
    reach: Reach,
}

/// How the spans of a plan are read.
pub enum Sequence {
    /// The spans are read one after the other. They are sorted by key and do not overlap.
    Unordered,
    /// The spans are read one after the other, which yields the requested order. Each row's key is this prefix followed
    /// by the record's position in that order.
    Ordered(SortKey),
    /// The spans are merged into the requested order. Each row's key is its span's own prefix followed by the record's
    /// position.
    Merged(Vec<SortKey>),
    /// Like `Merged`, but in each key null and "missing" count as one value, which follows all others.
    NullsLast(Vec<SortKey>),
}

impl Plan {
    fn new(id: i64, index: Option<String>, spans: Vec<Span>, sequence: Sequence, reach: Reach) -> Plan {
        let (only_entry, extra, term) = (None, Extra::Nothing, None);
        let (repeats, limited, upgrades) = Default::default();
        Plan { id, index, spans, sequence, only_entry, extra, term, repeats, is_exact: false, upgrades, limited, reach }
    }

    fn merged(id: i64, index: Option<String>, runs: Vec<Run>, reach: Reach) -> Plan {
        let (prefixes, spans) = runs.into_iter().map(|run| (run.prefix, run.span)).unzip();
        Plan::new(id, index, spans, Sequence::Merged(prefixes), reach)
    }

    pub fn upgrades(&self, rows: &impl Read) -> Result<&[Upgrade]> {
        self.upgrades.get_or_init(|| upgrades::of(rows)).as_deref().map_err(Clone::clone)
    }

    pub fn is_ordered(&self) -> bool {
        !matches!(self.sequence, Sequence::Unordered)
    }

    /// Makes a plan that is in the order of its index put the records without a value last.
    pub fn with_nulls_last(self) -> Plan {
        let prefixes = match self.sequence {
            Sequence::Unordered => return self,
            Sequence::Ordered(prefix) => vec![prefix; self.spans.len()],
            Sequence::Merged(prefixes) | Sequence::NullsLast(prefixes) => prefixes,
        };
        Plan { sequence: Sequence::NullsLast(prefixes), ..self }
    }

    pub fn is_narrow(&self) -> bool {
        self.reach < Reach::All
    }

    /// Whether a condition on this field narrows the spans.
    pub fn is_limited_by(&self, field: &str) -> bool {
        self.limited.contains(field)
    }
}

/// Returns the plans that may be the cheapest, with the most likely one first. There is at least one.
pub fn candidates(rows: &impl Read, part: &Part, goal: &Goal) -> Result<Vec<Plan>> {
    // A query for one id has up to two keys, because an id may look like a number. No other plan can be much better, so
    // the others are not considered.
    let ids = values::of_field(goal.query, "id").map(|_| FieldIndex::of_ids());
    let of_ids = ids.as_ref().and_then(|ids| Ranges::of(ids, goal.query));
    if let Some(ranges) = of_ids.filter(|ranges| ranges.points().is_some_and(|count| count <= 2)) {
        return Ok(vec![Plan { only_entry: ranges.only_value().map(entry_of_id_key), ..sequential(&ranges, goal) }]);
    }
    let mut plans = all(rows, part, goal, 0)?;
    let is_ordered = |plan: &Plan| goal.order.is_some() && plan.is_ordered();
    plans.sort_by_key(|plan| (plan.reach, !is_ordered(plan)));
    let is_as_good = |a: &Plan, b: &Plan| a.limited.is_superset(&b.limited) && is_ordered(a) >= is_ordered(b);
    let mut kept: Vec<Plan> = vec![];
    for plan in plans {
        if !kept.iter().any(|other| is_as_good(other, &plan)) {
            kept.retain(|other| !is_as_good(&plan, other));
            kept.push(plan);
        }
    }
    Ok(kept)
}

/// Returns the plan with which a query has already started.
pub fn resumed(rows: &impl Read, part: &Part, goal: &Goal, id: i64) -> Result<Plan> {
    let plan = match split_id(id) {
        (own, Extra::Nothing) => {
            all(rows, part, goal, own)?.into_iter().find(|plan| plan.id == own).map(|plan| Plan { id, ..plan })
        }
        (own, extra) => {
            let index = part.indexes.iter().find(|index| index.number + 2 == own % MERGE);
            index.map(|index| for_extra(index, id, extra, goal))
        }
    };
    plan.ok_or_else(|| INDEX_DROPPED.because("an index was dropped while the query was using it: try again"))
}

/// Among the plans that read only part of an index, returns the position of the one with the fewest entries, if it has
/// fewer than `most`.
pub fn smallest(rows: &impl Read, plans: &[Plan], mut most: usize) -> Result<Option<usize>> {
    let mut best = None;
    for (at, plan) in plans.iter().enumerate().filter(|(_, plan)| plan.is_narrow()) {
        // The count may end far below `most`, so it is no reason to leave this thread before it has begun.
        rows.expect_rows(1)?;
        let (mut count, cost) = (0, if plan.term.is_some() { POSTING_COST } else { 1 });
        for span in &plan.spans {
            if count >= most {
                break;
            }
            let _ = span.scan(rows, &ENTRIES, Direction::Ascending).each(&mut |_| {
                count += cost;
                Ok(if count < most { ControlFlow::Continue(()) } else { ControlFlow::Break(()) })
            })?;
        }
        if count < most {
            (best, most) = (Some(at), count);
        }
    }
    Ok(best)
}

/// Returns the plan that is likely to read the fewest rows if it is read to its end.
pub fn cheapest(rows: &impl Read, mut plans: Vec<Plan>) -> Result<Plan> {
    let has_choice = plans.iter().filter(|plan| plan.is_narrow()).count() > 1;
    // A search always reads its plan to the end, so the choice is worth a longer count.
    let probes = if plans.iter().any(|plan| plan.term.is_some()) { &SEARCH_PROBE_ROWS[..] } else { &[PROBE_ROWS] };
    let mut best = None;
    for most in probes.iter().filter(|_| has_choice) {
        best = smallest(rows, &plans, *most)?;
        if best.is_some() {
            break;
        }
    }
    Ok(plans.swap_remove(best.unwrap_or(0)))
}

/// Returns the id of the plan that reads the [`Extra`] records of an index. `id` is the id of that index's main plan.
pub fn join_id(id: i64, extra: Extra) -> i64 {
    id + ((extra as i64) << EXTRA_SHIFT)
}

/// Reverses [`join_id`].
pub fn split_id(id: i64) -> (i64, Extra) {
    let extra =
        [Extra::Listed, Extra::Missing].into_iter().find(|extra| (id & EXTRA_BITS) >> EXTRA_SHIFT == *extra as i64);
    (id & !EXTRA_BITS, extra.unwrap_or(Extra::Nothing))
}

/// Returns every plan if `resumed` is 0, as in a query's first step. Otherwise it may omit the plans whose id is not
/// `resumed`.
fn all(rows: &impl Read, part: &Part, goal: &Goal, resumed: i64) -> Result<Vec<Plan>> {
    let (ids, is_first_step) = (FieldIndex::of_ids(), resumed == 0);
    let ready = [&ids].into_iter().chain(&part.indexes).filter(|index| index.is_usable());
    let (mut plans, mut indexes) = (vec![], vec![]);
    for index in ready {
        if field::is_search(&index.field) {
            if let Some((_, wanted)) = goal.search.filter(|(name, _)| *name == index.field) {
                for plan in by_words(rows, index, wanted)? {
                    let is_prefix = matches!(plan.term, Some(Term::Prefix(_)));
                    if !is_first_step || !is_prefix || portion::is_affordable(rows, &plan.spans)? {
                        plans.push(plan);
                    }
                }
            }
            continue;
        }
        indexes.push(index);
        if !is_first_step && index.number + 2 != resumed % MERGE {
            continue;
        }
        let Some(ranges) = Ranges::of(index, goal.query) else { continue };
        if ranges.reach() == Reach::All && !goal.order.is_some_and(|order| ranges.is_sorted_by(order)) {
            continue;
        }
        let first = sequential(&ranges, goal);
        let runs = goal.order.filter(|_| !first.is_ordered()).and_then(|order| ranges.runs(order));
        let second = runs.map(|runs| Plan::merged(first.id + MERGE, first.index.clone(), runs, first.reach));
        // A single-field index also stores the `Extra` records under the value "missing", so a plan that reads this
        // value already finds them.
        let lacks_extra = is_first_step && (keys::is_compound(&ranges.layout) || !ranges.include_missing());
        let extra = if lacks_extra { arrays::extra(rows, index)? } else { Extra::Nothing };
        plans.extend([first].into_iter().chain(second).map(|plan| Plan { extra, limited: ranges.limited(), ..plan }));
    }
    let unions = if is_first_step || resumed >= UNION { unions(&indexes, goal) } else { vec![] };
    for (plan, used) in unions {
        let extras = used.iter().filter(|_| is_first_step).map(|index| arrays::extra(rows, index));
        if extras.collect::<Result<Vec<_>>>()?.iter().all(|extra| *extra == Extra::Nothing) {
            plans.push(plan);
        }
    }
    let records = vec![Span { from: place(0), to: place(i64::MAX) }];
    plans.push(Plan::new(1, None, records, by_creation(goal, SortKey::default()), Reach::All));
    Ok(plans)
}

/// Returns the [`Sequence`] for rows whose keys are `prefix` followed by the record's `created` version.
fn by_creation(goal: &Goal, prefix: SortKey) -> Sequence {
    if goal.order.is_some_and(<[Key]>::is_empty) { Sequence::Ordered(prefix) } else { Sequence::Unordered }
}

/// Returns a number below 64 that changes when a backfill changes the ranges of an index.
fn revision(index: &FieldIndex) -> i64 {
    match &index.state {
        State::Outdated(values) => 1 + values.iter().flatten().count() as i64 % 63,
        _ => 0,
    }
}

/// The plan that reads the ranges of one index one after the other.
fn sequential(ranges: &Ranges, goal: &Goal) -> Plan {
    let index = ranges.index;
    // A rule's lookup can return a different number of values in the query's next step, and the plan's id must still
    // mean the same plan. A query with a lookup therefore never counts as having a single value. Neither does one
    // with a test of related records, which may become such a list. A test of marks comes and goes between steps.
    let has_lookup = |part: &Query| match Related::of(part) {
        Some(related) => !matches!(related, Related::Unmarked { .. }),
        None => matches!(part, Expr::Is(Comparison { test: Test::Among(_), .. })),
    };
    let is_one_value = ranges.points() == Some(1) && goal.search.is_none() && !goal.query.contains(&has_lookup);
    let run = if is_one_value && goal.order.is_none_or(<[Key]>::is_empty) { ranges.runs(&[]) } else { None };
    let (spans, sequence) = match run.and_then(|mut runs| runs.pop()) {
        Some(Run { prefix, span }) => (vec![span], by_creation(goal, prefix)),
        None if goal.order.is_some_and(|order| ranges.is_sorted_by(order)) => {
            (ranges.spans(), Sequence::Ordered(index.by_value()))
        }
        None => (ranges.spans(), Sequence::Unordered),
    };
    let may_repeat = ranges.has_items() && ranges.points() != Some(1);
    let has_real_values = !ranges.has_items() && !index.is_outdated();
    let id = index.number + 2 + revision(index) * OUTDATED;
    Plan {
        repeats: if may_repeat { vec![index.clone()] } else { vec![] },
        is_exact: goal.order.is_none() && has_real_values && values::are_decided_by(goal.query, &ranges.limited()),
        ..Plan::new(id, Some(index.field.clone()), spans, sequence, ranges.reach())
    }
}

/// Returns the plans that read an index for each alternative of an `or`, with the indexes that they use.
fn unions<'a>(indexes: &[&'a FieldIndex], goal: &Goal) -> Vec<(Plan, Vec<&'a FieldIndex>)> {
    if !goal.query.contains(&|part| matches!(part, Expr::Any(_))) {
        return vec![];
    }
    let conditions = flattened(goal.query, true);
    let mut plans = vec![];
    for (at, condition) in conditions.iter().enumerate() {
        let alternatives = flattened(condition, false);
        if alternatives.len() < 2 {
            continue;
        }
        // The other comparisons of the query may narrow each alternative.
        let others = conditions.iter().filter(|other| matches!(other, Expr::Is(_)));
        let narrowed =
            |own: &&Query| Expr::All(others.clone().map(|part| (*part).clone()).chain([(*own).clone()]).collect());
        let queries: Vec<_> = alternatives.iter().map(narrowed).collect();
        for order in [None].into_iter().chain(goal.order.map(Some)) {
            let best = queries.iter().zip(&alternatives).map(|(query, own)| best_for(indexes, query, own, order));
            plans.extend(best.collect::<Option<Vec<_>>>().and_then(|ranges| union(at, &ranges, order)));
        }
    }
    plans
}

/// Returns the parts of nested `and`s, or of nested `or`s.
pub fn flattened(query: &Query, is_and: bool) -> Vec<&Query> {
    match query {
        Expr::All(parts) if is_and || parts.len() == 1 => parts.iter().flat_map(|p| flattened(p, is_and)).collect(),
        Expr::Any(parts) if !is_and || parts.len() == 1 => parts.iter().flat_map(|p| flattened(p, is_and)).collect(),
        _ => vec![query],
    }
}

/// Chooses an index for `own`, one alternative of an `or`, among the indexes whose keys it restricts. The choice does
/// not depend on the records, so that every step makes the same choice.
fn best_for<'a>(indexes: &[&'a FieldIndex], query: &Query, own: &Query, order: Option<&[Key]>) -> Option<Ranges<'a>> {
    let is_limited = |key: &Key| match key.has_items {
        true => values::of_items(own, &key.field).is_some(),
        false => values::of_field(own, &key.field).is_some(),
    };
    let usable = indexes.iter().filter_map(|index| Ranges::of(index, query)).filter(|ranges| {
        ranges.layout.iter().take(ranges.limited().len()).any(is_limited)
            && order.is_none_or(|order| ranges.runs(order).is_some())
    });
    usable.min_by_key(|ranges| (std::cmp::Reverse(ranges.limited().len()), ranges.reach()))
}

fn union<'a>(at: usize, ranges: &[Ranges<'a>], order: Option<&[Key]>) -> Option<(Plan, Vec<&'a FieldIndex>)> {
    // The plan's id depends on the chosen indexes, so that a later step cannot continue with different indexes.
    let number = |index: &FieldIndex| index.number + 1 + (revision(index) << 24);
    let digest = ranges.iter().fold(at as i64, |digest, own| (digest * 8191 + number(own.index)) % MERGE);
    let mut used: Vec<_> = ranges.iter().map(|own| own.index).collect();
    used.sort_by_key(|index| index.number);
    used.dedup_by_key(|index| index.number);
    let names = Some(used.iter().map(|index| &*index.field).collect::<Vec<_>>().join(" or "));
    let reach = ranges.iter().map(Ranges::reach).max()?;
    let plan = match order {
        Some(order) => {
            let runs = ranges.iter().filter_map(|own| own.runs(order)).flatten().collect();
            Plan::merged(MERGED_UNION + digest, names, runs, reach)
        }
        None => {
            let spans = values::joined(ranges.iter().flat_map(Ranges::spans).collect());
            let repeats = used.iter().map(|index| (*index).clone()).collect();
            Plan { repeats, ..Plan::new(UNION + digest, names, spans, Sequence::Unordered, reach) }
        }
    };
    let mut limited = ranges.iter().map(Ranges::limited).reduce(|a, b| &a & &b)?;
    // If all alternatives restrict the same single field, the union is no narrower than a plan on that field's index,
    // so the `or` does not count as a further condition.
    if ranges.iter().any(|own| own.limited() != limited) || limited.len() > 1 {
        limited.insert(format!("or {at}"));
    }
    (plan.spans.len() <= UNION_SPANS_MAX).then_some((Plan { limited, ..plan }, used))
}

/// Returns the plan that reads the [`Extra`] records of an index, which the index's main plan cannot find by value.
fn for_extra(index: &FieldIndex, id: i64, extra: Extra, goal: &Goal) -> Plan {
    let (prefix, sequence) = match extra {
        Extra::Missing => (index.by_value().then(&SortKey::of(None)), Sequence::Unordered),
        _ => (index.through_arrays(), by_creation(goal, index.through_arrays())),
    };
    Plan::new(id, Some(index.field.clone()), vec![Span::under(prefix)], sequence, Reach::Ranges)
}

/// One plan for each of the longest words of a search, which are likely to be its rarest.
fn by_words(rows: &impl Read, index: &FieldIndex, wanted: &Wanted) -> Result<Vec<Plan>> {
    let mut terms: Vec<_> = wanted.terms().collect();
    terms.sort_by_key(|term| (term.only_form().is_none(), std::cmp::Reverse(term.texts()[0].len())));
    let plan = |(term, rank): (&Term, i64)| {
        let (id, spans) = (index.number + 2 + (rank << KIND_SHIFT), postings::spans(rows, index, term)?);
        Ok(Plan {
            term: Some(term.clone()),
            limited: BTreeSet::from([format!("word {rank}")]),
            ..Plan::new(id, Some(index.field.clone()), spans, Sequence::Unordered, Reach::Points)
        })
    };
    terms.into_iter().take(TERMS_MAX).zip(0..).map(plan).collect()
}
