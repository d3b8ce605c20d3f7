//! Finds rules that are valid but may allow more than their author intends.
//!
//! Each comparison looks at the items of an array separately. `members.id == $user and members.role == 'owner'`
//! therefore admits every member, provided that somebody is an owner. Records have no schema, so it is not known
//! whether `members` is an array, and such a rule gets a warning instead of an error.

use crate::syntax::Expr;
use std::collections::BTreeSet;

/// A top-level field whose nested fields a condition tests.
#[derive(Clone, Copy)]
struct Entered<'a> {
    field: &'a str,
    /// Whether the condition is `any(…)`. Two such conditions are meant to match items independently, so they cause no
    /// warning.
    is_explicit: bool,
}

/// Returns the warnings for the rule called `name`. `path` returns the dotted path of a comparison.
pub fn warnings<T>(name: &str, rule: &Expr<T>, path: fn(&T) -> &str) -> Vec<String> {
    let mut shared = BTreeSet::new();
    entered(rule, path, &mut shared);
    let warning = |field| {
        format!(
            "{name}: several comparisons look into {field}. If that is an array, each of them can match a different \
             item. To test one item, write any({field}, …)"
        )
    };
    shared.into_iter().map(warning).collect()
}

/// Returns the top-level fields whose nested fields `rule` tests. A field that several conditions joined by `and` have
/// in common is also added to `shared`.
fn entered<'a, T>(rule: &'a Expr<T>, path: fn(&T) -> &str, shared: &mut BTreeSet<&'a str>) -> Vec<Entered<'a>> {
    match rule {
        Expr::Is(comparison) => {
            first_name(path(comparison)).map(|field| Entered { field, is_explicit: false }).into_iter().collect()
        }
        Expr::Not(inner) => entered(inner, path, shared),
        Expr::AnyItem(array, inner) => {
            // The paths of the inner condition are relative to the array item, so they are only compared with each
            // other.
            entered(inner, path, shared);
            vec![Entered { field: first_name(array).unwrap_or(array), is_explicit: true }]
        }
        Expr::All(parts) | Expr::Any(parts) => {
            let (mut all, mut joined) = (vec![], Vec::<Entered>::new());
            for part in parts {
                let own = entered(part, path, shared);
                // `not a or not b` means `not (a and b)`.
                if matches!(rule, Expr::All(_)) || matches!(part, Expr::Not(_)) {
                    let clash = |a: &Entered, b: &Entered| a.field == b.field && !(a.is_explicit && b.is_explicit);
                    shared.extend(own.iter().filter(|a| joined.iter().any(|b| clash(a, b))).map(|a| a.field));
                    joined.extend(&own);
                }
                all.extend(own);
            }
            all
        }
    }
}

/// Returns the first name of a path, if the path has more than one. A dot between backticks is part of a name.
fn first_name(path: &str) -> Option<&str> {
    path.match_indices('.').map(|(at, _)| &path[..at]).find(|name| name.matches('`').count() % 2 == 0)
}
