//! The parts of a comparison that queries and the conditions of indexes share.

use service_support_query::syntax::{self, Parsed, Side};
use winnow::ascii::multispace0;
use winnow::combinator::{opt, preceded};
use winnow::prelude::*;
use winnow::token::one_of;

/// Parses a string in quotes, if one comes next.
pub fn string(input: &mut &str) -> Parsed<Option<String>> {
    match preceded(multispace0, opt(one_of(['\'', '"', '`']))).parse_next(input)? {
        // Accept `""` as an escaped `"` inside single quotes too, because M3O's own tests rely on it.
        Some('\'') => syntax::quoted(input, '\'', &['\'', '"']).map(Some),
        Some(quote) => syntax::quoted(input, quote, &[quote]).map(Some),
        None => Ok(None),
    }
}

/// Joins answers with `or`. `None` is "unknown".
pub fn any(answers: impl Iterator<Item = Option<bool>>) -> Option<bool> {
    let mut otherwise = Some(false);
    for answer in answers {
        match answer {
            Some(true) => return answer,
            Some(false) => {}
            None => otherwise = None,
        }
    }
    otherwise
}

/// Whether a value that has this order to another lies on that side of it.
pub fn is_on(side: Side, order: std::cmp::Ordering) -> bool {
    match side {
        Side::Below => order.is_lt(),
        Side::AtMost => order.is_le(),
        Side::AtLeast => order.is_ge(),
        Side::Above => order.is_gt(),
    }
}
