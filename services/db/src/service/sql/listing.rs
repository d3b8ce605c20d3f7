//! Lists the records that an SQL query needs, from the ids or an index, so that the others need not be copied.

use crate::service::database::integrity::misfits;
use crate::service::database::schema::declared::Declared;
use crate::service::query::{Comparison, Query, Test, find};
use crate::service::record::field;
use crate::service::table::part::Part;
use sdk::prelude::*;
use service_support_common::test_limits::Limit;
use service_support_query::syntax::{Expr, Side};
use service_support_sql::{Condition, Converted, Equality, Needed};
use wire::codec;

/// The most records in a list, which every step of the copy passes on.
const LISTED_MAX: Limit<usize> = Limit { normal: 100_000, in_tests: 12 };
/// A list of up to this many records is used however small the table is.
const SHORT_MAX: usize = 100;

pub fn encode(needed: &Needed) -> Bytes {
    Bytes(codec::encode(&needed.conditions).expect("conditions can always be encoded"))
}

/// Returns the `created` versions of all records that may meet the conditions, in ascending order. Returns `None` if
/// the table must be scanned, or if that is faster.
pub fn positions(rows: &View, declared: Option<&Declared>, conditions: &Bytes) -> Result<Option<Vec<i64>>> {
    let conditions: Vec<Condition> = codec::decode(&conditions.0).unwrap_or_default();
    let all_fit = misfits::all_fit(rows)?;
    let queries = conditions.into_iter().filter_map(|condition| query(condition, declared, all_fit));
    let query = Expr::All(queries.collect());
    let part = Part::load(rows)?;
    let most = (part.count as usize / 2).max(SHORT_MAX).min(LISTED_MAX.get());
    find::positions(rows, &part, &query, most)
}

/// Returns `None` if no query admits every record that meets the condition.
fn query(condition: Condition, declared: Option<&Declared>, all_fit: bool) -> Option<Query> {
    let mut alternatives = vec![];
    for Equality { field, values, converted } in condition {
        // The copy adds the old names of renamed fields, which stored records do not have.
        let is_old_name = declared.is_some_and(|declared| declared.field(&field) != field);
        if !field::is_plain_name(&field) || is_old_name || (converted == Converted::Misfits && !all_fit) {
            return None;
        }
        let is = |test: Test| Expr::Is(Comparison { field: field.clone(), test, is_strict: false });
        alternatives.push(is(Test::In(values.into_iter().map(|value| value.0).collect::<Vec<_>>().into())));
        alternatives.extend((converted == Converted::AnyText).then(|| is(Test::Beside(Side::AtLeast, "".into()))));
    }
    if alternatives.len() > 1 { Some(Expr::Any(alternatives)) } else { alternatives.pop() }
}
