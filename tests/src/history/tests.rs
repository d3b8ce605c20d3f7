use super::*;

/// Builds events from rows of client, call time, reply time (0 for no reply), operation and returned value.
fn events(lines: &[(usize, u64, u64, Operation, Value)]) -> Vec<Event> {
    let event = |&(client, called_ns, returned_ns, operation, returned): &(usize, u64, u64, Operation, Value)| {
        let answer = if returned_ns == 0 { Answer::Unknown } else { Answer::Done(returned) };
        Event { client, key: "a".into(), operation, called_ns, returned_ns, answer }
    };
    lines.iter().map(event).collect()
}

fn is_linearizable(lines: &[(usize, u64, u64, Operation, Value)]) -> bool {
    match check(&events(lines)) {
        Ok(checked) => {
            assert_eq!(checked.unproven, Vec::<String>::new());
            true
        }
        Err(why) => {
            assert!(why.to_string().starts_with("a is not linearizable"), "{why}");
            false
        }
    }
}

use Operation::{Add, Delete, Get, Set};

#[test]
fn sequential_operations_must_match_the_specification() {
    let good = [(1, 1, 2, Get, None), (1, 3, 4, Set(7), None), (2, 5, 6, Get, Some(7)), (2, 7, 8, Add(3), Some(10))];
    assert!(is_linearizable(&good));
    assert!(is_linearizable(&[
        (1, 1, 2, Set(7), None),
        (1, 3, 4, Delete, None),
        (2, 5, 6, Get, None),
        (2, 7, 8, Add(3), Some(3))
    ]));
    assert!(!is_linearizable(&[(1, 1, 2, Set(7), None), (1, 3, 4, Delete, None), (2, 5, 6, Get, Some(7))]));
}

#[test]
fn overlapping_operations_may_take_effect_in_any_order() {
    // Both reads are concurrent with the write.
    assert!(is_linearizable(&[(1, 1, 9, Set(7), None), (2, 2, 8, Get, None), (3, 2, 8, Get, Some(7))]));
    // Three writes, read in the opposite order of their calls.
    let backwards = [
        (1, 1, 20, Set(1), None),
        (2, 2, 20, Set(2), None),
        (3, 3, 20, Set(3), None),
        (4, 4, 5, Get, Some(3)),
        (4, 6, 7, Get, Some(2)),
        (4, 8, 9, Get, Some(1)),
    ];
    assert!(is_linearizable(&backwards));
}

#[test]
fn a_stale_read_is_found() {
    assert!(!is_linearizable(&[(1, 1, 2, Set(1), None), (1, 3, 4, Set(2), None), (2, 5, 6, Get, Some(1))]));
    // Once a value has been read, every later read must see it.
    assert!(!is_linearizable(&[(1, 1, 9, Set(7), None), (2, 2, 3, Get, Some(7)), (3, 4, 5, Get, None)]));
}

#[test]
fn a_lost_write_is_found() {
    assert!(!is_linearizable(&[(1, 1, 2, Set(7), None), (2, 3, 4, Get, None)]));
    assert!(!is_linearizable(&[(1, 1, 2, Add(1), Some(1)), (2, 3, 4, Add(1), Some(1))]));
    assert!(!is_linearizable(&[(1, 1, 2, Add(4), Some(4)), (2, 3, 9, Add(2), Some(6)), (2, 10, 11, Get, Some(4))]));
}

#[test]
fn a_doubled_increment_is_found() {
    assert!(!is_linearizable(&[(1, 1, 2, Add(5), Some(5)), (2, 3, 4, Get, Some(10))]));
    // An increment without a reply counts at most once.
    assert!(is_linearizable(&[(1, 1, 0, Add(5), None), (2, 3, 4, Get, Some(5))]));
    assert!(!is_linearizable(&[(1, 1, 0, Add(5), None), (2, 3, 4, Get, Some(10))]));
}

#[test]
fn an_unknown_write_takes_effect_at_any_later_time_or_never_but_not_before_and_not_twice() {
    // The write never takes effect.
    assert!(is_linearizable(&[(1, 1, 0, Set(7), None), (2, 3, 4, Get, None), (2, 5, 6, Get, None)]));
    // It takes effect late, after reads that did not see it.
    assert!(is_linearizable(&[
        (1, 1, 0, Set(7), None),
        (2, 3, 4, Get, None),
        (2, 5, 6, Set(8), None),
        (2, 7, 8, Get, Some(7))
    ]));
    // It cannot take effect before its call.
    assert!(!is_linearizable(&[(2, 1, 2, Get, Some(7)), (1, 3, 0, Set(7), None)]));
    // It cannot take effect again after it has been overwritten.
    let twice = [(1, 1, 0, Set(7), None), (2, 2, 3, Get, Some(7)), (2, 4, 5, Set(8), None), (2, 6, 7, Get, Some(7))];
    assert!(!is_linearizable(&twice));
    // A read without a reply constrains nothing.
    assert!(is_linearizable(&[(1, 1, 2, Set(7), None), (2, 3, 0, Get, Some(99))]));
}

#[test]
fn keys_are_checked_separately_and_the_failing_one_is_shown() {
    let mut all = events(&[(1, 1, 2, Set(7), None)]);
    let other = events(&[(1, 3, 4, Set(1), None), (2, 5, 6, Get, Some(2))]);
    all.extend(other.into_iter().map(|event| Event { key: "b".into(), ..event }));
    let why = check(&all).unwrap_err().to_string();
    assert!(why.starts_with("b is not linearizable") && why.contains("k2  Get -> Some(2)"), "{why}");
    assert_eq!(check(&all[..1]).unwrap(), Checked { keys: 1, operations: 1, ..Checked::default() });
}

#[test]
fn a_search_over_its_budget_is_reported_as_unproven() {
    // There are twelve increments with unknown outcomes, and a value that no subset of them produces.
    let mut lines: Vec<_> = (0..12).map(|n| (n, 1, 0, Add(1 << n), None)).collect();
    lines.push((20, 2, 3, Get, Some(1 << 13)));
    let checked = check_within(&events(&lines), 1_000).unwrap();
    assert_eq!(checked.unproven, ["a"]);
    assert!(checked.to_string().contains("UNPROVEN"), "{checked}");
    assert!(check(&events(&lines)).is_err(), "the full budget must find the violation");
}

/// This resembles a round of `chaos`, with several clients, a hundred operations and a few missing replies. It is
/// decided well within the budget.
#[test]
fn a_long_valid_history_is_proved_linearizable() {
    let (mut state, mut lines): (Value, Vec<_>) = (None, vec![]);
    for n in 0..100_u64 {
        let (operation, at) = (
            if n % 3 == 0 {
                Get
            } else if n % 3 == 1 {
                Set(n as i64)
            } else {
                Add(5)
            },
            n * 10,
        );
        let returned = match operation {
            Get => state,
            Set(value) => {
                state = Some(value);
                None
            }
            Add(by) => {
                state = Some(state.unwrap_or(0) + by);
                state
            }
            Delete => None,
        };
        // Each operation overlaps the four before and after it. A few writes lose their replies, but later operations
        // see them.
        let lost = n % 17 == 1;
        lines.push((n as usize % 6, at.saturating_sub(40) + 1, if lost { 0 } else { at + 41 }, operation, returned));
    }
    let checked = check_within(&events(&lines), 100_000).unwrap();
    assert_eq!((checked.unproven.len(), checked.unknown), (0, 6), "{checked}");
}
