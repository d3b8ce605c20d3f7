//! Optional filters, which are written `($status is null or status == $status)`.
//!
//! They are decided in the text of a read, before it is parsed. The planner therefore sees only the conditions that
//! apply, and a condition that is left out needs no values. Deletions, the `where` of writes and rules are parsed as
//! they are written, so they refuse such a filter: a forgotten parameter would make them match more records.

use super::written;
use service_support_query::syntax::{Params, Parsed, stop};
use std::borrow::Cow;

/// Returns a query without its tests of parameters. A filter whose parameter is null or absent becomes `(true)`.
/// Spaces replace what is removed, so that errors have the positions of the original text.
pub fn decided<'a>(query: &'a str, params: &Params) -> Cow<'a, str> {
    if !query.split('(').skip(1).any(|inner| inner.trim_start().starts_with('$')) {
        return query.into();
    }
    let mut text = String::with_capacity(query.len());
    let mut copied = 0;
    for filter in written::optional_filters(query) {
        // This filter lies within one that is left out.
        if filter.start < copied {
            continue;
        }
        let is_given = params.get(filter.parameter).is_some_and(|value| !value.is_null());
        let (replacement, end) = if is_given { ("", filter.condition) } else { ("true", filter.end) };
        text += &query[copied..filter.start];
        text += replacement;
        text += &" ".repeat(query[filter.start..end].chars().count() - replacement.len());
        copied = end;
    }
    (text + &query[copied..]).into()
}

/// Fails if a test of a parameter comes next, because [`decided`] has removed all that are allowed.
pub(super) fn refuse_test(input: &str) -> Parsed<()> {
    match written::null_test(&mut { input }) {
        Some(name) if written::RESERVED.contains(&name) => stop(format!("${name} cannot be optional: rename it")),
        Some(name) => stop(format!(
            "a parameter can be tested only in a query that reads, and only as (${name} is null or CONDITION)"
        )),
        None => Ok(()),
    }
}
