//! Lists the records that an SQL query needs, from the ids or an index, so that the others need not be copied.

use crate::service::database::integrity::misfits;
use crate::service::database::schema::declared::Declared;
use crate::service::query::{ALWAYS, Comparison, Query, Test, find};
use crate::service::record::field;
use crate::service::table::part::Part;
use sdk::prelude::*;
use service_support_common::test_limits::Limit;
use service_support_query::syntax::Expr;
use service_support_sql::{Condition, Equality, Needed};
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
    let query = Expr::All(conditions.into_iter().filter_map(|condition| query(condition, declared)).collect());
    // SQLite converts a value of the wrong type, which can then equal a constant although the index has it elsewhere.
    if query == ALWAYS || !misfits::all_fit(rows)? {
        return Ok(None);
    }
    let part = Part::load(rows)?;
    let most = (part.count as usize / 2).max(SHORT_MAX).min(LISTED_MAX.get());
    find::positions(rows, &part, &query, most)
}

fn query(condition: Condition, declared: Option<&Declared>) -> Option<Query> {
    let comparison = |Equality { field, values }| {
        // The copy adds the old names of renamed fields, which stored records do not have.
        let is_old_name = declared.is_some_and(|declared| declared.field(&field) != field);
        let test = Test::In(values.into_iter().map(|value| value.0).collect::<Vec<_>>().into());
        (field::is_plain_name(&field) && !is_old_name).then(|| Expr::Is(Comparison { field, test, is_strict: false }))
    };
    let mut alternatives: Vec<Query> = condition.into_iter().map(comparison).collect::<Option<_>>()?;
    if alternatives.len() > 1 { Some(Expr::Any(alternatives)) } else { alternatives.pop() }
}
